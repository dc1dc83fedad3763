//! Parses TOML that a user wrote, and words its errors without the names of Rust types.

use anyhow::{Result, anyhow};
use eddy_harness::tools::text::shortened;
use serde::de::DeserializeOwned;

/// An error quotes at most this much of the input, so that the rest of the message stays in view.
const QUOTE_CHARS_MAX: usize = 40;

/// Parses `text`. `format` describes a correct file, and completes the phrase "expected ...".
///
/// # Errors
///
/// Returns a one-line error that gives the place, the problem and what was expected.
pub(crate) fn parse<T: DeserializeOwned>(text: &str, format: &str) -> Result<T> {
    toml::from_str(text).map_err(|error| {
        let start = error.span().map_or(0, |span| span.start);
        let (before, rest) = text.split_at_checked(start).unwrap_or(("", text));
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
        let quote = |text: &str| {
            shortened(
                text.lines().next().unwrap_or_default().trim(),
                QUOTE_CHARS_MAX,
            )
        };
        let message = error.message();
        let problem = if text.parse::<toml::Table>().is_err() {
            let source = quote(text.lines().nth(line - 1).unwrap_or_default());
            if message.starts_with("duplicate key") {
                format!("`{source}` repeats a key: expected each key once")
            } else if before.trim().is_empty() {
                // A file that is wrong from its first character is probably in another format.
                format!("`{source}` is not valid TOML ({message}): expected {format}")
            } else {
                format!("`{source}` is not valid TOML: {message}")
            }
        } else if message.starts_with("invalid ")
            && let Some((_, rust_type)) = message.rsplit_once(", expected ")
        {
            let value = quote(
                rest.get(..error.span().map_or(0, |span| span.len()))
                    .unwrap_or(rest),
            );
            format!(
                "`{value}` has the wrong type: expected {}",
                toml_type(rust_type, &value).unwrap_or(format)
            )
        } else if message.starts_with("missing field") {
            format!("{message}: expected {format}")
        } else {
            message.to_owned()
        };
        anyhow!("line {line}, column {column}: {problem}")
    })
}

/// Returns the user's term for the type that serde expected in place of `value`. Returns `None`
/// if the structure of the file is wrong, which the name of a type would not explain.
fn toml_type(rust_type: &str, value: &str) -> Option<&'static str> {
    let is_header =
        value.starts_with('[') && value.contains(char::is_alphabetic) && !value.contains('"');
    match rust_type {
        _ if is_header => None,
        "f64" => Some("a number"),
        "a string" => Some("a string in quotes"),
        "a boolean" => Some("true or false"),
        "a sequence" => Some("a list in brackets"),
        "a map" => Some("a table, as in { key = 1 }"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn error_is_one_line_with_the_place_and_what_was_expected() {
        for (text, expected) in [
            (
                "a = 1\nb = ./x",
                "line 2, column 5: `b = ./x` is not valid TOML: invalid mantissa, expected digits",
            ),
            (
                "{\"a\":1}",
                "line 1, column 1: `{\"a\":1}` is not valid TOML (invalid key-value pair, expected key): expected limits",
            ),
            (
                "a = [\n1,\n2",
                "line 3, column 2: `2` is not valid TOML: unclosed array, expected `]`",
            ),
            (
                "a = 1\na = 2",
                "line 2, column 1: `a = 2` repeats a key: expected each key once",
            ),
            (
                "a = \"x\"",
                "line 1, column 5: `\"x\"` has the wrong type: expected a number",
            ),
            (
                "[a]\nb = 1",
                "line 1, column 1: `[a]` has the wrong type: expected limits",
            ),
        ] {
            let error = parse::<BTreeMap<String, f64>>(text, "limits").unwrap_err();
            assert_eq!(error.to_string(), expected);
        }
    }
}

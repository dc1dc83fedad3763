//! Words the errors for damaged JSON in a stored run.
//!
//! The parser's own messages name Rust types, and count lines from the start of the text that it was given.

use anyhow::{Error, anyhow};

/// Describes an error in a file that was parsed as a whole. `expected` is a phrase such as "a message".
pub(crate) fn in_file(error: serde_json::Error, expected: &str) -> Error {
    if error.is_io() {
        return error.into();
    }
    // An error in column 0 follows the line break of the line before.
    let line_number = error
        .line()
        .saturating_sub(usize::from(error.is_eof() && error.column() == 0));
    in_line(&error, line_number.max(1), expected)
}

/// Describes an error in a line that was parsed by itself.
pub(crate) fn in_line(error: &serde_json::Error, line_number: usize, expected: &str) -> Error {
    let text = error.to_string();
    let reason = text.split(" at line ").next().unwrap_or_default();
    let problem = if error.is_eof() {
        "the JSON is incomplete"
    } else if error.is_syntax() {
        "this is not JSON"
    } else if reason.starts_with("invalid ") || reason.starts_with("data did not match") {
        "a value is missing or has the wrong type"
    } else {
        reason
    };
    let column = if error.line() > 0 && error.column() > 0 {
        format!(", column {}", error.column())
    } else {
        String::new()
    };
    anyhow!(
        "line {line_number}{column}: {problem}: expected {expected} in the format that Eddy writes"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_has_one_place_and_no_rust_type() {
        for (text, expected) in [
            ("[1,\n", "line 1: the JSON is incomplete"),
            ("[1,\nx]", "line 2, column 1: this is not JSON"),
            (
                "[true]",
                "line 1, column 5: a value is missing or has the wrong type",
            ),
        ] {
            let error = serde_json::from_str::<Vec<u64>>(text).unwrap_err();
            assert_eq!(
                in_file(error, "a list").to_string(),
                format!("{expected}: expected a list in the format that Eddy writes")
            );
        }
    }
}

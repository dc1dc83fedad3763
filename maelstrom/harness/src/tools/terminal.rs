//! Prints to standard output, and escapes control characters in everything that Eddy prints.
//!
//! Node replies, logs and files can contain control characters that move the cursor, set the window title or write to
//! the clipboard. This module and [`eprint_line`](crate::tools::stderr::eprint_line) pass all their output through
//! [`escaped`], so callers can safely print untrusted text.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::io::{self, BufWriter, ErrorKind, IsTerminal, Write};
use std::sync::OnceLock;

/// The first error that occurred while writing to standard output.
static FIRST_WRITE_ERROR: OnceLock<io::Error> = OnceLock::new();

/// The color of a line, as its ANSI code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Color {
    /// For a failure.
    Red = 31,
    /// For a success.
    Green = 32,
    /// For an inconclusive result.
    Yellow = 33,
}

/// Replaces terminal control characters with escapes such as `\u001b`. Line breaks and tabs are kept.
///
/// JSON and EDN strings use the same escapes, so a JSON or EDN document keeps its meaning.
pub fn escaped(text: &str) -> Cow<'_, str> {
    if !text.contains(needs_escape) {
        return Cow::Borrowed(text);
    }
    let mut result = String::with_capacity(text.len());
    for c in text.chars() {
        if needs_escape(c) {
            write!(result, "\\u{:04x}", u32::from(c)).expect("writing to a string cannot fail");
        } else {
            result.push(c);
        }
    }
    Cow::Owned(result)
}

/// Returns true for control characters other than line breaks and tabs, and for characters that change the text
/// direction.
fn needs_escape(c: char) -> bool {
    let changes_direction = matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    (c.is_control() && c != '\n' && c != '\t') || changes_direction
}

/// Prints text and a line break to standard output.
pub fn print(text: &str) {
    print_lines([text]);
}

/// Prints lines to standard output with few system calls. Stops at the first failed write.
pub fn print_lines(lines: impl IntoIterator<Item = impl AsRef<str>>) {
    let mut out = BufWriter::new(io::stdout().lock());
    let write_result = lines
        .into_iter()
        .try_for_each(|line| writeln!(out, "{}", escaped(line.as_ref())));
    record_write_result(write_result.and_then(|()| out.flush()));
}

/// Prints a line in bold and in the given color. Prints plain text instead if standard output is not a terminal, or if
/// `NO_COLOR` is set and not empty.
pub fn print_in(color: Color, text: &str) {
    let is_color_off = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    if !io::stdout().is_terminal() || is_color_off {
        return print(text);
    }
    let code = color as u8;
    let text = escaped(text);
    record_write_result(writeln!(io::stdout(), "\u{1b}[1;{code}m{text}\u{1b}[0m"));
}

/// Records the result of a write to standard output. Call this function after a write that bypasses this module, such
/// as a write by a library.
pub fn record_write_result(write_result: io::Result<()>) {
    // A broken pipe is not a failure: readers such as `head` close the pipe early.
    if let Err(error) = write_result
        && error.kind() != ErrorKind::BrokenPipe
    {
        FIRST_WRITE_ERROR.get_or_init(|| error);
    }
}

/// Returns the first error that occurred while writing to standard output, if any. Eddy keeps running after such an
/// error, so that it can still check and store the current test run. Eddy reports the error on exit.
pub fn failure() -> Option<&'static io::Error> {
    FIRST_WRITE_ERROR.get()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped_and_other_text_is_kept() {
        assert_eq!(
            escaped("a\u{1b}[2J\r\u{7}\u{7f}\u{9b}\u{202e}"),
            r"a\u001b[2J\u000d\u0007\u007f\u009b\u202e"
        );
        let plain_text = "Łódź\tヽ(‘ー`)ノ\n→";
        assert_eq!(escaped(plain_text), plain_text);
    }

    #[test]
    fn escaped_json_has_the_same_value() {
        let value = serde_json::json!({ "text": "\u{1b}\u{7f}\u{9b}\\\u{9b}\u{202e}" });
        let text = format!("{value:#}");
        let parsed_value: serde_json::Value = serde_json::from_str(&escaped(&text)).unwrap();
        assert_eq!(parsed_value, value);
    }
}

//! Formats references to operations, processes and times, and finds such references in text.
//!
//! Checkers use [`cite`] and [`cite_without_process`] to refer to operations in their plain-text
//! explanations. [`parts`] splits an explanation into tokens, for example so that the HTML report
//! can turn the references into links.
//!
//! The text of a [`Finding`](super::Finding) is a plain string, which a user's checker may write
//! too. References are the only markup in it, and only this module reads them.

use crate::history::Operation;

/// Formats a reference to an operation and its process, such as
/// `process 3 at 1.667 s (operation 199)`.
pub fn cite(operation: &Operation) -> String {
    format!(
        "process {} at {:.3} s (operation {})",
        operation.process,
        operation.time.as_secs_f64(),
        operation.index
    )
}

/// Like [`cite`], but omits the process, as in `operation 17 at 3.214 s`.
pub fn cite_without_process(operation: &Operation) -> String {
    format!(
        "operation {} at {:.3} s",
        operation.index,
        operation.time.as_secs_f64()
    )
}

/// Removes the references in parentheses, such as `(operation 12)`, from a sentence. A reference
/// may already call a process a client.
#[doc(hidden)]
pub fn without_citations(sentence: &str) -> String {
    let mut pieces = sentence.split(" (");
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let is_reference = ["operation ", "op ", "process ", "client "]
            .iter()
            .any(|noun| piece.starts_with(noun));
        if is_reference && let Some((_, rest)) = piece.split_once(')') {
            text.push_str(rest);
        } else {
            text.extend([" (", piece]);
        }
    }
    text
}

/// A part (token) of a sentence. Concatenating the text of all parts reproduces the sentence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part<'t> {
    /// Text that is never a reference, such as spaces and punctuation.
    Text(&'t str),
    /// The word `process` or `processes` before a list of process numbers.
    ProcessNoun(&'t str),
    /// A process number.
    Process(&'t str),
    /// The index of an operation.
    Operation(&'t str),
    /// Any other word. The word may be a node's name, but only the caller can tell.
    Word(&'t str),
    /// A time in seconds, without its unit.
    Time(&'t str),
}

impl<'t> Part<'t> {
    /// Returns the part's original text.
    pub fn text(self) -> &'t str {
        match self {
            Part::Text(text)
            | Part::ProcessNoun(text)
            | Part::Process(text)
            | Part::Operation(text)
            | Part::Word(text)
            | Part::Time(text) => text,
        }
    }
}

/// Splits a sentence into its parts.
pub fn parts(text: &str) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(first_char) = rest.chars().next() {
        let word = take_while(&mut rest, |c| c.is_alphanumeric() || "_-.".contains(c));
        match word {
            "" => parts.push(Part::Text(take_bytes(&mut rest, first_char.len_utf8()))),
            "operation" | "operations" | "op" | "ops" => {
                parts.push(Part::Text(word));
                parts.extend(take_numbers(&mut rest, Part::Operation));
            }
            "process" | "processes" => match &take_numbers(&mut rest, Part::Process)[..] {
                [] => parts.push(Part::Text(word)),
                number_parts => parts.extend([Part::ProcessNoun(word)].iter().chain(number_parts)),
            },
            word if is_time(word, rest) => parts.push(Part::Time(word)),
            // Split off any trailing period, so that the caller can recognize a node's name at the
            // end of a sentence.
            word => {
                let name = word.trim_end_matches('.');
                parts.push(Part::Word(name));
                parts.push(Part::Text(&word[name.len()..]));
            }
        }
    }
    parts
}

/// Returns whether `word` is a time in seconds. A time must have a decimal point, and the text
/// after it (`rest`) must start with the unit `s`.
fn is_time(word: &str, rest: &str) -> bool {
    let is_number = word.contains('.') && word.chars().all(|c| c.is_ascii_digit() || c == '.');
    let after_unit = rest.strip_prefix(" s");
    is_number && after_unit.is_some_and(|suffix| !suffix.starts_with(char::is_alphanumeric))
}

/// Returns whether `text` begins with an integer rather than with a time such as `1.500 s` or
/// `1.500–2.000 ms`.
fn begins_with_integer(text: &str) -> bool {
    let suffix = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_fraction = suffix
        .strip_prefix('.')
        .is_some_and(|suffix| suffix.starts_with(|c: char| c.is_ascii_digit()));
    suffix.len() < text.len() && !is_fraction && !suffix.starts_with('–')
}

/// Consumes the first `length` bytes of `rest`.
fn take_bytes<'t>(rest: &mut &'t str, length: usize) -> &'t str {
    let (prefix, suffix) = rest.split_at(length);
    *rest = suffix;
    prefix
}

fn take_while<'t>(rest: &mut &'t str, predicate: impl Fn(char) -> bool) -> &'t str {
    take_bytes(rest, rest.find(|c| !predicate(c)).unwrap_or(rest.len()))
}

/// Consumes a list of numbers such as ` 12, 14 and 15`, and wraps each number with `make_part`.
fn take_numbers<'t>(rest: &mut &'t str, make_part: fn(&'t str) -> Part<'t>) -> Vec<Part<'t>> {
    let mut parts = Vec::new();
    let mut separators = &[" "][..];
    let is_followed_by_integer =
        |rest: &str, text: &str| rest.strip_prefix(text).is_some_and(begins_with_integer);
    while let Some(separator) = separators
        .iter()
        .find(|text| is_followed_by_integer(rest, text))
    {
        parts.push(Part::Text(take_bytes(rest, separator.len())));
        parts.push(make_part(take_while(rest, |c| c.is_ascii_digit())));
        separators = &[", ", " and ", " or "];
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notation::history;

    fn operation_indices(text: &str) -> Vec<&str> {
        let operations = parts(text).into_iter().filter_map(|part| match part {
            Part::Operation(index) => Some(index),
            _ => None,
        });
        operations.collect()
    }

    #[test]
    fn formatted_reference_round_trips() {
        let history = history("3 invoke read nil :time 1500400000");
        let operation = history.get(0).unwrap();
        let text = format!("missed by {}", cite(operation));
        let expected = [
            Part::Process("3"),
            Part::Time("1.500"),
            Part::Operation("0"),
        ];
        let actual = parts(&text);
        assert!(
            expected.iter().all(|part| actual.contains(part)),
            "{actual:?}"
        );
        assert_eq!(operation_indices(&cite_without_process(operation)), ["0"]);
    }

    #[test]
    fn only_parentheses_with_references_are_removed() {
        assert_eq!(
            without_citations("read 1 (operation 12) of 2 (at most) (client 3 on n0)."),
            "read 1 of 2 (at most)."
        );
    }

    #[test]
    fn operation_indices_are_distinguished_from_other_numbers() {
        for (text, expected) in [
            (
                "operations 12, 14 and 15 are ordered",
                &["12", "14", "15"][..],
            ),
            ("op 49: lost; ops 7 or 8, 9 values", &["49", "7", "8", "9"]),
            ("an operation and 12 values", &[]),
            ("operation 1.500 s", &[]),
        ] {
            assert_eq!(operation_indices(text), expected, "{text}");
        }
    }
}

//! Reads and writes JSON that may contain integers of any size.
//!
//! `serde_json` converts integers beyond 64 bits to floats, which loses digits. Its `arbitrary_precision` feature
//! avoids the loss, but breaks the tagged enums that nodes use for their messages. This module therefore parses such an
//! integer into a JSON object with a single field, [`BIG_INTEGER_FIELD`]. When the module writes JSON text, it converts
//! the object back to an integer.

use std::borrow::Cow;
use std::fmt::NumBuffer;

use serde_json::{Map, Value as Json};

use super::{Cells, Notation, Reader, Value};

/// The field that holds the digits of an integer beyond 64 bits.
const BIG_INTEGER_FIELD: &str = "$eddy::integer";

/// An integer literal of at most this many bytes always fits into 64 bits.
const MAX_SAFE_INTEGER_LENGTH: usize = 19;

/// Parses JSON text without losing the precision of large integers.
///
/// # Errors
///
/// Returns an error if the text is not valid JSON.
pub fn parse_json(text: &str) -> Result<Json, serde_json::Error> {
    let json = serde_json::from_str(text)?;
    if !has_long_number(text) {
        return Ok(json);
    }
    // Parse the text again with the EDN reader, which also accepts JSON and keeps all digits. `cells` is the arena in
    // which the reader stores its values.
    let mut cells = Cells::default();
    let parsed = Reader::new_strict(text, Notation::Json).read_value(&mut cells);
    Ok(parsed.map_or(json, |cell| cells.value(cell).to_json()))
}

/// Returns whether `text` contains a sequence of digits that might not fit into 64 bits.
fn has_long_number(text: &str) -> bool {
    let is_digit = |byte: &u8| matches!(byte, b'0'..=b'9' | b'-');
    // Such a sequence covers a whole chunk of half its length. One or two bytes rule out most chunks.
    const CHUNK_LENGTH: usize = MAX_SAFE_INTEGER_LENGTH.div_ceil(2);
    let (chunks, _) = text.as_bytes().as_chunks::<CHUNK_LENGTH>();
    let mut numbers = text.as_bytes().split(|byte| !is_digit(byte));
    chunks.iter().any(|chunk| chunk.iter().all(is_digit))
        && numbers.any(|number| number.len() > MAX_SAFE_INTEGER_LENGTH)
}

/// Serializes a JSON value that came from [`parse_json`] or [`Value::to_json`](super::Value::to_json). Integers beyond
/// 64 bits are written as numbers again.
#[doc(hidden)]
pub fn json_text(json: &Json) -> String {
    let mut text = String::new();
    write_json(json, &mut text);
    text
}

/// Returns whether a value from [`parse_json`] is an integer, of any size.
#[doc(hidden)]
pub fn is_json_integer(json: &Json) -> bool {
    json.is_i64() || json.is_u64() || big_integer_digits(json).is_some()
}

/// Returns the digits if `json` represents an integer beyond 64 bits.
pub(super) fn big_integer_digits(json: &Json) -> Option<&str> {
    let fields = json.as_object().filter(|fields| fields.len() == 1)?;
    fields.get(BIG_INTEGER_FIELD)?.as_str()
}

/// Returns the JSON value that represents an integer beyond 64 bits.
pub(super) fn big_integer_from_digits(digits: String) -> Json {
    Json::Object(Map::from_iter([(
        BIG_INTEGER_FIELD.to_owned(),
        digits.into(),
    )]))
}

/// Appends the JSON text of a value to `out`.
fn write_json(json: &Json, out: &mut String) {
    match json {
        Json::Array(items) => {
            out.push('[');
            for (i, item) in items.iter().enumerate() {
                if i > 0 {
                    out.push(',');
                }
                write_json(item, out);
            }
            out.push(']');
        }
        Json::Object(fields) => match big_integer_digits(json) {
            Some(digits) => out.push_str(digits),
            None => write_fields(fields, out),
        },
        Json::Null => out.push_str("null"),
        Json::String(text) if !text.bytes().any(needs_escape) => out.extend(["\"", text, "\""]),
        atom => match atom.as_i64() {
            Some(n) => out.push_str(n.format_into(&mut NumBuffer::new())),
            None => out.push_str(&atom.to_string()),
        },
    }
}

/// Appends a JSON object with the given fields to `out`.
#[doc(hidden)]
pub fn write_fields<'a>(
    fields: impl IntoIterator<Item = (&'a String, &'a Json)>,
    out: &mut String,
) {
    out.push('{');
    for (i, (name, value)) in fields.into_iter().enumerate() {
        if i > 0 {
            out.push(',');
        }
        write_json_string(name, out);
        out.push(':');
        write_json(value, out);
    }
    out.push('}');
}

fn needs_escape(byte: u8) -> bool {
    matches!(byte, b'"' | b'\\' | 0..=0x1f)
}

/// Appends `text` to `out` as a quoted and escaped JSON string.
pub(crate) fn write_json_string(text: &str, out: &mut String) {
    let mut rest = text;
    out.push('"');
    while let Some(index) = rest.bytes().position(needs_escape) {
        out.push_str(&rest[..index]);
        match rest.as_bytes()[index] {
            byte @ (b'"' | b'\\') => out.extend(['\\', char::from(byte)]),
            byte => out.push_str(&format!("\\u{byte:04x}")),
        }
        rest = &rest[index + 1..];
    }
    out.push_str(rest);
    out.push('"');
}

/// Returns the entries of an EDN map as JSON fields, sorted by name. A field's name is the text of the entry's key. If
/// several keys have the same text, the last entry wins.
pub(super) fn sorted_fields(entries: &super::Map) -> Vec<(Cow<'_, str>, &Value)> {
    let mut fields: Vec<_> = entries.iter().map(|(k, v)| (key_text(k), v)).collect();
    if !fields.is_sorted_by(|(a, _), (b, _)| a < b) {
        // The sort is stable and `dedup_by` keeps the first duplicate, so put the last one first.
        fields.reverse();
        fields.sort_by(|(a, _), (b, _)| a.cmp(b));
        fields.dedup_by(|(a, _), (b, _)| a == b);
    }
    fields
}

fn key_text(key: &Value) -> Cow<'_, str> {
    match key {
        Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) => Cow::Borrowed(text),
        Value::Int(n) => Cow::Owned(n.to_string()),
        Value::BigInt(n) => Cow::Owned(n.to_string()),
        other => Cow::Owned(other.to_string()),
    }
}

impl Value {
    /// Appends the value to `out` as *plain* JSON, in which integers beyond 64 bits become strings.
    /// [`to_plain_json`](Value::to_plain_json) converts them in the same way.
    pub(crate) fn write_plain_json(&self, out: &mut String) {
        self.write_like_json(false, out);
    }

    /// Appends the value to `out`. If `human_readable` is false, the output is plain JSON. Otherwise, it is a JSON-like
    /// format with spaces after commas and colons, and without quotes around simple words such as `read`.
    pub(super) fn write_like_json(&self, human_readable: bool, out: &mut String) {
        let (comma, colon) = if human_readable {
            (", ", ": ")
        } else {
            (",", ":")
        };
        let mut write_items = |items: &mut dyn Iterator<Item = &Value>| {
            out.push('[');
            for (i, item) in items.enumerate() {
                out.push_str(if i > 0 { comma } else { "" });
                item.write_like_json(human_readable, out);
            }
            out.push(']');
        };
        match self {
            Value::List(items) | Value::Vector(items) => write_items(&mut items.iter()),
            Value::Set(items) => write_items(&mut items.iter()),
            Value::Map(entries) => {
                out.push('{');
                for (i, (name, value)) in sorted_fields(entries).into_iter().enumerate() {
                    out.push_str(if i > 0 { comma } else { "" });
                    // Human-readable output also omits the quotes from a field name such as `12`. Field names are
                    // always strings, so the name cannot be mistaken for a number.
                    if human_readable && !name.is_empty() && name.chars().all(is_word_char) {
                        out.push_str(&name);
                    } else {
                        write_json_string(&name, out);
                    }
                    out.push_str(colon);
                    value.write_like_json(human_readable, out);
                }
                out.push('}');
            }
            Value::Tagged(tagged) => tagged.1.write_like_json(human_readable, out),
            Value::Str(text) | Value::Keyword(text) | Value::Symbol(text) if !human_readable => {
                write_json_string(text, out);
            }
            Value::Str(word) | Value::Keyword(word) | Value::Symbol(word) if is_word(word) => {
                out.push_str(word);
            }
            Value::Nil => out.push_str("null"),
            Value::Int(n) => out.push_str(n.get().format_into(&mut NumBuffer::new())),
            atom => *out += &atom.to_plain_json().to_string(),
        }
    }
}

/// Returns whether `text` is a simple word. Even without quotes, a simple word cannot be mistaken for a number or for a
/// constant such as `true`.
fn is_word(text: &str) -> bool {
    let is_constant = matches!(text, "true" | "false" | "null");
    text.starts_with(char::is_alphabetic) && text.chars().all(is_word_char) && !is_constant
}

fn is_word_char(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '-' | '_')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortest_big_integer_is_exact_at_any_position() {
        for padding in 0..20 {
            for number in ["18446744073709551616", "-9223372036854775809"] {
                let json = parse_json(&(" ".repeat(padding) + number)).unwrap();
                assert_eq!(json_text(&json), number);
            }
        }
    }

    #[test]
    fn big_integers_round_trip_exactly() {
        let text = concat!(
            r#"{"a":[1208925819614629174706176,-340282366920938463463374607431768211456],"#,
            r#""b":"9 \" 99999999999999999999","c":18446744073709551615,"d":-9223372036854775808,"#,
            r#""e":[1.5,1e300]}"#
        );
        let json = parse_json(text).unwrap();
        assert_eq!(json_text(&json), text.replace("1e300", "1e+300"));
        assert!(is_json_integer(&json["a"][1]) && !is_json_integer(&json["e"][0]));
        assert_eq!(Value::from_json(&json).to_json(), json);
    }
}

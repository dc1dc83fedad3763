//! Encodes set elements and key-value entries as strings. By comparing these strings, the analysis can recognize a
//! client's value in any field of a message between nodes.

use std::fmt::NumBuffer;

use serde_json::Value as Json;

use crate::edn::Value;

/// Separates the key of an entry from its value.
pub(super) const SEPARATOR: char = '\n';

/// Encodes a key-value entry in the form that [`ValueFields`](super::ValueFields) searches for. The key and the value
/// must each be a number or a string. Otherwise the result is `None`.
pub fn entry(key: &Value, value: &Value) -> Option<String> {
    let [key, value] = [key, value].map(|part| scalar_text(&part.to_plain_json()));
    Some(format!("{}{SEPARATOR}{}", key?, value?))
}

/// Encodes a set element in the form that [`ValueFields`](super::ValueFields) searches for. The element must be a
/// number or a string. Otherwise the result is `None`.
pub fn element(value: &Value) -> Option<String> {
    scalar_text(&value.to_plain_json())
}

/// Converts a number or a string to text, and returns `None` for any other value. The number `7` and the string `"7"`
/// give the same text, because a node that uses a number as a JSON object key must write it as a string.
pub(super) fn scalar_text(value: &Json) -> Option<String> {
    let mut text = String::new();
    append_text(value, &mut text).then_some(text)
}

/// Appends the [`scalar_text`] of `value` to `out`. Returns `false` if `value` is neither a number nor a string.
pub(super) fn append_text(value: &Json, out: &mut String) -> bool {
    match value {
        Json::Number(number) => match number.as_u64() {
            Some(integer) => out.push_str(integer.format_into(&mut NumBuffer::new())),
            // Strip a trailing `.0`, because some JSON libraries serialize 7 as `7.0`.
            None => out.push_str(number.to_string().trim_end_matches(".0")),
        },
        Json::String(text) => out.push_str(text),
        _ => return false,
    }
    true
}

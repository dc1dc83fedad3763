//! Values as strings, so that they compare equal wherever they occur in a message.

use serde_json::Value as Json;

use crate::edn::Value;

/// Separates the key of an entry from its value.
pub(super) const BETWEEN: char = '\n';

/// Returns an entry of a store as [`ValueFields`](super::ValueFields) follows it; `None` if its key or value is no number or text.
pub fn entry(key: &Value, value: &Value) -> Option<String> {
    let [key, value] = [key, value].map(|part| text(&part.to_plain_json()));
    Some(format!("{}{BETWEEN}{}", key?, value?))
}

/// Returns an element of a set as [`ValueFields`](super::ValueFields) follows it; `None` if it is no number or text.
pub fn element(value: &Value) -> Option<String> {
    text(&value.to_plain_json())
}

/// Returns a number or a text as text: as the name of an entry both look the same.
pub(super) fn text(value: &Json) -> Option<String> {
    match value {
        // Some JSON libraries write 7 back as `7.0`.
        Json::Number(number) => Some(number.to_string().trim_end_matches(".0").to_owned()),
        Json::String(text) => Some(text.clone()),
        _ => None,
    }
}

//! Turns JSON into the labels of a picture, by the rules in `lesson.toml`.

use serde::Deserialize;
use serde_json::Value as Json;

use super::traffic::plain_text;

/// The rules for labeling messages. Each rule is a pair of a condition and a template. The first rule whose condition
/// matches a message provides the label.
///
/// A condition has one of three forms:
///
/// - A message type, such as `write`, matches the messages of that type.
/// - A [JSON pointer](Json::pointer), such as `/key`, matches if the message body has that field.
/// - A pointer with a value, such as `/key=a`, matches if the field has that value.
///
/// A template can contain JSON pointers in braces, as in `write {/value}`. Each pointer is replaced by the value of
/// that field in the message body.
#[derive(Deserialize)]
pub(super) struct LabelRules(Vec<(String, String)>);

impl LabelRules {
    /// Returns the label for a message body, or `None` if no condition matches.
    pub(super) fn label(&self, body: &Json) -> Option<String> {
        let (_, template) = self
            .0
            .iter()
            .find(|(condition, _)| matches_condition(condition, body))?;
        Some(fill_template(template, body))
    }
}

/// Replaces each `{pointer}` in a template with that field of `body`.
pub(super) fn fill_template(template: &str, body: &Json) -> String {
    let mut result = String::new();
    let mut rest = template;
    while let Some((before, (pointer, after))) = rest
        .split_once('{')
        .and_then(|(before, after)| Some((before, after.split_once('}')?)))
    {
        result += before;
        match body.pointer(pointer) {
            Some(field) => result += &plain_text(field),
            None => result += "nothing",
        }
        rest = after;
    }
    result + rest
}

/// Returns whether a message body matches a condition. The condition is a message type, a JSON pointer, or
/// `pointer=value`.
fn matches_condition(condition: &str, body: &Json) -> bool {
    match condition.split_once('=') {
        Some((pointer, value)) => body.pointer(pointer).is_some_and(|field| match field {
            Json::String(text) => text == value,
            // Compare values other than strings as JSON.
            field => serde_json::from_str(value).is_ok_and(|value: Json| value == *field),
        }),
        None => body["type"] == *condition || body.pointer(condition).is_some(),
    }
}

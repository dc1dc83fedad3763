//! Formats transactions as human-readable text.

use crate::edn::Value;

/// Formats one step (micro-operation) of a transaction as text. For example, `[:r 3 [5 6]]` becomes
/// `read key 3: 5 6`.
///
/// A step is a read, a write, an append, or a Kafka-style send or poll. If a read returned a list,
/// only the last `elements_max` elements are shown.
#[doc(hidden)]
pub fn step_in_words(step: &Value, elements_max: usize) -> String {
    let words: Vec<String> = step_verb(step)
        .into_iter()
        .chain(step_object(step, elements_max))
        .collect();
    words.join(" ")
}

/// Returns the first word of [`step_in_words`], or `None` if `step` is not a micro-operation.
#[doc(hidden)]
pub fn step_verb(step: &Value) -> Option<String> {
    match step.as_seq()? {
        [name] | [name, _] => Some(name.to_prose()),
        [name, _, _] => Some(match name.as_keyword() {
            Some("r") => "read".to_owned(),
            Some(verb @ ("append" | "send")) => verb.to_owned(),
            _ => "write".to_owned(),
        }),
        _ => None,
    }
}

/// Returns the words of [`step_in_words`] that follow the verb, if there are any.
#[doc(hidden)]
pub fn step_object(step: &Value, elements_max: usize) -> Option<String> {
    let (name, key, value) = match step.as_seq() {
        Some([_]) => return None,
        Some([_, argument]) => return Some(argument.to_prose()),
        Some([name, key, value]) => (name, key.to_prose(), value),
        _ => return Some(step.to_prose()),
    };
    Some(match (name.as_keyword(), value.as_seq()) {
        (Some("r"), Some([])) => format!("key {key}: empty"),
        (Some("r"), Some(list)) => {
            let omitted = list.len().saturating_sub(elements_max);
            let elements: Vec<String> = list[omitted..].iter().map(Value::to_prose).collect();
            let ellipsis = if omitted > 0 { "… " } else { "" };
            format!("key {key}: {ellipsis}{}", elements.join(" "))
        }
        (Some("r"), None) => format!("key {key}: {}", value.to_prose()),
        (Some("send"), Some([offset, message])) => {
            format!(
                "{} to key {key}, offset {}",
                message.to_prose(),
                offset.to_prose()
            )
        }
        _ => format!("{} to key {key}", value.to_prose()),
    })
}

/// Formats a whole transaction.
#[doc(hidden)]
pub fn format_transaction(transaction: &Value) -> String {
    let steps: Vec<String> = transaction
        .as_seq()
        .unwrap_or_default()
        .iter()
        .map(|step| step_in_words(step, usize::MAX))
        .collect();
    steps.join(", ")
}

/// Formats a list with spaces between its elements, as in `1 2 3`.
pub(crate) fn format_list(list: &Value) -> String {
    match list.as_seq() {
        Some([]) => "empty".to_owned(),
        Some(list) => list
            .iter()
            .map(Value::to_prose)
            .collect::<Vec<_>>()
            .join(" "),
        None => list.to_prose(),
    }
}

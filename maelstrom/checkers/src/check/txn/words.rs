//! Formats transactions as human-readable text.

use crate::edn::Value;

/// Formats one step (micro-operation) of a transaction as text. For example, `[:r 3 [5 6]]` becomes
/// `read key 3: 5 6`.
///
/// A step is a read, a write, an append, or a Kafka-style send or poll. If a read returned a list,
/// only the last `elements_max` elements are shown.
pub fn step_in_words(step: &Value, elements_max: usize) -> String {
    let Some([name, key, value]) = step.as_seq() else {
        return match step.as_seq() {
            Some([name]) => name.to_prose(),
            Some([name, argument]) => format!("{} {}", name.to_prose(), argument.to_prose()),
            _ => step.to_prose(),
        };
    };
    let key = key.to_prose();
    match (name.as_keyword(), value.as_seq()) {
        (Some("r"), Some([])) => format!("read key {key}: empty"),
        (Some("r"), Some(list)) => {
            let omitted = list.len().saturating_sub(elements_max);
            let elements: Vec<String> = list[omitted..].iter().map(Value::to_prose).collect();
            let ellipsis = if omitted > 0 { "… " } else { "" };
            format!("read key {key}: {ellipsis}{}", elements.join(" "))
        }
        (Some("r"), None) => format!("read key {key}: {}", value.to_prose()),
        (Some("append"), _) => format!("append {} to key {key}", value.to_prose()),
        (Some("send"), Some([offset, message])) => {
            format!(
                "send {} to key {key}, offset {}",
                message.to_prose(),
                offset.to_prose()
            )
        }
        (Some("send"), _) => format!("send {} to key {key}", value.to_prose()),
        _ => format!("write {} to key {key}", value.to_prose()),
    }
}

/// Formats a whole transaction.
pub fn format_transaction(transaction: &Value) -> String {
    let steps = transaction.as_seq().unwrap_or_default().iter();
    let steps: Vec<String> = steps.map(|step| step_in_words(step, usize::MAX)).collect();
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

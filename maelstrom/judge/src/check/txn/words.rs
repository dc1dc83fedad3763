//! Formats transactions as human-readable text.

use crate::edn::Value;

/// Formats one step of a transaction as text, such as `read key 3: 5 6`. A *step* is a
/// micro-operation: a read, write or append, or a send or poll on a Kafka-style log. If a read
/// returned a list, only the last `elements_max` elements are shown.
pub fn step_in_words(step: &Value, elements_max: usize) -> String {
    let Some([name, key, value]) = step.as_seq() else {
        return match step.as_seq() {
            Some([name]) => name.words(),
            Some([name, argument]) => format!("{} {}", name.words(), argument.words()),
            _ => step.words(),
        };
    };
    let key = key.words();
    match (name.as_keyword(), value.as_seq()) {
        (Some("r"), Some([])) => format!("read key {key}: empty"),
        (Some("r"), Some(list)) => {
            let omitted = list.len().saturating_sub(elements_max);
            let elements: Vec<String> = list[omitted..].iter().map(Value::words).collect();
            let ellipsis = if omitted > 0 { "… " } else { "" };
            format!("read key {key}: {ellipsis}{}", elements.join(" "))
        }
        (Some("r"), None) => format!("read key {key}: {}", value.words()),
        (Some("append"), _) => format!("append {} to key {key}", value.words()),
        (Some("send"), Some([offset, message])) => {
            format!(
                "send {} to key {key}, offset {}",
                message.words(),
                offset.words()
            )
        }
        (Some("send"), _) => format!("send {} to key {key}", value.words()),
        _ => format!("write {} to key {key}", value.words()),
    }
}

/// Formats a whole transaction.
pub(crate) fn format_transaction(transaction: &Value) -> String {
    let steps = transaction.as_seq().unwrap_or_default().iter();
    let steps: Vec<String> = steps.map(|step| step_in_words(step, usize::MAX)).collect();
    steps.join(", ")
}

/// Formats a list with spaces between its elements, as in `1 2 3`.
pub(crate) fn format_list(list: &Value) -> String {
    match list.as_seq() {
        Some([]) => "empty".to_owned(),
        Some(list) => list.iter().map(Value::words).collect::<Vec<_>>().join(" "),
        None => list.words(),
    }
}

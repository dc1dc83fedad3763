//! Extracts the micro-operations (reads and writes) from a transaction in the history.

use crate::edn::Value;
use crate::history::Operation;

/// One read or write of a transaction.
pub struct Step<'a> {
    pub is_read: bool,
    pub key: &'a Value,
    pub value: &'a Value,
}

pub fn steps(transaction: &Operation) -> impl Iterator<Item = Step<'_>> + Clone {
    let steps = transaction.value.as_seq().unwrap_or_default().iter();
    steps.filter_map(|step| match step.as_seq()? {
        [name, key, value] => Some(Step {
            is_read: name.as_keyword()? == "r",
            key,
            value,
        }),
        _ => None,
    })
}

/// Returns the result of a read as a slice: the elements of a list, or the single value of a register.
pub(super) fn returned(value: &Value) -> &[Value] {
    match value {
        Value::Nil => &[],
        _ => value.as_seq().unwrap_or(std::slice::from_ref(value)),
    }
}

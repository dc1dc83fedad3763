//! Extracts the micro-operations (reads and writes) of a transaction.

use crate::edn::Value;
use crate::history::Operation;

/// One read or write within a transaction.
pub struct MicroOp<'a> {
    pub is_read: bool,
    pub key: &'a Value,
    pub value: &'a Value,
}

pub fn micro_ops(transaction: &Operation) -> impl Iterator<Item = MicroOp<'_>> + Clone {
    let micro_ops = transaction.value.as_seq().unwrap_or_default().iter();
    micro_ops.filter_map(|micro_op| match micro_op.as_seq()? {
        [name, key, value] => Some(MicroOp {
            is_read: name.as_keyword()? == "r",
            key,
            value,
        }),
        _ => None,
    })
}

/// Converts the result of a read to a slice. The slice holds the elements of a list, or the single value of a register.
/// It is empty if the result is `nil`.
pub(super) fn values_in_read(value: &Value) -> &[Value] {
    match value {
        Value::Nil => &[],
        _ => value.as_seq().unwrap_or(std::slice::from_ref(value)),
    }
}

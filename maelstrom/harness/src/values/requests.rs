//! Finds the values that clients sent, and the nodes that received each value.

use std::collections::BTreeMap;

use super::ValueKind;
use super::encoding::{self, scalar_text};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};

/// The nodes that received a value from a client. Maps each node's endpoint index to the earliest arrival time, in
/// microseconds.
pub(crate) type Origins = BTreeMap<usize, i64>;

/// Returns the values that a request writes, encoded as strings. Each value is a set element or a key-value entry.
fn written_values(value_kind: ValueKind, request: &Operation) -> Vec<String> {
    let (f, value) = (&*request.f, &request.value);
    let written_entry = |micro_op: &Value| match micro_op.as_seq()? {
        [name, key, value] if name.as_keyword() != Some("r") => encoding::entry(key, value),
        _ => None,
    };
    let single_value = match (f, value.as_seq()) {
        _ if value_kind == ValueKind::Elements => encoding::element(value),
        ("txn" | "send", Some(micro_ops)) => {
            return micro_ops.iter().filter_map(written_entry).collect();
        }
        ("write", Some([key, value])) => encoding::entry(key, value),
        ("cas", Some([key, from_and_to])) => from_and_to
            .as_seq()
            .and_then(|from_and_to| encoding::entry(key, from_and_to.last()?)),
        _ => None,
    };
    single_value.into_iter().collect()
}

/// Returns the set element in the body of a client's request message. This is the fallback for a message that is not
/// linked to an operation in the history.
fn element_added_by_message(table: &MessageTable, row: &MessageRow) -> Option<String> {
    let field = match &*table.kinds[row.kind] {
        "broadcast" => "message",
        "add" => "element",
        _ => return None,
    };
    scalar_text(table.data(row).get(field)?)
}

/// Returns the values that clients sent, each with the nodes that received it. Considers only the first `end` rows of
/// the message table.
pub(super) fn client_values(
    history: &History,
    table: &MessageTable,
    value_kind: ValueKind,
    end: usize,
) -> BTreeMap<String, Origins> {
    let mut client_values: BTreeMap<String, Origins> = BTreeMap::new();
    for row in &table.rows[..end] {
        let is_request = role(&table.endpoints[row.src]) == EndpointRole::Client;
        let Some(received_us) = row.received_us.filter(|_| is_request) else {
            continue;
        };
        let values = match row.operation.and_then(|index| history.get(index)) {
            Some(request) if request.kind == Kind::Invoke => written_values(value_kind, request),
            None if value_kind == ValueKind::Elements => {
                Vec::from_iter(element_added_by_message(table, row))
            }
            _ => Vec::new(),
        };
        for value in values {
            let earliest_us = client_values
                .entry(value)
                .or_default()
                .entry(row.dest)
                .or_insert(received_us);
            *earliest_us = received_us.min(*earliest_us);
        }
    }
    client_values
}

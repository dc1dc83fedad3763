//! Finds the values that clients sent, and the nodes that received each value.

use std::collections::BTreeMap;

use super::ValueKind;
use super::encoding;
use crate::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};
use crate::history::{History, Kind, Operation, Process};
use crate::run::workload::Decoder;

/// The nodes that received a value from a client. Maps each node's endpoint index to the earliest arrival time, in
/// microseconds.
pub(crate) type Origins = BTreeMap<usize, i64>;

/// Returns the values that a request writes, encoded as strings. Each value is a set element or a key-value entry.
fn written_values(
    workload: Decoder<'_>,
    value_kind: ValueKind,
    request: &Operation,
) -> Vec<String> {
    let effects = workload.effects(request);
    let writes = effects.iter().filter(|effect| effect.is_write());
    match value_kind {
        // The set checker takes the value of an operation to be the element, whatever the operation is called.
        ValueKind::Elements if effects.is_empty() => {
            Vec::from_iter(encoding::element(&request.value))
        }
        ValueKind::Elements => writes
            .filter_map(|write| encoding::element(write.value))
            .collect(),
        ValueKind::Entries => writes
            .filter_map(|write| encoding::entry(write.key, write.value))
            .collect(),
    }
}

/// Returns the operation that a client's request asks for. This is the fallback for a message that is not linked to an
/// operation in the history.
fn operation_of_message(
    workload: Decoder<'_>,
    table: &MessageTable,
    row: &MessageRow,
) -> Option<Operation> {
    let request = table.body(row).parse().ok()?;
    let invocation = workload.operation(&table.endpoints[row.dest], &request)?;
    Some(invocation.to_entry(Process::Nemesis, Kind::Invoke))
}

/// Returns the values that clients sent, each with the nodes that received it. Considers only the first `end` rows of
/// the message table.
pub(super) fn client_values(
    workload: Decoder<'_>,
    history: &History,
    table: &MessageTable,
    value_kind: ValueKind,
    end: usize,
) -> BTreeMap<String, Origins> {
    let mut client_values: BTreeMap<String, Origins> = BTreeMap::new();
    for row in &table.rows[..end] {
        let is_request = role(&table.endpoints[row.src]) == EndpointRole::Client;
        if !is_request {
            continue;
        }
        let Some(received_us) = row.received_us else {
            continue;
        };
        let values = match row.operation.and_then(|index| history.get(index)) {
            Some(request) if request.kind == Kind::Invoke => {
                written_values(workload, value_kind, request)
            }
            None => operation_of_message(workload, table, row)
                .map_or_default(|request| written_values(workload, value_kind, &request)),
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

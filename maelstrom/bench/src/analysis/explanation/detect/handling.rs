//! Reconstructs how a node handled an operation: where it forwarded the request, and which servers it waited for.

use serde_json::Value as Json;

use crate::edn::Value;
use crate::explanation::cause::{Cause, Decision, Row};
use crate::explanation::records::{Records, time};
use crate::history::Operation;
use crate::trace::{EndpointRole, MessageTable, role};

/// Detects a node that forwarded `value` and then returned a definite error for the operation that wrote it. The
/// forwarded message must have arrived, and must not have been answered with an error.
pub(super) fn premature_error(
    records: &Records<'_>,
    operation: &Operation,
    value: &Value,
) -> Option<Cause> {
    let table = records.table;
    let request = records.request(operation)?;
    let error = table.rows[request].answer?;
    let value = value.to_plain_json();
    let was_rejected = |row: Row| {
        table.rows[row]
            .answer
            .is_some_and(|reply| table.kinds[table.rows[reply].kind] == "error")
    };
    let message = sent_while_handling(table, request, error)
        .filter(|&row| table.kinds[table.rows[row].kind] != "read")
        .filter(|&row| table.rows[row].received_us.is_some() && !was_rejected(row))
        .find(|&row| scalars(table, row).contains(&value))?;
    Some(Cause::PrematureError {
        operation: operation.index,
        message,
        error,
    })
}

/// Returns the node that decided an operation, or `None` if that node waited for another server.
pub(super) fn decision(records: &Records<'_>, operation: &Operation) -> Option<Decision> {
    let decision = last_hop(records, operation)?;
    let request = decision
        .hops
        .last()
        .copied()
        .or(records.request(operation))?;
    let table = records.table;
    let answer = table.rows[request].answer?;
    let has_waited = sent_while_handling(table, request, answer).any(|row| {
        let outgoing = &table.rows[row];
        table.rows[row + 1..answer].iter().any(|incoming| {
            let is_in_time = incoming
                .received_us
                .is_some_and(|at| at <= table.rows[answer].sent_us);
            [incoming.src, incoming.dest] == [outgoing.dest, outgoing.src] && is_in_time
        })
    });
    (!has_waited).then_some(decision)
}

/// Follows an operation to the last node that it was forwarded to.
pub(super) fn last_hop(records: &Records<'_>, operation: &Operation) -> Option<Decision> {
    let table = records.table;
    let mut request = records.request(operation)?;
    let mut hops = Vec::new();
    while let Some(next) = forwarded(table, request) {
        hops.push(next);
        request = next;
    }
    let message = &table.rows[request];
    Some(Decision {
        operation: operation.index,
        node: table.ends(message)[1].to_owned(),
        hops,
        arrived: time(message.received_us?),
        answered: time(table.rows[message.answer?].sent_us),
    })
}

/// Returns the message that forwarded a request to a single other node, if the forwarder then relayed that node's
/// reply.
fn forwarded(table: &MessageTable, request: Row) -> Option<Row> {
    let answer = table.rows[request].answer?;
    let (request_values, reply_values) = (scalars(table, request), scalars(table, answer));
    let kind = table.rows[request].kind;
    let copies = sent_while_handling(table, request, answer).filter(|&row| {
        let (message, data) = (&table.rows[row], scalars(table, row));
        let has_type = message.kind == kind || data.contains(&table.kinds[kind].as_str().into());
        has_type
            && role(table.ends(message)[1]) == EndpointRole::Node
            && request_values.iter().all(|part| data.contains(part))
    });
    let copies: Vec<Row> = copies.collect();
    // Sending the request to several nodes is replication, not forwarding.
    let receiver = table.rows[*copies.first()?].dest;
    if copies.iter().any(|&row| table.rows[row].dest != receiver) {
        return None;
    }
    copies.into_iter().find(|&row| {
        table.rows[row].answer.is_some_and(|reply| {
            let data = scalars(table, reply);
            let is_in_time = table.rows[reply]
                .received_us
                .is_some_and(|at| at <= table.rows[answer].sent_us);
            is_in_time && reply_values.iter().all(|part| data.contains(part))
        })
    })
}

/// Returns the messages that a node sent to other servers between receiving a request and answering it.
fn sent_while_handling(
    table: &MessageTable,
    request: Row,
    answer: Row,
) -> impl Iterator<Item = Row> {
    let (node, arrived) = (table.rows[request].dest, table.rows[request].received_us);
    (request + 1..answer).filter(move |&row| {
        let message = &table.rows[row];
        message.src == node && Some(message.sent_us) >= arrived && table.is_between_servers(message)
    })
}

/// Returns the numbers and strings anywhere in a message's data.
fn scalars(table: &MessageTable, row: Row) -> Vec<Json> {
    crate::trace::scalars(&Json::Object(table.data(&table.rows[row])))
        .cloned()
        .collect()
}

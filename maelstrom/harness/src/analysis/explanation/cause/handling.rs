//! Reconstructs how a node handled an operation: where it forwarded the request, and which servers it waited for.
//!
//! A *server* is a node or a key-value service. The `MessageTable` lists all messages of a run in the order in which
//! they were sent, and a `Row` is an index into that table. The `answer` field of a request holds the row of its reply.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Map, Value as Json};

use super::{Attribution, Cause, Draft, Row};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::phrases::Subject;
use crate::analysis::explanation::records::{Records, to_history_time};
use crate::cluster::net::is_reply;
use crate::cluster::trace::{MessageRow, MessageTable};
use crate::edn::Value;
use crate::history::Operation;

/// Detects a premature error: a node forwarded a write of `value` for `key` to another server, but then told the client
/// that the write had definitely failed. The error counts as premature only if that server received the write and did
/// not reject it, and had not finished with it by the time `since`.
pub(super) fn detect_premature_error<'a>(
    draft: &Draft<'a>,
    operation: &Operation,
    [key, value]: [&Value; 2],
    since: Duration,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let table = records.table;
    let request = records.request_row(operation)?;
    let error = own_reply(table, request)?;
    let forward = rows_sent_while_handling(table, request, error)
        .filter(|&row| may_take_effect_since(records, &table.rows[row], since))
        .filter(|&row| records.copies(&records.payload(&table.rows[row]), [key, value]) > 0)
        .find(|&row| records.is_linked(row, request, [key, value]))?;
    let code = table.body(&table.rows[error]).parse::<Json>().ok()?["code"].take();
    let message = &table.rows[forward];
    // The server's refusal may be wrapped in a message of the program's own protocol.
    let is_relayed = (forward + 1..error).any(|row| {
        let returned = &table.rows[row];
        is_opposite(returned, message) && scalars(table, row).contains(&code)
    });
    if is_relayed {
        return None;
    }
    let mut draft = draft.clone();
    let [from, to] = table.ends(message);
    let f = &operation.f;
    draft.subject = Subject::value_of(key, value);
    draft.add_operation(operation, Tone::Past);
    let label = records.kind(message);
    let quote = draft.quote(message);
    let event = draft.add_message_with_default_text(message, Tone::Established, label, &quote);
    if let Some(reply) = records.answer(message) {
        draft.add_time(
            event,
            &format!("{to} answered it"),
            to_history_time(reply.sent_us),
        );
    }
    let clause = format!(
        "{from} had already passed the {f} on to {to} when it returned the definite error {code}"
    );
    Some(draft.blame(Cause::PrematureError, clause))
}

/// Returns whether a server received `message`, did not refuse it, and had not finished with it
/// before `since`.
fn may_take_effect_since(records: &Records<'_>, message: &MessageRow, since: Duration) -> bool {
    let Some(received_us) = message.received_us else {
        return false;
    };
    let finished_us = records
        .answer(message)
        .map_or(received_us, |reply| reply.sent_us);
    to_history_time(finished_us) >= since && !records.is_refused(message)
}

/// Returns whether two messages travel between the same endpoints in opposite directions.
fn is_opposite(a: &MessageRow, b: &MessageRow) -> bool {
    a.src == b.dest && a.dest == b.src
}

/// Returns where and when an operation was executed, provided that the executing node replied from its local state
/// alone. Returns `None` if that node exchanged messages with another server before it replied.
pub(super) fn local_execution(records: &Records<'_>, operation: &Operation) -> Option<Execution> {
    let execution = execution_on_last_node(records, operation)?;
    awaited_input(records, execution.request)
        .is_none()
        .then_some(execution)
}

/// Returns the last input for which a node may have waited while it handled `request`: any reply, even to an earlier
/// call, or a message from a server to which the node wrote meanwhile.
pub(in crate::analysis::explanation) fn awaited_input(
    records: &Records<'_>,
    request: Row,
) -> Option<Row> {
    let rows = &records.table.rows;
    let reply = rows[request].answer?;
    let asked: BTreeSet<usize> = rows_sent_while_handling(records.table, request, reply)
        .map(|row| rows[row].dest)
        .collect();
    let handling = rows[request].received_order + 1..rows[reply].sent_order;
    (0..reply)
        .filter(|&row| {
            rows[row].dest == rows[request].dest && handling.contains(&rows[row].received_order)
        })
        .filter(|&row| asked.contains(&rows[row].src) || is_reply(records.table.body(&rows[row])))
        .max_by_key(|&row| rows[row].received_order)
}

/// Returns where and when an operation was executed. If its request was forwarded, the last node to receive the request
/// counts as the executing node.
pub(in crate::analysis::explanation) fn execution_on_last_node(
    records: &Records<'_>,
    operation: &Operation,
) -> Option<Execution> {
    let table = records.table;
    let mut request = records.request_row(operation)?;
    let mut hops = Vec::new();
    while let Some(next) = find_forwarded_request(records, operation, request) {
        hops.push(next);
        request = next;
    }
    let message = &table.rows[request];
    let [_, receiver] = table.ends(message);
    Some(Execution {
        operation: operation.index,
        node: receiver.to_owned(),
        request,
        hops,
        arrived_at: to_history_time(message.received_us?),
        replied_at: to_history_time(table.rows[own_reply(table, request)?].sent_us),
    })
}

/// Returns the reply to `request`, unless another server than its receiver wrote it.
fn own_reply(table: &MessageTable, request: Row) -> Option<Row> {
    let request = &table.rows[request];
    request
        .answer
        .filter(|&reply| table.rows[reply].src == request.dest)
}

/// Returns the forwarded copy of `request`, if there is one. A request counts as forwarded if its receiver sent a copy
/// to exactly one other node, whose reply reached the client directly or through the receiver.
fn find_forwarded_request(
    records: &Records<'_>,
    operation: &Operation,
    request: Row,
) -> Option<Row> {
    let table = records.table;
    let rows = &table.rows;
    let reply = rows[request].answer?;
    let kind = rows[request].kind;
    // A copy either has the same message type as the request, or contains that type as a string.
    let has_kind = |row: Row| {
        rows[row].kind == kind || scalars(table, row).contains(&(*table.kinds[kind]).into())
    };
    let copies: Vec<Row> = rows_sent_while_handling(table, request, reply)
        .filter(|&row| {
            records.is_to_node(&rows[row]) && has_kind(row) && repeats(table, row, request)
        })
        .collect();
    // Sending the request to several nodes is replication, not forwarding.
    let receiver = rows[*copies.first()?].dest;
    if copies.iter().any(|&row| rows[row].dest != receiver) {
        return None;
    }
    let (invocation, _) = records.invocation_and_completion(operation);
    let has_unique_write = records
        .workload
        .writes(invocation)
        .any(|write| records.is_unique(write.key, write.value));
    copies.into_iter().find(|&copy| {
        let is_answered_directly = rows[copy].answer == Some(reply);
        if is_answered_directly {
            return true;
        }
        let is_relayed = rows[copy].answer.is_some_and(|answer| {
            rows[answer]
                .received_us
                .is_some_and(|at_us| at_us <= rows[reply].sent_us)
                && records.is_refused(&rows[copy]) == records.is_refused(&rows[request])
                && repeats(table, answer, reply)
        });
        is_relayed
            && (has_unique_write
                || records.only_reads(request)
                || records.is_copy_of(copy, request))
    })
}

/// Returns whether `message` has all fields of `original`, either in its body or in an object at any depth within it.
fn repeats(table: &MessageTable, message: Row, original: Row) -> bool {
    fn has_fields(object: &Map<String, Json>, fields: &Map<String, Json>) -> bool {
        fields
            .iter()
            .all(|(name, value)| object.get(name) == Some(value))
            || object
                .values()
                .filter_map(Json::as_object)
                .any(|inner| has_fields(inner, fields))
    }
    let [body, fields] = [message, original].map(|row| table.data(&table.rows[row]));
    has_fields(&body, &fields)
}

/// Returns the rows of the messages that a node sent to other servers while it handled `request`. Handling lasts from
/// the request's arrival until the reply.
fn rows_sent_while_handling(
    table: &MessageTable,
    request: Row,
    reply_row: Row,
) -> impl Iterator<Item = Row> {
    let node = table.rows[request].dest;
    let arrived_us = table.rows[request].received_us;
    (request + 1..reply_row).filter(move |&row| {
        let message = &table.rows[row];
        message.src == node
            && Some(message.sent_us) >= arrived_us
            && table.is_between_servers(message)
    })
}

/// Returns all numbers and strings in a message's body, except for protocol fields such as `type` and `msg_id`.
fn scalars(table: &MessageTable, row: Row) -> Vec<Json> {
    crate::cluster::trace::scalars(&Json::Object(table.data(&table.rows[row])))
        .cloned()
        .collect()
}

/// Where and when an operation was executed. If the request was forwarded from node to node, `node` is the last of
/// those nodes.
pub(in crate::analysis::explanation) struct Execution {
    pub operation: usize,
    pub node: String,
    /// The request that `node` received.
    pub request: Row,
    /// The messages by which other nodes forwarded the request to `node`.
    pub hops: Vec<Row>,
    /// When the request arrived at `node`.
    pub arrived_at: Duration,
    /// When `node` replied.
    pub replied_at: Duration,
}

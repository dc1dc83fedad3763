//! Finds retries. A message is a *retry* if it has the same sender, receiver and content as an earlier request that is
//! still unanswered, and no second client can have caused it.

use eddy_harness::cluster::trace::{EndpointRole, MessageRow, MessageTable, role};
use serde_json::{Map, Value as Json};

use super::{Message, body_fields, service_name};

/// How long a client is assumed to wait for a reply that never comes, in microseconds. This is Maelstrom's usual
/// timeout. A shorter time would miss what a node does late for that client, and a longer one would hide more retries.
const CLIENT_TIMEOUT_US: i64 = 5_000_000;

/// Returns the request that each retry repeats.
///
/// Empty batches and message types that never get a reply are excluded, so that heartbeats do not count as retries. Requests
/// to services are also excluded, because two separate operations often send identical reads at the same time.
///
/// The same can happen between nodes, when a node forwards the equal requests of two clients. A type counts as
/// *forwarded* if nodes send it only while one of their clients waits. A repeat of such a type is a retry only if just
/// one client request was open from the earlier attempt to the repeat.
pub(super) fn retried_requests<'a>(
    table: &MessageTable,
    messages: &[Message<'a>],
) -> Vec<&'a MessageRow> {
    let clients = ClientRequests::by_endpoint(table);
    let node_messages: Vec<&Message<'a>> = messages
        .iter()
        .filter(|message| service_name(table, message.row).is_none())
        .collect();
    let usage_by_kind = KindUsage::by_kind(table, &node_messages, &clients);

    let mut last_attempts = foldhash::HashMap::default();
    let mut retried_requests = Vec::new();
    for &Message { row, is_reply, .. } in node_messages {
        let usage = usage_by_kind[row.kind];
        if is_reply || !usage.gets_replies {
            continue;
        }
        let Some(request) = Request::of(table, row) else {
            continue;
        };
        let Some(earlier_attempt) = last_attempts.insert(request, row) else {
            continue;
        };
        let may_serve_another_client = usage.is_forwarded
            && clients[row.src].open_between(earlier_attempt.sent_us, row.sent_us) > 1;
        if !is_answered_by(table, earlier_attempt, row.sent_us) && !may_serve_another_client {
            retried_requests.push(earlier_attempt);
        }
    }
    retried_requests
}

/// How the nodes use one message type.
#[derive(Clone, Copy)]
struct KindUsage {
    /// Whether any message of the type got a reply.
    gets_replies: bool,
    /// Whether every message of the type was sent while a client of the sender was waiting.
    is_forwarded: bool,
}

impl KindUsage {
    /// Returns the usage of each type in `table.kinds`.
    fn by_kind(
        table: &MessageTable,
        node_messages: &[&Message<'_>],
        clients: &[ClientRequests],
    ) -> Vec<KindUsage> {
        let unused = KindUsage {
            gets_replies: false,
            is_forwarded: true,
        };
        let mut usage_by_kind = vec![unused; table.kinds.len()];
        for Message { row, .. } in node_messages {
            let usage = &mut usage_by_kind[row.kind];
            if row.answer.is_some() {
                usage.gets_replies = true;
            }
            if clients[row.src].open_between(row.sent_us, row.sent_us) == 0 {
                usage.is_forwarded = false;
            }
        }
        usage_by_kind
    }
}

/// The parts of a request that are equal in all attempts to send it.
#[derive(PartialEq, Eq, Hash)]
struct Request {
    src: usize,
    dest: usize,
    /// The body as JSON, without its `msg_id`.
    content: String,
}

impl Request {
    /// Returns `None` if the message has no `msg_id` or is an empty batch.
    fn of(table: &MessageTable, row: &MessageRow) -> Option<Request> {
        let mut fields = body_fields(table, row);
        let expects_reply = fields.remove("msg_id").is_some();
        if !expects_reply || is_empty_batch(&fields) {
            return None;
        }
        Some(Request {
            src: row.src,
            dest: row.dest,
            content: Json::Object(fields).to_string(),
        })
    }
}

/// Returns whether the reply to `request` had arrived at time `at_us`.
fn is_answered_by(table: &MessageTable, request: &MessageRow, at_us: i64) -> bool {
    request
        .answer
        .and_then(|reply| table.rows[reply].received_us)
        .is_some_and(|received_us| received_us <= at_us)
}

/// Returns whether a body has lists or maps, all of which are empty.
fn is_empty_batch(body: &Map<String, Json>) -> bool {
    let mut has_collection = false;
    for value in body.values() {
        let is_empty = match value {
            // Go writes an empty list as `null`.
            Json::Null => true,
            Json::Array(items) => items.is_empty(),
            Json::Object(fields) => fields.is_empty() || is_empty_batch(fields),
            Json::Bool(_) | Json::Number(_) | Json::String(_) => continue,
        };
        if !is_empty {
            return false;
        }
        has_collection = true;
    }
    has_collection
}

/// The times during which the requests of clients were open at one node, in microseconds.
#[derive(Clone, Default)]
struct ClientRequests {
    /// When each request arrived, in ascending order.
    starts_us: Vec<i64>,
    /// When each request was answered or timed out, in ascending order.
    ends_us: Vec<i64>,
}

impl ClientRequests {
    fn by_endpoint(table: &MessageTable) -> Vec<ClientRequests> {
        let mut endpoints = vec![ClientRequests::default(); table.endpoints.len()];
        for row in &table.rows {
            if role(&table.endpoints[row.src]) != EndpointRole::Client {
                continue;
            }
            let Some(start_us) = row.received_us else {
                continue;
            };
            let end_us = match row.answer {
                Some(reply) => table.rows[reply].sent_us.max(start_us),
                None => start_us + CLIENT_TIMEOUT_US,
            };
            endpoints[row.dest].starts_us.push(start_us);
            endpoints[row.dest].ends_us.push(end_us);
        }
        for requests in &mut endpoints {
            requests.starts_us.sort_unstable();
            requests.ends_us.sort_unstable();
        }
        endpoints
    }

    /// Returns the number of requests that were open at any time from `from_us` to `to_us`, inclusive.
    fn open_between(&self, from_us: i64, to_us: i64) -> usize {
        let started = self.starts_us.partition_point(|&start| start <= to_us);
        let ended = self.ends_us.partition_point(|&end| end < from_us);
        started.saturating_sub(ended)
    }
}

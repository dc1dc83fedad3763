//! The messages of a run as a table. Each row holds a message, its fate (such as received or lost), and the client
//! operation that caused it.
//!
//! A table has two possible sources: a run's message log (a file), or the network's in-memory `Journal`. The log can be
//! read all at once, or line by line during the run. The log records which operation each client request belongs to. A
//! reply belongs to the same operation as its request.
//!
//! A node may *relay* a request under the name of its client. The row belongs to the node that wrote it, and the reply
//! answers both the copy and the original.

mod bytes;
mod selection;

use std::collections::BTreeMap;
use std::io::BufRead;
use std::ops::{ControlFlow, Range};
use std::time::Duration;

use anyhow::{Context, Result};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value as Json};

use super::events::{MessageEvent, Text};
use crate::cluster::net::{EventKind, Fate, Journal};
use crate::cluster::service;
use crate::history::{History, Process};
use crate::tools::json_error;
use crate::tools::limits::{Quota, read_recorded_line};

pub use selection::MessageSelection;

/// Message bodies are truncated to this many bytes.
const MAX_BODY_BYTES: usize = 16 * 1024;

/// The body fields that Maelstrom's protocol defines. They never hold client data.
const PROTOCOL_FIELDS: [&str; 4] = ["type", "msg_id", "in_reply_to", "code"];

/// A message.
#[derive(Clone, Debug)]
pub struct MessageRow {
    /// The message's ID.
    pub id: u64,
    /// The send time, in microseconds since the history began.
    pub sent_us: i64,
    /// The time at which the message was first received, or `None` if it was never received.
    pub received_us: Option<i64>,
    /// The time at which the message was received or dropped, or `None` if it was still in flight when the run ended.
    pub ended_us: Option<i64>,
    /// The endpoint that wrote the message, as an index into the table's `endpoints`.
    pub src: usize,
    /// The sender that the message names. The metric msgs/op counts by this sender.
    pub named_src: usize,
    /// The row of the request that this message relays.
    original: Option<usize>,
    /// The receiver, as an index into the table's `endpoints`.
    pub dest: usize,
    /// The message's fate, or `None` if it was still in flight at the end of the run.
    pub fate: Option<Fate>,
    /// Whether the network duplicated the message.
    pub is_duplicated: bool,
    /// The number of copies that have been neither received nor dropped.
    copies_in_flight: u8,
    /// The message type, as an index into the table's `kinds`.
    pub kind: usize,
    /// The history index of the operation that caused the message, if known.
    pub operation: Option<usize>,
    /// The row index of the first reply, if the message is a request that was answered.
    pub answer: Option<usize>,
    /// The body's `msg_id`, if that is a number.
    pub(crate) msg_id: Option<u64>,
    /// The position of the send among all sends and arrivals. It orders events that have the same
    /// timestamp.
    pub(crate) sent_order: u64,
    /// The same for the first arrival, if there is one.
    pub received_order: u64,
    /// The byte range of the body in the table's `bodies`.
    body: Range<usize>,
}

impl MessageRow {
    /// Returns whether a fault kept the message from arriving.
    pub(crate) fn is_dropped(&self) -> bool {
        self.received_us.is_none() && self.fate.is_some()
    }

    /// Returns whether a node wrote the message under another's name.
    pub fn is_relayed(&self) -> bool {
        self.src != self.named_src
    }
}

/// Maps a named sender, a receiver and a `msg_id` to the row of the latest matching request. A client's own request has
/// no receiver here, because any node may answer it.
type RequestIndex = foldhash::HashMap<(usize, Option<usize>, u64), usize>;

/// The messages of a run.
#[derive(Clone, Debug, Default)]
pub struct MessageTable {
    /// The names of the *endpoints*: the nodes, services and clients.
    pub endpoints: Vec<String>,
    /// The names of the message types.
    pub kinds: Vec<String>,
    /// The messages, in send order.
    pub rows: Vec<MessageRow>,
    /// All message bodies, concatenated.
    bodies: String,
    endpoint_indices: foldhash::HashMap<String, usize>,
    kind_indices: foldhash::HashMap<String, usize>,
    requests: RequestIndex,
    /// The ID of the first message. IDs are consecutive, so a message's row index is `id - first_id`, unless the table
    /// holds only a [selection](MessageSelection).
    first_id: u64,
    /// The time at which the history began, in microseconds. The times in the rows are relative to this time.
    origin_us: i64,
    has_history_begun: bool,
    /// The number of sends and arrivals so far.
    event_count: u64,
    is_truncated: bool,
    /// Says what is missing, if the messages come from an incomplete journal of Maelstrom's.
    journal_gap: Option<String>,
}

/// The body fields that are needed to build a row.
#[derive(Default, Deserialize)]
struct BodyHeader<'a> {
    #[serde(borrow, rename = "type")]
    kind: Option<&'a RawValue>,
    #[serde(borrow)]
    msg_id: Option<&'a RawValue>,
    #[serde(borrow)]
    in_reply_to: Option<&'a RawValue>,
}

impl<'a> BodyHeader<'a> {
    fn of(body: &'a str) -> BodyHeader<'a> {
        serde_json::from_str(body).unwrap_or_default()
    }
}

fn parse_number(field: Option<&RawValue>) -> Option<u64> {
    field?.get().parse().ok()
}

/// Passes the events in `log` to `visit`, until that breaks. Returns whether the part that was read is truncated.
fn read_events(
    mut log: impl BufRead,
    mut visit: impl FnMut(MessageEvent<'_>) -> ControlFlow<()>,
) -> Result<bool> {
    let mut line = String::new();
    let mut line_number = 0;
    let mut quota = Quota::MESSAGES;
    while read_recorded_line(&mut log, &mut line).context("reading the messages")? {
        line_number += 1;
        match MessageEvent::parse(&line) {
            Ok(Some(MessageEvent::Sent { body, .. })) if !quota.try_charge(body.len()) => break,
            Ok(event) => {
                if event.is_some_and(|event| visit(event).is_break()) {
                    break;
                }
            }
            Err(_) if !line.ends_with('\n') => return Ok(true),
            Err(error) => return Err(json_error::in_line(&error, line_number, "a message")),
        }
    }
    Ok(quota.is_exhausted())
}

impl MessageTable {
    /// Reads the message log of a run. Stops early if the log has too many messages, or if their total size is too
    /// large. Ignores an incomplete last line, which a killed run can leave behind.
    ///
    /// # Errors
    ///
    /// Returns an error if the log cannot be read or a line is malformed.
    pub fn read(log: impl BufRead) -> Result<MessageTable> {
        MessageTable::default().continued(log)
    }

    /// Adds the messages of a log that continues this table's log.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`read`](MessageTable::read).
    pub fn continued(mut self, log: impl BufRead) -> Result<MessageTable> {
        let is_truncated = read_events(log, |event| {
            self.add_event(event);
            ControlFlow::Continue(())
        })?;
        Ok(self.at_end_of_log(is_truncated))
    }

    fn at_end_of_log(mut self, is_truncated: bool) -> MessageTable {
        self.is_truncated |= is_truncated;
        // Free most of the index of requests. Only the unanswered ones matter to a continuation.
        let rows = &self.rows;
        self.requests.retain(|_, row| rows[*row].answer.is_none());
        self.requests.shrink_to_fit();
        self
    }

    /// Builds a table from the events that are stored in a journal.
    pub(crate) fn of_journal(journal: &Journal) -> MessageTable {
        let mut table = MessageTable {
            origin_us: micros(journal.origin()),
            ..MessageTable::default()
        };
        for event in journal.events() {
            let at = micros(event.time);
            let message = &event.message;
            match event.kind {
                EventKind::Send => {
                    let endpoint_names =
                        [message.writer, message.src, message.dest].map(|id| journal.name(id));
                    table.add_sent(at, message.id, endpoint_names, None, &message.body);
                }
                EventKind::Receive => table.add_fate(at, message.id, Fate::Received),
            }
        }
        table
    }

    /// Returns whether the table lacks some messages of the run. That happens if the log reaches its size limit or ends in
    /// the middle of a line, or if Maelstrom's journal is incomplete.
    pub fn is_truncated(&self) -> bool {
        self.is_truncated || self.journal_gap.is_some()
    }

    /// Says in a clause why the table [lacks messages](MessageTable::is_truncated), if it does.
    pub fn gap(&self) -> Option<String> {
        let truncation = "the log of messages is truncated, so later messages are missing";
        let truncation = self.is_truncated.then(|| truncation.to_owned());
        self.journal_gap.clone().or(truncation)
    }

    pub(crate) fn with_gap(self, journal_gap: Option<String>) -> MessageTable {
        MessageTable {
            journal_gap,
            ..self
        }
    }

    fn add_event(&mut self, event: MessageEvent<'_>) {
        match event {
            MessageEvent::HistoryBegan(origin) => self.begin_history(origin),
            MessageEvent::Sent {
                at,
                id,
                writer,
                src,
                dest,
                operation,
                body,
            } => {
                let writer = writer.as_ref().unwrap_or(&src);
                self.add_sent(at, id, [writer, &src, &dest], operation, body);
            }
            MessageEvent::Ended { at, id, fate } => self.add_fate(at, id, fate),
        }
    }

    /// Returns the latest request that `receiver` got under the name `src`, or else that client's own request.
    fn find_request(&self, src: usize, receiver: usize, msg_id: Option<u64>) -> Option<usize> {
        [Some(receiver), None]
            .into_iter()
            .find_map(|receiver| self.requests.get(&(src, receiver, msg_id?)).copied())
    }

    /// Adds a message. `endpoint_names` holds its writer, the sender that it names, and its receiver.
    fn add_sent(
        &mut self,
        at: i64,
        id: u64,
        endpoint_names: [&str; 3],
        operation: Option<usize>,
        body: &str,
    ) {
        let at = at - self.origin_us;
        let header = BodyHeader::of(body);
        let [writer, named_src, dest] = endpoint_names
            .map(|name| intern(name, &mut self.endpoints, &mut self.endpoint_indices));
        let kind: Option<Text<'_>> = header
            .kind
            .and_then(|kind| serde_json::from_str(kind.get()).ok());
        let kind = kind.map_or_default(|kind| kind.0);
        let row = self.rows.len();
        let in_reply_to = parse_number(header.in_reply_to);
        let answered = self
            .find_request(dest, writer, in_reply_to)
            .or_else(|| self.find_request(dest, named_src, in_reply_to));
        let inherited_operation = answered.and_then(|request| self.mark_answered(request, row));

        let msg_id = parse_number(header.msg_id);
        let [_, sender_name, _] = endpoint_names;
        let names_client = role(sender_name) == EndpointRole::Client;
        let mut src = writer;
        let mut original = None;
        if writer != named_src {
            original = self.find_request(named_src, writer, msg_id);
        } else if names_client
            && let Some(first) = self.find_request(writer, writer, msg_id)
            && self.rows[first].dest != dest
        {
            // Maelstrom and Eddy 0.2.4 record no writer. A client sends a request only once, so a
            // copy comes from the node that received the request.
            original = Some(first);
            src = self.rows[first].dest;
        }
        if let Some(id) = msg_id {
            let is_from_client = names_client && src == named_src;
            let receiver = if is_from_client { None } else { Some(dest) };
            self.requests.insert((named_src, receiver, id), row);
        }
        if row == 0 {
            self.first_id = id;
        }
        let body_range = self.store_body(body);
        self.event_count += 1;
        self.rows.push(MessageRow {
            sent_order: self.event_count,
            received_order: 0,
            id,
            sent_us: at,
            received_us: None,
            ended_us: None,
            src,
            named_src,
            original,
            dest,
            fate: None,
            is_duplicated: false,
            copies_in_flight: 1,
            kind: intern(&kind, &mut self.kinds, &mut self.kind_indices),
            operation: operation.or(inherited_operation),
            answer: None,
            msg_id,
            body: body_range,
        });
    }

    /// Records the row `reply` as an answer to the row `request`, and to each request that it
    /// relays. Returns the operation of the original request.
    fn mark_answered(&mut self, mut request: usize, reply: usize) -> Option<usize> {
        loop {
            let row = &mut self.rows[request];
            row.answer.get_or_insert(reply);
            match row.original {
                Some(original) => request = original,
                None => return row.operation,
            }
        }
    }

    /// Appends a body to `bodies`, truncated if it is very long. Returns its byte range.
    fn store_body(&mut self, body: &str) -> Range<usize> {
        let start = self.bodies.len();
        let end = body.floor_char_boundary(MAX_BODY_BYTES);
        self.bodies.push_str(&body[..end]);
        if end < body.len() {
            self.bodies.push('…');
        }
        start..self.bodies.len()
    }

    /// Returns the index of a message's row.
    fn position(&self, id: u64) -> Option<usize> {
        let row = id.checked_sub(self.first_id)? as usize;
        if self.rows.get(row).is_some_and(|row| row.id == id) {
            return Some(row);
        }
        self.rows.binary_search_by_key(&id, |row| row.id).ok()
    }

    fn add_fate(&mut self, at: i64, id: u64, fate: Fate) {
        let at = at - self.origin_us;
        let Some(row) = self.position(id).map(|row| &mut self.rows[row]) else {
            return;
        };
        let change = if fate == Fate::Duplicated { 1 } else { -1 };
        row.copies_in_flight = row.copies_in_flight.saturating_add_signed(change);
        match fate {
            Fate::Duplicated => row.is_duplicated = true,
            // A duplicated message counts as received if any copy arrives, even if another copy was lost.
            Fate::Received if row.received_us.is_none() => {
                row.received_us = Some(at);
                row.ended_us = Some(at);
                row.fate = Some(fate);
                self.event_count += 1;
                row.received_order = self.event_count;
            }
            _ if row.fate.is_none() => {
                row.fate = Some(fate);
                row.ended_us = Some(at);
            }
            _ => {}
        }
    }

    /// Makes all times relative to the start of the history. Existing rows must be adjusted, because the nodes'
    /// initialization messages are logged before the start time is known.
    fn begin_history(&mut self, origin_us: i64) {
        self.has_history_begun = true;
        let shift = origin_us - std::mem::replace(&mut self.origin_us, origin_us);
        for row in &mut self.rows {
            row.sent_us -= shift;
            row.received_us = row.received_us.map(|at| at - shift);
            row.ended_us = row.ended_us.map(|at| at - shift);
        }
    }

    /// Returns the text of a message's body, truncated if it is very long.
    pub fn body(&self, row: &MessageRow) -> &str {
        &self.bodies[row.body.clone()]
    }

    /// Returns the fields of a message's body, without the protocol fields such as `type` and `msg_id`.
    pub fn data(&self, row: &MessageRow) -> Map<String, Json> {
        let mut body: Map<String, Json> = self.body(row).parse().unwrap_or_default();
        body.retain(|name, _| !PROTOCOL_FIELDS.contains(&name.as_str()));
        body
    }

    /// Returns whether a message's body was truncated.
    pub fn is_body_truncated(&self, row: &MessageRow) -> bool {
        self.body(row).ends_with('…')
    }

    /// Returns the names of the writer and the receiver of a message.
    pub fn ends(&self, row: &MessageRow) -> [&str; 2] {
        [row.src, row.dest].map(|end| self.endpoints[end].as_str())
    }

    /// Describes the fate of a message that did not arrive. The result is a phrase that can be embedded in a sentence.
    pub fn fate(&self, row: &MessageRow) -> String {
        match row.fate {
            Some(Fate::Partitioned) => "a partition dropped the message".to_owned(),
            Some(Fate::Lost) => "the network lost the message".to_owned(),
            Some(Fate::ReceiverDown) => format!("{} was down", self.endpoints[row.dest]),
            _ => "it was still in flight at the end".to_owned(),
        }
    }

    /// Returns whether a message went from one server (a node or a service) to another.
    pub(crate) fn is_between_servers(&self, row: &MessageRow) -> bool {
        let mut roles = self.ends(row).into_iter().map(role);
        row.src != row.dest && roles.all(|role| role != EndpointRole::Client)
    }

    /// Returns two maps, both keyed by the number of a client process in the history. The first map gives the process's
    /// endpoint name, such as `c3`. The second map gives the last node that the process contacted.
    pub fn endpoints_by_process(&self, history: &History) -> [BTreeMap<u64, &str>; 2] {
        let roles: Vec<EndpointRole> = self.endpoints.iter().map(|name| role(name)).collect();
        let mut clients = BTreeMap::new();
        let mut nodes = BTreeMap::new();
        for row in self
            .rows
            .iter()
            .filter(|row| roles[row.src] == EndpointRole::Client)
        {
            let operation = row.operation.and_then(|index| history.get(index));
            if let Some(Process::Client(process)) = operation.map(|op| op.process) {
                let [client, node] = self.ends(row);
                clients.insert(process, client);
                nodes.insert(process, node);
            }
        }
        [clients, nodes]
    }

    /// Returns the indices of the endpoints in display order: nodes, then services, then clients. Each group is sorted
    /// by name, with trailing numbers compared numerically.
    pub fn order(&self) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.endpoints.len()).collect();
        order.sort_by_key(|&endpoint| {
            let name = self.endpoints[endpoint].as_str();
            (role(name), sort_key(name))
        });
        order
    }
}

/// The role of an endpoint. Diagrams and lists sort endpoints by role, in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EndpointRole {
    /// A node under test.
    Node,
    /// One of the services, such as `lin-kv`.
    Service,
    /// A client.
    Client,
}

/// Returns the role of the endpoint with this name.
pub fn role(name: &str) -> EndpointRole {
    let number = name.strip_prefix('c').map(str::parse::<u64>);
    if service::NAMES.contains(&name) {
        EndpointRole::Service
    } else if matches!(number, Some(Ok(_))) {
        EndpointRole::Client
    } else {
        EndpointRole::Node
    }
}

fn micros(time: Duration) -> i64 {
    i64::try_from(time.as_micros()).unwrap_or(i64::MAX)
}

fn intern(
    name: &str,
    list: &mut Vec<String>,
    indices: &mut foldhash::HashMap<String, usize>,
) -> usize {
    match indices.get(name) {
        Some(&index) => index,
        None => {
            indices.insert(name.to_owned(), list.len());
            list.push(name.to_owned());
            list.len() - 1
        }
    }
}

/// Returns a key that sorts names in natural order. For example, `m20` comes before `n9`, which comes before `n10`.
fn sort_key(name: &str) -> (&str, Option<u64>, &str) {
    let letters = name.trim_end_matches(|c: char| c.is_ascii_digit());
    (letters, name[letters.len()..].parse().ok(), name)
}

/// Returns the non-null scalars in a value, at any depth.
pub(crate) fn scalars(value: &Json) -> Box<dyn Iterator<Item = &Json> + '_> {
    match value {
        Json::Object(fields) => Box::new(fields.values().flat_map(scalars)),
        Json::Array(items) => Box::new(items.iter().flat_map(scalars)),
        scalar => Box::new((!scalar.is_null()).then_some(scalar).into_iter()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOG: &str = r#"[900,0,"c0","n1",null,{"type":"init","msg_id":1}]
[950,0]
{"origin":1000}
[1204,1,"c3","n1",12,{"type":"read","msg_id":1}]
[1311,1]
[1400,2,"n1","lin-kv",null,{"type":"read","key":"k","msg_id":7}]
[1400,3,"n1","n10",null,{"type":7}]
[1500,3,"partitioned"]
[1600,4,"n1","c3",null,{"type":"read_ok","in_reply_to":1}]
[1700,"#;

    #[test]
    fn table_rows_have_fates_and_operations() {
        let table = MessageTable::read(LOG.as_bytes()).unwrap();
        assert!(table.is_truncated(), "the last line is incomplete");
        assert_eq!(table.endpoints, ["c0", "n1", "c3", "lin-kv", "n10"]);
        let rows: Vec<_> = table
            .rows
            .iter()
            .map(|row| {
                let kind = table.kinds[row.kind].as_str();
                (
                    row.id,
                    row.sent_us,
                    [row.received_us, row.ended_us],
                    kind,
                    row.fate,
                    row.operation,
                )
            })
            .collect();
        let received = Some(Fate::Received);
        assert_eq!(
            rows,
            [
                (0, -100, [Some(-50); 2], "init", received, None),
                (1, 204, [Some(311); 2], "read", received, Some(12)),
                (2, 400, [None; 2], "read", None, None),
                (3, 400, [None, Some(500)], "", Some(Fate::Partitioned), None),
                (4, 600, [None; 2], "read_ok", None, Some(12)),
            ]
        );
        assert_eq!(table.body(&table.rows[3]), r#"{"type":7}"#);
        let order: Vec<_> = table
            .order()
            .into_iter()
            .map(|i| table.endpoints[i].as_str())
            .collect();
        assert_eq!(order, ["n1", "n10", "lin-kv", "c0", "c3"]);
    }

    #[test]
    fn relayed_request_belongs_to_its_writer_even_in_a_log_without_writers() {
        let log = r#"[0,0,"c3","n1",12,{"type":"read","msg_id":1}]
[1,1,"c3","n0",null,{"type":"read","msg_id":1},"n1"]
[2,2,"n0","c3",null,{"type":"read_ok","in_reply_to":1}]
"#;
        for log in [log, &log.replace(r#","n1"]"#, "]")] {
            let table = MessageTable::read(log.as_bytes()).unwrap();
            let [request, copy, reply] = [0, 1, 2].map(|row| &table.rows[row]);
            assert_eq!(table.ends(copy), ["n1", "n0"]);
            assert_eq!(copy.named_src, request.src);
            assert_eq!([request.answer, copy.answer], [Some(2); 2]);
            assert_eq!(reply.operation, Some(12));
        }
    }

    #[test]
    fn malformed_line_is_an_error() {
        let log = "[1,2]\nhello\n";
        let error = MessageTable::read(log.as_bytes()).unwrap_err();
        assert_eq!(
            format!("{error:#}"),
            "line 2, column 1: this is not JSON: expected a message in the format that Eddy writes"
        );
    }
}

//! Finds the first request that failed, in whichever phase.
//!
//! Once a node is stuck, every later request fails in the same way, and says nothing about the reason. A story about a lack
//! of progress therefore starts at the first one. A contradiction is different: the checkers allow for failed requests, so
//! its story starts at its own operations.

use std::time::Duration;

use glomers::ErrorCode;
use serde_json::Value as Json;

use super::Tone;
use super::draft::Draft;
use super::records::{Records, to_history_time};
use super::story::add_refusal;
use crate::check::silence::is_timeout;
use crate::trace::{EndpointRole, MessageRow, role};
use crate::workload::DataModel;

/// A healthy node may take this long to answer a request, or to pass on a write.
pub(super) const DELAY_MAX: Duration = Duration::from_secs(2);

/// A healthy node may fail requests for this long after a fault, for example until an election has ended. A fault that
/// begins this long after a request can still make it time out.
const FAULT_MARGIN: Duration = Duration::from_secs(5);

/// What became of a client's request, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Service {
    /// The request succeeded, or the record ends too early to tell.
    Served,
    /// The error is a normal result in this workload, such as a failed compare-and-set.
    Declined,
    /// The node was temporarily unavailable, as a follower or a starting node may be.
    Refused,
    /// The request got any other error, or no reply in time.
    Failed,
}

impl<'a> Records<'a> {
    /// Returns the clients' requests that reached a node.
    fn client_requests(&self) -> impl DoubleEndedIterator<Item = &'a MessageRow> + use<'a> {
        let table = self.table;
        table.rows.iter().filter(move |row| {
            role(table.ends(row)[0]) == EndpointRole::Client && row.received_us.is_some()
        })
    }

    /// Returns whether a message arrived long enough before the end of the record for its receiver to react.
    pub fn is_overdue(&self, message: &MessageRow) -> bool {
        message
            .received_us
            .is_some_and(|at| to_history_time(at) + DELAY_MAX <= self.history.end())
    }

    /// Returns whether a fault was active at about the time at which a request arrived.
    pub fn is_near_fault(&self, request: &MessageRow) -> bool {
        let at = to_history_time(request.received_us.unwrap_or(request.sent_us));
        let (from, to) = (at.saturating_sub(FAULT_MARGIN), at + FAULT_MARGIN);
        self.faults.iter().any(|fault| fault.overlaps(from, to))
    }

    /// Returns the reply to a client's request, unless the client had stopped waiting for it.
    pub fn timely_answer(&self, request: &MessageRow) -> Option<&'a MessageRow> {
        let reply = self.answer(request)?;
        let is_late = (request.operation)
            .and_then(|index| self.history.completion(self.history.get(index)?))
            .is_some_and(|end| is_timeout(end) && end.time <= to_history_time(reply.sent_us));
        (reply.received_us.is_some() && !is_late).then_some(reply)
    }

    pub fn service(&self, request: &MessageRow) -> Service {
        let Some(reply) = self.timely_answer(request) else {
            return if self.is_overdue(request) {
                Service::Failed
            } else {
                Service::Served
            };
        };
        if self.kind(reply) != "error" {
            return Service::Served;
        }
        let body: Json = self.table.body(reply).parse().unwrap_or_default();
        let model = self.workload.data_model();
        match body["code"].as_i64().map(ErrorCode::from) {
            Some(ErrorCode::TemporarilyUnavailable) => Service::Refused,
            Some(ErrorCode::KeyDoesNotExist | ErrorCode::PreconditionFailed)
                if model == Some(DataModel::Registers) =>
            {
                Service::Declined
            }
            Some(ErrorCode::TxnConflict | ErrorCode::Abort)
                if model.is_some_and(DataModel::is_transactional) =>
            {
                Service::Declined
            }
            _ => Service::Failed,
        }
    }

    /// Returns the run's first request that failed although no fault excuses that.
    pub fn first_failure(&self) -> Option<&'a MessageRow> {
        self.client_requests()
            .find(|row| self.service(row) == Service::Failed && !self.is_near_fault(row))
    }

    /// Returns the earliest request from which on `nodes` served no request of its type, up to `failure`.
    pub fn start_of_series(&self, failure: &'a MessageRow, nodes: &[usize]) -> &'a MessageRow {
        self.client_requests()
            .rev()
            .filter(|row| row.id < failure.id)
            .filter(|row| row.kind == failure.kind && nodes.contains(&row.dest))
            .take_while(|row| self.service(row) >= Service::Refused)
            .last()
            .unwrap_or(failure)
    }

    /// Returns the last message that a node sent to a server for a client's `request`, if no successful reply came.
    fn failed_call(&self, request: &MessageRow) -> Option<usize> {
        let (rows, start) = (&self.table.rows, self.row_of(request));
        let call = (start..request.answer.unwrap_or(rows.len()))
            .rev()
            .find(|&row| self.is_open(start, row) && self.table.is_between_servers(&rows[row]))?;
        let expects_reply =
            || (rows.iter()).any(|row| row.kind == rows[call].kind && self.answer(row).is_some());
        let has_failed = match rows[call].answer {
            Some(_) => self.is_refused(&rows[call]),
            None => rows[call].msg_id.is_some() && expects_reply(),
        };
        (has_failed && self.is_sent_for(call, &[start])).then_some(call)
    }
}

impl Draft<'_> {
    /// Adds the run's [first failure](Records::first_failure), unless it comes after all events. If the node's last call for
    /// that request failed, and the events do not show that yet, adds the call too.
    pub fn start_at_first_failure(&mut self) {
        let (records, table) = (self.records, self.records.table);
        let Some(request) = records.first_failure().filter(|request| {
            let at = to_history_time(request.sent_us);
            self.events.iter().any(|event| at <= event.at) && self.has_room_for(1)
        }) else {
            return;
        };
        self.add_client_request(request, Tone::Wrong);
        let Some(call) = records.failed_call(request) else {
            return;
        };
        let message = &table.rows[call];
        let is_shown = self.cited_rows().any(|row| {
            let other = &table.rows[row];
            (other.src, other.dest, other.kind) == (message.src, message.dest, message.kind)
        });
        if is_shown || !self.has_room_for(1) {
            return;
        }
        if message.answer.is_some() {
            add_refusal(self, call);
        } else {
            let (label, quote) = (records.kind(message), self.quote(message));
            let event = self.add_message_with_default_text(message, Tone::Wrong, label, &quote);
            if message.received_us.is_some() {
                self.append_to_event(event, ", and sent no reply");
            }
        }
    }
}

//! Decides whether a message belongs to a request. Keys and values are often small numbers, so equal values alone link
//! nothing. Two events are linked only by one of three kinds of identity:
//!
//! - a `msg_id`, which links a request to its reply ([`MessageRow::answer`]),
//! - a value that only one operation of the run sent, or
//! - a message that a node sent while it had no other request open, or none with the message's key or content.
//!
//! Reads that a node handles at the same time are interchangeable if they got the same data, so it does not matter for
//! which of them the node sent a message.
//!
//! Without a link, an explanation may list the events, but it claims no connection between them.

use serde_json::Value as Json;

use super::access::Access;
use super::records::{Records, Row, to_history_time};
use crate::cluster::trace::MessageRow;
use crate::edn::Value;
use crate::history::Kind;
use crate::run::workload::Effect;

impl Records<'_> {
    /// Returns whether `message`, which holds `value` for `key`, got that value from `request`.
    pub(super) fn is_linked(&self, message: Row, request: Row, [key, value]: [&Value; 2]) -> bool {
        self.is_unique(key, value) || self.is_sent_for(message, &[request])
    }

    /// Returns whether at most one operation sent `value` for `key`.
    pub(super) fn is_unique(&self, key: &Value, value: &Value) -> bool {
        self.budget.spend(self.history.len())
            && self
                .history
                .clients()
                .filter(|op| op.kind == Kind::Invoke)
                .flat_map(|op| self.workload.effects(op))
                .filter(|effect| effect.key == key && effect.value == value)
                .nth(1)
                .is_none()
    }

    /// Returns whether a node sent `message` while some of `requests` were open, and no other request was.
    pub(super) fn is_sent_for(&self, message: Row, requests: &[Row]) -> bool {
        requests
            .iter()
            .any(|&request| self.is_open(request, message))
            && self
                .open_requests(message)
                .all(|request| requests.contains(&request))
    }

    /// Returns whether a node based its reply to `request` on the result of `read`, which is one of `accesses`. The node
    /// may meanwhile have handled other reads, and any requests for other keys.
    pub(super) fn is_read_for(&self, read: &Access, request: Row, accesses: &[Access]) -> bool {
        if self.is_sent_for(read.request, &[request]) {
            return true;
        }
        let key = self.numbers_in(&read.key).next();
        let has_key = |row: Row| {
            let data = Json::Object(self.table.data(&self.table.rows[row])).to_string();
            self.numbers_in(&data).any(|number| Some(number) == key)
        };
        let is_harmless = |other: Row| match (has_key(request), has_key(other)) {
            (true, false) => true,
            (false, true) => false,
            _ => self.only_reads(other),
        };
        let is_awaited = |access: &Access| {
            self.is_open(request, access.request)
                && Some(access.reply) < self.table.rows[request].answer
        };
        let is_only_result = || {
            accesses
                .iter()
                .filter(|access| is_awaited(access))
                .all(|access| access.value == read.value)
        };
        is_awaited(read)
            && self
                .open_requests(read.request)
                .all(|other| other == request || is_harmless(other))
            && (self.is_returned(read, request) || is_only_result())
    }

    /// Returns whether the reply to `request` has a field with the value of `access`.
    pub(super) fn is_returned(&self, access: &Access, request: Row) -> bool {
        self.answer(&self.table.rows[request]).is_some_and(|reply| {
            let fields = self.table.data(reply);
            fields.values().any(|value| *value == access.value)
        })
    }

    /// Returns whether a request changes no data.
    pub(super) fn only_reads(&self, request: Row) -> bool {
        let request = &self.table.rows[request];
        let effects = request
            .operation
            .and_then(|index| self.history.get(index))
            .map_or_else(Vec::new, |operation| self.workload.effects(operation));
        ["read", "poll"].contains(&self.kind(request))
            || (!effects.is_empty() && effects.iter().all(Effect::is_read))
    }

    /// Returns whether a node sent `message`, which is about `key`, while `request` was its only open one with that key.
    pub(super) fn is_sent_for_key(&self, message: Row, request: Row, key: &Value) -> bool {
        self.open_requests_with_key(message, key).eq([request])
    }

    /// Returns the client's request for which a node sent `message`, if no other request with `key` was open.
    pub(super) fn request_behind(&self, message: Row, key: &Value) -> Option<Row> {
        let mut open = self.open_requests_with_key(message, key);
        let request = open.next()?;
        if !self.is_from_client(&self.table.rows[request]) || open.next().is_some() {
            return None;
        }
        Some(request)
    }

    fn open_requests_with_key(&self, message: Row, key: &Value) -> impl Iterator<Item = Row> {
        let key = key.to_plain_json().to_string();
        self.open_requests(message)
            .filter(move |&row| self.table.body(&self.table.rows[row]).contains(&key))
    }

    /// Returns whether a node sent `message`, which repeats `request`, while no equal request was open.
    pub(super) fn is_copy_of(&self, message: Row, request: Row) -> bool {
        let content = |row: Row| {
            let message = &self.table.rows[row];
            (message.kind, self.table.data(message))
        };
        self.open_requests(message)
            .filter(|&row| content(row) == content(request))
            .eq([request])
    }

    /// Returns whether a node sent two messages for different requests: some were open at the first, and none of those
    /// was still open at the second.
    pub(super) fn are_unrelated(&self, [first, second]: [Row; 2]) -> bool {
        let mut open = self.open_requests(first).peekable();
        open.peek().is_some() && open.all(|request| !self.is_open(request, second))
    }

    /// Returns the requests that were open when a node sent `message`.
    pub(super) fn open_requests(&self, message: Row) -> impl Iterator<Item = Row> {
        let closing_rows = self.closing_rows.get_or_init(|| {
            let running_maximum = |latest: &mut Row, request| {
                *latest = self.closing_row(request).max(*latest);
                Some(*latest)
            };
            self.table.rows.iter().scan(0, running_maximum).collect()
        });
        let rows = closing_rows.partition_point(|&closing| closing <= message)..message;
        let is_affordable = self.budget.spend(rows.len());
        rows.take_while(move |_| is_affordable)
            .filter(move |&row| self.is_open(row, message))
    }

    /// Returns whether the sender of `message` had received `request`, and had not answered it yet.
    pub(super) fn is_open(&self, request: Row, message: Row) -> bool {
        let asked = &self.table.rows[request];
        let sent = &self.table.rows[message];
        asked.dest == sent.src
            && asked.received_us.is_some_and(|at_us| at_us <= sent.sent_us)
            && (request + 1..self.closing_row(asked)).contains(&message)
    }

    /// Returns the first row at which a request is no longer open. A client's request without an answer is open until the
    /// client gives up. A node's message without an answer is not a request.
    fn closing_row(&self, request: &MessageRow) -> Row {
        if request.answer.is_some() || !self.is_from_client(request) {
            return request.answer.unwrap_or(0);
        }
        let completion = request
            .operation
            .and_then(|index| self.history.completion(self.history.get(index)?));
        self.table.rows.partition_point(|row| {
            completion.is_none_or(|end| to_history_time(row.sent_us) <= end.time)
        })
    }
}

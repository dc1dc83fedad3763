//! Decides whether a message belongs to a request. Keys and values are often small numbers, so equal values alone link
//! nothing. Two events are linked only by one of three kinds of identity:
//!
//! - a `msg_id`, which links a request to its reply ([`MessageRow::answer`]),
//! - a value that only one operation of the run sent, or
//! - a message that a node sent while it had no other request open, or none with the message's key or content.
//!
//! Without a link, an explanation may list the events, but it claims no connection between them.

use std::time::Duration;

use super::records::{Records, Row, to_history_time};
use crate::edn::Value;
use crate::history::Kind;
use crate::trace::MessageRow;

impl Records<'_> {
    /// Returns whether `message`, which holds `value` for `key`, got that value from `request`.
    pub fn is_linked(&self, message: Row, request: Row, [key, value]: [&Value; 2]) -> bool {
        self.is_unique(key, value) || self.is_sent_for(message, &[request])
    }

    /// Returns whether at most one operation sent `value` for `key`.
    pub fn is_unique(&self, key: &Value, value: &Value) -> bool {
        self.history
            .clients()
            .filter(|op| op.kind == Kind::Invoke)
            .flat_map(|op| self.workload.effects(op))
            .filter(|effect| effect.key == key && effect.value == value)
            .nth(1)
            .is_none()
    }

    /// Returns whether a node sent `message` while some of `requests` were open, and no other request was.
    pub fn is_sent_for(&self, message: Row, requests: &[Row]) -> bool {
        let is_open = |request: &Row| self.is_open(*request, message);
        requests.iter().any(is_open)
            && (0..message)
                .rev()
                .filter(is_open)
                .all(|request| requests.contains(&request))
    }

    /// Returns whether a node sent `message`, which is about `key`, while `request` was its only open one with that key.
    pub fn is_sent_for_key(&self, message: Row, request: Row, key: &Value) -> bool {
        self.open_requests_with_key(message, key).eq([request])
    }

    /// Returns the client's request for which a node sent `message`, if no other request with `key` was open.
    pub fn request_behind(&self, message: Row, key: &Value) -> Option<Row> {
        let mut open = self.open_requests_with_key(message, key);
        let request = open.next()?;
        if !self.is_from_client(&self.table.rows[request]) || open.next().is_some() {
            return None;
        }
        Some(request)
    }

    fn open_requests_with_key(&self, message: Row, key: &Value) -> impl Iterator<Item = Row> {
        let key = key.to_plain_json().to_string();
        (0..message)
            .rev()
            .filter(move |&row| self.is_open(row, message))
            .filter(move |&row| self.table.body(&self.table.rows[row]).contains(&key))
    }

    /// Returns whether a node sent `message`, which repeats `request`, while no equal request was open.
    pub fn is_copy_of(&self, message: Row, request: Row) -> bool {
        let content = |row: Row| {
            let message = &self.table.rows[row];
            (message.kind, self.table.data(message))
        };
        (0..message)
            .rev()
            .filter(|&row| self.is_open(row, message) && content(row) == content(request))
            .eq([request])
    }

    /// Returns whether a node sent two messages for different requests: some were open at the first, and none of those
    /// was still open at the second.
    pub fn are_unrelated(&self, [first, second]: [Row; 2]) -> bool {
        let mut open = (0..first)
            .rev()
            .filter(|&row| self.is_open(row, first))
            .peekable();
        open.peek().is_some() && open.all(|request| !self.is_open(request, second))
    }

    /// Returns whether the sender of `message` had received `request`, and had not answered it yet. A client's request
    /// without an answer is open until the client gives up. A node's message without an answer is not a request.
    pub fn is_open(&self, request: Row, message: Row) -> bool {
        let asked = &self.table.rows[request];
        let sent = &self.table.rows[message];
        let has_arrived = asked.dest == sent.src
            && request < message
            && asked.received_us.is_some_and(|at_us| at_us <= sent.sent_us);
        if !has_arrived {
            return false;
        }
        match asked.answer {
            Some(reply) => message < reply,
            None => self.is_client_waiting(asked, to_history_time(sent.sent_us)),
        }
    }

    /// Returns whether `request` is from a client that had not given up on it before `at`.
    fn is_client_waiting(&self, request: &MessageRow, at: Duration) -> bool {
        let completion = request
            .operation
            .and_then(|index| self.history.completion(self.history.get(index)?));
        self.is_from_client(request) && completion.is_none_or(|completion| at <= completion.time)
    }
}

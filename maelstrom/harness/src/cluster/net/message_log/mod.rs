//! The message log, which records the messages of a run.
//!
//! The log is a JSON Lines file, `messages.jsonl`, whose lines are in chronological order. For example:
//!
//! ```text
//! {"origin":1000}
//! [1204,17,"c3","n1",12,{"type":"read","msg_id":1}]
//! [1311,17]
//! [1950,18,"partitioned"]
//! ```
//!
//! Times are in microseconds since the network started. The `origin` line gives the time at which the run's history
//! began. All other lines are events. An event starts with its time and the message's ID. The remaining fields depend
//! on the kind of event:
//!
//! - A send event has four more fields: the sender, the receiver, the history index of the operation that caused the
//!   message (or `null`), and the body. If a node wrote the message under another's name, that node follows.
//! - A receive event has no more fields.
//! - Any other event, such as a loss, has one more field: the name of the message's [`Fate`].
//!
//! The log is flushed often, so if a run is killed, only the last fraction of a second is missing.
//!
//! The log has a *quota*. It is full once it reaches [`RECORDED_MESSAGES`](crate::tools::limits::RECORDED_MESSAGES) or
//! [`RECORDED_MESSAGE_BYTES`](crate::tools::limits::RECORDED_MESSAGE_BYTES). A full log omits new messages, but still records
//! the fates of the messages that it already contains.
//!
//! To save space, events are arrays rather than objects. A run at maximum throughput writes about 50 MB per second, and
//! field names would make up almost half of the log. `eddy messages --json` prints the events as objects.

#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::fmt::{self, NumBuffer};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde_json::Value as Json;

use super::message::{EndpointId, Message};
use crate::tools::limits::Quota;

/// The time between flushes of the log.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);

/// The buffer size at which the log is flushed.
const FLUSH_BYTES: usize = 64 * 1024;

/// What happened to a message after it was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The message was delivered to its receiver.
    Received,
    /// A partition dropped the message.
    Partitioned,
    /// The message was lost at random.
    Lost,
    /// The network made a second copy of the message.
    Duplicated,
    /// The receiver was a node that was down, or a client that no longer existed.
    ReceiverDown,
}

impl Fate {
    /// All fates.
    pub const ALL: [Fate; 5] = [
        Fate::Received,
        Fate::Partitioned,
        Fate::Lost,
        Fate::Duplicated,
        Fate::ReceiverDown,
    ];

    /// Returns the name used in the log.
    pub fn name(self) -> &'static str {
        match self {
            Fate::Received => "received",
            Fate::Partitioned => "partitioned",
            Fate::Lost => "lost",
            Fate::Duplicated => "duplicated",
            Fate::ReceiverDown => "receiver-down",
        }
    }
}

/// An output that keeps a log in memory.
#[derive(Clone, Default)]
pub(crate) struct MemoryLog(pub Rc<RefCell<Vec<u8>>>);

impl io::Write for MemoryLog {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.borrow_mut().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A buffered writer for the message log of a run.
#[doc(hidden)]
pub struct MessageLog {
    out: Box<dyn io::Write>,
    buffer: Vec<u8>,
    flushed_at: Duration,
    flush_interval: Duration,
    /// The name of each endpoint (node, client or service), encoded as a JSON string.
    names: Vec<String>,
    /// The first write error, if any.
    failure: Option<io::Error>,
    quota: Quota,
    /// The ID of the first message that did not fit into the quota.
    first_omitted: Option<u64>,
}

impl fmt::Debug for MessageLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MessageLog")
            .field("buffered", &self.buffer.len())
            .field("failure", &self.failure)
            .finish_non_exhaustive()
    }
}

impl MessageLog {
    /// Creates a log that is written to `out`. The log has its own buffer, so `out` can be unbuffered.
    pub fn new(out: impl io::Write + 'static) -> MessageLog {
        MessageLog {
            out: Box::new(out),
            buffer: Vec::with_capacity(2 * FLUSH_BYTES),
            flushed_at: Duration::ZERO,
            flush_interval: FLUSH_INTERVAL,
            names: Vec::new(),
            failure: None,
            quota: Quota::MESSAGES,
            first_omitted: None,
        }
    }

    /// Makes the log flush after every line, so that a reader can follow the log during the run.
    pub fn at_once(mut self) -> MessageLog {
        self.flush_interval = Duration::ZERO;
        self
    }

    /// Returns a log that continues this one in `out`, with the rest of its quota.
    pub(super) fn continuation(&self, out: MemoryLog) -> MessageLog {
        let mut log = MessageLog::new(out);
        log.names.clone_from(&self.names);
        log.quota = self.quota;
        log.first_omitted = self.first_omitted;
        log
    }

    /// Flushes the remaining lines.
    ///
    /// # Errors
    ///
    /// Returns an error if this or an earlier write failed. Nothing is written after the first failure.
    pub(super) fn close(mut self) -> io::Result<()> {
        self.flush(self.flushed_at);
        self.failure.take().map_or(Ok(()), Err)
    }

    /// Returns the ID of the first message that was omitted because the log was full.
    pub(super) fn first_omitted(&self) -> Option<u64> {
        self.first_omitted
    }

    pub(super) fn add_endpoint(&mut self, name: &str) {
        self.names.push(Json::from(name).to_string());
    }

    /// Writes the time at which the history began.
    pub(super) fn write_origin(&mut self, origin: Duration) {
        self.push_str("{\"origin\":");
        self.push_micros(origin);
        self.push_str("}\n");
        self.flush(origin);
    }

    /// Writes a send event. `operation` is the history index of the operation that caused the message, if any.
    pub(super) fn write_send(&mut self, at: Duration, message: &Message, operation: Option<usize>) {
        if !self.quota.try_charge(message.body.len()) {
            self.first_omitted.get_or_insert(message.id);
            return;
        }
        self.begin_event(at, message.id);
        self.push_endpoint(message.src);
        self.push_endpoint(message.dest);
        self.push_str(",");
        match operation {
            Some(operation) => self.push_number(operation as u64),
            None => self.push_str("null"),
        }
        self.push_str(",");
        self.push_str(&message.body);
        if message.writer != message.src {
            self.push_endpoint(message.writer);
        }
        self.push_str("]\n");
        self.flush_if_due(at);
    }

    /// Writes a message's fate.
    pub(super) fn write_fate(&mut self, at: Duration, id: u64, fate: Fate) {
        if self.first_omitted.is_some_and(|first| id >= first) {
            return;
        }
        self.begin_event(at, id);
        if fate != Fate::Received {
            self.push_str(",\"");
            self.push_str(fate.name());
            self.push_str("\"");
        }
        self.push_str("]\n");
        self.flush_if_due(at);
    }

    fn begin_event(&mut self, at: Duration, id: u64) {
        self.push_str("[");
        self.push_micros(at);
        self.push_str(",");
        self.push_number(id);
    }

    fn push_endpoint(&mut self, endpoint: EndpointId) {
        self.push_str(",");
        let name = &self.names[endpoint.index()];
        self.buffer.extend_from_slice(name.as_bytes());
    }

    fn push_str(&mut self, text: &str) {
        self.buffer.extend_from_slice(text.as_bytes());
    }

    fn push_micros(&mut self, time: Duration) {
        self.push_number(u64::try_from(time.as_micros()).unwrap_or(u64::MAX));
    }

    /// Writes a number. Using `write!` instead would raise the cost of logging from 0.2 µs to 0.3 µs per message.
    fn push_number(&mut self, number: u64) {
        self.push_str(number.format_into(&mut NumBuffer::new()));
    }

    fn flush_if_due(&mut self, now: Duration) {
        if self.buffer.len() >= FLUSH_BYTES || now >= self.flushed_at + self.flush_interval {
            self.flush(now);
        }
    }

    /// Writes the buffer to the output.
    pub(super) fn flush(&mut self, now: Duration) {
        self.flushed_at = now;
        if self.failure.is_none() {
            let result = self.out.write_all(&self.buffer);
            self.failure = result.and_then(|()| self.out.flush()).err();
        }
        self.buffer.clear();
    }
}

impl Drop for MessageLog {
    fn drop(&mut self) {
        self.flush(self.flushed_at);
    }
}

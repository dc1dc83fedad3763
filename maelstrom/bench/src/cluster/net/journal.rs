//! The journal of sent and received messages. Messages are always counted, but storing them is optional.

use std::rc::Rc;
use std::time::Duration;

use super::message::{EndpointId, Message};
use super::message_log::{Fate, MessageLog};
use crate::edn::Value;

/// The category of a message in the statistics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Traffic {
    /// From or to a client.
    Client,
    /// Anything else, services included.
    Server,
}

/// Whether a message was sent or received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// The network accepted the message.
    Send,
    /// The message was delivered to its receiver.
    Receive,
}

/// One entry of the journal.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Event {
    /// Whether the message was sent or received.
    pub kind: EventKind,
    /// The time since the network started.
    pub time: Duration,
    /// The message.
    pub message: Message,
}

/// Selects which events the journal stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recording {
    /// Only the first N events.
    First(usize),
    /// Every event, so that two runs can be compared message by message.
    All,
}

/// The message counts for one category of traffic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counts {
    /// Messages sent. Each message is sent once, so this is also the total number of messages.
    pub sent: u64,
    /// Messages received.
    pub received: u64,
}

impl Counts {
    fn increment(&mut self, kind: EventKind) {
        match kind {
            EventKind::Send => self.sent += 1,
            EventKind::Receive => self.received += 1,
        }
    }

    /// Returns the messages per operation as a 32-bit float, as in Maelstrom, or `None` if there are no operations.
    pub fn per_op(&self, operations: usize) -> Option<f32> {
        (operations > 0).then(|| (self.sent as f64 / operations as f64) as f32)
    }

    fn to_edn(self, per_op: Option<f32>) -> Value {
        let mut entries = vec![
            ("send-count", Value::from(self.sent)),
            ("recv-count", Value::from(self.received)),
            ("msg-count", Value::from(self.sent)),
        ];
        entries.extend(per_op.map(|metric| ("msgs-per-op", Value::single(metric))));
        Value::map(entries)
    }
}

/// The record of a run's traffic.
#[derive(Debug)]
pub struct Journal {
    /// Messages from or to clients.
    pub clients: Counts,
    /// All other messages.
    pub servers: Counts,
    recording: Recording,
    events: Vec<Event>,
    /// The names of all endpoints, including unregistered endpoints.
    names: Vec<Rc<str>>,
    pub(super) origin: Duration,
    /// The message log, if any. It is separate from the in-memory `events`, and `recording` does not limit it.
    pub(super) log: Option<MessageLog>,
}

impl Journal {
    pub(super) fn new(recording: Recording) -> Journal {
        let (clients, servers) = (Counts::default(), Counts::default());
        Journal {
            clients,
            servers,
            recording,
            events: Vec::new(),
            names: Vec::new(),
            origin: Duration::ZERO,
            log: None,
        }
    }

    /// Records the name of a newly registered endpoint.
    pub(super) fn add_endpoint(&mut self, name: Rc<str>) {
        if let Some(log) = &mut self.log {
            log.add_endpoint(&name);
        }
        self.names.push(name);
    }

    pub(super) fn record(
        &mut self,
        kind: EventKind,
        time: Duration,
        message: &Message,
        traffic: Traffic,
    ) {
        match traffic {
            Traffic::Client => self.clients.increment(kind),
            Traffic::Server => self.servers.increment(kind),
        }
        if kind == EventKind::Receive {
            self.log_fate(time, message.id, Fate::Received);
        }
        let should_store = match self.recording {
            Recording::First(count) => self.events.len() < count,
            Recording::All => true,
        };
        if should_store {
            self.events.push(Event {
                kind,
                time,
                message: message.clone(),
            });
        }
    }

    /// Writes a message's fate, such as received or lost, to the log, if there is a log.
    pub(super) fn log_fate(&mut self, at: Duration, id: u64, fate: Fate) {
        if let Some(log) = &mut self.log {
            log.write_fate(at, id, fate);
        }
    }

    /// Returns the number of messages that were left out of the log because it was full.
    pub(crate) fn omitted_from_log(&self) -> u64 {
        let first = self.log.as_ref().and_then(MessageLog::first_omitted);
        first.map_or(0, |first| self.all().sent - first)
    }

    /// Closes the message log, if there is one. Returns the error that left the log incomplete, if any.
    pub fn close_log(&mut self) -> Option<std::io::Error> {
        let log = self.log.take()?;
        log.close().err()
    }

    /// Returns the stored events, in order.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// Returns the name of an endpoint.
    pub fn name(&self, endpoint: EndpointId) -> &str {
        &self.names[endpoint.index()]
    }

    /// Returns the start of the history, as a time since the network started.
    pub fn origin(&self) -> Duration {
        self.origin
    }

    /// Returns the counts of all messages.
    pub fn all(&self) -> Counts {
        Counts {
            sent: self.clients.sent + self.servers.sent,
            received: self.clients.received + self.servers.received,
        }
    }

    /// Returns the `:net` section of the results. `operations` is the number of operations in the run.
    pub fn to_edn(&self, operations: usize) -> Value {
        Value::map([
            ("all", self.all().to_edn(self.all().per_op(operations))),
            ("clients", self.clients.to_edn(None)),
            (
                "servers",
                self.servers.to_edn(self.servers.per_op(operations)),
            ),
            ("valid?", Value::Bool(true)),
        ])
    }
}

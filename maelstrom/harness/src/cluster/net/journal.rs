//! The *journal* records the network's traffic. It always counts the messages. It can also record an event for each
//! message that is sent or received. It keeps these events in memory, and can write them to a file called the *message
//! log*.

use std::rc::Rc;
use std::time::Duration;

use super::message::{EndpointId, Message};
use super::message_log::{Fate, MessageLog};
use crate::edn::Value;

/// The category of a message in the statistics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Traffic {
    /// A message whose sender or receiver is a client.
    Client,
    /// A message between servers. A *server* is a node or a service such as lin-kv.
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

/// Selects which events the journal keeps in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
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
    /// The number of messages sent. The results report this number as both `send-count` and `msg-count`.
    pub sent: u64,
    /// The number of messages received.
    pub received: u64,
}

impl Counts {
    fn increment(&mut self, kind: EventKind) {
        match kind {
            EventKind::Send => self.sent += 1,
            EventKind::Receive => self.received += 1,
        }
    }

    /// Returns the number of messages sent per operation, or `None` if there are no operations. The result is an `f32`
    /// to match Maelstrom's precision.
    pub(crate) fn per_op(&self, operations: usize) -> Option<f32> {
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
    /// The counts of messages whose sender or receiver is a client.
    pub(super) clients: Counts,
    /// The counts of all other messages.
    pub servers: Counts,
    recording: Recording,
    events: Vec<Event>,
    /// The name of every endpoint, indexed by its ID. A name stays here after its endpoint is removed from the network.
    names: Vec<Rc<str>>,
    /// Time zero of the operation history, measured from the start of the network.
    pub(super) origin: Duration,
    /// The message log, if one is being written. The limit in `recording` applies only to `events`, not to the log.
    pub(super) log: Option<MessageLog>,
    /// The nodes that still owed a client a reply after the last phase.
    pub(crate) nodes_owing_replies: Vec<usize>,
}

impl Journal {
    pub(crate) fn new(recording: Recording) -> Journal {
        Journal {
            clients: Counts::default(),
            servers: Counts::default(),
            recording,
            events: Vec::new(),
            names: Vec::new(),
            origin: Duration::ZERO,
            log: None,
            nodes_owing_replies: Vec::new(),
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

    /// Writes a message's fate (for example, received or lost) to the message log. Does nothing if there is no log.
    pub(super) fn log_fate(&mut self, at: Duration, id: u64, fate: Fate) {
        if let Some(log) = &mut self.log {
            log.write_fate(at, id, fate);
        }
    }

    /// Returns the number of messages that were omitted from the message log because the log was full.
    pub(crate) fn omitted_message_count(&self) -> u64 {
        // Message IDs count up from 0, so the first omitted ID equals the number of messages in the log.
        let first_omitted_id = self.log.as_ref().and_then(MessageLog::first_omitted);
        first_omitted_id.map_or(0, |id| self.all().sent - id)
    }

    /// Closes the message log, if there is one. Returns the I/O error if writing the log failed.
    pub(crate) fn close_log(&mut self) -> Option<std::io::Error> {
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

    /// Returns time zero of the operation history, measured from the start of the network.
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
    pub(crate) fn to_edn(&self, operations: usize) -> Value {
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

//! The simulated network, which routes, delays and drops messages.
//!
//! The network is a pure state machine. `Net::send_for` sends a message, `Net::next_delivery` takes the next message
//! that has arrived, and `Net::next_wake` returns the time of the next arrival. The caller supplies the current time,
//! so the same network works for real processes and for simulated nodes.
//!
//! An *endpoint* is a client or a server, and a *server* is a node or a service. As in Maelstrom, each endpoint has a
//! single receive loop, called its *pump*. The pump takes the message with the earliest *deadline* (scheduled arrival
//! time). If a partition blocks that message, the pump drops it. Otherwise the pump sleeps until the deadline and then
//! delivers the message.
//!
//! While the pump sleeps, nothing else reaches the endpoint. Even a client's request, which has no latency of its own,
//! must wait. This waiting affects metrics such as operation latency, so the network must reproduce it to match
//! Maelstrom's results.
//!
//! If the metrics need not match Maelstrom's, the network can run in *reordering mode* ([`Net::reordering`]). Messages
//! between servers then bypass the pumps, so that every delivery order is possible. See [`InFlight`].

mod adopted;
mod backlog;
mod causal_past;
mod dropped;
mod endpoint;
mod faults;
mod in_flight;
mod intercept;
mod intervention;
mod journal;
mod latency;
mod message;
mod message_log;
mod restart;

#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

pub(crate) use causal_past::{CausalPast, Request};
pub(crate) use dropped::DroppedMessage;
pub use endpoint::Role;
pub use faults::{Blocked, Cut, FaultCounts, FaultId, Faults, LinkFault};
pub use in_flight::InFlight;
#[doc(hidden)]
pub use intervention::Intervention;
use journal::Traffic;
pub use journal::{Counts, Event, EventKind, Journal, Recording};
pub use latency::{Distribution, Latency};
pub(crate) use message::is_reply;
pub(crate) use message::with_escapes;
pub use message::{Body, EndpointId, Message, body_text, parse_line};
pub(crate) use message_log::MemoryLog;
pub use message_log::{Fate, MessageLog};

use crate::tools::seed::{ChaCha8Rng, Seed};
use endpoint::{Endpoint, Envelope, Pump};

/// Why a message could not be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SendError {
    /// No endpoint of this name was ever registered.
    Unknown(String),
    /// The name belongs to a client that has been unregistered.
    Gone(String),
}

/// The network of one run.
pub struct Net {
    endpoints: Vec<Endpoint>,
    by_name: foldhash::HashMap<Rc<str>, EndpointId>,
    latency: Latency,
    min_latency: Duration,
    /// An additional delay for each message between two nodes.
    extra_latency: Duration,
    latency_rng: ChaCha8Rng,
    fault_rng: ChaCha8Rng,
    faults: Rc<RefCell<Faults>>,
    /// Counts the messages that are sent and received, and optionally stores them.
    journal: Journal,
    later_messages: MemoryLog,
    next_id: u64,
    /// The sequence number of the next queued message. It breaks ties between equal deadlines.
    next_sequence: u64,
    /// The times at which the sleeping pumps wake up, earliest first.
    wakeups: BinaryHeap<Reverse<(Duration, EndpointId)>>,
    /// The messages that have arrived, but that `next_delivery` has not returned yet.
    ready_messages: VecDeque<(EndpointId, Message)>,
    /// In reordering mode, the messages in flight between servers. Otherwise `None`.
    in_flight: Option<InFlight>,
    /// Whether an *adversary* is active. An adversary is a nemesis that intercepts messages in flight. See
    /// [`Net::intercept`].
    is_intercepting: bool,
    /// The number of bytes sent since the network last measured the total size of all queued messages.
    unmeasured_bytes: usize,
    /// The restarted nodes whose setup is not complete.
    setups: BTreeMap<EndpointId, restart::PendingSetup>,
}

impl Net {
    /// Creates a network without endpoints.
    pub fn new(latency: Latency, seed: Seed, recording: Recording) -> Net {
        Net {
            endpoints: Vec::new(),
            by_name: foldhash::HashMap::default(),
            latency,
            min_latency: Duration::ZERO,
            extra_latency: Duration::ZERO,
            latency_rng: seed.stream("latency"),
            fault_rng: seed.stream("network faults"),
            faults: Rc::default(),
            journal: Journal::new(recording),
            later_messages: MemoryLog::default(),
            next_id: 0,
            next_sequence: 0,
            wakeups: BinaryHeap::new(),
            ready_messages: VecDeque::new(),
            in_flight: None,
            is_intercepting: false,
            unmeasured_bytes: 0,
            setups: BTreeMap::new(),
        }
    }

    /// Switches to reordering mode, in which messages between servers can overtake each other. The network clears
    /// `in_flight`, and then stores these messages in it. `in_flight` is a shared handle, so the caller can keep a
    /// clone to list and control the messages.
    pub fn reordering(self, in_flight: InFlight) -> Net {
        in_flight.clear();
        Net {
            in_flight: Some(in_flight),
            ..self
        }
    }

    /// Adds an endpoint. A node or a service starts receiving messages immediately. A client receives messages only
    /// while it awaits a reply (see `set_receiving`).
    pub fn register(&mut self, name: &str, role: Role) -> EndpointId {
        let id = EndpointId(u32::try_from(self.endpoints.len()).expect("endpoints fit in 32 bits"));
        let name: Rc<str> = name.into();
        let pump = if role == Role::Client {
            Pump::Stopped
        } else {
            Pump::Ready
        };
        self.by_name.insert(name.clone(), id);
        self.journal.add_endpoint(name.clone());
        // Maelstrom treats every endpoint whose name starts with `c` as a client, regardless of its role.
        let counts_as_client = name.starts_with('c');
        self.endpoints.push(Endpoint {
            name,
            role,
            counts_as_client,
            inbox: BinaryHeap::new(),
            pump,
            causal_past: CausalPast::default(),
            restart_message_id: 0,
        });
        id
    }

    /// Removes an endpoint, which can then neither send nor receive.
    pub(crate) fn unregister(&mut self, id: EndpointId) {
        let endpoint = &mut self.endpoints[id.index()];
        endpoint.pump = Pump::Unregistered;
        endpoint.inbox = BinaryHeap::new();
    }

    /// Looks up an endpoint by name.
    ///
    /// # Errors
    ///
    /// Returns an error if the endpoint does not exist or has been unregistered.
    pub(crate) fn resolve(&self, name: &str) -> Result<EndpointId, SendError> {
        match self.by_name.get(name) {
            Some(id) if !matches!(self.endpoints[id.index()].pump, Pump::Unregistered) => Ok(*id),
            Some(_) => Err(SendError::Gone(name.to_owned())),
            None => Err(SendError::Unknown(name.to_owned())),
        }
    }

    /// Looks up an endpoint by name, even if it has been unregistered.
    pub(crate) fn id_of(&self, name: &str) -> Option<EndpointId> {
        self.by_name.get(name).copied()
    }

    /// Returns an endpoint's name.
    pub fn name(&self, id: EndpointId) -> &Rc<str> {
        &self.endpoints[id.index()].name
    }

    /// Returns an endpoint's role.
    pub fn role(&self, id: EndpointId) -> Role {
        self.endpoints[id.index()].role
    }

    /// Returns the client operations that may have influenced an endpoint.
    pub(crate) fn causal_past(&self, id: EndpointId) -> &CausalPast {
        &self.endpoints[id.index()].causal_past
    }

    /// Returns a shared handle to the active faults. A nemesis uses the handle to change the faults during a run.
    pub fn faults(&self) -> Rc<RefCell<Faults>> {
        self.faults.clone()
    }

    /// Makes the network use the caller's set of faults instead of its own.
    pub(crate) fn set_faults(&mut self, faults: Rc<RefCell<Faults>>) {
        self.faults = faults;
    }

    /// Returns the journal. `origin` is the time at which the history of client operations began, measured from the
    /// start of the network. The network stays usable. If the journal has a message log, the later messages go to
    /// a log in memory, which [`take_later_messages`](Net::take_later_messages) returns.
    pub(crate) fn take_journal(&mut self, origin: Duration) -> Journal {
        self.journal.origin = origin;
        self.faults.borrow_mut().is_history_over = true;
        let mut later_journal = Journal::new(Recording::First(0));
        let log = self.journal.log.as_ref();
        later_journal.log = log.map(|log| log.continuation(self.later_messages.clone()));
        std::mem::replace(&mut self.journal, later_journal)
    }

    /// Returns whether [`take_journal`](Net::take_journal) has ended the part of the run that must match Maelstrom.
    pub(crate) fn is_history_over(&self) -> bool {
        self.faults.borrow().is_history_over
    }

    /// Returns the log of the messages after `take_journal`, and whether the log had to omit some.
    pub(crate) fn take_later_messages(&mut self) -> (Vec<u8>, bool) {
        // Dropping the log flushes it.
        let first_omitted = self.journal.log.take().and_then(|log| log.first_omitted());
        (self.later_messages.0.take(), first_omitted.is_some())
    }

    /// Returns the ID that the next message will get.
    pub(crate) fn next_id(&self) -> u64 {
        self.next_id
    }

    /// Returns the journal so far.
    pub(crate) fn journal(&self) -> &Journal {
        &self.journal
    }

    /// Makes the network write every message to `log`. Must be called before any endpoint is registered.
    pub(crate) fn keep_messages(&mut self, log: MessageLog) {
        assert!(
            self.endpoints.is_empty(),
            "the log must be set before any endpoint"
        );
        self.journal.log = Some(log);
    }

    /// Records when the history of client operations begins. `origin` is measured from the start of the network.
    pub(crate) fn begin_history(&mut self, origin: Duration) {
        self.faults.borrow_mut().origin = origin;
        if let Some(log) = &mut self.journal.log {
            log.write_origin(origin);
        }
    }

    /// Sends a message at time `now` and returns the message's ID. The message may be lost. If a client sends the
    /// message for an operation, `operation` is that operation's index in the history.
    pub fn send_for(
        &mut self,
        operation: Option<usize>,
        now: Duration,
        src: EndpointId,
        dest: EndpointId,
        body: Body,
    ) -> u64 {
        self.send_as(operation, now, src, [src, dest], body)
    }

    /// Like [`send_for`](Net::send_for), for a message that `writer` sends under the name of `src`.
    pub(crate) fn send_as(
        &mut self,
        operation: Option<usize>,
        now: Duration,
        writer: EndpointId,
        [src, dest]: [EndpointId; 2],
        body: Body,
    ) -> u64 {
        self.unmeasured_bytes += message::size_in_memory(&body);
        let id = self.next_id;
        let past = &mut self.endpoints[writer.index()].causal_past;
        if let Some(operation) = operation {
            let node = dest.index();
            past.add(Request { node, operation });
        }
        let message = Message {
            writer,
            causal_past: past.clone(),
            ..Message::new(id, src, dest, body)
        };
        self.next_id += 1;
        let traffic_kind = self.traffic_kind(&message);
        self.journal
            .record(EventKind::Send, now, &message, traffic_kind);
        if let Some(log) = &mut self.journal.log {
            log.write_send(now, &message, operation);
        }
        if self.role(dest) == Role::Node {
            self.note_message_to_peer(now, writer);
        }
        let mut latency = self.sample_latency(traffic_kind);
        let is_between_nodes =
            src != dest && self.role(src) == Role::Node && self.role(dest) == Role::Node;
        if is_between_nodes {
            latency += self.extra_latency;
        }
        if is_between_nodes && self.faults.borrow().has_link_faults() {
            self.enqueue_with_link_faults(now, latency, message);
        } else {
            self.enqueue(now, now + latency, message);
        }
        id
    }

    fn sample_latency(&mut self, traffic_kind: Traffic) -> Duration {
        match traffic_kind {
            Traffic::Client => Duration::ZERO,
            Traffic::Server => self
                .latency
                .draw(&mut self.latency_rng)
                .max(self.min_latency)
                .max(self.intercept_delay()),
        }
    }

    /// Enqueues a message between two nodes, which a link fault may lose, duplicate or delay.
    fn enqueue_with_link_faults(&mut self, now: Duration, latency: Duration, message: Message) {
        let mut faults = self.faults.borrow_mut();
        let delays = faults.delivery_delays(now, &message, latency, &mut self.fault_rng);
        drop(faults);
        // There is one delay for each copy of the message that will arrive.
        match delays.len() {
            0 => self.drop_message(now, message.clone(), Fate::Lost),
            1 => {}
            _ => self.journal.log_fate(now, message.id, Fate::Duplicated),
        }
        for delay in delays {
            self.enqueue(now, now + delay, message.clone());
        }
    }

    /// Sets a lower bound on the latency of messages between servers.
    pub(crate) fn set_min_latency(&mut self, min_latency: Duration) {
        self.min_latency = min_latency;
    }

    /// Sets the latency of messages between servers. Messages that are already in flight are not affected.
    pub(crate) fn set_latency(&mut self, latency: Latency) {
        self.latency = latency;
    }

    /// Adds `lag` to the latency of each future message between two nodes. Messages to or from services are not
    /// affected.
    pub(crate) fn set_extra_latency(&mut self, lag: Duration) {
        self.extra_latency = lag;
    }

    /// Starts or stops delivery to an endpoint. While delivery is stopped, the endpoint's messages are queued.
    pub(crate) fn set_receiving(&mut self, now: Duration, id: EndpointId, receiving: bool) {
        let pump = &mut self.endpoints[id.index()].pump;
        match (&pump, receiving) {
            (Pump::Ready, false) => *pump = Pump::Stopped,
            (Pump::Stopped, true) => {
                *pump = Pump::Ready;
                self.run_pump(now, id);
            }
            _ => {}
        }
    }

    /// Marks a killed node as down. Messages that arrive while it is down are lost.
    pub(crate) fn take_down(&mut self, id: EndpointId) {
        let endpoint = &mut self.endpoints[id.index()];
        if let Pump::Sleeping(_, envelope) = std::mem::replace(&mut endpoint.pump, Pump::Down) {
            endpoint.inbox.push(envelope);
        }
    }

    /// Marks a restarted node as up. As on a real network, the messages of peers that are still in flight reach the
    /// node's new process.
    ///
    /// This method does not run the pump. The pump next runs when the node's `init` request is sent, so `init` arrives
    /// before the older messages.
    pub(crate) fn bring_up(&mut self, now: Duration, id: EndpointId) {
        let endpoint = &mut self.endpoints[id.index()];
        let (pending, lost): (Vec<Envelope>, Vec<Envelope>) = std::mem::take(&mut endpoint.inbox)
            .into_iter()
            .partition(|envelope| envelope.deadline > now);
        endpoint.inbox = pending.into();
        endpoint.pump = Pump::Ready;
        endpoint.restart_message_id = self.next_id;
        for envelope in lost {
            let id = envelope.message.id;
            self.journal.log_fate(now, id, Fate::ReceiverDown);
        }
    }

    /// Returns the time of the next arrival, assuming that nothing else is sent. Returns `None` if no arrival is
    /// scheduled.
    pub fn next_wake(&self) -> Option<Duration> {
        // Messages that have already arrived are due immediately.
        if !self.ready_messages.is_empty() {
            return Some(Duration::ZERO);
        }
        let next_pump_wakeup = self.wakeups.peek().map(|Reverse((at, _))| *at);
        let next_in_flight_arrival = self.in_flight.as_ref().and_then(InFlight::next_due);
        // A nemesis can schedule a late delivery of a message that a fault has dropped.
        let next_dropped_message_arrival = self.faults.borrow().dropped.next_due();
        [
            next_pump_wakeup,
            next_in_flight_arrival,
            next_dropped_message_arrival,
            self.next_release().map(|(at, _)| at),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Returns the next message that has arrived by `now`, with its receiver.
    pub fn next_delivery(&mut self, now: Duration) -> Option<(EndpointId, Message)> {
        self.release_due_messages(now);
        if self.ready_messages.is_empty() {
            self.deliver_next_due(now);
        }
        while self.ready_messages.is_empty() {
            let Reverse((at, id)) = *self.wakeups.peek()?;
            if at > now {
                return None;
            }
            self.wakeups.pop();
            let pump = &mut self.endpoints[id.index()].pump;
            // A wakeup is stale if the node was killed while its pump was sleeping.
            let is_stale = !matches!(pump, Pump::Sleeping(until, _) if *until == at);
            if is_stale {
                continue;
            }
            if let Pump::Sleeping(_, envelope) = std::mem::replace(pump, Pump::Ready) {
                self.record_arrival(at, id, envelope.message);
            }
            self.run_pump(at.max(now), id);
        }
        self.ready_messages.pop_front()
    }

    /// In reordering mode, moves the next message that is due from `in_flight` to `ready_messages`.
    fn deliver_next_due(&mut self, now: Duration) {
        let Some(in_flight) = self.in_flight.clone() else {
            return;
        };
        for message in in_flight.take_dropped() {
            self.journal.log_fate(now, message.id, Fate::Lost);
        }
        while self.ready_messages.is_empty()
            && let Some((at, message)) = self.take_due(&in_flight, now)
        {
            let dest = message.dest;
            match self.endpoints[dest.index()].pump {
                Pump::Down | Pump::Unregistered => {
                    self.journal.log_fate(now, message.id, Fate::ReceiverDown);
                }
                // The node has not started yet.
                Pump::Stopped => self.add_to_inbox(at, message),
                // The caller can force a delivery through `InFlight`. In that case `at` is zero, and the message
                // arrives now.
                _ => self.record_arrival(if at.is_zero() { now } else { at }, dest, message),
            }
        }
    }

    /// Classifies a message as client or server traffic. Client traffic has no latency.
    fn traffic_kind(&self, message: &Message) -> Traffic {
        let is_client = |id: EndpointId| self.endpoints[id.index()].counts_as_client;
        if is_client(message.src) || is_client(message.dest) {
            Traffic::Client
        } else {
            Traffic::Server
        }
    }

    fn enqueue(&mut self, now: Duration, deadline: Duration, message: Message) {
        let dest = message.dest;
        if matches!(self.endpoints[dest.index()].pump, Pump::Unregistered) {
            return self.journal.log_fate(now, message.id, Fate::ReceiverDown);
        }
        if let Some(in_flight) = self.in_flight.clone()
            && self.traffic_kind(&message) == Traffic::Server
        {
            // In reordering mode, a partition normally drops a message here, at send time. While an adversary is
            // active, the partition is checked on arrival instead.
            if self.is_intercepting || !self.drop_if_partitioned(now, &message) {
                in_flight.insert(deadline, message);
            }
            return;
        }
        // A client's messages have no latency, and usually find the pump idle. They need not pass through the inbox.
        let endpoint = &self.endpoints[dest.index()];
        if deadline <= now && matches!(endpoint.pump, Pump::Ready) && endpoint.inbox.is_empty() {
            if !self.drop_if_partitioned(now, &message) {
                self.record_arrival(now, dest, message);
            }
            return;
        }
        self.add_to_inbox(deadline, message);
        self.run_pump(now, dest);
    }

    fn add_to_inbox(&mut self, deadline: Duration, message: Message) {
        let sequence = self.next_sequence;
        self.next_sequence += 1;
        self.endpoints[message.dest.index()].inbox.push(Envelope {
            deadline,
            sequence,
            message,
        });
    }

    /// Delivers messages from an endpoint's inbox until the inbox is empty or the pump has to sleep. Does nothing if
    /// the pump is not ready.
    fn run_pump(&mut self, now: Duration, id: EndpointId) {
        loop {
            let endpoint = &mut self.endpoints[id.index()];
            if !matches!(endpoint.pump, Pump::Ready) {
                return;
            }
            let Some(envelope) = endpoint.inbox.pop() else {
                return;
            };
            // Partitions are checked when the pump takes the message, not when the message is due.
            if self.drop_if_partitioned(now, &envelope.message) {
                continue;
            }
            // The wait is rounded down to whole milliseconds, so a message may arrive slightly early.
            let wait_ms = envelope.deadline.saturating_sub(now).as_millis() as u64;
            if wait_ms == 0 {
                self.record_arrival(now, id, envelope.message);
            } else {
                let until = now + Duration::from_millis(wait_ms);
                self.wakeups.push(Reverse((until, id)));
                self.endpoints[id.index()].pump = Pump::Sleeping(until, envelope);
            }
        }
    }

    /// Returns whether a partition blocks a message. If so, records the message as dropped.
    fn drop_if_partitioned(&mut self, now: Duration, message: &Message) -> bool {
        let is_dropped = self
            .faults
            .borrow_mut()
            .is_dropped_by_partition(now, message);
        if is_dropped {
            self.journal.log_fate(now, message.id, Fate::Partitioned);
        }
        is_dropped
    }

    fn record_arrival(&mut self, now: Duration, id: EndpointId, message: Message) {
        let Some(message) = self.admit(now, message) else {
            return;
        };
        let traffic_kind = self.traffic_kind(&message);
        self.journal
            .record(EventKind::Receive, now, &message, traffic_kind);
        let receiver = &mut self.endpoints[id.index()];
        receiver.causal_past.merge(&message.causal_past);
        self.ready_messages.push_back((id, message));
    }
}

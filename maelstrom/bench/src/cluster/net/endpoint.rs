//! What takes part in the network, and how it receives.

use std::collections::BinaryHeap;
use std::rc::Rc;
use std::time::Duration;

use super::CausalPast;
use super::message::Message;

/// What an endpoint is, which decides latency, faults and statistics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A node under test.
    Node,
    /// One of the services.
    Service,
    /// A client.
    Client,
}

/// One of them.
pub(super) struct Endpoint {
    pub(super) name: Rc<str>,
    pub(super) role: Role,
    /// By upstream's rule: the name starts with `c`, whatever the role.
    pub(super) counts_as_client: bool,
    pub(super) inbox: BinaryHeap<Envelope>,
    pub(super) pump: Pump,
    /// It survives a kill, because a node may have a disk.
    pub(super) past: CausalPast,
}

/// What receives the messages of an endpoint.
pub(super) enum Pump {
    /// Takes the next message as soon as there is one.
    Ready,
    /// Holds a message until it is due.
    Sleeping(Duration, Envelope),
    /// Takes nothing, and what arrives waits: a client without a pending call.
    Stopped,
    /// Takes nothing, and what arrives is lost: a node that is down.
    Down,
    /// Unregistered.
    Gone,
}

/// A queued message. Earliest deadline first; then in the order of sending.
pub(super) struct Envelope {
    pub(super) deadline: Duration,
    pub(super) sequence: u64,
    pub(super) message: Message,
}

impl PartialEq for Envelope {
    fn eq(&self, other: &Self) -> bool {
        self.sequence == other.sequence
    }
}

impl Eq for Envelope {}

impl PartialOrd for Envelope {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Envelope {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        // Reversed, since the heap gives its greatest element first.
        (other.deadline, other.sequence).cmp(&(self.deadline, self.sequence))
    }
}

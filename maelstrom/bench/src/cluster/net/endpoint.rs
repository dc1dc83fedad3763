//! The endpoints of the network and their inboxes.

use std::collections::BinaryHeap;
use std::rc::Rc;
use std::time::Duration;

use super::CausalPast;
use super::message::Message;

/// The role of an endpoint, which determines its latency, faults and statistics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A node under test.
    Node,
    /// A service, such as `lin-kv`.
    Service,
    /// A client.
    Client,
}

/// A node, service or client on the network.
pub(super) struct Endpoint {
    pub(super) name: Rc<str>,
    pub(super) role: Role,
    /// Whether the name starts with `c`. Maelstrom treats any such endpoint as a client, regardless of `role`.
    pub(super) counts_as_client: bool,
    pub(super) inbox: BinaryHeap<Envelope>,
    pub(super) pump: Pump,
    /// The client operations that may have influenced this endpoint. Killing a node does not clear this field, because
    /// the node may have persisted their effects.
    pub(super) causal_past: CausalPast,
}

/// The state of an endpoint's receive loop, which moves (pumps) messages from the inbox to the endpoint one at a time.
pub(super) enum Pump {
    /// Takes the next message as soon as there is one.
    Ready,
    /// Holds a message until the given time, when it is due.
    Sleeping(Duration, Envelope),
    /// Queues incoming messages. This is the state of a client without a pending call.
    Stopped,
    /// Drops incoming messages. This is the state of a node that is down.
    Down,
    /// The endpoint has been unregistered.
    Gone,
}

/// A queued message, ordered by its deadline (the time at which it should arrive) and then by send order.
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
        // Reversed, because `BinaryHeap` is a max-heap.
        (other.deadline, other.sequence).cmp(&(self.deadline, self.sequence))
    }
}

//! The endpoints of the network and their inboxes.

use std::collections::BinaryHeap;
use std::rc::Rc;
use std::time::Duration;

use super::CausalPast;
use super::message::Message;

/// The role of an endpoint. The role determines which latency and faults apply to the endpoint's messages, and how the
/// statistics count them.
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
    /// Whether the name starts with `c`. Maelstrom identifies clients by that prefix alone, so it counts such an
    /// endpoint as a client regardless of `role`.
    pub(super) counts_as_client: bool,
    pub(super) inbox: BinaryHeap<Envelope>,
    pub(super) pump: Pump,
    /// The client operations that may have influenced this endpoint. Killing a node does not clear this field, because
    /// the node may have persisted the effects of those operations.
    pub(super) causal_past: CausalPast,
    /// The ID of the first message after the latest restart, or 0 if there was none.
    pub restart_message_id: u64,
}

/// The state of an endpoint's message pump. The *pump* is the loop that takes messages from the inbox and delivers them
/// to the endpoint, one at a time.
pub(super) enum Pump {
    /// The pump takes the next message as soon as the inbox has one.
    Ready,
    /// The pump has taken a message and is sleeping until the message is due. The `Duration` is the wake-up time on the
    /// run's clock.
    Sleeping(Duration, Envelope),
    /// Incoming messages stay in the inbox. This is the state of a client that is not waiting for a reply.
    Stopped,
    /// Incoming messages are dropped. This is the state of a node that is down.
    Down,
    /// The endpoint has been unregistered.
    Unregistered,
}

/// A message in an inbox. Its `deadline` is its scheduled arrival time, and `sequence` numbers the messages in the
/// order in which they were sent. Messages leave the inbox in order of `deadline`, and `sequence` breaks ties.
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

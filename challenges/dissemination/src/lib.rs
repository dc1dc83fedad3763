//! Reliable broadcast: delivers every published item to all other nodes, in batches over a star topology.
//!
//! A node [publishes](Dissemination::publish) items, and every other node receives each item once, in publication
//! order. This guarantee holds despite lost, duplicated or reordered messages, network partitions, and crashes of other
//! nodes. The solutions to `broadcast`, `g-set`, `pn-counter` and `txn-rw-register` all use this crate.
//!
//! ```no_run
//! use dissemination::{Dissemination, Gossip, Windows};
//! use glomers::prelude::*;
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request { Add { element: i64 }, Gossip(Gossip<i64>) }
//!
//! struct Set { dissemination: Dissemination<i64> }
//!
//! impl Node for Set {
//!     type Request = Request;
//!     type Reply = Option<Value>;
//!
//!     async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
//!         match request {
//!             Request::Add { element } => {
//!                 self.dissemination.publish(element);
//!                 Ok(Some(serde_json::json!({ "type": "add_ok" })))
//!             }
//!             Request::Gossip(gossip) => {
//!                 for (_origin, _element) in self.dissemination.handle(cx.sender(), gossip) {
//!                     // Add the element to the set.
//!                 }
//!                 Ok(None)
//!             }
//!         }
//!     }
//!
//!     async fn background(&self, cx: &Context) {
//!         self.dissemination.run(cx).await;
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     run(|cx| Set { dissemination: Dissemination::new(cx, Windows::balanced()) })
//! }
//! ```
//!
//! # How it works
//!
//! * Each publishing node, or *origin*, numbers its items and appends them to a log. Every node keeps a replica of
//!   every origin's log. A single item number is enough to say how much of a log a replica holds. A node's numbers for
//!   all origins form a [`Vector`].
//! * Each change to a node's logs gets a sequence number, called a *version*. A message describes only what has changed
//!   since a version that the receiver already has.
//! * The topology is a star. Each node sends its items to a central node, the *hub*, which forwards them to all nodes
//!   in batches called *rounds*. The hub starts a round as soon as it has something to send, but it waits at least
//!   [`Windows::round`] between rounds.
//! * The hub announces the time of its next round, and nodes schedule their messages to arrive just before that time.
//! * Every message states which versions it covers. A gap in the versions reveals a lost message, and the receiver then
//!   requests the missing items.
//! * Every message also echoes the latest timestamp that its sender has received from the recipient. The echo
//!   acknowledges all of the recipient's messages up to that timestamp.
//! * If a node cannot reach the hub, it fails over to the next node in the cluster's node list.
//! * A cluster of more than 64 nodes is divided into groups, each with its own hub. The hubs exchange the items
//!   that their groups have published.
//! * When a link goes idle, a node sends one final acknowledgement. In a cluster with several groups, the hub must
//!   reply to that acknowledgement, so that the node can detect a dead hub.
//!
//! # Modules
//!
//! Each module depends only on the modules listed before it:
//!
//! 1. Data: `vector` (version vectors), `log` (ranges of items), `logs` (a node's storage), `delta` (the changes
//!    between two versions), `gossip` (the message).
//! 2. Peers: `groups` (group membership), `rtt` (round-trip times), `link` (per-peer state), `timers` (deadlines),
//!    `timetable` (the hub's schedule).
//! 3. The state machine: `star` (state), `hub` (hub selection), `pace` (round scheduling), `send` (message
//!    composition), `exchange` (traffic between groups), `rounds` (fault-free delivery), `failover` (failure
//!    detection), `indirect` (probes through other nodes), `repair` (retransmission), `protocol` (events and timers).
//! 4. The crate root (this file), which connects the state machine to the node's network and clock.

mod delta;
mod exchange;
mod failover;
mod gossip;
mod groups;
mod hub;
mod indirect;
mod link;
mod log;
mod logs;
mod pace;
mod protocol;
mod repair;
mod rounds;
mod rtt;
mod send;
mod star;
mod timers;
mod timetable;
mod vector;

use std::cell::RefCell;
use std::time::Duration;

use glomers::{Context, NodeId};
use rand::RngExt;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

pub use gossip::Gossip;
pub use log::{Item, Run};
pub use vector::{Origin, Vector};

use star::StarNode;

/// The batching windows, which limit how long items may be delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    /// The interval between a hub's rounds, which is also the maximum batching delay. An item reaches all nodes within
    /// this interval plus two network hops (three hops in a cluster of more than 64 nodes). A round costs one message
    /// per node.
    pub round: Duration,
    /// If set, a node collects its new items for this long, and then sends them directly to all other nodes. In this
    /// mode, an item arrives in one hop but costs one message per node, and rounds serve only to repair losses. If
    /// `None`, all items travel through the hub.
    pub direct: Option<Duration>,
}

impl Windows {
    /// Returns windows with the given interval between rounds. All items travel through the hub.
    pub const fn every(round: Duration) -> Self {
        Self {
            round,
            direct: None,
        }
    }

    /// Returns the preset that needs the fewest messages. It is designed for a latency limit of 2 s, at 100 ms per hop.
    /// With rounds every 1.4 s and two hops, the maximum latency is 1.6 s and the median is 0.9 s.
    pub const fn frugal() -> Self {
        Self::every(Duration::from_millis(1400))
    }

    /// Returns a preset that needs few messages and delivers items within 600 ms, at 100 ms per hop. With rounds every
    /// 385 ms and two hops, the maximum latency is 585 ms. A longer interval would leave less than 15 ms for scheduling
    /// delays. Shortening the interval by 1 ms would increase the number of messages by about 0.2%.
    pub const fn balanced() -> Self {
        Self::every(Duration::from_millis(385))
    }

    /// Returns a preset that delivers items within one network hop plus 8 ms. Nodes send their items directly, and
    /// rounds serve only to repair losses.
    pub const fn swift() -> Self {
        Self {
            round: Duration::from_secs(2),
            direct: Some(Duration::from_millis(8)),
        }
    }
}

/// One node's instance of the reliable broadcast protocol.
pub struct Dissemination<T: Item> {
    cx: Context,
    state: RefCell<StarNode<T>>,
    state_changed: Notify,
}

impl<T: Item> Dissemination<T> {
    /// Creates the protocol state for this node. Nothing is sent until [`run`](Dissemination::run) is polled.
    pub fn new(cx: &Context, windows: Windows) -> Self {
        let nodes = cx.nodes();
        let me = node_index(nodes, cx.id()).expect("a node is in the list of nodes");
        let incarnation = cx.rng().random();
        let state = StarNode::new(me, nodes.len(), incarnation, windows, Instant::now());
        Self {
            cx: cx.clone(),
            state: RefCell::new(state),
            state_changed: Notify::new(),
        }
    }

    /// Publishes an item to all other nodes.
    ///
    /// Returns immediately. The item is stored on this node only, and is lost if the node is killed before sending it.
    pub fn publish(&self, item: T) {
        self.state.borrow_mut().publish(item, Instant::now());
        self.state_changed.notify_one();
    }

    /// Handles a message from another node, and returns the items that are new to this node. Each item is returned
    /// once, in the order in which its origin published it. The result normally excludes this node's own items, but it
    /// can include items that this node published before a restart.
    ///
    /// The message is ignored if `sender` is not another node of the cluster.
    pub fn handle(&self, sender: &str, gossip: Gossip<T>) -> Vec<(Origin, T)> {
        let mut state = self.state.borrow_mut();
        let from = node_index(self.cx.nodes(), sender);
        let Some(from) = from.filter(|&from| from != state.me) else {
            return Vec::new();
        };
        let new_items = state.receive(from, gossip, Instant::now());
        self.state_changed.notify_one();
        new_items
    }

    /// Sends messages when they are due. Call this from the node's `background` method. It never returns.
    pub async fn run(&self, cx: &Context) {
        loop {
            let outgoing = self.state.borrow_mut().poll_outgoing(Instant::now());
            for (peer, gossip) in outgoing {
                cx.send(&cx.nodes()[peer], &gossip);
            }
            let deadline = self.state.borrow().next_deadline();
            tokio::select! {
                biased;
                () = self.state_changed.notified() => {}
                () = sleep_until_deadline(deadline) => {}
            }
        }
    }

    /// Returns this node's origin, which identifies it as the publisher of its items. The node gets a new origin when
    /// it restarts.
    pub fn origin(&self) -> Origin {
        self.state.borrow().origin
    }

    /// Returns how much of every origin's log this node holds.
    pub fn vector(&self) -> Vector {
        self.state.borrow().logs.vector()
    }
}

/// Returns the index of the node called `name`, or `None` if there is no such node. Node `n3` is usually at index 3, so
/// this function first tries the number in the name as an index. If that fails, it searches the list.
fn node_index(nodes: &[NodeId], name: &str) -> Option<usize> {
    let has_name = |index: &usize| nodes.get(*index).is_some_and(|node| **node == *name);
    let digits = name.trim_start_matches(|c: char| !c.is_ascii_digit());
    let index_from_name = digits.parse().ok().filter(has_name);
    index_from_name.or_else(|| nodes.iter().position(|node| **node == *name))
}

/// Sleeps until `deadline`, or forever if it is `None`.
async fn sleep_until_deadline(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

//! Reliable broadcast: delivers every published item to all other nodes, in batches over a star topology.
//!
//! Broadcast, g-set, pn-counter and the transactional registers share this crate. A node
//! [publishes](Dissemination::publish) items; every other node receives each of them once, in the
//! order of its origin, despite loss, duplication, reordering, partitions, and crashes of other
//! nodes.
//!
//! ```no_run
//! use dissemination::{Dissemination, Gossip, Windows};
//! use glomers::prelude::*;
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request { Add { element: i64 }, Gossip(Gossip<i64>) }
//!
//! struct Set { spread: Dissemination<i64> }
//!
//! impl Node for Set {
//!     type Request = Request;
//!     type Reply = Option<Value>;
//!
//!     async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Value>> {
//!         match request {
//!             Request::Add { element } => {
//!                 self.spread.publish(element);
//!                 Ok(Some(serde_json::json!({ "type": "add_ok" })))
//!             }
//!             Request::Gossip(gossip) => {
//!                 for (_origin, _element) in self.spread.handle(cx.sender(), gossip) {
//!                     // Add the element to the set.
//!                 }
//!                 Ok(None)
//!             }
//!         }
//!     }
//!
//!     async fn background(&self, cx: &Context) {
//!         self.spread.run(cx).await;
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     run(|cx| Set { spread: Dissemination::new(cx, Windows::balanced()) })
//! }
//! ```
//!
//! # How it works
//!
//! * An origin numbers its items, and every node keeps every origin's log. A [`Vector`], with one number per origin,
//!   therefore describes what a node holds.
//! * A node also numbers the changes to its logs as *versions*. A message between two nodes describes what has
//!   changed since a version that both hold.
//! * Items travel over a star: up to a *hub*, and down from it in *rounds*. A round is sent as soon as there is
//!   something to send, but at least [`Windows::round`] after the previous round.
//! * The hub announces its next round, and nodes time their messages to arrive just before it.
//! * Every message states which versions it covers, and echoes the receiver's latest timestamp. The echo confirms
//!   all messages up to that timestamp. The versions reveal losses, and a node requests the missing items.
//! * When a link goes idle, one final confirmation is sent. In a cluster with several groups, that confirmation
//!   requests an answer from the hub, so that a dead hub is detected.
//! * A node that cannot reach the hub follows the next node in the list.
//! * A cluster of more than 64 nodes is divided into groups, each with its own hub. The hubs exchange the items
//!   that their groups have published.
//!
//! # Modules
//!
//! Each module uses only those before it in this list:
//!
//! 1. Data: `vector` (version vectors), `log` (runs of items), `logs` (a node's storage), `delta` (delta intervals),
//!    `gossip` (the message).
//! 2. Peers: `groups` (group membership), `rtt` (round-trip times), `link` (per-peer state), `timers` (deadlines),
//!    `timetable` (the hub's schedule).
//! 3. The state machine: `star` (state), `hub` (hub selection), `pace` (round scheduling), `send` (message
//!    composition), `exchange` (traffic between groups), `rounds` (fault-free delivery), `failover` (failure
//!    detection), `repair` (retransmission), `protocol` (events and timers).
//! 4. This module drives the state machine from a node's runtime.

mod delta;
mod exchange;
mod failover;
mod gossip;
mod groups;
mod hub;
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

use star::Star;

/// How long items may be delayed for batching.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    /// The time between two rounds of a hub, and the longest time that an item waits. An item
    /// reaches all nodes within this time and two hops, and in a cluster of more than 64 nodes within
    /// three hops. A round costs one message per node.
    pub round: Duration,
    /// If set, a node sends its items directly to all other nodes after this delay. Items then take one hop, at the
    /// cost of one message per item and node, and rounds only repair losses.
    pub direct: Option<Duration>,
}

impl Windows {
    /// Returns windows with rounds at this interval and no direct sending.
    pub const fn every(round: Duration) -> Self {
        Self {
            round,
            direct: None,
        }
    }

    /// Returns the windows that use the fewest messages to deliver within 2 seconds, at 100 ms per hop. With rounds
    /// every 1.4 s and two hops, the maximum latency is 1.6 s and the median is 0.9 s.
    pub const fn frugal() -> Self {
        Self::every(Duration::from_millis(1400))
    }

    /// Returns windows that use few messages to deliver within 600 ms, at 100 ms per hop. With rounds every 385 ms and
    /// two hops, the maximum latency is 585 ms. A longer interval would leave less than 15 ms for scheduling delays. A
    /// shorter one costs 0.2% more messages per millisecond.
    pub const fn balanced() -> Self {
        Self::every(Duration::from_millis(385))
    }

    /// Returns windows that deliver within one hop plus 8 ms. Rounds only repair losses.
    pub const fn swift() -> Self {
        Self {
            round: Duration::from_secs(2),
            direct: Some(Duration::from_millis(8)),
        }
    }
}

/// One node's part in the delivery of items to all nodes.
pub struct Dissemination<T: Item> {
    cx: Context,
    star: RefCell<Star<T>>,
    changed: Notify,
}

impl<T: Item> Dissemination<T> {
    /// Creates the protocol state for this node. Nothing is sent until [`run`](Dissemination::run) is polled.
    pub fn new(cx: &Context, windows: Windows) -> Self {
        let nodes = cx.nodes();
        let me = node_index(nodes, cx.id()).expect("a node is in the list of nodes");
        let incarnation = cx.rng().random();
        let star = Star::new(me, nodes.len(), incarnation, windows, Instant::now());
        Self {
            cx: cx.clone(),
            star: RefCell::new(star),
            changed: Notify::new(),
        }
    }

    /// Publishes an item to all other nodes.
    ///
    /// Returns at once. The item is stored on this node only, and is lost if the node is killed
    /// before it is sent.
    pub fn publish(&self, item: T) {
        self.star.borrow_mut().publish(item, Instant::now());
        self.changed.notify_one();
    }

    /// Handles a message from another node, and returns the new items. Each item is returned once, in the order in
    /// which its origin published it. Items published by this incarnation are never returned.
    ///
    /// A message whose sender is not a node is ignored.
    pub fn handle(&self, sender: &str, gossip: Gossip<T>) -> Vec<(Origin, T)> {
        let mut star = self.star.borrow_mut();
        let from = node_index(self.cx.nodes(), sender);
        let Some(from) = from.filter(|&from| from != star.me) else {
            return Vec::new();
        };
        let new_items = star.receive(from, gossip, Instant::now());
        self.changed.notify_one();
        new_items
    }

    /// Sends messages when they are due. This is the node's `background`; it never returns.
    pub async fn run(&self, cx: &Context) {
        loop {
            let outgoing = self.star.borrow_mut().act(Instant::now());
            for (peer, gossip) in outgoing {
                cx.send(&cx.nodes()[peer], &gossip);
            }
            let wake_at = self.star.borrow().wake_at();
            tokio::select! {
                biased;
                () = self.changed.notified() => {}
                () = sleep_until_deadline(wake_at) => {}
            }
        }
    }

    /// Returns the origin of this node's items in its current incarnation.
    pub fn origin(&self) -> Origin {
        self.star.borrow().origin
    }

    /// Returns how much of every origin's log this node holds.
    pub fn vector(&self) -> Vector {
        self.star.borrow().logs.vector()
    }
}

/// Returns the index of a node in the list. A name usually ends with its index, so that index is tried first.
fn node_index(nodes: &[NodeId], name: &str) -> Option<usize> {
    let has_name = |index: &usize| nodes.get(*index).is_some_and(|node| **node == *name);
    let digits = name.trim_start_matches(|c: char| !c.is_ascii_digit());
    let guess = digits.parse().ok().filter(has_name);
    guess.or_else(|| nodes.iter().position(|node| **node == *name))
}

/// Sleeps until `at`, or forever if it is `None`.
async fn sleep_until_deadline(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}

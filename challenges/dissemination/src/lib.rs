//! Reliable broadcast: delivers every published value to all other nodes, in batches over a star topology.
//!
//! A node [publishes](Dissemination::publish) values, and every other node receives each value once, in publication
//! order. This guarantee holds despite lost, duplicated or reordered messages, network partitions, and crashes of any
//! or all nodes. Each node stores the values on its disk before it sends them or replies to a client.
//! The solutions to `broadcast`, `g-set`, `pn-counter` and `txn-rw-register` all use this crate.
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
//!         cx.wait_for_cluster().await;
//!         self.dissemination.run(cx).await;
//!     }
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     run(|cx| {
//!         let dissemination = Dissemination::open(cx, "set", Windows::balanced(), |_origin, _element| {
//!             // Add the stored element to the set.
//!         })?;
//!         Ok::<_, Error>(Set { dissemination })
//!     })
//! }
//! ```
//!
//! # How it works
//!
//! Read the source in three parts. You can stop after any of them.
//!
//! 1. **The fast path.** Each origin numbers its values (`logs`) and sends them to the *hub*, which
//!    forwards them to all nodes in batches called *rounds* (`star`). Nothing is sent twice.
//! 2. **The repairs** (`repair`). A node that misses something compares its logs with the hub's. If
//!    the hub does not answer in time (`rtt`), the node compares them with its peers' until it does.
//! 3. **Variants of the fast path**, which you can skip. `scale` runs only in clusters of more than
//!    64 nodes, and `direct` only if [`Windows::direct`] asks for delivery in one hop.
//!
//! `replica` runs the repairs beside one fast path, and `gossip` is the wire format of both.
//! `durable` copies the logs to the node's journal.
//! `reassembly` matters only for values that supersede each other (see [`Item::keys`]).
//!
//! The crate's `README.md` explains the design. `challenges/broadcast/FAILOVER.md` builds the star
//! and a simpler fallback in one file. Read it first.

mod direct;
mod durable;
mod gossip;
mod layout;
mod logs;
mod protocol;
mod reassembly;
mod repair;
mod replica;
mod rtt;
mod scale;
mod star;
mod state;
#[cfg(test)]
mod tests;
mod timing;
mod windows;

use std::cell::RefCell;

use glomers::{Context, NodeId, Result};
use rand::RngExt;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

pub use gossip::Gossip;
pub use logs::{Item, Origin};
pub use windows::Windows;

use durable::{StoredLogs, all_values};
use logs::Logs;
use replica::Replica;

/// One node's instance of the reliable broadcast protocol.
pub struct Dissemination<T: Item> {
    cx: Context,
    replica: RefCell<Replica<T>>,
    stored: StoredLogs,
    state_changed: Notify,
}

impl<T: Item> Dissemination<T> {
    /// Creates the protocol state for this node, and passes each value in its journal to `deliver`, except for
    /// superseded ones. Nothing is sent until [`run`](Dissemination::run) is polled.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read, is damaged, or belongs to another node or cluster.
    pub fn open(
        cx: &Context,
        journal_name: &'static str,
        windows: Windows,
        mut deliver: impl FnMut(Origin, T),
    ) -> Result<Self> {
        let nodes = cx.nodes();
        let me = node_index(nodes, cx.id()).expect("a node is in the list of nodes");
        let origin = Origin {
            node: me,
            incarnation: cx.rng().random(),
        };
        let mut logs = Logs::new();
        let stored = StoredLogs::open(cx, journal_name, &mut logs)?;
        all_values(&logs).for_each(|(origin, value)| deliver(origin, value));
        let replica = Replica::new(origin, logs, nodes.len(), windows, Instant::now());
        Ok(Self {
            cx: cx.clone(),
            replica: RefCell::new(replica),
            stored,
            state_changed: Notify::new(),
        })
    }

    /// Publishes a value to all other nodes. The value is on the disk before the node sends any later message.
    pub fn publish(&self, value: T) {
        let mut replica = self.replica.borrow_mut();
        replica.publish(value, Instant::now());
        self.stored.store_new_values(&self.cx, &replica.state.logs);
        self.state_changed.notify_one();
    }

    /// Handles a message from another node, and returns the values that are new to this node. Each value is returned
    /// once, in the order in which its origin published it. The result normally excludes this node's own values, but it
    /// can include values that this node published before it lost its disk.
    ///
    /// The message is ignored if `sender` is not another node of the cluster.
    pub fn handle(&self, sender: &str, gossip: Gossip<T>) -> Vec<(Origin, T)> {
        let mut replica = self.replica.borrow_mut();
        let from = node_index(self.cx.nodes(), sender);
        let Some(from) = from.filter(|&from| from != replica.origin.node) else {
            return Vec::new();
        };
        let new_values = replica.receive(from, gossip, Instant::now());
        self.stored.store_new_values(&self.cx, &replica.state.logs);
        self.state_changed.notify_one();
        new_values
    }

    /// Sends messages when they are due. Call this from the node's `background` method. It never returns.
    pub async fn run(&self, cx: &Context) {
        loop {
            let outgoing = self.replica.borrow_mut().poll(Instant::now());
            for (peer, gossip) in outgoing {
                cx.send(&cx.nodes()[peer], &gossip);
            }
            let deadline = self.replica.borrow().next_deadline();
            tokio::select! {
                biased;
                () = self.state_changed.notified() => {}
                () = sleep_until_deadline(deadline) => {}
            }
        }
    }

    /// Returns this node's origin, which identifies it as the publisher of its values. The node gets a new origin when
    /// it restarts.
    pub fn origin(&self) -> Origin {
        self.replica.borrow().origin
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

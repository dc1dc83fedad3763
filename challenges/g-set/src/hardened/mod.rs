//! The hardened solution: a delta-state CRDT, which sends only the elements that the receiver
//! lacks.
//!
//! Set union is commutative, associative and idempotent. A node can therefore insert its clients' elements immediately
//! and replicate them later, and all replicas converge. The [`dissemination`] crate sends the elements in batches, once
//! per gossip round. One node, the *hub*, relays the batches to all other nodes.

pub mod node;

use dissemination::{Dissemination, Gossip, Windows};
use glomers::prelude::*;

use crate::node::{Set, Step, StepNode};

/// The interval between gossip rounds. At a latency of 100 ms per hop, the median time for an element to reach all
/// nodes is under a second. This holds even if a partition forces the element to take several hops. DESIGN.md derives
/// the value.
pub const ROUND: Duration = Duration::from_millis(400);

/// A node that holds a replica of the set.
pub type GSet = StepNode<Rounds>;

impl GSet {
    /// Creates a node with an empty set. `windows` holds the batching delays, such as the interval between gossip
    /// rounds.
    pub fn new(cx: &Context, windows: Windows) -> Self {
        Self::from(Rounds(Dissemination::new(cx, windows)))
    }
}

/// Replicates elements in periodic gossip rounds.
pub struct Rounds(Dissemination<i64>);

impl Step for Rounds {
    type Message = Gossip<i64>;

    /// Queues an element that a client has added, so that a later round sends it to the other nodes.
    fn tell(&self, element: i64, _: &Context) {
        self.0.publish(element);
    }

    /// Returns the elements in a message from another node.
    fn elements(&self, gossip: Gossip<i64>, cx: &Context) -> impl IntoIterator<Item = i64> {
        let delta = self.0.handle(cx.sender(), gossip);
        delta.into_iter().map(|(_, element)| element)
    }

    async fn background(&self, _: &Set, cx: &Context) {
        cx.wait_for_cluster().await;
        self.0.run(cx).await;
    }
}

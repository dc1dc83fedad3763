//! The values of `--strategy`, in the order of the lesson (`README.md`, then `FAILOVER.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::hardened::Broadcast;
use crate::programs::failover::{
    step1_incarnations, step2_heartbeats, step3_successor, step4_failover,
};
use crate::programs::{
    step_durable, step1_flood, step2_retry, step3_gossip, step4_star, step5_batches,
    variant_clusters, variant_timed, variant_tree,
};
use crate::watched::watched;
use crate::{Pace, simple};

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Send each value to all neighbors once. Incorrect if messages are lost.
    Flood,
    /// Retry each message until it is acknowledged.
    Retry,
    /// Send all values to three random peers, every 150 ms.
    Gossip,
    /// Relay all values through one hub node (a star topology).
    Star,
    /// Use a tree topology instead of the star.
    Tree,
    /// Collect values for 200 ms and send them as a batch.
    Batches,
    /// The simple solution: a star, with batches and piggybacked acknowledgements. A crash loses the node's values.
    Simple,
    /// Add a journal to the simple solution, and store each new value before replying. All nodes may crash.
    Durable,
    /// Schedule each batch to reach the hub just before the hub's next batch leaves.
    Timed,
    /// Give each cluster of about √N nodes its own hub. Spreads the load, but is slower.
    Clusters,
    /// Add incarnations to the simple solution, so that a leaf can restart.
    Incarnations,
    /// Add heartbeats, and log all values on all nodes, so that the hub can restart.
    Heartbeats,
    /// Replace a hub that does not answer. Two stars can stay apart after a partition.
    Successor,
    /// Survive restarts, and gossip with the other leaves while the hub does not answer in time.
    Failover,
    /// The hardened solution: a star that delivers within a given latency, and gossip while the hub does not answer in
    /// time. Each node keeps its values on disk, so all nodes may crash.
    #[value(alias = "rounds")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the hardened solution uses `pace`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn node(self, cx: &Context, pace: Pace) -> Result<AnyNode> {
        Ok(match self {
            Self::Flood => watched(step1_flood::MyNode::new(cx), |node| &node.values),
            Self::Retry => watched(step2_retry::MyNode::new(cx), |node| &node.values),
            Self::Gossip => watched(step3_gossip::MyNode::new(cx), |node| &node.values),
            Self::Star => watched(step4_star::MyNode::new(cx), |node| &node.values),
            Self::Tree => watched(variant_tree::MyNode::new(cx), |node| &node.values),
            Self::Batches => watched(step5_batches::MyNode::new(cx), |node| &node.values),
            Self::Timed => watched(variant_timed::MyNode::new(cx), |node| &node.values),
            Self::Clusters => watched(variant_clusters::MyNode::new(cx), |node| &node.values),
            Self::Simple => AnyNode::new(simple::Broadcast::default()),
            Self::Durable => AnyNode::new(step_durable::MyNode::new(cx)?),
            Self::Incarnations => watched(step1_incarnations::MyNode::new(cx), |node| &node.seen),
            Self::Heartbeats => watched(step2_heartbeats::MyNode::new(cx), |node| &node.seen),
            Self::Successor => watched(step3_successor::MyNode::new(cx), |node| &node.seen),
            Self::Failover => watched(step4_failover::MyNode::new(cx), |node| &node.seen),
            Self::Hardened => AnyNode::new(Broadcast::open(cx, pace)?),
        })
    }
}

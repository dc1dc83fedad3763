//! The choices for the `--strategy` option, in the order in which the lesson presents them.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::programs::{batches, flood, gossip, retry, star, timed, tree};
use crate::watched::watched;
use crate::{Broadcast, Windows, simple};

/// A choice for `--strategy`: a step of the lesson, or one of the two solutions (`simple` and `rounds`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub enum Variant {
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
    /// The one-file solution: a star, with batches and piggybacked acknowledgements.
    Simple,
    /// Schedule each batch to reach the hub just before the hub's next batch leaves.
    Timed,
    /// The hardened solution: scheduled batches, in a star whose hub can be replaced.
    Rounds,
}

impl Variant {
    /// Creates a node of this variant.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Flood => watched(flood::MyNode::new(cx), |node| &node.values),
            Self::Retry => watched(retry::MyNode::new(cx), |node| &node.values),
            Self::Gossip => watched(gossip::MyNode::new(cx), |node| &node.values),
            Self::Star => watched(star::MyNode::new(cx), |node| &node.values),
            Self::Tree => watched(tree::MyNode::new(cx), |node| &node.values),
            Self::Batches => watched(batches::MyNode::new(cx), |node| &node.values),
            Self::Timed => watched(timed::MyNode::new(cx), |node| &node.values),
            Self::Simple => AnyNode::new(simple::Broadcast::default()),
            Self::Rounds => AnyNode::new(Broadcast::new(cx, Windows::balanced())),
        }
    }
}

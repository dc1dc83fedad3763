//! The choices for the `--strategy` option, in the order in which the lesson presents them.

use std::time::Duration;

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::steps::batches::Batches;
use crate::steps::flood::Flood;
use crate::steps::gossip::Gossip;
use crate::steps::node::StepNode;
use crate::steps::retry::Retry;
use crate::steps::star::Star;
use crate::steps::timed::Timed;
use crate::steps::tree::Tree;
use crate::{Broadcast, Windows, simple};

/// The interval between batches in the `batches` step. A broadcast value travels two hops of 100 ms each, and waits up
/// to 200 ms before each hop. It therefore reaches all nodes within 600 ms, the limit in Fly.io's challenge 3d.
const BATCH_WINDOW: Duration = Duration::from_millis(200);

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
            Self::Flood => AnyNode::new(StepNode::new(Flood)),
            Self::Retry => AnyNode::new(StepNode::new(Retry)),
            Self::Gossip => AnyNode::new(Gossip::default()),
            Self::Star => AnyNode::new(StepNode::new(Star)),
            Self::Tree => AnyNode::new(StepNode::new(Tree)),
            Self::Batches => AnyNode::new(StepNode::new(Batches::every(BATCH_WINDOW))),
            Self::Timed => AnyNode::new(StepNode::new(Timed::default())),
            Self::Simple => AnyNode::new(simple::Broadcast::default()),
            Self::Rounds => AnyNode::new(Broadcast::new(cx, Windows::balanced())),
        }
    }
}

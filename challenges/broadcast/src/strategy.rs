//! The steps of the lesson by name.

use std::time::Duration;

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::node::StepNode;
use crate::steps::batches::Batches;
use crate::steps::flood::Flood;
use crate::steps::retry::Retry;
use crate::steps::star::Star;
use crate::steps::timed::Timed;
use crate::steps::tree::Tree;
use crate::{Broadcast, Windows};

/// The time between two batches. With two hops of 100 ms, two waits of 200 ms take a value to all nodes within the 600 ms
/// of challenge 3d.
const BATCH_WINDOW: Duration = Duration::from_millis(200);

/// How values travel between nodes: the steps of the lesson, in its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Gossip each value to all neighbours once. Wrong: a lost message loses the value.
    Flood,
    /// Retry each message until it is acknowledged.
    Retry,
    /// Use a star topology instead of the grid.
    Star,
    /// Use a tree topology, a variant of the star.
    Tree,
    /// Collect values for 200 ms and send them as a batch.
    Batches,
    /// Time each batch to arrive just before the hub sends its own.
    Timed,
    /// Gossip in rounds, without separate acknowledgements or a fixed hub.
    Rounds,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Flood => AnyNode::new(StepNode::new(Flood)),
            Self::Retry => AnyNode::new(StepNode::new(Retry)),
            Self::Star => AnyNode::new(StepNode::new(Star)),
            Self::Tree => AnyNode::new(StepNode::new(Tree)),
            Self::Batches => AnyNode::new(StepNode::new(Batches::every(BATCH_WINDOW))),
            Self::Timed => AnyNode::new(StepNode::new(Timed::default())),
            Self::Rounds => AnyNode::new(Broadcast::new(cx, Windows::balanced())),
        }
    }
}

//! The steps of the lesson by name.

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::UniqueIds;
use crate::steps::clock::Clock;
use crate::steps::count::Count;
use crate::steps::node::StepNode;
use crate::steps::node_count::NodeCount;
use crate::steps::timestamp::Timestamp;

/// How IDs are built: the steps of the lesson, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// A counter. Wrong: all nodes generate the same ids.
    Count,
    /// The node id and a counter. Wrong: a restarted node repeats its ids.
    NodeCount,
    /// The node id and the time. Wrong: requests in the same millisecond get the same id.
    Clock,
    /// The node id and a monotonic timestamp. Wrong: the clock can go back across a restart.
    Timestamp,
    /// The node id, a monotonic timestamp, and a random number chosen at each start.
    Incarnation,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    ///
    /// # Errors
    ///
    /// [`Incarnation`](Self::Incarnation) has the errors of [`UniqueIds::new`].
    pub fn node(self, cx: &Context) -> Result<AnyNode> {
        Ok(match self {
            Self::Count => AnyNode::new(StepNode(Count::default())),
            Self::NodeCount => AnyNode::new(StepNode(NodeCount::default())),
            Self::Clock => AnyNode::new(StepNode(Clock)),
            Self::Timestamp => AnyNode::new(StepNode(Timestamp::default())),
            Self::Incarnation => AnyNode::new(UniqueIds::new(cx)?),
        })
    }
}

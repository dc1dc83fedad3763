//! The values of `--strategy`. Each value selects one of the implementations (*steps*) that the lesson in `README.md`
//! presents.

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::UniqueIds;
use crate::simple::Generator;
use crate::steps::clock::Clock;
use crate::steps::count::Count;
use crate::steps::node::StepNode;
use crate::steps::timestamp::Timestamp;

/// How IDs are built. The variants appear in the same order as in the lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// A counter. Wrong: all nodes generate the same IDs.
    Count,
    /// The node's name and a counter (the one-file solution). A node repeats its IDs after a restart.
    #[value(alias = "node-count")]
    Simple,
    /// The node's name and the time. Wrong: requests in the same millisecond get the same ID.
    Clock,
    /// The node's name and an increasing timestamp. Wrong: timestamps can repeat if the clock jumps back and the node
    /// restarts.
    Timestamp,
    /// The node's name, an increasing timestamp, and a random number that the node picks each time it starts.
    Incarnation,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    ///
    /// # Errors
    ///
    /// For [`Incarnation`](Self::Incarnation), returns any error from [`UniqueIds::new`].
    pub fn node(self, cx: &Context) -> Result<AnyNode> {
        Ok(match self {
            Self::Count => AnyNode::new(StepNode(Count::default())),
            Self::Simple => AnyNode::new(Generator::default()),
            Self::Clock => AnyNode::new(StepNode(Clock)),
            Self::Timestamp => AnyNode::new(StepNode(Timestamp::default())),
            Self::Incarnation => AnyNode::new(UniqueIds::new(cx)?),
        })
    }
}

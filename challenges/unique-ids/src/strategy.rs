//! The values of `--strategy`, in the order of the lesson.

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::UniqueIds;
use crate::simple::Generator;
use crate::steps::clock::Clock;
use crate::steps::count::Count;
use crate::steps::node::StepNode;
use crate::steps::timestamp::Timestamp;

/// How IDs are built: the steps of the lesson, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// A counter. Wrong: all nodes generate the same ids.
    Count,
    /// The one-file solution: the node id and a counter. A restarted node repeats its ids.
    #[value(alias = "node-count")]
    Simple,
    /// The node id and the time. Wrong: requests in the same millisecond get the same id.
    Clock,
    /// The node id and a monotonic timestamp. Wrong: the clock can go back across a restart.
    Timestamp,
    /// The node id, a monotonic timestamp, and a random number chosen at each start.
    Incarnation,
}

impl Strategy {
    /// An alias for [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const NodeCount: Self = Self::Simple;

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

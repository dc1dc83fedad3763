//! The values of `--strategy`. They are listed in the order in which the lesson (`README.md`) introduces them.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::steps::clocks::Clocks;
use crate::steps::counters::Counters;
use crate::steps::local::Local;
use crate::steps::node::StepNode;
use crate::steps::write_sets::WriteSets;
use crate::steps::writes::Writes;
use crate::{ROUND_INTERVAL, Registers, simple};

/// A value of `--strategy`: one of the lesson's intermediate steps, or one of the two complete solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub enum Variant {
    /// Do not replicate. Wrong with several nodes: each node sees only its own writes.
    Local,
    /// Replicate each write separately. Wrong: nodes see partial transactions.
    Writes,
    /// Replicate a transaction's writes together. Wrong: replicas diverge.
    WriteSets,
    /// Give each transaction a logical timestamp, and let the highest timestamp win.
    Counters,
    /// Take timestamps from the wall clock, so that the last write wins.
    Clocks,
    /// The one-file solution: the last write wins, and writes are replicated in batches.
    Simple,
    /// The hardened solution: replicate periodically, and restore a restarted node's data.
    Rounds,
}

impl Variant {
    /// Creates a node of this variant.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Local => AnyNode::new(StepNode::new(Local)),
            Self::Writes => AnyNode::new(StepNode::new(Writes)),
            Self::WriteSets => AnyNode::new(StepNode::new(WriteSets)),
            Self::Counters => AnyNode::new(StepNode::new(Counters::default())),
            Self::Clocks => AnyNode::new(StepNode::new(Clocks::default())),
            Self::Simple => AnyNode::new(simple::Registers::default()),
            Self::Rounds => AnyNode::new(Registers::new(cx, ROUND_INTERVAL)),
        }
    }
}

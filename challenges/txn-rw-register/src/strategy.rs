//! The values of `--strategy`, in the order of the lesson (`README.md`).

use std::time::Duration;

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::hardened::Registers;
use crate::programs::{
    step_durable, step1_local, step2_writes, step3_write_sets, step4_counters, step5_clocks,
};
use crate::simple;
use crate::watched::watched;

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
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
    /// The simple solution: the last write wins, and writes are replicated in batches. A crash loses the node's data.
    Simple,
    /// Add a journal to the simple solution, and store each write before replying. All nodes may crash.
    Durable,
    /// The hardened solution: write each transaction to disk, and replicate periodically. All nodes may crash.
    #[value(alias = "rounds")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the hardened solution uses `round`, the interval
    /// between its gossip rounds.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn node(self, cx: &Context, round: Duration) -> Result<AnyNode> {
        Ok(match self {
            Self::Local => watched(
                step1_local::MyNode::new(cx),
                |node| &node.registers,
                |value| *value,
            ),
            Self::Writes => watched(
                step2_writes::MyNode::new(cx),
                |node| &node.registers,
                |value| *value,
            ),
            Self::WriteSets => watched(
                step3_write_sets::MyNode::new(cx),
                |node| &node.registers,
                |value| *value,
            ),
            Self::Counters => watched(
                step4_counters::MyNode::new(cx),
                |node| &node.latest,
                |write| write.value,
            ),
            Self::Clocks => watched(
                step5_clocks::MyNode::new(cx),
                |node| &node.latest,
                |write| write.value,
            ),
            Self::Simple => AnyNode::new(simple::Registers::default()),
            Self::Durable => AnyNode::new(step_durable::MyNode::new(cx)?),
            Self::Hardened => AnyNode::new(Registers::open(cx, round)?),
        })
    }
}

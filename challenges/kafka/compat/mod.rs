//! Public items that exist only for backward compatibility. Neither the lesson (`README.md`) nor the binary uses them.
//!
//! [`Strategy`] and [`Variant`] are the lists of strategies as they were released. Add a new strategy only to
//! `src/strategy.rs`.

pub mod steps;
mod variant;

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use self::steps::node::StepNode;
pub use self::variant::Variant;

/// A strategy for storing the Kafka-style logs. The lesson presents the strategies in this order. The enum [`Variant`]
/// contains all of these strategies, and also `Variant::Simple`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Keep the logs in memory. Incorrect with several nodes, because the nodes do not share their logs.
    Memory,
    /// Read and write the logs in the lin-kv service. Incorrect: concurrent appends can overwrite each other.
    ReadWrite,
    /// Append to the logs in lin-kv with compare-and-set.
    CompareAndSet,
    /// Keep each log in the memory of one node, its leader. Incorrect: the log is lost if the leader is killed.
    Leader,
    /// Copy each message to all nodes. No `send` request can complete while a node is down.
    Copies,
    /// Replicate each message to the in-sync replicas, and replace any leader or replica that fails.
    InSync,
}

impl Strategy {
    /// Creates a node that follows this strategy. The steps come from the library in [`steps`].
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Memory => AnyNode::new(StepNode::new(steps::memory::Memory)),
            Self::ReadWrite => AnyNode::new(StepNode::new(steps::read_write::ReadWrite)),
            Self::CompareAndSet => {
                AnyNode::new(StepNode::new(steps::compare_and_set::CompareAndSet))
            }
            Self::Leader => AnyNode::new(StepNode::new(steps::leader::Leader)),
            Self::Copies => AnyNode::new(StepNode::new(steps::copies::Copies::default())),
            Self::InSync => Variant::InSync.node(cx),
        }
    }
}

//! The values of `--strategy`, in the order in which the lesson (this challenge's `README.md`) introduces them.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::steps::compare_and_set::CompareAndSet;
use crate::steps::copies::Copies;
use crate::steps::leader::Leader;
use crate::steps::memory::Memory;
use crate::steps::node::StepNode;
use crate::steps::read_write::ReadWrite;
use crate::{Kafka, Settings, simple};

/// A value of `--strategy`. It selects one of the lesson's intermediate implementations (*steps*), or one of the two
/// complete solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub enum Variant {
    /// Keep the logs in memory. Wrong: if there are several nodes, each has different logs.
    Memory,
    /// Keep the logs in lin-kv, using plain reads and writes. Wrong: concurrent appends overwrite each other.
    ReadWrite,
    /// Append to the logs in lin-kv with compare-and-set.
    CompareAndSet,
    /// Keep each log in memory on a single leader node. Wrong: a killed leader loses its logs.
    Leader,
    /// The one-file solution: one leader per key, and asynchronous replication in batches.
    Simple,
    /// Replicate each message to all nodes. If any node is down, `send` requests have to wait.
    Copies,
    /// The fault-tolerant solution: in-sync replicas, with failover of leaders and followers.
    InSync,
}

impl Variant {
    /// Creates a node of this variant.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Memory => AnyNode::new(StepNode::new(Memory)),
            Self::ReadWrite => AnyNode::new(StepNode::new(ReadWrite)),
            Self::CompareAndSet => AnyNode::new(StepNode::new(CompareAndSet)),
            Self::Leader => AnyNode::new(StepNode::new(Leader)),
            Self::Copies => AnyNode::new(StepNode::new(Copies::default())),
            Self::Simple => AnyNode::new(simple::Kafka::default()),
            Self::InSync => AnyNode::new(Kafka::new(cx, Settings::for_cluster(cx.nodes().len()))),
        }
    }
}

//! The steps of the lesson by name.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::node::StepNode;
use crate::steps::compare_and_set::CompareAndSet;
use crate::steps::copies::Copies;
use crate::steps::leader::Leader;
use crate::steps::memory::Memory;
use crate::steps::read_write::ReadWrite;
use crate::{Kafka, Settings};

/// Where the logs are: the steps of the lesson, in its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Keep the logs in memory. Wrong with several nodes: each node has its own logs.
    Memory,
    /// Keep the logs in lin-kv. Wrong: concurrent sends cause lost updates.
    ReadWrite,
    /// Append to the logs in lin-kv with compare-and-set.
    CompareAndSet,
    /// Keep each log in the memory of its leader. Wrong: a killed leader loses its logs.
    Leader,
    /// Replicate each message to all nodes. Sends block while any node is down.
    Copies,
    /// Replicate to a set of in-sync replicas, and replace leaders and replicas that fail.
    InSync,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Memory => AnyNode::new(StepNode::new(Memory)),
            Self::ReadWrite => AnyNode::new(StepNode::new(ReadWrite)),
            Self::CompareAndSet => AnyNode::new(StepNode::new(CompareAndSet)),
            Self::Leader => AnyNode::new(StepNode::new(Leader)),
            Self::Copies => AnyNode::new(StepNode::new(Copies::default())),
            Self::InSync => AnyNode::new(Kafka::new(cx, Settings::default())),
        }
    }
}

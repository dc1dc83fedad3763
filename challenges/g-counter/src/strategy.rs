//! The steps of the lesson by name.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::node::StepNode;
use crate::steps::change_first::ChangeFirst;
use crate::steps::compare_and_set::CompareAndSet;
use crate::steps::memory::Memory;
use crate::steps::one_key::OneKey;
use crate::steps::own_key::OwnKey;
use crate::{Ack, GCounter};

/// Where the sum is, and how nodes change and read it: the steps of the lesson, in its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Read the sum, then write the new sum. Wrong: concurrent adds cause lost updates.
    OneKey,
    /// Update the sum with compare-and-set. Wrong: reads can be stale.
    CompareAndSet,
    /// Write to seq-kv before each read, so that the read is not stale.
    ChangeFirst,
    /// Give each node its own key. Wrong: a restarted node counts from zero.
    OwnKey,
    /// Serve reads from a cache. Wrong: a restarted node counts from zero.
    Memory,
    /// Version each node's key so that restarts are safe, and batch adds.
    Versions,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, _: &Context) -> AnyNode {
        match self {
            Self::OneKey => AnyNode::new(StepNode(OneKey)),
            Self::CompareAndSet => AnyNode::new(StepNode(CompareAndSet)),
            Self::ChangeFirst => AnyNode::new(StepNode(ChangeFirst)),
            Self::OwnKey => AnyNode::new(StepNode(OwnKey::default())),
            Self::Memory => AnyNode::new(StepNode(Memory::default())),
            Self::Versions => AnyNode::new(GCounter::new(Ack::SeqKv, Ack::SeqKv.period())),
        }
    }
}

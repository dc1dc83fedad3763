//! The values of `--strategy`, in the order in which the lesson (`README.md`) presents them.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::steps::change_first::ChangeFirst;
use crate::steps::compare_and_set::CompareAndSet;
use crate::steps::memory::Memory;
use crate::steps::node::StepNode;
use crate::steps::one_key::OneKey;
use crate::steps::own_key::OwnKey;
use crate::{Ack, GCounter, simple};

/// A value of `--strategy`. It selects one of the lesson's intermediate steps, or one of the two complete solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub enum Variant {
    /// Read the sum, then write the new sum. Wrong: concurrent adds cause lost updates.
    OneKey,
    /// Update the sum with compare-and-set. Wrong: reads can be stale.
    CompareAndSet,
    /// Write to seq-kv before each read, which forces seq-kv to return fresh data.
    ChangeFirst,
    /// Give each node its own key. Wrong: a restarted node counts from zero.
    OwnKey,
    /// Serve reads from a cache. Wrong: a restarted node counts from zero.
    Memory,
    /// The one-file solution: cache every node's total, and update this node's total with compare-and-set.
    Simple,
    /// The hardened solution: versioned keys, group commit, and a cache that is refreshed on demand.
    Versions,
}

impl Variant {
    /// Creates a node of this variant.
    pub fn node(self, _: &Context) -> AnyNode {
        match self {
            Self::OneKey => AnyNode::new(StepNode(OneKey)),
            Self::CompareAndSet => AnyNode::new(StepNode(CompareAndSet)),
            Self::ChangeFirst => AnyNode::new(StepNode(ChangeFirst)),
            Self::OwnKey => AnyNode::new(StepNode(OwnKey::default())),
            Self::Memory => AnyNode::new(StepNode(Memory::default())),
            Self::Simple => AnyNode::new(simple::Counter::default()),
            Self::Versions => AnyNode::new(GCounter::new(Ack::SeqKv, Ack::SeqKv.period())),
        }
    }
}

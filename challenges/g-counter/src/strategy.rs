//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};

use crate::programs::{
    step1_one_key, step2_compare_and_set, step3_change_first, step4_own_key, step5_memory,
    variant_push,
};
use crate::{GCounter, Options, simple};

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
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
    /// The simple solution: cache every node's total, and update this node's total with compare-and-set.
    Simple,
    /// Push each new total to the peers, and ask seq-kv only about a silent peer. Reads are fresh.
    Push,
    /// The hardened solution: versioned keys, group commit, and a cache that is refreshed on demand.
    #[value(alias = "versions")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the hardened solution uses `options`.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`GCounter::new`].
    pub fn node(self, cx: &Context, options: Options) -> Result<AnyNode> {
        Ok(match self {
            Self::OneKey => AnyNode::new(step1_one_key::MyNode::new(cx)),
            Self::CompareAndSet => AnyNode::new(step2_compare_and_set::MyNode::new(cx)),
            Self::ChangeFirst => AnyNode::new(step3_change_first::MyNode::new(cx)),
            Self::OwnKey => AnyNode::new(step4_own_key::MyNode::new(cx)),
            Self::Memory => AnyNode::new(step5_memory::MyNode::new(cx)),
            Self::Simple => AnyNode::new(simple::Counter::default()),
            Self::Push => AnyNode::new(variant_push::MyNode::new(cx)),
            Self::Hardened => AnyNode::new(GCounter::new(cx, options)?),
        })
    }
}

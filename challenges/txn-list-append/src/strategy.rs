//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};
use raft::Options;

use crate::programs::{step1_keys, step2_whole, step3_tree};
use crate::{RaftNode, simple};

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Store each list under its own key in lin-kv. Wrong: clients see partial transactions.
    Keys,
    /// Store all lists under one key in lin-kv, and update it with compare-and-set.
    Whole,
    /// Store an immutable tree in lin-kv, and swap its root with compare-and-set.
    Tree,
    /// The simple solution: commit batches of transactions to the tree, and cache its leaves.
    Simple,
    /// The hardened solution: replicate a log of transactions with Raft, and keep it on disk.
    #[value(alias = "raft")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the hardened solution uses `options`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn node(self, cx: &Context, options: Options) -> Result<AnyNode> {
        Ok(match self {
            Self::Keys => AnyNode::new(step1_keys::MyNode::new(cx)),
            Self::Whole => AnyNode::new(step2_whole::MyNode::new(cx)),
            Self::Tree => AnyNode::new(step3_tree::MyNode::new(cx)),
            Self::Simple => AnyNode::new(simple::MyNode::new(cx)),
            Self::Hardened => AnyNode::new(RaftNode::new(cx, options)?),
        })
    }
}

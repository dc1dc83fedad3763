//! The values of the `--strategy` option. Each value selects one of the solutions from this challenge's lesson
//! (`README.md`). Several solutions store their data in lin-kv, Maelstrom's linearizable key-value service.

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};
use raft::{Disk, Options};

use crate::RaftNode;
use crate::simple::Database;
use crate::steps::keys::Keys;
use crate::steps::node::StepNode;
use crate::steps::whole::Whole;

/// A way to store lists and commit transactions. The variants are in the order in which the lesson presents them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Store each list under its own key in lin-kv. Wrong: clients see partial transactions.
    Keys,
    /// Store all lists under one key in lin-kv, and update it with compare-and-set.
    Whole,
    /// The one-file solution: store an immutable tree in lin-kv, and swap its root with compare-and-set.
    #[value(alias = "root")]
    Simple,
    /// Replicate a log of transactions with Raft.
    Raft,
}

impl Strategy {
    /// Creates a node that uses this strategy. `open_disk` is called only for the `Raft` strategy.
    pub fn node<D: Disk>(
        self,
        cx: &Context,
        open_disk: impl FnOnce() -> Result<D>,
        options: Options,
    ) -> Result<AnyNode> {
        Ok(match self {
            Self::Keys => AnyNode::new(StepNode(Keys)),
            Self::Whole => AnyNode::new(StepNode(Whole)),
            Self::Simple => AnyNode::new(Database::default()),
            Self::Raft => AnyNode::new(RaftNode::new(cx, open_disk()?, options)?),
        })
    }
}

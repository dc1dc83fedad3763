//! The steps of the lesson by name.

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};
use raft::{Disk, Options};

use crate::steps::keys::Keys;
use crate::steps::node::StepNode;
use crate::steps::whole::Whole;
use crate::{OnLog, OnRoot};

/// How lists are stored and transactions commit: the steps of the lesson, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Store each list under its own key in lin-kv. Wrong: clients see partial transactions.
    Keys,
    /// Store all lists under one key in lin-kv, and update it with compare-and-set.
    Whole,
    /// Store an immutable tree in lin-kv, and swap its root with compare-and-set.
    Root,
    /// Replicate a log of transactions with Raft.
    Raft,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the last one opens its disk.
    pub fn node<D: Disk>(
        self,
        cx: &Context,
        disk: impl FnOnce() -> Result<D>,
        options: Options,
    ) -> Result<AnyNode> {
        Ok(match self {
            Self::Keys => AnyNode::new(StepNode(Keys)),
            Self::Whole => AnyNode::new(StepNode(Whole)),
            Self::Root => AnyNode::new(OnRoot::default()),
            Self::Raft => AnyNode::new(OnLog::new(cx, disk()?, options)?),
        })
    }
}

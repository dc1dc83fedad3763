//! Selects an implementation of the key-value store by name. The lesson in `README.md` develops these implementations
//! step by step.

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};
use raft::{Disk, Options};

use crate::LinKv;
use crate::steps::copies::Copies;
use crate::steps::node::StepNode;
use crate::steps::primary::Primary;
use crate::steps::successor::Successor;
use crate::steps::watched::Watched;

/// How the store is replicated: the steps of the lesson, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Each node serves requests from its own replica. Wrong: reads can be stale.
    Copies,
    /// The first node serves all requests. The store is lost if that node dies.
    Primary,
    /// A backup takes over if the primary stops responding. Wrong: a partition causes split brain.
    Successor,
    /// Like `successor`, but every operation needs a quorum.
    Majority,
    /// The one-file solution: Raft, with its log in memory.
    #[value(alias = "small-raft")]
    Simple,
    /// Raft from the `raft` crate, with its log on disk.
    Raft,
}

impl Strategy {
    /// Creates a node that uses this strategy. Only the `Raft` strategy opens the disk.
    pub fn node<D: Disk>(
        self,
        cx: &Context,
        disk: impl FnOnce() -> Result<D>,
        options: Options,
    ) -> Result<AnyNode> {
        Ok(match self {
            Self::Copies => AnyNode::new(StepNode(Copies::default())),
            Self::Primary => AnyNode::new(StepNode(Primary::default())),
            // `alone` means that the primary does not wait for a quorum.
            Self::Successor => AnyNode::new(StepNode(Successor::alone())),
            Self::Majority => AnyNode::new(StepNode(Successor::with_majority(cx))),
            // `Watched` wraps the Raft node in `simple.rs`, and reports that node's state for the lesson's diagrams.
            Self::Simple => AnyNode::new(Watched::new(cx)),
            Self::Raft => AnyNode::new(LinKv::new(cx, disk()?, options)?),
        })
    }
}

//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};
use raft::Options;

use crate::LinKv;
use crate::programs::{step1_copies, step2_primary, step3_successor, step4_majority};
use crate::watched::{Watched, show_replica, watched};

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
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
    /// The simple solution: Raft, with its log in memory.
    Simple,
    /// The hardened solution: Raft from the `raft` crate, with its log on disk.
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
            Self::Copies => AnyNode::new(step1_copies::MyNode::new(cx)),
            Self::Primary => AnyNode::new(step2_primary::MyNode::new(cx)),
            Self::Successor => watched(step3_successor::MyNode::new(cx), |node, cx| {
                let store = &node.replica.borrow().store;
                show_replica(node.is_primary.get(), node.view.get(), store, cx);
            }),
            Self::Majority => watched(step4_majority::MyNode::new(cx), |node, cx| {
                let store = &node.replica.borrow().store;
                show_replica(node.is_primary.get(), node.view.get(), store, cx);
            }),
            // `Watched` wraps the Raft node in `simple.rs`, and reports that node's state for the lesson's diagrams.
            Self::Simple => AnyNode::new(Watched::new(cx)),
            Self::Hardened => AnyNode::new(LinKv::new(cx, options)?),
        })
    }
}

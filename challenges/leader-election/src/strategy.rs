//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use glomers::{AnyNode, Context, Result};
use raft::StartMode;

use crate::programs::{step1_first_live, step2_bully, step3_majority};
use crate::watched::{watched_lease, watched_step};
use crate::{Clock, Lease, Timing, simple};

/// A value of `--strategy`: a step of the lesson, or one of the two solutions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// The leader is the first live node in the node list. Wrong: a pause or a partition causes split brain.
    FirstLive,
    /// The live node with the highest ID wins an election. Wrong: a partition causes split brain.
    Bully,
    /// Like `bully`, but the leader needs a majority. Wrong: the majority can leave without the leader's knowledge.
    Majority,
    /// The simple solution: a lease, without a disk.
    Simple,
    /// The hardened solution: a lease that takes fewer messages, with terms and votes on disk.
    #[value(alias = "lease")]
    Hardened,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the hardened solution uses `start_mode`, `timing` and `clock`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn node(
        self,
        cx: &Context,
        start_mode: Option<StartMode>,
        timing: Timing,
        clock: Clock,
    ) -> Result<AnyNode> {
        Ok(match self {
            Self::FirstLive => watched_step(step1_first_live::MyNode::new(cx), |node, cx| {
                node.leader(cx)
            }),
            Self::Bully => watched_step(step2_bully::MyNode::new(cx), |node, _| node.leader()),
            Self::Majority => {
                watched_step(step3_majority::MyNode::new(cx), |node, _| node.leader())
            }
            Self::Simple => watched_lease(simple::MyNode::new(cx)),
            Self::Hardened => AnyNode::new(Lease::new(cx, start_mode, timing, clock)?),
        })
    }
}

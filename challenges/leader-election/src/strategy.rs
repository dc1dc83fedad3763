//! Selects one of the election strategies that the lesson in `README.md` presents.

use clap::ValueEnum;
use glomers::{Context, Result};
use raft::Disk;

use crate::{Clock, LeaderElection, Timing};

/// How a leader is chosen. The variants appear in the same order as in the lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// The leader is the first live node in the node list. Wrong: a partition causes split brain.
    FirstLive,
    /// The leader is the live node with the highest ID. Wrong: a partition causes split brain.
    Bully,
    /// Like `first-live`, but the leader must hear from a majority. Wrong: a one-way partition causes split brain.
    Majority,
    /// A majority grants the leader a lease.
    Lease,
}

impl Strategy {
    /// Creates a node that follows this strategy. Only the lease strategy uses `disk`, `timing` and `clock`.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn node<D: Disk>(
        self,
        cx: &Context,
        disk: impl FnOnce() -> Result<D>,
        timing: Timing,
        clock: Clock,
    ) -> Result<LeaderElection> {
        match self {
            Self::FirstLive => Ok(LeaderElection::first_live(cx)),
            Self::Bully => Ok(LeaderElection::bully(cx)),
            Self::Majority => Ok(LeaderElection::majority(cx)),
            Self::Lease => LeaderElection::lease(cx, disk()?, timing, clock),
        }
    }
}

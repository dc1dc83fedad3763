//! Selects a step of the lesson by name.

use clap::ValueEnum;
use glomers::{Context, Result};
use raft::Disk;

use crate::{Clock, LeaderElection, Timing};

/// How a leader is chosen: the steps of the lesson, in its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// The first live node in the list leads. Wrong: a partition causes split brain.
    FirstLive,
    /// The live node with the highest id leads. Wrong: a partition causes split brain.
    Bully,
    /// The first live node leads if it hears from a quorum. Wrong: a one-way partition causes split brain.
    Majority,
    /// A quorum grants the leader a lease.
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

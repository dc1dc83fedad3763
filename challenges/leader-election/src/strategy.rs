//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context, Result};
use raft::Disk;

use crate::{Clock, LeaderElection, Timing, simple};

/// How a leader is chosen. The variants appear in the same order as in the lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// The leader is the first live node in the node list. Wrong: a partition causes split brain.
    FirstLive,
    /// The leader is the live node with the highest ID. Wrong: a partition causes split brain.
    Bully,
    /// Like `first-live`, but the leader must hear from a majority. Wrong: a one-way partition causes split brain.
    Majority,
    /// The hardened solution: a majority grants the leader a lease.
    #[value(name = "hardened", alias = "lease")]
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

/// A value of `--strategy`. Callers may match on [`Strategy`] exhaustively, so the one-file solution cannot be added there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Variant {
    /// A step of the lesson. The last step is the hardened solution.
    Step(Strategy),
    /// The one-file solution.
    Simple,
}

impl ValueEnum for Variant {
    /// The hardened solution comes last, where the book expects it.
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Step(Strategy::FirstLive),
            Self::Step(Strategy::Bully),
            Self::Step(Strategy::Majority),
            Self::Simple,
            Self::Step(Strategy::Lease),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Self::Step(step) => step.to_possible_value(),
            Self::Simple => Some(
                PossibleValue::new("simple").help("The one-file solution: a lease, without a disk"),
            ),
        }
    }
}

impl Variant {
    /// Creates a node of this variant. The arguments and errors are those of [`Strategy::node`].
    pub fn node<D: Disk>(
        self,
        cx: &Context,
        disk: impl FnOnce() -> Result<D>,
        timing: Timing,
        clock: Clock,
    ) -> Result<AnyNode> {
        self.create(
            cx,
            Box::new(|strategy| strategy.node(cx, disk, timing, clock)),
        )
    }

    /// This function is not generic, so the nodes are compiled once, and not in every crate that creates one.
    fn create(
        self,
        cx: &Context,
        step: Box<dyn FnOnce(Strategy) -> Result<LeaderElection> + '_>,
    ) -> Result<AnyNode> {
        match self {
            Self::Step(strategy) => step(strategy).map(AnyNode::new),
            Self::Simple => Ok(AnyNode::new(simple::Election::new(cx))),
        }
    }
}

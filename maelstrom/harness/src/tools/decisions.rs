//! Selects which *decisions* of a run are kept when the run is replayed. A decision is an event that a replay can omit,
//! such as a client operation or a fault. Omitting decisions lets the test harness shrink a failing run to a smaller
//! run that still fails.

use std::collections::BTreeSet;

/// The subset of decisions that a replay keeps. Decisions are numbered from 0, in the order in which they occur.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Kept {
    /// All decisions.
    #[default]
    All,
    /// Only the decisions with these indices.
    Only(BTreeSet<u64>),
}

impl Kept {
    /// Returns whether the decision at `index` is kept.
    pub(crate) fn contains(&self, index: u64) -> bool {
        match self {
            Kept::All => true,
            Kept::Only(indices) => indices.contains(&index),
        }
    }
}

/// The number of decisions in a run, by kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DecisionCounts {
    /// The number of client operations. The operations of the workload's final phase, such as final reads, do not
    /// count.
    pub operations: u64,
    /// The number of injected faults.
    pub faults: u64,
    /// The number of times that a network fault affected a message. The same message can count more than once.
    pub messages: u64,
}

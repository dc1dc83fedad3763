//! Selects which of a run's decisions are kept in a partial replay.

use std::collections::BTreeSet;

/// The decisions that a replay keeps. Decisions are numbered in order from 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Kept {
    /// All decisions.
    #[default]
    All,
    /// Only the decisions with these numbers.
    Only(BTreeSet<u64>),
}

impl Kept {
    /// Returns whether the decision with this number is kept.
    pub fn contains(&self, index: u64) -> bool {
        match self {
            Kept::All => true,
            Kept::Only(indices) => indices.contains(&index),
        }
    }
}

/// The number of decisions of each kind that a replay can omit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DecisionCounts {
    /// Operations of the main phase.
    pub operations: u64,
    /// Injected faults.
    pub faults: u64,
    /// Messages affected by a network fault, counted once per fault.
    pub messages: u64,
}

//! Selects the decisions that a partial replay keeps. A decision is an event of a run, such as an operation or a fault,
//! which the shrinker can omit in its search for a smaller failing run.

use std::collections::BTreeSet;

/// The subset of decisions that a replay keeps. Decisions are indexed in order, starting at 0.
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
    pub fn contains(&self, index: u64) -> bool {
        match self {
            Kept::All => true,
            Kept::Only(indices) => indices.contains(&index),
        }
    }
}

/// The number of decisions in a run, by kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DecisionCounts {
    /// Client operations, excluding final ones such as the final reads.
    pub operations: u64,
    /// Injected faults.
    pub faults: u64,
    /// Messages affected by a network fault. A message counts once for each fault that affects it.
    pub messages: u64,
}

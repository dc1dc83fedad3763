//! Memoization for the search. It stores configurations that are dead ends, so that the search can
//! skip them and every configuration that they dominate.
//!
//! Consider two configurations A and B with the same layer, the same state and the same placed
//! writes. A **dominates** B if A has placed all the reads that B has placed, and B has used at
//! least as many unanswered calls as A. Every continuation of B is then also a continuation of A.

use super::configuration::Configuration;
use super::model::Symbol;
use super::problem::Problem;
use super::tally::ClassCounts;
use crate::check::numbers::contains;

/// The parts of two configurations that must be equal for one to dominate the other: the layer, the
/// state and the placed writes.
type Key = (u32, Symbol, Box<[u32]>);

/// A set of known configurations.
#[derive(Default)]
pub(super) struct DominanceCache {
    stored: foldhash::HashMap<Key, Vec<StoredConfiguration>>,
    comparisons: usize,
}

/// The parts of a configuration that are compared to decide dominance.
struct StoredConfiguration {
    reads: Box<[u32]>,
    spent: ClassCounts,
}

impl DominanceCache {
    /// If a known configuration dominates `config`, returns a subset of `config.spent` that is
    /// enough for `config` to be dominated.
    pub fn find_dominating(
        &mut self,
        problem: &Problem,
        config: &Configuration,
    ) -> Option<ClassCounts> {
        let stored = self.stored.get(&key(config))?;
        for (comparison_count, stored) in (1..).zip(stored) {
            if contains(&stored.reads, &config.reads)
                && let Some(subset) = covering_subset(problem, &stored.spent, &config.spent)
            {
                self.comparisons += comparison_count;
                return Some(subset);
            }
        }
        self.comparisons += stored.len();
        None
    }

    /// Stores `config` as if it had spent only `spent`, and removes the configurations that the new
    /// entry dominates.
    pub fn insert(&mut self, problem: &Problem, config: &Configuration, spent: ClassCounts) {
        let stored = self.stored.entry(key(config)).or_default();
        self.comparisons += stored.len();
        stored.retain(|stored| {
            !contains(&config.reads, &stored.reads)
                || covering_subset(problem, &spent, &stored.spent).is_none()
        });
        let reads = config.reads.as_slice().into();
        stored.push(StoredConfiguration { reads, spent });
    }

    /// Returns whether exactly this configuration is currently stored.
    pub fn contains_exactly(&self, config: &Configuration) -> bool {
        let is_same = |stored: &StoredConfiguration| {
            *stored.reads == *config.reads && stored.spent == config.spent
        };
        let stored = self.stored.get(&key(config));
        stored.is_some_and(|stored| stored.iter().any(is_same))
    }

    /// Returns the number of configuration comparisons so far, which counts against the search
    /// budget.
    pub fn comparisons(&self) -> usize {
        self.comparisons
    }
}

fn key(config: &Configuration) -> Key {
    (config.layer, config.state, config.effects.as_slice().into())
}

/// Returns a subset of `spent` that restricts the search at least as much as `other`, if there is
/// one. The subset consists of the calls in `other`, or of substitutes that have the same effect in
/// any state.
fn covering_subset(
    problem: &Problem,
    other: &ClassCounts,
    spent: &ClassCounts,
) -> Option<ClassCounts> {
    // This loop rejects most inputs before anything is allocated.
    for (class, count) in other.iter() {
        let shortfall = count.saturating_sub(spent.get(class));
        if shortfall > 0
            && spent.get(problem.optional[class as usize].substitute_write?) < shortfall
        {
            return None;
        }
    }
    let mut subset = ClassCounts::default();
    for (class, count) in other.iter() {
        let shared = count.min(spent.get(class));
        subset.add(class, shared);
        if shared < count {
            subset.add(
                problem.optional[class as usize].substitute_write?,
                count - shared,
            );
        }
    }
    subset.is_subset_of(spent).then_some(subset)
}

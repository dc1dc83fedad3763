//! Memoization for the linearizability search. It stores configurations (search states), so that
//! the search can skip any new configuration that is no better than a stored one.
//!
//! A *call* is an operation on the register. It is *answered* if it got a response. A configuration
//! consists of the calls that have been *placed* in the linearization, and the register's resulting
//! state. The answered calls are sorted by return time, and a configuration's *layer* is the index
//! of the first one that has not been placed.
//!
//! An unanswered call may or may not have taken effect, so placing it is optional. Once placed, it
//! is *spent*. Equal unanswered calls form a *class*, and `ClassCounts` stores how many calls of
//! each class are spent.
//!
//! Consider two configurations A and B with the same layer, the same state and the same placed
//! writes. A **dominates** B if A has placed all the reads that B has placed, and B has spent all
//! the unanswered calls that A has spent. Any way to complete the linearization from B then also
//! works from A.

use super::class_counts::ClassCounts;
use super::configuration::Configuration;
use super::model::Symbol;
use super::problem::Problem;
use crate::check::interner::is_superset;

/// The layer, the state and the placed writes. One configuration can dominate another only if their
/// keys are equal.
type Key = (u32, Symbol, Box<[u32]>);

/// A set of known configurations.
#[derive(Default)]
pub(super) struct DominanceCache {
    stored: foldhash::HashMap<Key, Vec<StoredConfiguration>>,
    comparisons: usize,
}

/// The parts of a configuration that are compared to decide dominance.
struct StoredConfiguration {
    /// The placed reads.
    reads: Box<[u32]>,
    spent: ClassCounts,
}

impl DominanceCache {
    /// Looks for a stored configuration that dominates `config`. If there is one, returns the
    /// subset of `config.spent` that matches the spent calls of the stored configuration.
    pub fn find_dominating(
        &mut self,
        problem: &Problem,
        config: &Configuration,
    ) -> Option<ClassCounts> {
        let entries = self.stored.get(&key(config))?;
        for (comparison_count, stored) in (1..).zip(entries) {
            if is_superset(&stored.reads, &config.reads)
                && let Some(subset) = covering_subset(problem, &stored.spent, &config.spent)
            {
                self.comparisons += comparison_count;
                return Some(subset);
            }
        }
        self.comparisons += entries.len();
        None
    }

    /// Stores `config`, with the subset `spent` in place of `config.spent`. Removes the stored
    /// configurations that the new entry dominates.
    pub fn insert(&mut self, problem: &Problem, config: &Configuration, spent: ClassCounts) {
        let entries = self.stored.entry(key(config)).or_default();
        self.comparisons += entries.len();
        entries.retain(|stored| {
            !is_superset(&config.reads, &stored.reads)
                || covering_subset(problem, &spent, &stored.spent).is_none()
        });
        let reads = config.reads.as_slice().into();
        entries.push(StoredConfiguration { reads, spent });
    }

    /// Returns whether exactly this configuration is currently stored.
    pub fn contains_exactly(&self, config: &Configuration) -> bool {
        let is_same = |stored: &StoredConfiguration| {
            *stored.reads == *config.reads && stored.spent == config.spent
        };
        let entries = self.stored.get(&key(config));
        entries.is_some_and(|entries| entries.iter().any(is_same))
    }

    /// Returns how many pairs of configurations have been compared so far. These comparisons count
    /// against the search's work budget.
    pub fn comparisons(&self) -> usize {
        self.comparisons
    }
}

fn key(config: &Configuration) -> Key {
    (config.layer, config.state, config.writes.as_slice().into())
}

/// Matches each call in `other` with a separate call in `spent`, and returns the calls from `spent`
/// that were used. Returns `None` if some call in `other` has no match.
///
/// Equal calls match. A compare-and-set in `other` also matches a write in `spent` that sets the
/// same value. A write is legal in any state, so spending the write restricts the search at least
/// as much as spending the compare-and-set.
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

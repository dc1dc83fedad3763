//! Memoization for the linearizability search. It stores configurations (search states), so that
//! the search can skip any new configuration that is no better than a stored one.
//!
//! A configuration consists of the calls that have been *placed* in the linearization and the
//! register's resulting state. Its *layer* is the index of the first answered call, in return
//! order, that has not been placed. Unanswered calls are optional, and are *spent* once they are
//! placed.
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
    /// Looks for a stored configuration that dominates `config`. If there is one, returns the part
    /// of `config.spent` that the dominance depends on.
    pub fn find_dominating(
        &mut self,
        problem: &Problem,
        config: &Configuration,
    ) -> Option<ClassCounts> {
        let stored = self.stored.get(&key(config))?;
        for (comparison_count, stored) in (1..).zip(stored) {
            if is_superset(&stored.reads, &config.reads)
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
            !is_superset(&config.reads, &stored.reads)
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
    (config.layer, config.state, config.writes.as_slice().into())
}

/// Returns a subset of `spent` that matches each call in `other`, or `None` if there is no such
/// subset. A call is matched by an equal call. A compare-and-set is also matched by a write of the
/// same value: a write is legal in any state, so spending it restricts the search at least as much.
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

//! Memoization for the search. It stores configurations that are dead ends, so that the search can
//! skip them and every configuration that they dominate.
//!
//! Take two configurations A and B with the same layer, state and placed effects. A **dominates** B
//! if A has placed all the reads that B has placed, and B has spent at least as many unanswered
//! calls as A. Every continuation of B is then also a continuation of A.

use super::configuration::Configuration;
use super::model::Symbol;
use super::problem::Problem;
use super::tally::Tally;
use crate::check::numbers::contains;

/// The parts of two configurations that must be equal for one to dominate the other: the layer, the
/// state and the placed effects.
type Key = (u32, Symbol, Box<[u32]>);

/// A set of known configurations.
#[derive(Default)]
pub(super) struct Memory {
    stored: foldhash::HashMap<Key, Vec<StoredConfiguration>>,
    comparisons: usize,
}

/// The parts of a configuration that are compared to decide dominance.
struct StoredConfiguration {
    reads: Box<[u32]>,
    spent: Tally,
}

impl Memory {
    /// If a known configuration dominates `at`, returns the subset of `at.spent` that suffices for
    /// this dominance.
    pub fn find(&mut self, problem: &Problem, at: &Configuration) -> Option<Tally> {
        let stored = self.stored.get(&key(at))?;
        for (compared, stored) in (1..).zip(stored) {
            if contains(&stored.reads, &at.reads)
                && let Some(part) = covering_subset(problem, &stored.spent, &at.spent)
            {
                self.comparisons += compared;
                return Some(part);
            }
        }
        self.comparisons += stored.len();
        None
    }

    /// Stores `at` as if it had spent only `spent`, and removes the configurations that it
    /// dominates.
    pub fn record_configuration(&mut self, problem: &Problem, at: &Configuration, spent: Tally) {
        let stored = self.stored.entry(key(at)).or_default();
        self.comparisons += stored.len();
        stored.retain(|stored| {
            !contains(&at.reads, &stored.reads)
                || covering_subset(problem, &spent, &stored.spent).is_none()
        });
        let reads = at.reads.as_slice().into();
        stored.push(StoredConfiguration { reads, spent });
    }

    /// Returns whether exactly this configuration is currently stored.
    pub fn contains_exactly(&self, at: &Configuration) -> bool {
        let same =
            |stored: &StoredConfiguration| *stored.reads == *at.reads && stored.spent == at.spent;
        let stored = self.stored.get(&key(at));
        stored.is_some_and(|stored| stored.iter().any(same))
    }

    /// Returns the number of configuration comparisons so far, which counts against the search
    /// budget.
    pub fn comparisons(&self) -> usize {
        self.comparisons
    }
}

fn key(at: &Configuration) -> Key {
    (at.layer, at.state, at.effects.as_slice().into())
}

/// Returns a subset of `spent` that restricts the search at least as much as `other`, if there is
/// one. The subset consists of the calls in `other`, or of substitutes that have the same effect in
/// any state.
fn covering_subset(problem: &Problem, other: &Tally, spent: &Tally) -> Option<Tally> {
    // This loop rejects most inputs before anything is allocated.
    for (class, count) in other.iter() {
        let shortfall = count.saturating_sub(spent.of(class));
        if shortfall > 0 && spent.of(problem.optional[class as usize].substitute?) < shortfall {
            return None;
        }
    }
    let mut subset = Tally::default();
    for (class, count) in other.iter() {
        let shared = count.min(spent.of(class));
        subset.add(class, shared);
        if shared < count {
            subset.add(problem.optional[class as usize].substitute?, count - shared);
        }
    }
    subset.at_most(spent).then_some(subset)
}

//! Memoization for the linearizability search. A cache stores the configurations (search states)
//! seen so far. The search skips a new configuration if a stored one is at least as good.
//!
//! A *call* is an operation on the register. It is *answered* if it got a response. The search
//! builds a linearization by *placing* calls one after another. A configuration consists of the
//! calls placed so far and the register's resulting state. The answered calls are sorted by return
//! time. A configuration's *layer* is the index of the first answered call that has not been
//! placed.
//!
//! An unanswered call may or may not have taken effect, so placing it is optional. Once placed, it
//! is *spent*. Equal unanswered calls form a *class*, and `ClassCounts` stores how many calls of
//! each class are spent.
//!
//! Suppose that configurations X and Y have the same layer and state, and have placed the same
//! answered writes. X **dominates** Y if two more conditions hold. First, X has placed every read
//! that Y has placed. Second, Y has spent every call that X has spent. Any way to complete the
//! linearization from Y then also works from X.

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
    /// Looks for a stored configuration that dominates `config`. If there is one, `config` has
    /// spent a matching call for each call that the stored configuration has spent. Returns those
    /// matching calls, which are a subset of `config.spent`.
    pub(super) fn find_dominating(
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

    /// Stores `config`, but records only the calls in `spent` as spent. `spent` must be a subset of
    /// `config.spent`. Removes the stored configurations that the new entry dominates.
    pub(super) fn insert(&mut self, problem: &Problem, config: &Configuration, spent: ClassCounts) {
        let entries = self.stored.entry(key(config)).or_default();
        self.comparisons += entries.len();
        entries.retain(|stored| {
            let is_dominated = is_superset(&config.reads, &stored.reads)
                && covering_subset(problem, &spent, &stored.spent).is_some();
            !is_dominated
        });
        let reads = config.reads.as_slice().into();
        entries.push(StoredConfiguration { reads, spent });
    }

    /// Returns whether exactly this configuration is currently stored.
    pub(super) fn contains_exactly(&self, config: &Configuration) -> bool {
        let is_same = |stored: &StoredConfiguration| {
            *stored.reads == *config.reads && stored.spent == config.spent
        };
        let entries = self.stored.get(&key(config));
        entries.is_some_and(|entries| entries.iter().any(is_same))
    }

    /// Returns how many pairs of configurations have been compared so far. These comparisons count
    /// against the search's work budget.
    pub(super) fn comparisons(&self) -> usize {
        self.comparisons
    }
}

fn key(config: &Configuration) -> Key {
    (config.layer, config.state, config.writes.as_slice().into())
}

/// Matches each call in `needed` with a separate call in `spent`, and returns the calls from
/// `spent` that were used. Returns `None` if some call in `needed` has no match.
///
/// Equal calls match. A compare-and-set in `needed` also matches a write in `spent` that sets the
/// same value. A write is legal in any state, so it can do anything that the compare-and-set can
/// do. Spending the write is therefore at least as great a loss as spending the compare-and-set.
fn covering_subset(
    problem: &Problem,
    needed: &ClassCounts,
    spent: &ClassCounts,
) -> Option<ClassCounts> {
    // This loop rejects most inputs before anything is allocated. `problem.optional` lists the
    // classes. For a class of compare-and-sets, `substitute_write` is the class of the matching
    // writes.
    for (class, count) in needed.iter() {
        let shortfall = count.saturating_sub(spent.get(class));
        if shortfall > 0 {
            let substitute = problem.optional[class as usize].substitute_write?;
            if spent.get(substitute) < shortfall {
                return None;
            }
        }
    }
    let mut subset = ClassCounts::default();
    for (class, count) in needed.iter() {
        let shared = count.min(spent.get(class));
        subset.add(class, shared);
        if shared < count {
            let substitute = problem.optional[class as usize].substitute_write?;
            subset.add(substitute, count - shared);
        }
    }
    subset.is_subset_of(spent).then_some(subset)
}

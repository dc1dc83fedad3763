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
    known: foldhash::HashMap<Key, Vec<Known>>,
    comparisons: usize,
}

/// The parts of a configuration that are compared to decide dominance.
struct Known {
    reads: Box<[u32]>,
    spent: Tally,
}

impl Memory {
    /// If a known configuration dominates `at`, returns the subset of `at.spent` that suffices for
    /// this dominance.
    pub fn find(&mut self, problem: &Problem, at: &Configuration) -> Option<Tally> {
        let known = self.known.get(&key(at))?;
        for (compared, known) in (1..).zip(known) {
            if contains(&known.reads, &at.reads)
                && let Some(part) = covering_subset(problem, &known.spent, &at.spent)
            {
                self.comparisons += compared;
                return Some(part);
            }
        }
        self.comparisons += known.len();
        None
    }

    /// Stores `at` as if it had spent only `spent`, and removes the configurations that it
    /// dominates.
    pub fn learn(&mut self, problem: &Problem, at: &Configuration, spent: Tally) {
        let known = self.known.entry(key(at)).or_default();
        self.comparisons += known.len();
        known.retain(|known| {
            !contains(&at.reads, &known.reads)
                || covering_subset(problem, &spent, &known.spent).is_none()
        });
        let reads = at.reads.as_slice().into();
        known.push(Known { reads, spent });
    }

    /// Returns whether exactly this configuration is currently stored.
    pub fn contains_exactly(&self, at: &Configuration) -> bool {
        let same = |known: &Known| *known.reads == *at.reads && known.spent == at.spent;
        let known = self.known.get(&key(at));
        known.is_some_and(|known| known.iter().any(same))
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
        let short = count.saturating_sub(spent.of(class));
        if short > 0 && spent.of(problem.optional[class as usize].substitute?) < short {
            return None;
        }
    }
    let mut part = Tally::default();
    for (class, count) in other.iter() {
        let same = count.min(spent.of(class));
        part.add(class, same);
        if same < count {
            part.add(problem.optional[class as usize].substitute?, count - same);
        }
    }
    part.at_most(spent).then_some(part)
}

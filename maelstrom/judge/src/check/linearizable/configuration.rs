//! The states of the linearizability search (configurations), and the moves between them.
//!
//! A configuration records which calls have been placed in the linearization, and the resulting
//! register state. Calls are placed *just in time* (Lowe, "Testing for linearizability", 2017):
//! only when the earliest outstanding return requires it. Three rules reduce the number of
//! configurations without changing the verdict:
//!
//! - A read that matches the state is placed immediately, because it changes nothing and must be
//!   placed eventually.
//! - Among equal pending calls, the call that returns first is placed first, and unanswered calls
//!   are placed last. This is safe because two equal calls can always swap places.
//! - An unanswered call is used only to reach a state that an answered call needs.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::model::Symbol;
use super::problem::{Problem, Step, insert, remove};
use super::tally::Tally;

/// How often an unanswered call may take effect. All variants except `Counted` relax the problem:
/// it becomes cheaper to decide and accepts more histories. A history that a relaxed problem
/// rejects is not linearizable, but acceptance proves nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Supply {
    /// At most once. This is the exact problem.
    Counted,
    /// Calls that set this state share one limit: their total number. All other calls may take
    /// effect any number of times.
    CountedInto(Symbol),
    /// Any number of times.
    Unlimited,
}

/// A state of the search: the calls placed so far and their effect.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
    /// The index of the first required call that has not been placed.
    pub layer: u32,
    /// The current state of the register.
    pub state: Symbol,
    /// The calls beyond the layer that have already been placed and that change the state.
    pub effects: Vec<u32>,
    /// The calls beyond the layer that have already been placed and that do not change the state.
    pub reads: Vec<u32>,
    /// The unanswered calls that have been used.
    pub spent: Tally,
}

/// A transition of the search: the resulting configuration, and the calls that it places, in order.
#[derive(Clone, Debug)]
pub(super) struct Move {
    pub to: Configuration,
    pub steps: Vec<Step>,
}

/// The moves that use unanswered calls.
#[derive(Default)]
pub(super) struct UnansweredPaths {
    /// The moves, most promising last.
    pub moves: Vec<Move>,
    /// For each class, the limit that blocked a path. More moves could exist only if fewer calls of
    /// the class than this limit had been spent.
    pub missing: Tally,
    /// The cost of finding the moves, in units of the search budget.
    pub effort: usize,
}

/// The number of path comparisons that cost as much budget as one configuration.
const COMPARISONS_PER_CONFIGURATION: usize = 16;

/// A sequence of unanswered calls and the state that it reaches.
#[derive(Clone, Default)]
struct UnansweredPath {
    state: Symbol,
    used: Tally,
    steps: Vec<Step>,
}

impl Problem {
    /// Returns the initial configuration, in which only the reads that match `state` are placed.
    pub fn root(&self, state: Symbol) -> Move {
        let (effects, reads, spent) = Default::default();
        let root = Configuration {
            layer: 0,
            state,
            effects,
            reads,
            spent,
        };
        self.settled(root, Vec::new())
    }

    /// Places the calls that involve no choice, layer by layer: pending reads that match the state.
    fn settled(&self, mut at: Configuration, mut steps: Vec<Step>) -> Move {
        while at.layer < self.layers() {
            for read in self.pending(at.layer, false) {
                if self.op(read).needs() == Some(at.state) && at.reads.binary_search(&read).is_err()
                {
                    insert(&mut at.reads, read);
                    steps.push(Step::Required(read));
                }
            }
            if !remove(&mut at.reads, at.layer) && !remove(&mut at.effects, at.layer) {
                // Forget the spent counts of classes that no remaining call can observe.
                at.spent.retain(|class| self.available(class, at.layer) > 0);
                break;
            }
            at.layer += 1;
        }
        Move { to: at, steps }
    }

    /// Places one required call that changes the state.
    fn place(&self, at: &Configuration, call: u32, path: UnansweredPath) -> Move {
        let state = self.op(call).sets().unwrap_or(path.state);
        let mut to = Configuration {
            state,
            ..after(at, &path)
        };
        insert(&mut to.effects, call);
        let mut steps = path.steps;
        steps.push(Step::Required(call));
        self.settled(to, steps)
    }

    /// Returns the pending state-changing calls that may be placed next. Among equal calls, only
    /// the first to return is a candidate.
    fn candidates(&self, at: &Configuration) -> Vec<u32> {
        let mut candidates: Vec<u32> = Vec::new();
        for call in self.pending(at.layer, true) {
            let known = |earlier: &u32| self.op(*earlier) == self.op(call);
            if at.effects.binary_search(&call).is_err() && !candidates.iter().any(known) {
                candidates.push(call);
            }
        }
        candidates
    }

    /// Returns the moves that use no unanswered call, most promising last.
    pub fn moves(&self, at: &Configuration) -> Vec<Move> {
        let here = UnansweredPath {
            state: at.state,
            ..UnansweredPath::default()
        };
        let fits = |&call: &u32| self.op(call).step(at.state).is_some();
        let candidates = self.candidates(at).into_iter().filter(fits);
        let mut moves: Vec<_> = candidates
            .map(|call| self.place(at, call, here.clone()))
            .collect();
        self.sort_most_promising_last(&mut moves);
        moves
    }

    /// Returns the moves that start with unanswered calls, or `None` if finding them costs more
    /// than `effort_max`. The number of paths can be exponential in the number of unanswered calls.
    pub fn unanswered_paths(
        &self,
        at: &Configuration,
        supply: Supply,
        effort_max: usize,
    ) -> Option<UnansweredPaths> {
        let candidates = self.candidates(at);
        let reads = self.pending(at.layer, false);
        let reads: Vec<u32> = reads
            .filter(|read| at.reads.binary_search(read).is_err())
            .collect();
        let needs = |&call: &u32| self.op(call).needs();
        let needed: BTreeSet<Symbol> = candidates.iter().chain(&reads).filter_map(needs).collect();
        let useful = self.useful(at, &candidates, needed.clone());
        let mut paths = UnansweredPaths::default();
        let found = self.explore(at, &useful, supply, effort_max, &mut paths)?;
        let moves = &mut paths.moves;
        for path in found
            .into_iter()
            .skip(1)
            .filter(|path| needed.contains(&path.state))
        {
            for call in candidates
                .iter()
                .filter(|&call| needs(call) == Some(path.state))
            {
                moves.push(self.place(at, *call, path.clone()));
            }
            if reads.iter().any(|read| needs(read) == Some(path.state)) {
                let to = Configuration {
                    state: path.state,
                    ..after(at, &path)
                };
                moves.push(self.settled(to, path.steps));
            }
        }
        self.sort_most_promising_last(moves);
        Some(paths)
    }

    /// Returns the paths through calls of `classes`, starting with the empty path. A path is
    /// skipped if a known path reaches the same state with a subset of its calls. Records the cost
    /// in `effort`, and the limits that blocked further paths in `missing`.
    fn explore(
        &self,
        at: &Configuration,
        classes: &[(u32, u32)],
        supply: Supply,
        effort_max: usize,
        UnansweredPaths {
            missing, effort, ..
        }: &mut UnansweredPaths,
    ) -> Option<Vec<UnansweredPath>> {
        let start = UnansweredPath {
            state: at.state,
            ..UnansweredPath::default()
        };
        let mut found = vec![start];
        let (mut next, mut compared) = (0, 0);
        while next < found.len() {
            if compared / COMPARISONS_PER_CONFIGURATION > effort_max {
                return None;
            }
            for &(class, available) in classes {
                let here = &found[next];
                let op = self.optional[class as usize].op;
                // A call without a precondition is useful only at the start of a path.
                if next > 0 && op.needs().is_none() {
                    continue;
                }
                let Some(state) = op.step(here.state) else {
                    continue;
                };
                let mut used = here.used.clone();
                let counter = self.counter(class, available, state, at.layer, supply);
                if let Some((counter, _)) = counter {
                    used.add(counter, 1);
                }
                compared += found.len();
                if found
                    .iter()
                    .any(|other| other.state == state && other.used.at_most(&used))
                {
                    continue;
                }
                if let Some((counter, available)) = counter
                    && at.spent.of(counter) + used.of(counter) > available
                {
                    missing.raise(counter, available - here.used.of(counter));
                    continue;
                }
                let mut steps = here.steps.clone();
                steps.push(Step::Optional(class));
                found.push(UnansweredPath { state, used, steps });
            }
            next += 1;
        }
        *effort = compared / COMPARISONS_PER_CONFIGURATION;
        Some(found)
    }

    /// For a call of `class` that sets `state`, returns the class that the call is counted under
    /// and the limit of that count. Returns `None` if the call is not counted.
    fn counter(
        &self,
        class: u32,
        available: u32,
        state: Symbol,
        layer: u32,
        supply: Supply,
    ) -> Option<(u32, u32)> {
        match supply {
            Supply::Counted => Some((class, available)),
            Supply::CountedInto(counted) if counted == state => {
                let classes = self.leading_to(state);
                // Count under the class with the earliest invocation, which becomes available
                // first.
                let first = |class: &u32| self.optional[*class as usize].members[0];
                let all = classes.iter().map(|&class| self.available(class, layer));
                Some((classes.iter().copied().min_by_key(first)?, all.sum()))
            }
            Supply::CountedInto(_) | Supply::Unlimited => None,
        }
    }

    /// Returns the classes of unanswered calls that can help to reach one of the `wanted` states,
    /// each with its number of available calls. A class that equals a candidate is excluded,
    /// because the candidate is placed first.
    fn useful(
        &self,
        at: &Configuration,
        candidates: &[u32],
        mut wanted: BTreeSet<Symbol>,
    ) -> Vec<(u32, u32)> {
        let op = |class: u32| self.optional[class as usize].op;
        let is_useful = |class: &u32| {
            self.available(*class, at.layer) > 0
                && candidates.iter().all(|&call| self.op(call) != op(*class))
        };
        let mut useful = Vec::new();
        let mut new: Vec<Symbol> = wanted.iter().copied().collect();
        while !new.is_empty() {
            let leading = new.drain(..).flat_map(|state| self.leading_to(state));
            let mut classes: Vec<u32> = leading.copied().filter(is_useful).collect();
            classes.sort_unstable();
            for class in classes {
                useful.push((class, self.available(class, at.layer)));
                new.extend(op(class).needs().filter(|state| wanted.insert(*state)));
            }
        }
        useful
    }

    /// Sorts the moves so that the most promising one is last. The best move reaches the highest
    /// layer. Ties go to the move that spends the fewest unanswered calls, and then the fewest
    /// writes. Writes are worth saving because they apply in any state.
    fn sort_most_promising_last(&self, moves: &mut [Move]) {
        let is_write = |class: u32| self.optional[class as usize].op.needs().is_none();
        moves.sort_by_key(|Move { to, steps }| {
            let is_write = steps
                .iter()
                .filter(|s| matches!(s, Step::Optional(c) if is_write(*c)));
            (
                to.layer,
                Reverse(to.spent.total()),
                Reverse(is_write.count()),
            )
        });
    }
}

/// Returns a copy of `at` in which the calls of `path` are spent.
fn after(at: &Configuration, path: &UnansweredPath) -> Configuration {
    let mut after = at.clone();
    for (class, count) in path.used.iter() {
        after.spent.add(class, count);
    }
    after
}

//! The states of the linearizability search (configurations), and the moves between them.
//!
//! A configuration records which calls have been placed in the linearization, and the resulting
//! *state*, which is the register's value. Answered calls are *required*: all of them must be
//! placed. They are sorted by return time, and the *layer* is the index of the first one that has
//! not been placed. *Unanswered* calls may or may not have taken effect, so placing (*spending*)
//! them is optional. Equal unanswered calls form a *class*.
//!
//! Calls are placed *just in time* (Lowe, "Testing for linearizability", 2017): the search
//! considers only the calls that were in progress when the layer's call returned. Three rules
//! reduce the number of configurations without changing the verdict:
//!
//! - A read that matches the state is placed immediately, because it changes nothing and must be
//!   placed eventually.
//! - Among equal pending calls, the call that returns first is placed first, and unanswered calls
//!   are placed last. This is safe because two equal calls can always swap places.
//! - An unanswered call is used only to reach a state that an answered call needs.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::class_counts::ClassCounts;
use super::model::Symbol;
use super::problem::{Problem, Step, insert_sorted, remove_sorted};

/// A limit on how often an unanswered call may take effect. All variants except `Once` relax the
/// check, which makes it cheaper but lets it accept more histories. If a relaxed check rejects a
/// history, the history is not linearizable. If it accepts the history, the result is inconclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReuseLimit {
    /// At most once. This is the exact problem.
    Once,
    /// The calls that set this state share one limit: together, they may take effect as many times
    /// as there are such calls. All other calls may take effect any number of times.
    SharedFor(Symbol),
    /// Any number of times.
    Unlimited,
}

/// A state of the search: the calls placed so far and their effect.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
    /// The index of the first required (answered) call that has not been placed.
    pub layer: u32,
    /// The current state of the register.
    pub state: Symbol,
    /// The state-changing calls (writes and compare-and-sets) after index `layer` that have already
    /// been placed.
    pub writes: Vec<u32>,
    /// The read-only calls after index `layer` that have already been placed.
    pub reads: Vec<u32>,
    /// The number of unanswered calls of each class that have been placed.
    pub spent: ClassCounts,
}

/// A transition of the search: the resulting configuration, and the calls that it places, in order.
#[derive(Clone, Debug)]
pub(super) struct Move {
    pub to: Configuration,
    pub steps: Vec<Step>,
}

/// The moves that start with a *path*, which is a sequence of unanswered calls.
#[derive(Default)]
pub(super) struct UnansweredPaths {
    /// The moves, most promising last.
    pub moves: Vec<Move>,
    /// For each class that ran out of calls on some path, the number of spent calls at which that
    /// path becomes impossible. More moves could exist only if fewer calls of the class had been
    /// spent.
    pub blocking_limits: ClassCounts,
    /// The cost of finding the moves, in units of the search budget.
    pub effort: usize,
}

/// The search budget is counted in configurations, and this many comparisons between paths count as
/// one configuration.
const COMPARISONS_PER_CONFIGURATION: usize = 16;

/// A sequence of unanswered calls and the state that it reaches.
#[derive(Clone, Default)]
struct UnansweredPath {
    state: Symbol,
    used: ClassCounts,
    steps: Vec<Step>,
}

impl Problem {
    /// Returns the move to the initial configuration, in which only the reads that match `state`
    /// are placed.
    pub fn root(&self, state: Symbol) -> Move {
        let (writes, reads, spent) = Default::default();
        let root = Configuration {
            layer: 0,
            state,
            writes,
            reads,
            spent,
        };
        self.place_reads(root, Vec::new())
    }

    /// Places all pending reads that match the state, and advances the layer as far as possible.
    fn place_reads(&self, mut config: Configuration, mut steps: Vec<Step>) -> Move {
        while config.layer < self.layer_count() {
            for read in self.pending(config.layer, false) {
                if self.op(read).required_value() == Some(config.state)
                    && config.reads.binary_search(&read).is_err()
                {
                    insert_sorted(&mut config.reads, read);
                    steps.push(Step::Required(read));
                }
            }
            if !remove_sorted(&mut config.reads, config.layer)
                && !remove_sorted(&mut config.writes, config.layer)
            {
                // Forget the spent counts of classes that no remaining call can observe.
                config
                    .spent
                    .retain(|class| self.available(class, config.layer) > 0);
                break;
            }
            config.layer += 1;
        }
        Move { to: config, steps }
    }

    /// Places the unanswered calls of `path`, followed by `call`, a required call that changes the
    /// state.
    fn place_call(&self, config: &Configuration, call: u32, path: UnansweredPath) -> Move {
        let state = self.op(call).written_value().unwrap_or(path.state);
        let mut to = Configuration {
            state,
            ..with_path_spent(config, &path)
        };
        insert_sorted(&mut to.writes, call);
        let mut steps = path.steps;
        steps.push(Step::Required(call));
        self.place_reads(to, steps)
    }

    /// Returns the pending state-changing calls that may be placed next. Among equal calls, only
    /// the first to return is a candidate.
    fn candidates(&self, config: &Configuration) -> Vec<u32> {
        let mut candidates: Vec<u32> = Vec::new();
        for call in self.pending(config.layer, true) {
            let is_duplicate = |earlier: &u32| self.op(*earlier) == self.op(call);
            if config.writes.binary_search(&call).is_err() && !candidates.iter().any(is_duplicate) {
                candidates.push(call);
            }
        }
        candidates
    }

    /// Returns the moves that use no unanswered call, most promising last.
    pub fn moves(&self, config: &Configuration) -> Vec<Move> {
        let empty_path = UnansweredPath {
            state: config.state,
            ..UnansweredPath::default()
        };
        let is_legal = |&call: &u32| self.op(call).step(config.state).is_some();
        let candidates = self.candidates(config).into_iter().filter(is_legal);
        let mut moves: Vec<_> = candidates
            .map(|call| self.place_call(config, call, empty_path.clone()))
            .collect();
        self.sort_most_promising_last(&mut moves);
        moves
    }

    /// Returns the moves that start with unanswered calls, or `None` if finding them costs more
    /// than `max_effort`. The number of paths can be exponential in the number of unanswered calls.
    pub fn unanswered_paths(
        &self,
        config: &Configuration,
        reuse_limit: ReuseLimit,
        max_effort: usize,
    ) -> Option<UnansweredPaths> {
        let candidates = self.candidates(config);
        let reads = self.pending(config.layer, false);
        let reads: Vec<u32> = reads
            .filter(|read| config.reads.binary_search(read).is_err())
            .collect();
        let needs = |&call: &u32| self.op(call).required_value();
        let needed_states: BTreeSet<Symbol> =
            candidates.iter().chain(&reads).filter_map(needs).collect();
        let useful_classes = self.useful_classes(config, &candidates, needed_states.clone());
        let mut paths = UnansweredPaths::default();
        let reached_paths =
            self.explore_paths(config, &useful_classes, reuse_limit, max_effort, &mut paths)?;
        let moves = &mut paths.moves;
        for path in reached_paths
            .into_iter()
            .skip(1)
            .filter(|path| needed_states.contains(&path.state))
        {
            for call in candidates
                .iter()
                .filter(|&call| needs(call) == Some(path.state))
            {
                moves.push(self.place_call(config, *call, path.clone()));
            }
            if reads.iter().any(|read| needs(read) == Some(path.state)) {
                let to = Configuration {
                    state: path.state,
                    ..with_path_spent(config, &path)
                };
                moves.push(self.place_reads(to, path.steps));
            }
        }
        self.sort_most_promising_last(moves);
        Some(paths)
    }

    /// Returns the possible paths of calls from `classes`, a list of classes with their numbers of
    /// available calls. The first path is the empty one. A path is skipped if a known path reaches
    /// the same state with a subset of its calls. Also fills in `effort` and `blocking_limits`.
    /// Returns `None` if the cost exceeds `max_effort`.
    fn explore_paths(
        &self,
        config: &Configuration,
        classes: &[(u32, u32)],
        reuse_limit: ReuseLimit,
        max_effort: usize,
        UnansweredPaths {
            blocking_limits,
            effort,
            ..
        }: &mut UnansweredPaths,
    ) -> Option<Vec<UnansweredPath>> {
        let start = UnansweredPath {
            state: config.state,
            ..UnansweredPath::default()
        };
        let mut reached_paths = vec![start];
        let (mut next, mut comparisons) = (0, 0);
        while next < reached_paths.len() {
            if comparisons / COMPARISONS_PER_CONFIGURATION > max_effort {
                return None;
            }
            for &(class, available) in classes {
                let path = &reached_paths[next];
                let op = self.optional[class as usize].op;
                // A write is legal in any state, so it is useful only at the start of a path.
                if next > 0 && op.required_value().is_none() {
                    continue;
                }
                let Some(state) = op.step(path.state) else {
                    continue;
                };
                let mut used = path.used.clone();
                let counter =
                    self.usage_counter(class, available, state, config.layer, reuse_limit);
                if let Some((counter, _)) = counter {
                    used.add(counter, 1);
                }
                comparisons += reached_paths.len();
                if reached_paths
                    .iter()
                    .any(|other| other.state == state && other.used.is_subset_of(&used))
                {
                    continue;
                }
                if let Some((counter, available)) = counter
                    && config.spent.get(counter) + used.get(counter) > available
                {
                    blocking_limits.raise(counter, available - path.used.get(counter));
                    continue;
                }
                let mut steps = path.steps.clone();
                steps.push(Step::Optional(class));
                reached_paths.push(UnansweredPath { state, used, steps });
            }
            next += 1;
        }
        *effort = comparisons / COMPARISONS_PER_CONFIGURATION;
        Some(reached_paths)
    }

    /// Determines how `reuse_limit` applies to a call of `class` that sets `state`. Returns the
    /// class whose count the call increases, and the maximum for that count. Returns `None` if the
    /// call may be reused without limit.
    fn usage_counter(
        &self,
        class: u32,
        available: u32,
        state: Symbol,
        layer: u32,
        reuse_limit: ReuseLimit,
    ) -> Option<(u32, u32)> {
        match reuse_limit {
            ReuseLimit::Once => Some((class, available)),
            ReuseLimit::SharedFor(limited_state) if limited_state == state => {
                let classes = self.classes_setting(state);
                // All classes that set the state share one count. Store that count under the class
                // with the earliest invocation, which becomes available first.
                let first_invocation = |class: &u32| self.optional[*class as usize].members[0];
                let counts = classes.iter().map(|&class| self.available(class, layer));
                Some((
                    classes.iter().copied().min_by_key(first_invocation)?,
                    counts.sum(),
                ))
            }
            ReuseLimit::SharedFor(_) | ReuseLimit::Unlimited => None,
        }
    }

    /// Returns the classes of unanswered calls that can help to reach one of `target_states`, each
    /// with its number of available calls. A class is excluded if its operation equals that of a
    /// call in `candidates`, because the candidate is placed first.
    fn useful_classes(
        &self,
        config: &Configuration,
        candidates: &[u32],
        mut target_states: BTreeSet<Symbol>,
    ) -> Vec<(u32, u32)> {
        let op = |class: u32| self.optional[class as usize].op;
        let is_useful = |class: &u32| {
            self.available(*class, config.layer) > 0
                && candidates.iter().all(|&call| self.op(call) != op(*class))
        };
        let mut useful_classes = Vec::new();
        let mut unvisited: Vec<Symbol> = target_states.iter().copied().collect();
        while !unvisited.is_empty() {
            let setters = unvisited
                .drain(..)
                .flat_map(|state| self.classes_setting(state));
            let mut classes: Vec<u32> = setters.copied().filter(is_useful).collect();
            classes.sort_unstable();
            for class in classes {
                useful_classes.push((class, self.available(class, config.layer)));
                unvisited.extend(
                    op(class)
                        .required_value()
                        .filter(|state| target_states.insert(*state)),
                );
            }
        }
        useful_classes
    }

    /// Sorts the moves so that the most promising one is last. The best move reaches the highest
    /// layer. Ties go to the move that spends the fewest unanswered calls, and then the fewest
    /// unanswered writes. Writes are worth saving because they apply in any state.
    fn sort_most_promising_last(&self, moves: &mut [Move]) {
        let is_write = |class: u32| self.optional[class as usize].op.required_value().is_none();
        moves.sort_by_key(|Move { to, steps }| {
            let write_steps = steps
                .iter()
                .filter(|s| matches!(s, Step::Optional(c) if is_write(*c)));
            (
                to.layer,
                Reverse(to.spent.total()),
                Reverse(write_steps.count()),
            )
        });
    }
}

/// Returns a copy of `config` in which the calls of `path` are spent.
fn with_path_spent(config: &Configuration, path: &UnansweredPath) -> Configuration {
    let mut next = config.clone();
    for (class, count) in path.used.iter() {
        next.spent.add(class, count);
    }
    next
}

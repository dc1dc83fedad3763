//! The search space of the linearizability checker: configurations, and the moves between them.
//!
//! The search builds a linearization by *placing* calls (operations on a register) one at a time. A
//! *configuration* records which calls have been placed so far, and the resulting *state*, which is
//! the register's value. There are two kinds of calls:
//!
//! - *Answered* calls have returned. They are *required*: all of them must be placed. They are
//!   sorted by return time. A configuration's *layer* is the index of the first answered call that
//!   has not been placed.
//! - *Unanswered* calls may or may not have taken effect, so they are *optional*. Placing such a
//!   call *spends* it. Calls are *equal* if they have the same operation and arguments. Equal
//!   unanswered calls form a *class*.
//!
//! The search uses just-in-time linearization (Lowe, "Testing for linearizability", 2017). In layer
//! *k*, the search considers only the *pending* calls: those that were in progress when answered
//! call *k* returned. Three rules reduce the number of configurations without changing the verdict:
//!
//! - If a pending read's result matches the state, the read is placed immediately. It must be
//!   placed eventually, and placing it does not change the state.
//! - Equal pending calls are placed in the order in which they return, with unanswered calls last.
//!   This rule is safe because two equal calls can always swap places.
//! - An unanswered call is placed only to reach a state that an answered call needs.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::class_counts::ClassCounts;
use super::model::Symbol;
use super::problem::{Problem, Step, insert_sorted, remove_sorted};

/// A limit on how often an unanswered call may take effect.
///
/// All variants except `Once` relax the check. A relaxed check is cheaper, but accepts more
/// histories. If a relaxed check rejects a history, the history is not linearizable. If it accepts
/// a history, that proves nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReuseLimit {
    /// Each call may take effect at most once. This limit makes the check exact.
    Once,
    /// The calls that write the given state share one limit. If there are *n* such calls, they may
    /// take effect *n* times in total. All other calls may take effect any number of times.
    SharedFor(Symbol),
    /// Each call may take effect any number of times.
    Unlimited,
}

/// A point in the search: the calls placed so far, and the resulting state.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
    /// The index of the first required (answered) call that has not been placed.
    pub layer: u32,
    /// The current state of the register.
    pub state: Symbol,
    /// The indices of the placed writes and compare-and-sets. Indices below `layer` are omitted,
    /// because those calls have all been placed.
    pub writes: Vec<u32>,
    /// The indices of the placed reads. Indices below `layer` are omitted here too.
    pub reads: Vec<u32>,
    /// For each class, the number of unanswered calls that have been placed.
    pub spent: ClassCounts,
}

/// A move of the search. It places the calls in `steps`, in order, and arrives at the configuration
/// `to`.
#[derive(Clone, Debug)]
pub(super) struct Move {
    pub to: Configuration,
    pub steps: Vec<Step>,
}

/// A *path* is a sequence of unanswered calls. This struct holds the moves that start with a path,
/// and some by-products of finding them.
#[derive(Default)]
pub(super) struct PathSearchResult {
    /// The moves, sorted so that the most promising move is last.
    pub moves: Vec<Move>,
    /// A class *blocks* a path if the path needs more calls of that class than remain unspent. For
    /// each class that blocked a path, this field holds a threshold. The class blocks the same
    /// paths in any configuration that has spent at least that many of its calls.
    pub blocking_limits: ClassCounts,
    /// The cost of finding the moves, expressed as an equivalent number of visited configurations.
    pub effort: usize,
}

/// The search has a budget, which is measured in visited configurations. Comparing two paths this
/// many times costs as much as visiting one configuration.
const COMPARISONS_PER_CONFIGURATION: usize = 16;

/// A sequence of unanswered calls, and the state after those calls.
#[derive(Clone, Default)]
struct UnansweredPath {
    state: Symbol,
    /// For each class, the number of calls that the path would spend.
    used: ClassCounts,
    steps: Vec<Step>,
}

/// A class of unanswered calls, and the number of its calls that the search may spend.
#[derive(Clone, Copy)]
struct Quota {
    class: u32,
    available: u32,
}

impl Problem {
    /// Returns the first move of the search. The register starts in `state`, and the move places
    /// only the reads that match this state.
    pub(super) fn initial_move(&self, state: Symbol) -> Move {
        let root = Configuration {
            layer: 0,
            state,
            writes: Vec::new(),
            reads: Vec::new(),
            spent: ClassCounts::default(),
        };
        self.place_reads(root, Vec::new())
    }

    /// Places all pending reads that match the state, and advances the layer as far as possible.
    fn place_reads(&self, mut config: Configuration, mut steps: Vec<Step>) -> Move {
        while config.layer < self.layer_count() {
            for read in self.pending_reads(config.layer) {
                if self.op(read).expected_value() == Some(config.state)
                    && config.reads.binary_search(&read).is_err()
                {
                    insert_sorted(&mut config.reads, read);
                    steps.push(Step::Required(read));
                }
            }
            let is_layer_call_placed = remove_sorted(&mut config.reads, config.layer)
                || remove_sorted(&mut config.writes, config.layer);
            if !is_layer_call_placed {
                // If no remaining call can observe the value that a class writes, the class no
                // longer matters. Forget its spent count.
                config
                    .spent
                    .retain(|class| self.available_count(class, config.layer) > 0);
                break;
            }
            config.layer += 1;
        }
        Move { to: config, steps }
    }

    /// Places the unanswered calls of `path`, and then places `call`, which must be an answered
    /// write or compare-and-set.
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

    /// Returns the pending writes and compare-and-sets that may be placed next. If several of these
    /// calls are equal, the result includes only the call with the earliest return time.
    fn candidates(&self, config: &Configuration) -> Vec<u32> {
        let mut candidates: Vec<u32> = Vec::new();
        for call in self.pending_writes(config.layer) {
            let is_duplicate = |earlier: &u32| self.op(*earlier) == self.op(call);
            if config.writes.binary_search(&call).is_err() && !candidates.iter().any(is_duplicate) {
                candidates.push(call);
            }
        }
        candidates
    }

    /// Returns the moves that place only answered calls. The most promising move is last.
    pub(super) fn moves(&self, config: &Configuration) -> Vec<Move> {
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
    pub(super) fn moves_via_unanswered_calls(
        &self,
        config: &Configuration,
        reuse_limit: ReuseLimit,
        max_effort: usize,
    ) -> Option<PathSearchResult> {
        let candidates = self.candidates(config);
        let reads: Vec<u32> = self
            .pending_reads(config.layer)
            .filter(|read| config.reads.binary_search(read).is_err())
            .collect();
        let state_needed_by = |&call: &u32| self.op(call).expected_value();
        let needed_states: BTreeSet<Symbol> = candidates
            .iter()
            .chain(&reads)
            .filter_map(state_needed_by)
            .collect();
        let useful_classes = self.useful_classes(config, &candidates, needed_states.clone());
        let mut result = PathSearchResult::default();
        let found_paths = self.explore_paths(
            config,
            &useful_classes,
            reuse_limit,
            max_effort,
            &mut result,
        )?;
        let moves = &mut result.moves;
        // Skip the empty path, which comes first.
        for path in found_paths.into_iter().skip(1) {
            if !needed_states.contains(&path.state) {
                continue;
            }
            let needs_path = |call: &u32| state_needed_by(call) == Some(path.state);
            for &call in &candidates {
                if needs_path(&call) {
                    moves.push(self.place_call(config, call, path.clone()));
                }
            }
            if reads.iter().any(needs_path) {
                let to = Configuration {
                    state: path.state,
                    ..with_path_spent(config, &path)
                };
                moves.push(self.place_reads(to, path.steps));
            }
        }
        self.sort_most_promising_last(moves);
        Some(result)
    }

    /// Returns the possible paths from `config`, starting with the empty path. Returns `None` if
    /// the cost exceeds `max_effort`. Also fills in the `effort` and `blocking_limits` fields of
    /// `result`.
    ///
    /// `classes` lists the classes that a path may use. A new path is redundant, and is skipped, if
    /// a subset of its calls is already known to reach the same state.
    fn explore_paths(
        &self,
        config: &Configuration,
        classes: &[Quota],
        reuse_limit: ReuseLimit,
        max_effort: usize,
        result: &mut PathSearchResult,
    ) -> Option<Vec<UnansweredPath>> {
        let start = UnansweredPath {
            state: config.state,
            ..UnansweredPath::default()
        };
        let mut found_paths = vec![start];
        let mut path_index = 0;
        let mut comparisons = 0;
        while path_index < found_paths.len() {
            if comparisons / COMPARISONS_PER_CONFIGURATION > max_effort {
                return None;
            }
            for &quota in classes {
                let class = quota.class;
                let path = &found_paths[path_index];
                let op = self.optional[class as usize].op;
                // A write is legal in any state, so any calls before it would be wasted. Use a
                // write only at the start of a path.
                if path_index > 0 && op.expected_value().is_none() {
                    continue;
                }
                let Some(state) = op.step(path.state) else {
                    continue;
                };
                let mut used = path.used.clone();
                let charged = self.charged_quota(quota, state, config.layer, reuse_limit);
                if let Some(charged) = charged {
                    used.add(charged.class, 1);
                }
                comparisons += found_paths.len();
                let is_redundant = found_paths
                    .iter()
                    .any(|other| other.state == state && other.used.is_subset_of(&used));
                if is_redundant {
                    continue;
                }
                if let Some(charged) = charged
                    && config.spent.get(charged.class) + used.get(charged.class) > charged.available
                {
                    let threshold = charged.available - path.used.get(charged.class);
                    result.blocking_limits.raise(charged.class, threshold);
                    continue;
                }
                let mut steps = path.steps.clone();
                steps.push(Step::Optional(class));
                found_paths.push(UnansweredPath { state, used, steps });
            }
            path_index += 1;
        }
        result.effort = comparisons / COMPARISONS_PER_CONFIGURATION;
        Some(found_paths)
    }

    /// Applies `reuse_limit` to a call that writes `state`. `own` is the quota of the call's class.
    ///
    /// Each class has a counter of spent calls, but a call may be charged to another class's
    /// counter. Returns the quota to charge, or `None` if the call may be reused without limit.
    fn charged_quota(
        &self,
        own: Quota,
        state: Symbol,
        layer: u32,
        reuse_limit: ReuseLimit,
    ) -> Option<Quota> {
        match reuse_limit {
            ReuseLimit::Once => Some(own),
            ReuseLimit::SharedFor(limited_state) if limited_state == state => {
                let classes = self.classes_that_write(state);
                // All classes that write the state share one counter. Use the counter of the class
                // with the earliest invocation, because that class becomes available first.
                let first_invocation = |class: &u32| self.optional[*class as usize].members[0];
                Some(Quota {
                    class: classes.iter().copied().min_by_key(first_invocation)?,
                    available: classes
                        .iter()
                        .map(|&class| self.available_count(class, layer))
                        .sum(),
                })
            }
            ReuseLimit::SharedFor(_) | ReuseLimit::Unlimited => None,
        }
    }

    /// Returns the classes that can help to reach one of `target_states`. Omits a class if its
    /// calls are equal to an answered call in `candidates`, because the answered call must be
    /// placed first.
    fn useful_classes(
        &self,
        config: &Configuration,
        candidates: &[u32],
        mut target_states: BTreeSet<Symbol>,
    ) -> Vec<Quota> {
        let op = |class: u32| self.optional[class as usize].op;
        let is_useful = |class: &u32| {
            self.available_count(*class, config.layer) > 0
                && candidates.iter().all(|&call| self.op(call) != op(*class))
        };
        let mut useful_classes = Vec::new();
        let mut unvisited: Vec<Symbol> = target_states.iter().copied().collect();
        while !unvisited.is_empty() {
            let writing_classes = unvisited
                .drain(..)
                .flat_map(|state| self.classes_that_write(state));
            let mut classes: Vec<u32> = writing_classes.copied().filter(is_useful).collect();
            classes.sort_unstable();
            for class in classes {
                let available = self.available_count(class, config.layer);
                useful_classes.push(Quota { class, available });
                // The state that a compare-and-set expects becomes a target too.
                if let Some(state) = op(class).expected_value()
                    && target_states.insert(state)
                {
                    unvisited.push(state);
                }
            }
        }
        useful_classes
    }

    /// Sorts the moves so that the most promising move is last. The most promising move reaches the
    /// highest layer. Ties go to the move that spends the fewest unanswered calls, and then to the
    /// move that spends the fewest unanswered writes. Writes are worth keeping for later, because
    /// they are legal in any state.
    fn sort_most_promising_last(&self, moves: &mut [Move]) {
        let is_write = |class: u32| self.optional[class as usize].op.expected_value().is_none();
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

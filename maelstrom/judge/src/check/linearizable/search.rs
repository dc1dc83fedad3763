//! The depth-first search for a linearization of the calls on a register.
//!
//! This is the algorithm of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
//! Lowe's memoization of dead ends ("Testing for linearizability", 2017).
//!
//! The search *places* one call after another in the linearization. A *configuration* is a state of
//! the search: the calls placed so far and the register's resulting value. An *unanswered* call may
//! or may not have taken effect, and it is *spent* once the search has placed it.
//!
//! Spending more calls leaves the search fewer options. Every combination of spent calls could be a
//! separate dead end, so this implementation stores each dead end with its *cause*: the minimum
//! number of spent calls, per class of equal calls, that makes the configuration fail. If the
//! search reaches the same configuration with at least those calls spent, it backtracks at once. If
//! the cause is empty, the configuration is a dead end regardless of the spent calls.

use std::collections::BTreeSet;

use super::class_counts::ClassCounts;
use super::configuration::{Configuration, Move, ReuseLimit};
use super::dominance::DominanceCache;
use super::model::Symbol;
use super::problem::{Problem, Step};

/// How a search ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The calls are linearizable. Contains the linearization, if it is known.
    Linearizable(Option<Vec<Step>>),
    /// The calls are not linearizable.
    NotLinearizable(Frontier),
    /// The budget is exhausted.
    Undecided,
}

/// The furthest point that the search reached. In return order, every answered call before index
/// `layer` can be linearized, but the call at that index cannot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Frontier {
    /// The index, in return order, of the answered call that cannot be placed.
    pub layer: u32,
    /// The register's possible values just before that call.
    pub states: BTreeSet<Symbol>,
}

impl Frontier {
    /// Records that the search reached a configuration.
    pub fn record_visit(&mut self, config: &Configuration) {
        if config.layer > self.layer {
            *self = Frontier {
                layer: config.layer,
                states: BTreeSet::new(),
            };
        }
        if config.layer == self.layer {
            self.states.insert(config.state);
        }
    }
}

/// Decides whether the problem's calls can be linearized from at least one of the register values
/// in `initial_states`. Examines or compares at most about `budget` configurations.
pub(super) fn search(
    problem: &Problem,
    initial_states: impl IntoIterator<Item = Symbol>,
    budget: usize,
) -> Outcome {
    let mut search = Search {
        problem,
        path: Vec::new(),
        roots: initial_states
            .into_iter()
            .map(|state| problem.root(state))
            .collect(),
        dead_ends: DominanceCache::default(),
        frontier: Frontier::default(),
        budget,
        effort: 0,
    };
    while search.remaining_budget() > 0 {
        let Some(next) = search.next_move() else {
            // There is no next move, either because the budget ran out or because every move has
            // failed.
            return match search.remaining_budget() {
                0 => Outcome::Undecided,
                _ => Outcome::NotLinearizable(search.frontier),
            };
        };
        if next.to.layer == problem.layer_count() {
            let path = search.path.iter().flat_map(|frame| &frame.last_move.steps);
            return Outcome::Linearizable(Some(path.chain(&next.steps).copied().collect()));
        }
        search.push_frame(next);
        search.effort += 1;
    }
    Outcome::Undecided
}

/// The state of a search.
struct Search<'a> {
    problem: &'a Problem,
    /// The stack of configurations from a root to the current configuration.
    path: Vec<Frame>,
    /// The starting points that have not been tried yet, one per initial state.
    roots: Vec<Move>,
    /// The dead ends. Each entry holds its cause instead of all its spent calls.
    dead_ends: DominanceCache,
    frontier: Frontier,
    budget: usize,
    /// The budget used so far, excluding the comparisons in `dead_ends`.
    effort: usize,
}

/// An entry of the search stack.
struct Frame {
    /// The move that led to this configuration.
    last_move: Move,
    /// The untried moves. Moves with unanswered calls are added after all others have failed.
    moves: Vec<Move>,
    tried_unanswered: bool,
    /// The cause of the failures so far. Whenever at least these unanswered calls are spent, every
    /// move tried from this frame fails or is unavailable.
    cause: ClassCounts,
}

impl Search<'_> {
    /// Returns the remaining budget.
    fn remaining_budget(&self) -> usize {
        let total_effort = self.effort + self.dead_ends.comparisons();
        self.budget.saturating_sub(total_effort)
    }

    /// Returns the next move to try, and backtracks as far as necessary. Returns `None` if no move
    /// remains or the budget is exhausted.
    fn next_move(&mut self) -> Option<Move> {
        while !self.path.is_empty() {
            let remaining_budget = self.remaining_budget();
            let frame = self.path.last_mut()?;
            if let Some(next) = frame.moves.pop() {
                return Some(next);
            }
            if frame.tried_unanswered {
                self.backtrack();
                continue;
            }
            let config = &frame.last_move.to;
            let Some(paths) =
                self.problem
                    .unanswered_paths(config, ReuseLimit::Once, remaining_budget)
            else {
                self.effort = self.budget;
                return None;
            };
            self.effort += paths.effort;
            frame.moves = paths.moves;
            frame.tried_unanswered = true;
            for (class, count) in paths.blocking_limits.iter() {
                frame.cause.raise(class, count);
            }
        }
        self.roots.pop()
    }

    /// Pushes a configuration onto the stack, unless it is a known dead end. The configuration
    /// cannot already be on the stack, because every move places an answered call.
    fn push_frame(&mut self, last_move: Move) {
        if let Some(cause) = self.dead_ends.find_dominating(self.problem, &last_move.to) {
            self.propagate_cause(&cause, &last_move.steps);
            return;
        }
        self.frontier.record_visit(&last_move.to);
        self.path.push(Frame {
            moves: self.problem.moves(&last_move.to),
            last_move,
            tried_unanswered: false,
            cause: ClassCounts::default(),
        });
    }

    /// Backtracks from a configuration that turned out to be a dead end.
    fn backtrack(&mut self) {
        if let Some(Frame {
            last_move, cause, ..
        }) = self.path.pop()
        {
            self.propagate_cause(&cause, &last_move.steps);
            self.dead_ends.insert(self.problem, &last_move.to, cause);
        }
    }

    /// Updates the current frame's cause after a move has failed. `steps` are the calls that the
    /// move placed, and `cause` is the cause of the dead end that the move led to. The frame
    /// inherits that cause, minus the calls that the move itself spent.
    fn propagate_cause(&mut self, cause: &ClassCounts, steps: &[Step]) {
        if let Some(frame) = self.path.last_mut() {
            for (class, count) in cause.iter() {
                let spent_by_move = steps
                    .iter()
                    .filter(|&&step| step == Step::Optional(class))
                    .count();
                frame
                    .cause
                    .raise(class, count.saturating_sub(spent_by_move as u32));
            }
        }
    }
}

//! The depth-first search for a linearization of the calls on a register.
//!
//! This is the algorithm of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
//! Lowe's memoization of dead ends ("Testing for linearizability", 2017).
//!
//! The search *places* one call after another in the linearization. A *configuration* is a state of
//! the search: the calls placed so far and the register's resulting value. A *move* leads from one
//! configuration to the next by placing one or more calls.
//!
//! An *answered* call has returned, and must be placed. An *unanswered* call may or may not have
//! taken effect, so placing it is optional. An unanswered call is *spent* once the search has
//! placed it. Unanswered calls that are interchangeable form a *class*.
//!
//! A *dead end* is a configuration that leads to no linearization. Spending more calls only removes
//! options, so it never helps the search out of a dead end. The search therefore does not record a
//! dead end for every combination of spent calls. Instead, it stores each dead end with a *cause*,
//! which is a threshold for each class. If the number of spent calls reaches the threshold in every
//! class, the configuration is known to fail, and the search backtracks at once. An empty cause
//! means that the configuration fails no matter which calls are spent.

use std::collections::BTreeSet;

use super::class_counts::ClassCounts;
use super::configuration::{Configuration, Move, ReuseLimit};
use super::dominance::DominanceCache;
use super::model::Symbol;
use super::problem::{Problem, Step};

/// How a search ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SearchVerdict {
    /// The calls are linearizable. Contains the linearization, or `None` if the verdict came from
    /// an algorithm that does not construct one.
    Linearizable(Option<Vec<Step>>),
    /// The calls are not linearizable.
    NotLinearizable(Frontier),
    /// The search used up its budget of work before it reached a verdict.
    Undecided,
}

/// The furthest point that the search reached. Consider the answered calls in the order in which
/// they returned. The first `layer` calls can be linearized, but the next call cannot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Frontier {
    /// The number of answered calls that can be linearized. This is also the index of the first
    /// call that cannot be linearized.
    pub layer: u32,
    /// The register's possible values just before the call at index `layer`.
    pub states: BTreeSet<Symbol>,
}

impl Frontier {
    /// Records that the search reached a configuration.
    pub(super) fn record_visit(&mut self, config: &Configuration) {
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
/// in `initial_states`. The search gives up after about `budget` units of work. Visiting a
/// configuration costs one unit, and so does comparing it with a known dead end.
pub(super) fn search(
    problem: &Problem,
    initial_states: impl IntoIterator<Item = Symbol>,
    budget: usize,
) -> SearchVerdict {
    let mut search = Search {
        problem,
        path: Vec::new(),
        roots: initial_states
            .into_iter()
            .map(|state| problem.initial_move(state))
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
                0 => SearchVerdict::Undecided,
                _ => SearchVerdict::NotLinearizable(search.frontier),
            };
        };
        // A configuration's `layer` is the index of the first answered call that has not been
        // placed. Once that index is past the last call, the linearization is complete.
        if next.to.layer == problem.layer_count() {
            let path = search.path.iter().flat_map(|frame| &frame.last_move.steps);
            return SearchVerdict::Linearizable(Some(path.chain(&next.steps).copied().collect()));
        }
        search.push_frame(next);
        search.effort += 1;
    }
    SearchVerdict::Undecided
}

/// The state of a search.
struct Search<'a> {
    problem: &'a Problem,
    /// The stack of configurations from a root to the current configuration.
    path: Vec<Frame>,
    /// The starting points that have not been tried yet, one per initial state.
    roots: Vec<Move>,
    /// The known dead ends, each stored with its cause.
    dead_ends: DominanceCache,
    frontier: Frontier,
    budget: usize,
    /// The budget used so far, excluding comparisons with dead ends. `dead_ends` counts those
    /// separately.
    effort: usize,
}

/// An entry of the search stack.
struct Frame {
    /// The move that led to this configuration.
    last_move: Move,
    /// The moves that have not been tried yet. Moves that spend unanswered calls are added only
    /// after all other moves have failed.
    moves: Vec<Move>,
    /// Whether the moves that spend unanswered calls have been added to `moves`.
    has_added_unanswered_moves: bool,
    /// The combined cause of this frame's failed moves. If the spent calls reach these thresholds,
    /// every move tried so far fails or is unavailable.
    cause: ClassCounts,
}

impl Search<'_> {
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
            if frame.has_added_unanswered_moves {
                self.backtrack();
                continue;
            }
            let config = &frame.last_move.to;
            let Some(found) =
                self.problem
                    .moves_via_unanswered_calls(config, ReuseLimit::Once, remaining_budget)
            else {
                self.effort = self.budget;
                return None;
            };
            self.effort += found.effort;
            frame.moves = found.moves;
            frame.has_added_unanswered_moves = true;
            // Some moves were unavailable because too many calls of a class were already spent. For
            // each such class, `blocking_limits` holds the threshold at which the moves become
            // unavailable. Merge these thresholds into the cause.
            for (class, count) in found.blocking_limits.iter() {
                frame.cause.raise(class, count);
            }
        }
        self.roots.pop()
    }

    /// Pushes the configuration that `last_move` leads to, unless it is a known dead end. No check
    /// for cycles is needed, because every move places one more answered call.
    fn push_frame(&mut self, last_move: Move) {
        if let Some(cause) = self.dead_ends.find_dominating(self.problem, &last_move.to) {
            self.propagate_cause(&cause, &last_move.steps);
            return;
        }
        self.frontier.record_visit(&last_move.to);
        self.path.push(Frame {
            moves: self.problem.moves(&last_move.to),
            last_move,
            has_added_unanswered_moves: false,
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

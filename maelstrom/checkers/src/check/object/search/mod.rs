//! A depth-first search for a linearization of the calls on one object. The object's *model*
//! defines which orders of calls are legal.
//!
//! This is the algorithm of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
//! Lowe's memoization of dead ends ("Testing for linearizability", 2017). The search builds the
//! linearization by *placing* one call after another. A *configuration* consists of the calls
//! placed so far and the resulting state of the object.
//!
//! An *answered* call got a response. An *unanswered* call got no response, so it may take effect
//! at any time after its invocation, or never.
//!
//! The answered calls are sorted by return time. A configuration's *layer* is the index of the
//! first answered call that has not been placed, so a higher layer means more progress.
//!
//! Four rules prune the search:
//!
//! - A read-only operation is placed as soon as it is legal.
//! - Calls with equal operations are placed in order of return time. An unanswered call counts as
//!   returning last.
//! - If a configuration is a dead end, then so is any configuration that differs only in having
//!   placed additional unanswered calls.
//! - The search tries answered calls before unanswered calls, and makes several *attempts*
//!   (iterative deepening). The first attempt places no unanswered calls. The next attempts allow
//!   only a few unanswered calls in a row, and the last attempt has no limit.

mod unanswered;
mod used;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use self::unanswered::UnansweredPaths;
use self::used::UsedCalls;
use super::call_index::{CallIndex, OpEquality};
use super::effects::UsualEffects;
use super::{Call, Model};

/// How a search ended.
#[derive(Debug)]
pub(super) enum SearchResult<S> {
    /// The linearization that was found, as the indices of the calls that took effect.
    Order(Vec<usize>),
    /// There is no linearization. `call` is the earliest-returning call that cannot be linearized.
    /// `states` holds the object's possible states just before that call.
    Stuck { call: usize, states: Vec<S> },
    /// The search was stopped early. `layer` is the highest layer that it reached.
    Stopped { layer: usize },
}

/// For each attempt, the maximum number of unanswered calls that may take effect in a row.
const LENGTH_LIMITS: [usize; 4] = [0, 1, 3, usize::MAX];

/// Only this many frames at the top of the search stack keep their untried *moves* (successor
/// configurations) in memory. The search rarely backtracks further than that.
const RECENT_FRAMES: usize = 256;

/// Searches for a linearization. The search regularly calls `should_continue` with the number of
/// configurations visited so far, and stops when that callback returns `false`.
pub(super) fn search<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    are_equal: OpEquality<'_, M::Op>,
    should_continue: &mut dyn FnMut(usize) -> bool,
) -> SearchResult<M::State> {
    let call_index = CallIndex::new(model, calls, are_equal);
    let mut visited = 0;
    let mut max_layer = 0;
    for (attempt, max_length) in LENGTH_LIMITS.into_iter().enumerate() {
        let is_last = attempt + 1 == LENGTH_LIMITS.len();
        let attempt_budget = if is_last {
            usize::MAX
        } else {
            early_attempt_budget(calls.len(), visited)
        };
        let mut search = Search {
            model,
            calls,
            call_index: &call_index,
            are_equal,
            max_length,
            hit_length_limit: false,
            is_stopped: false,
            stack: Vec::new(),
            dead_ends: BTreeMap::new(),
            frontier: Frontier::at_layer(0),
            visited,
            unanswered_steps: 0,
            effects: UsualEffects::new(call_index.unanswered.len()),
        };
        let linearization =
            search.run(&mut |visited| visited < attempt_budget && should_continue(visited));
        visited = search.visited;
        max_layer = max_layer.max(search.frontier.layer);
        if let Some(order) = linearization {
            return SearchResult::Order(order);
        }
        let was_exhaustive = !search.is_stopped && !search.hit_length_limit;
        if was_exhaustive {
            let Frontier { layer, states } = search.frontier;
            return SearchResult::Stuck {
                call: call_index.answered[layer as usize],
                states: states.iter().map(|state| (**state).clone()).collect(),
            };
        }
        if !should_continue(visited) {
            break;
        }
    }
    SearchResult::Stopped {
        layer: max_layer as usize,
    }
}

/// Returns the total number of visited configurations at which an early attempt gives up. `visited`
/// is the total before the attempt. The caller of the search limits that total too, and this cap
/// leaves most of the caller's budget to the later attempts.
fn early_attempt_budget(call_count: usize, visited: usize) -> usize {
    const BASE_VISITS: usize = 20_000;
    const VISITS_PER_CALL: usize = 50;
    const GROWTH_FACTOR: usize = 4;
    GROWTH_FACTOR * visited.max(VISITS_PER_CALL * call_count + BASE_VISITS)
}

/// The furthest point that an attempt has reached.
struct Frontier<S> {
    /// The highest layer reached.
    layer: u32,
    /// The object's states that were seen in that layer.
    states: BTreeSet<Rc<S>>,
}

impl<S: Ord> Frontier<S> {
    fn at_layer(layer: u32) -> Frontier<S> {
        Frontier {
            layer,
            states: BTreeSet::new(),
        }
    }

    fn record_visit(&mut self, config: &Configuration<S>) {
        if config.layer > self.layer {
            *self = Frontier::at_layer(config.layer);
        }
        if config.layer == self.layer {
            self.states.insert(config.state.clone());
        }
    }
}

/// The calls placed so far, and the resulting state of the object.
#[derive(Clone)]
struct Configuration<S> {
    /// The index of the first answered call that has not been placed.
    layer: u32,
    state: Rc<S>,
    /// The answered calls beyond `layer` that have already been placed, as indices in ascending
    /// order.
    placed: Vec<u32>,
    /// The unanswered calls that have been placed.
    used: UsedCalls,
    /// The calls that were placed since the previous configuration, in order.
    new_calls: Vec<usize>,
}

/// An entry of the search stack.
struct Frame<S> {
    config: Configuration<S>,
    /// The successor configurations that have not been tried yet. The last one is the most
    /// promising.
    moves: Vec<Configuration<S>>,
    /// The number of moves that were dropped to save memory. They are recomputed if the search
    /// backtracks to this frame.
    dropped_move_count: usize,
    /// The state of a secondary search, which tries sequences of unanswered calls (*paths*) that
    /// start at `config`. This field is `None` until all moves that place an answered call have
    /// failed.
    paths: Option<Box<UnansweredPaths<S>>>,
}

/// The known dead ends, keyed by a configuration's `layer`, `placed` and `state`. Several dead ends
/// can share a key, so the value lists the `used` set of each one.
type DeadEnds<S> = BTreeMap<(u32, Vec<u32>, Rc<S>), Vec<UsedCalls>>;

struct Search<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<&'a M::Op>],
    call_index: &'a CallIndex,
    are_equal: OpEquality<'a, M::Op>,
    /// The maximum length of a sequence of unanswered calls.
    max_length: usize,
    /// Whether the length limit cut off a sequence of unanswered calls.
    hit_length_limit: bool,
    /// Whether `should_continue` ended this attempt.
    is_stopped: bool,
    stack: Vec<Frame<M::State>>,
    dead_ends: DeadEnds<M::State>,
    frontier: Frontier<M::State>,
    /// The number of configurations visited, including those of earlier attempts.
    visited: usize,
    /// The number of successor states that `Model::step` has returned for unanswered calls.
    unanswered_steps: usize,
    /// Caches the effect that each unanswered call has in most states. The search uses this cache
    /// to skip redundant paths.
    effects: UsualEffects<M::State>,
}

impl<M: Model> Search<'_, M> {
    /// Returns the linearization, if one was found.
    fn run(&mut self, should_continue: &mut dyn FnMut(usize) -> bool) -> Option<Vec<usize>> {
        let root = Configuration {
            layer: 0,
            state: Rc::new(self.model.initial()),
            placed: Vec::new(),
            used: UsedCalls::default(),
            new_calls: Vec::new(),
        };
        let mut next = Some(self.place_reads(root));
        while let Some(next_config) = next {
            self.visited += 1;
            if next_config.layer == self.call_index.layer_count() {
                return Some(self.linearization_ending_at(&next_config));
            }
            if !should_continue(self.visited) {
                self.is_stopped = true;
                return None;
            }
            if !self.is_dead_end(&next_config) {
                self.push_frame(next_config);
            }
            next = self.next_move(should_continue);
        }
        None
    }

    /// Returns the calls that were placed on the way from the root to `last`, in order.
    fn linearization_ending_at(&self, last: &Configuration<M::State>) -> Vec<usize> {
        let mut order = Vec::new();
        for frame in &self.stack {
            order.extend(&frame.config.new_calls);
        }
        order.extend(&last.new_calls);
        order
    }

    /// Returns the operation of an answered call. `answered_index` is an index into
    /// `CallIndex::answered`.
    fn op(&self, answered_index: u32) -> &M::Op {
        self.calls[self.call_index.answered[answered_index as usize]].op
    }

    fn push_frame(&mut self, config: Configuration<M::State>) {
        self.frontier.record_visit(&config);
        let moves = self.moves(&config);
        self.stack.push(Frame {
            config,
            moves,
            dropped_move_count: 0,
            paths: None,
        });
        if let Some(old_frame) = self.stack.iter_mut().nth_back(RECENT_FRAMES)
            && old_frame.paths.is_none()
        {
            old_frame.dropped_move_count += std::mem::take(&mut old_frame.moves).len();
        }
    }

    /// Returns the next move to try, backtracking as far as necessary. Returns `None` if no move
    /// remains or the search was stopped.
    fn next_move(
        &mut self,
        should_continue: &mut dyn FnMut(usize) -> bool,
    ) -> Option<Configuration<M::State>> {
        while let Some(mut frame) = self.stack.pop() {
            if frame.dropped_move_count > 0 {
                frame.moves = self.moves(&frame.config);
                frame
                    .moves
                    .truncate(std::mem::take(&mut frame.dropped_move_count));
            }
            while frame.moves.is_empty() && self.extend_paths(&mut frame, should_continue) {}
            if self.is_stopped {
                return None;
            }
            if let Some(next) = frame.moves.pop() {
                self.stack.push(frame);
                return Some(next);
            }
            self.record_dead_end(frame.config);
        }
        None
    }

    /// Places all pending reads that are legal in the current state, and advances the layer as far
    /// as possible. An answered call is *pending* if real-time order allows it to be placed next. A
    /// read does not change the state, so placing it early never rules out a linearization.
    fn place_reads(&self, mut config: Configuration<M::State>) -> Configuration<M::State> {
        while config.layer < self.call_index.layer_count() {
            for &call in self.call_index.pending(config.layer) {
                if let Err(position) = config.placed.binary_search(&call)
                    && self.model.is_read(self.op(call))
                    && !self.model.step(&config.state, self.op(call)).is_empty()
                {
                    config.placed.insert(position, call);
                    config
                        .new_calls
                        .push(self.call_index.answered[call as usize]);
                }
            }
            if config.placed.first() != Some(&config.layer) {
                break;
            }
            config.placed.remove(0);
            config.layer += 1;
        }
        config
    }

    /// Returns the moves that place one answered call. The move for the earliest-returning call is
    /// at the end of the list, so that it is popped first.
    fn moves(&self, config: &Configuration<M::State>) -> Vec<Configuration<M::State>> {
        let mut moves = Vec::new();
        let unplaced: Vec<u32> = self.pending_calls(config).collect();
        for (i, &call) in unplaced.iter().enumerate().rev() {
            let is_duplicate = |&earlier: &u32| (self.are_equal)(self.op(earlier), self.op(call));
            if unplaced[..i].iter().any(is_duplicate) {
                continue;
            }
            for state in self.model.step(&config.state, self.op(call)) {
                let mut next_config = config.clone();
                next_config.state = Rc::new(state);
                let position = next_config.placed.partition_point(|&other| other < call);
                next_config.placed.insert(position, call);
                next_config.new_calls = vec![self.call_index.answered[call as usize]];
                moves.push(self.place_reads(next_config));
            }
        }
        moves
    }

    /// Returns the pending calls that have not been placed yet.
    fn pending_calls(&self, config: &Configuration<M::State>) -> impl Iterator<Item = u32> {
        let pending = self.call_index.pending(config.layer).iter().copied();
        pending.filter(|call| config.placed.binary_search(call).is_err())
    }

    fn is_dead_end(&self, config: &Configuration<M::State>) -> bool {
        let used_sets =
            self.dead_ends
                .get(&(config.layer, config.placed.clone(), config.state.clone()));
        used_sets.is_some_and(|used_sets| used_sets.iter().any(|used| config.used.includes(used)))
    }

    fn record_dead_end(&mut self, config: Configuration<M::State>) {
        let used_sets = self
            .dead_ends
            .entry((config.layer, config.placed, config.state))
            .or_default();
        used_sets.retain(|used| !used.includes(&config.used));
        used_sets.push(config.used);
    }
}

//! The depth-first search for a linearization that the model accepts.
//!
//! This is the algorithm of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
//! Lowe's memoization of dead ends ("Testing for linearizability", 2017). Four rules prune the
//! search:
//!
//! - A read-only operation is placed as soon as it is legal.
//! - Among equal calls, the call that returns first is placed first, and unanswered calls last.
//! - A configuration is a dead end if the same configuration with a subset of its unanswered calls
//!   was a dead end.
//! - Unanswered calls are tried last, with iterative deepening: first none, then a few before each
//!   answered call, and finally any number.

mod unanswered;
mod used;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use self::unanswered::UnansweredPaths;
use self::used::Used;
use super::effects::UsualEffects;
use super::layout::{Equal, Layout};
use super::{Call, Model};

/// How a search ended.
#[derive(Debug)]
pub(super) enum Found<S> {
    /// The indices of the calls that took effect, in linearization order.
    Order(Vec<usize>),
    /// There is no linearization. `call` is the earliest-returning call that no order explains, and
    /// `states` are the possible states just before it.
    Stuck { call: usize, states: Vec<S> },
    /// The search was stopped after it had placed all calls before `layer`.
    Stopped { layer: usize },
}

/// For each attempt, the maximum number of unanswered calls that may take effect in a row.
const DEPTH_LIMITS: [usize; 4] = [0, 1, 3, usize::MAX];

/// The number of frames at the top of the stack that keep their moves in memory. The search rarely
/// backtracks further.
const RECENT_FRAMES: usize = 256;

/// Searches for a linearization while `should_continue` returns `true` for the number of visited
/// configurations.
pub(super) fn search<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    equal: Equal<'_, M::Op>,
    should_continue: &mut dyn FnMut(usize) -> bool,
) -> Found<M::State> {
    let layout = Layout::new(model, calls, equal);
    let (mut visited, mut furthest) = (0, 0);
    for (attempt, max_length) in DEPTH_LIMITS.into_iter().enumerate() {
        // Limit the early attempts, so that most of the budget remains for the later ones.
        let is_last = attempt + 1 == DEPTH_LIMITS.len();
        let attempt_budget = match is_last {
            true => usize::MAX,
            false => 4 * visited.max(50 * calls.len() + 20_000),
        };
        let mut search = Search {
            model,
            calls,
            layout: &layout,
            equal,
            max_length,
            hit_length_limit: false,
            is_stopped: false,
            path: Vec::new(),
            dead_ends: BTreeMap::new(),
            frontier: (0, BTreeSet::new()),
            visited,
            steps: 0,
            effects: UsualEffects::new(layout.unanswered.len()),
        };
        let found = search.run(&mut |visited| visited < attempt_budget && should_continue(visited));
        visited = search.visited;
        furthest = furthest.max(search.frontier.0);
        match found {
            Some(order) => return Found::Order(order),
            None if search.is_stopped || search.hit_length_limit => {}
            None => {
                let (layer, states) = search.frontier;
                return Found::Stuck {
                    call: layout.answered[layer as usize],
                    states: states.iter().map(|state| (**state).clone()).collect(),
                };
            }
        }
        if !should_continue(visited) {
            break;
        }
    }
    Found::Stopped {
        layer: furthest as usize,
    }
}

/// A state of the search: the calls placed so far and their effect.
#[derive(Clone)]
struct Configuration<S> {
    /// The index of the first answered call that has not been placed.
    layer: u32,
    state: Rc<S>,
    /// The answered calls beyond the layer that have already been placed, in ascending order.
    placed: Vec<u32>,
    /// The unanswered calls that have taken effect.
    used: Used,
    /// The calls that were placed since the previous configuration, in order.
    steps: Vec<usize>,
}

/// An entry of the search stack.
struct Frame<S> {
    at: Configuration<S>,
    /// The untried moves, most promising last.
    moves: Vec<Configuration<S>>,
    /// The number of moves that were dropped to save memory. They are recomputed if the search
    /// backtracks to this frame.
    dropped: usize,
    /// The paths through unanswered calls, which are explored after all other moves have failed.
    paths: Option<Box<UnansweredPaths<S>>>,
}

/// The known dead ends. Maps a layer, the placed calls and a state to the sets of used unanswered
/// calls with which they failed.
type DeadEnds<S> = BTreeMap<(u32, Vec<u32>, Rc<S>), Vec<Used>>;

struct Search<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<&'a M::Op>],
    layout: &'a Layout,
    equal: Equal<'a, M::Op>,
    /// The maximum length of a sequence of unanswered calls.
    max_length: usize,
    /// Whether the length limit cut off a sequence of unanswered calls.
    hit_length_limit: bool,
    is_stopped: bool,
    path: Vec<Frame<M::State>>,
    dead_ends: DeadEnds<M::State>,
    /// The highest layer reached, and the states there.
    frontier: (u32, BTreeSet<Rc<M::State>>),
    visited: usize,
    /// The number of steps through unanswered calls.
    steps: usize,
    effects: UsualEffects<M::State>,
}

impl<M: Model> Search<'_, M> {
    /// Returns the linearization, if one was found.
    fn run(&mut self, should_continue: &mut dyn FnMut(usize) -> bool) -> Option<Vec<usize>> {
        let root = Configuration {
            layer: 0,
            state: Rc::new(self.model.initial()),
            placed: Vec::new(),
            used: Used::default(),
            steps: Vec::new(),
        };
        let mut next = Some(self.place_reads(root));
        while let Some(to) = next {
            self.visited += 1;
            if to.layer == self.layout.layers() {
                let path = self.path.iter().map(|frame| &frame.at).chain([&to]);
                return Some(path.flat_map(|at| &at.steps).copied().collect());
            }
            if !should_continue(self.visited) {
                self.is_stopped = true;
                return None;
            }
            if !self.is_dead_end(&to) {
                self.enter(to);
            }
            next = self.next_move(should_continue);
        }
        None
    }

    fn op(&self, answered: u32) -> &M::Op {
        self.calls[self.layout.answered[answered as usize]].op
    }

    fn enter(&mut self, at: Configuration<M::State>) {
        if at.layer > self.frontier.0 {
            self.frontier = (at.layer, BTreeSet::new());
        }
        if at.layer == self.frontier.0 {
            self.frontier.1.insert(at.state.clone());
        }
        let moves = self.moves(&at);
        self.path.push(Frame {
            at,
            moves,
            dropped: 0,
            paths: None,
        });
        let old = self.path.iter_mut().nth_back(RECENT_FRAMES);
        if let Some(old) = old.filter(|old| old.paths.is_none()) {
            old.dropped += std::mem::take(&mut old.moves).len();
        }
    }

    /// Returns the next move to try, and backtracks as far as necessary. Returns `None` if no move
    /// remains or the search was stopped.
    fn next_move(
        &mut self,
        should_continue: &mut dyn FnMut(usize) -> bool,
    ) -> Option<Configuration<M::State>> {
        while let Some(mut frame) = self.path.pop() {
            if frame.dropped > 0 {
                frame.moves = self.moves(&frame.at);
                frame.moves.truncate(std::mem::take(&mut frame.dropped));
            }
            while frame.moves.is_empty() && self.extend_paths(&mut frame, should_continue) {}
            if self.is_stopped {
                return None;
            }
            if let Some(next) = frame.moves.pop() {
                self.path.push(frame);
                return Some(next);
            }
            self.record_dead_end(frame.at);
        }
        None
    }

    /// Places the calls that involve no choice, layer by layer: pending reads that are legal in the
    /// current state.
    fn place_reads(&self, mut at: Configuration<M::State>) -> Configuration<M::State> {
        while at.layer < self.layout.layers() {
            for &call in self.layout.pending(at.layer) {
                if let Err(place) = at.placed.binary_search(&call)
                    && self.model.is_read(self.op(call))
                    && !self.model.step(&at.state, self.op(call)).is_empty()
                {
                    at.placed.insert(place, call);
                    at.steps.push(self.layout.answered[call as usize]);
                }
            }
            if at.placed.first() != Some(&at.layer) {
                break;
            }
            at.placed.remove(0);
            at.layer += 1;
        }
        at
    }

    /// Returns the moves that place one answered call, in descending order of return time.
    fn moves(&self, at: &Configuration<M::State>) -> Vec<Configuration<M::State>> {
        let mut moves = Vec::new();
        let open: Vec<u32> = self.open(at).collect();
        for (i, &call) in open.iter().enumerate().rev() {
            let is_duplicate = |&earlier: &u32| (self.equal)(self.op(earlier), self.op(call));
            if open[..i].iter().any(is_duplicate) {
                continue;
            }
            for state in self.model.step(&at.state, self.op(call)) {
                let mut to = at.clone();
                to.state = Rc::new(state);
                let place = to.placed.partition_point(|&other| other < call);
                to.placed.insert(place, call);
                to.steps = vec![self.layout.answered[call as usize]];
                moves.push(self.place_reads(to));
            }
        }
        moves
    }

    /// Returns the pending calls that have not been placed yet.
    fn open(&self, at: &Configuration<M::State>) -> impl Iterator<Item = u32> {
        let pending = self.layout.pending(at.layer).iter().copied();
        pending.filter(|call| at.placed.binary_search(call).is_err())
    }

    fn is_dead_end(&self, at: &Configuration<M::State>) -> bool {
        let used_sets = self
            .dead_ends
            .get(&(at.layer, at.placed.clone(), at.state.clone()));
        used_sets.is_some_and(|used_sets| used_sets.iter().any(|used| at.used.includes(used)))
    }

    fn record_dead_end(&mut self, at: Configuration<M::State>) {
        let used_sets = self
            .dead_ends
            .entry((at.layer, at.placed, at.state))
            .or_default();
        used_sets.retain(|used| !used.includes(&at.used));
        used_sets.push(at.used);
    }
}

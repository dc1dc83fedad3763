//! The search for an order of the calls that the model accepts.
//!
//! Depth first, with a memory of dead ends: the algorithm of Wing and Gong ("Testing and verifying concurrent
//! objects", 1993) as Lowe improved it ("Testing for linearizability", 2017). Four rules keep it short:
//!
//! - An operation that never changes the object is placed as soon as it fits.
//! - Of equal calls the one that returns first goes first, and those without an answer go last.
//! - A situation is dead if one like it was, in which fewer unanswered calls had been used up.
//! - Unanswered calls are tried last, and few at a time: first none of them, then one before each answered
//!   call, and only then any number.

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
    /// The calls that took effect, by position, in this order.
    Order(Vec<usize>),
    /// There is no order. This call is the first to return that none explains; before it, the object could be
    /// in these states.
    Stuck { call: usize, states: Vec<S> },
    /// It was stopped. All calls up to this layer had a place.
    Stopped { layer: usize },
}

/// The numbers of unanswered calls that may take effect in a row, one attempt after the other.
const DETOURS: [usize; 4] = [0, 1, 3, usize::MAX];

/// The number of frames at the end of the path that keep their moves. A search rarely backtracks further.
const RECENT_FRAMES: usize = 256;

/// Searches for an order, as long as `may_go_on` accepts the number of situations looked at.
pub(super) fn search<M: Model>(
    model: &M,
    calls: &[Call<&M::Op>],
    equal: Equal<'_, M::Op>,
    may_go_on: &mut dyn FnMut(usize) -> bool,
) -> Found<M::State> {
    let layout = Layout::new(model, calls, equal);
    let (mut looked_at, mut furthest) = (0, 0);
    for (attempt, longest) in DETOURS.into_iter().enumerate() {
        // An attempt that gets nowhere leaves most of the time to the next ones.
        let last = attempt + 1 == DETOURS.len();
        let share = match last {
            true => usize::MAX,
            false => 4 * looked_at.max(50 * calls.len() + 20_000),
        };
        let mut search = Search {
            model,
            calls,
            layout: &layout,
            equal,
            longest,
            is_limited: false,
            is_stopped: false,
            path: Vec::new(),
            dead: BTreeMap::new(),
            frontier: (0, BTreeSet::new()),
            looked_at,
            steps: 0,
            effects: UsualEffects::new(layout.unanswered.len()),
        };
        let found = search.run(&mut |looked_at| looked_at < share && may_go_on(looked_at));
        looked_at = search.looked_at;
        furthest = furthest.max(search.frontier.0);
        match found {
            Some(order) => return Found::Order(order),
            None if search.is_stopped || search.is_limited => {}
            None => {
                let (layer, states) = search.frontier;
                return Found::Stuck {
                    call: layout.answered[layer as usize],
                    states: states.iter().map(|state| (**state).clone()).collect(),
                };
            }
        }
        if !may_go_on(looked_at) {
            break;
        }
    }
    Found::Stopped {
        layer: furthest as usize,
    }
}

/// What has been placed so far.
#[derive(Clone)]
struct Situation<S> {
    /// All answered calls before this one have a place, and this one has not.
    layer: u32,
    state: Rc<S>,
    /// The answered calls beyond the layer that have a place already, ascending.
    placed: Vec<u32>,
    /// The unanswered calls that have taken effect.
    used: Used,
    /// The calls that were placed to get here from the situation before, in order.
    steps: Vec<usize>,
}

/// A situation on the way to the current one.
struct Frame<S> {
    at: Situation<S>,
    /// The ways on that are left, the most promising last.
    moves: Vec<Situation<S>>,
    /// The number of moves that were dropped to save memory. They are computed again if the search comes back.
    dropped: usize,
    /// The ways on through unanswered calls, once the others have failed.
    paths: Option<Box<UnansweredPaths<S>>>,
}

/// Situations that lead nowhere, by layer, placed calls and state; each with the unanswered calls used.
type Dead<S> = BTreeMap<(u32, Vec<u32>, Rc<S>), Vec<Used>>;

struct Search<'a, M: Model> {
    model: &'a M,
    calls: &'a [Call<&'a M::Op>],
    layout: &'a Layout,
    equal: Equal<'a, M::Op>,
    /// The longest sequence of unanswered calls that is tried.
    longest: usize,
    /// Whether longer ones might have led on.
    is_limited: bool,
    is_stopped: bool,
    path: Vec<Frame<M::State>>,
    dead: Dead<M::State>,
    /// The highest layer reached, and the states there.
    frontier: (u32, BTreeSet<Rc<M::State>>),
    looked_at: usize,
    /// The number of steps through unanswered calls.
    steps: usize,
    effects: UsualEffects<M::State>,
}

impl<M: Model> Search<'_, M> {
    /// Returns the order, if one was found.
    fn run(&mut self, may_go_on: &mut dyn FnMut(usize) -> bool) -> Option<Vec<usize>> {
        let root = Situation {
            layer: 0,
            state: Rc::new(self.model.initial()),
            placed: Vec::new(),
            used: Used::default(),
            steps: Vec::new(),
        };
        let mut next = Some(self.settled(root));
        while let Some(to) = next {
            self.looked_at += 1;
            if to.layer == self.layout.layers() {
                let path = self.path.iter().map(|frame| &frame.at).chain([&to]);
                return Some(path.flat_map(|at| &at.steps).copied().collect());
            }
            if !may_go_on(self.looked_at) {
                self.is_stopped = true;
                return None;
            }
            if !self.is_dead(&to) {
                self.enter(to);
            }
            next = self.next_move(may_go_on);
        }
        None
    }

    fn op(&self, answered: u32) -> &M::Op {
        self.calls[self.layout.answered[answered as usize]].op
    }

    fn enter(&mut self, at: Situation<M::State>) {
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

    /// The next way to try, going back as far as necessary; `None` if there is none, or if it was stopped.
    fn next_move(
        &mut self,
        may_go_on: &mut dyn FnMut(usize) -> bool,
    ) -> Option<Situation<M::State>> {
        while let Some(mut frame) = self.path.pop() {
            if frame.dropped > 0 {
                frame.moves = self.moves(&frame.at);
                frame.moves.truncate(std::mem::take(&mut frame.dropped));
            }
            while frame.moves.is_empty() && self.lengthen(&mut frame, may_go_on) {}
            if self.is_stopped {
                return None;
            }
            if let Some(next) = frame.moves.pop() {
                self.path.push(frame);
                return Some(next);
            }
            self.learn(frame.at);
        }
        None
    }

    /// Places what needs no choice: pending reads that fit, layer after layer.
    fn settled(&self, mut at: Situation<M::State>) -> Situation<M::State> {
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

    /// The ways on that place one answered call, the one that returns first last.
    fn moves(&self, at: &Situation<M::State>) -> Vec<Situation<M::State>> {
        let mut moves = Vec::new();
        let open: Vec<u32> = self.open(at).collect();
        for (i, &call) in open.iter().enumerate().rev() {
            let is_known = |&earlier: &u32| (self.equal)(self.op(earlier), self.op(call));
            if open[..i].iter().any(is_known) {
                continue;
            }
            for state in self.model.step(&at.state, self.op(call)) {
                let mut to = at.clone();
                to.state = Rc::new(state);
                let place = to.placed.partition_point(|&other| other < call);
                to.placed.insert(place, call);
                to.steps = vec![self.layout.answered[call as usize]];
                moves.push(self.settled(to));
            }
        }
        moves
    }

    /// The pending calls that have no place yet.
    fn open(&self, at: &Situation<M::State>) -> impl Iterator<Item = u32> {
        let pending = self.layout.pending(at.layer).iter().copied();
        pending.filter(|call| at.placed.binary_search(call).is_err())
    }

    fn is_dead(&self, at: &Situation<M::State>) -> bool {
        let known = self
            .dead
            .get(&(at.layer, at.placed.clone(), at.state.clone()));
        known.is_some_and(|known| known.iter().any(|used| at.used.includes(used)))
    }

    fn learn(&mut self, at: Situation<M::State>) {
        let known = self
            .dead
            .entry((at.layer, at.placed, at.state))
            .or_default();
        known.retain(|used| !used.includes(&at.used));
        known.push(at.used);
    }
}

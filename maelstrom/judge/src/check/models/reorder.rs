//! Checks sequential consistency or serializability by searching for a valid order of a history's
//! operations. Unlike a linearization, the order need not respect real time.
//!
//! One order must cover all objects (such as registers or queues), because sequential consistency
//! is not a local property. Each object on its own can have a valid order even if the whole history
//! has none.
//!
//! The search is depth-first. It *places* one operation at a time by appending the operation to the
//! order. Operations that completed earlier are tried first. The search backtracks if it has
//! already seen the same combination of placed operations and object states.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, Hash};

use foldhash::HashSet;
use foldhash::quality::FixedState;

use super::check_result::{CheckResult, format_operation_list};
use super::object::Sequential;
use super::objects::Objects;
use super::operations::{Attempt, truncate_for_display};
use eddy_checkers::check::Verdict;

/// The work budget of a search. The search spends one unit for each operation that it examines, and
/// one unit for each element that it copies from an object's state. A search that uses the whole
/// budget takes a few seconds and a few hundred megabytes.
const SEARCH_BUDGET: usize = 10_000_000;

/// The additional budget for each `Step` in the history. Without it, a long history could exhaust
/// the budget even with little backtracking.
const SEARCH_BUDGET_PER_STEP: usize = 20;

/// The constraint on the order of operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OrderRequirement {
    /// Each session (the operations of one process) must keep its order, as in sequential
    /// consistency.
    Sessions,
    /// No constraint, as in serializability.
    Any,
}

/// One atomic step of an operation. A queue's `drain` operation consists of several steps, and
/// every other operation is a single step.
struct Step<'a, Op> {
    object: usize,
    /// The model's representation of the step.
    op: Op,
    /// The history operation that contains this step.
    attempt: &'a Attempt,
}

/// Checks whether all operations on all objects can be put into one order in which every response
/// is correct according to `model`.
pub(super) fn check<M: Sequential>(
    model: &M,
    objects: &Objects<'_>,
    order: OrderRequirement,
) -> CheckResult {
    let attempts: Vec<Vec<Attempt>> = (0..objects.len())
        .map(|object| objects.get(object).attempts())
        .collect();
    let mut steps = Vec::new();
    for (object, attempts) in attempts.iter().enumerate() {
        let object_steps = match model.steps(attempts) {
            Ok(object_steps) => object_steps,
            Err(unknown_result) => return unknown_result,
        };
        for (op, attempt) in object_steps {
            // Drop the reads that got no response, because they neither change nor reveal the
            // state.
            if attempt.result.is_some() || !model.is_read(&op) {
                steps.push(Step {
                    object,
                    op,
                    attempt,
                });
            }
        }
    }
    let budget = SEARCH_BUDGET + SEARCH_BUDGET_PER_STEP * steps.len();
    // First, search each object separately. These searches find most violations, and their
    // counterexamples have fewer operations than those of a combined search.
    let mut remaining_budget = budget;
    let mut undecided_result = None;
    for object_steps in steps.chunk_by(|a, b| a.object == b.object) {
        let result = Search::new(model, object_steps, order).run(objects, &mut remaining_budget);
        match result.verdict {
            Verdict::Valid => {}
            Verdict::Invalid => return result,
            Verdict::Unknown => undecided_result = undecided_result.or(Some(result)),
        }
    }
    // Without session constraints, the objects are independent, so a combined search would add
    // nothing.
    if order == OrderRequirement::Any || objects.len() == 1 {
        return undecided_result.unwrap_or_default();
    }
    steps.sort_by_key(|step| step.attempt.invocation_index);
    remaining_budget = budget;
    Search::new(model, &steps, order).run(objects, &mut remaining_budget)
}

/// A step that could be placed next, and the resulting state of its object. The fields are indices
/// into `Search::steps` and `Search::states`.
#[derive(Clone, Copy)]
struct Move {
    step: usize,
    state: usize,
}

/// A step that has been placed.
struct PlacedStep {
    step: usize,
    /// The index of the state that the step's object had before the step.
    previous_state: usize,
    /// The untried moves that could replace this step. The search tries them from last to first.
    alternatives: Vec<Move>,
}

struct Search<'a, M: Sequential> {
    model: &'a M,
    steps: &'a [Step<'a, M::Op>],
    order: OrderRequirement,
    /// For each step, the steps of the same session that directly follow it. They can be placed
    /// only after that step. An *indeterminate* step (one without a response) has no successors,
    /// because it may take effect at any later time.
    successors: Vec<Vec<usize>>,
    /// The steps that are *ready*: they are not placed yet, but all their predecessors are. Each
    /// entry is a pair of the step's completion time and its index.
    ready_steps: BTreeSet<(usize, usize)>,
    /// The number of steps that got a response and are not placed yet. The search succeeds when
    /// this reaches 0, because indeterminate steps need not be placed.
    unplaced_count: usize,
    /// The placed steps, in order.
    path: Vec<PlacedStep>,
    /// Every object state seen so far. `state_indices` maps each state back to its index.
    states: Vec<M::State>,
    state_indices: BTreeMap<M::State, usize>,
    /// Maps each object to the index of its current state. An object without an entry is in the
    /// initial state, which has index 0.
    current_states: BTreeMap<usize, usize>,
    /// A hash that identifies the set of placed steps and the current object states. The hash has
    /// 128 bits, so collisions are negligible.
    fingerprint: u128,
    visited_fingerprints: HashSet<u128>,
}

/// A point in the search at which no further step could be placed. If the search fails, it reports
/// the deepest dead end, which is the one with the lowest `unplaced_count`.
struct DeadEnd {
    unplaced_count: usize,
    /// The steps that were ready but could not be placed. These steps never ran, so each `Move`
    /// holds the state that the object had at the dead end.
    blocked_moves: Vec<Move>,
}

impl<'a, M: Sequential> Search<'a, M> {
    /// Prepares a search. The steps must be in invocation order.
    fn new(model: &'a M, steps: &'a [Step<'a, M::Op>], order: OrderRequirement) -> Self {
        let mut successors = vec![Vec::new(); steps.len()];
        let mut ready_steps = BTreeSet::new();
        let mut latest_step_by_session: BTreeMap<_, usize> = BTreeMap::new();
        for (step, Step { attempt, .. }) in steps.iter().enumerate() {
            // With `OrderRequirement::Any`, the session ID includes the invocation's history index,
            // so each operation is in a separate session.
            let session = (
                attempt.process,
                (order == OrderRequirement::Any).then_some(attempt.invocation_index),
            );
            match latest_step_by_session.get(&session) {
                Some(previous) => successors[*previous].push(step),
                None => _ = ready_steps.insert((attempt.completion_index, step)),
            }
            if attempt.result.is_some() {
                latest_step_by_session.insert(session, step);
            }
        }
        Search {
            model,
            steps,
            order,
            successors,
            ready_steps,
            unplaced_count: steps
                .iter()
                .filter(|step| step.attempt.result.is_some())
                .count(),
            path: Vec::new(),
            states: vec![model.initial()],
            state_indices: BTreeMap::from([(model.initial(), 0)]),
            current_states: BTreeMap::new(),
            fingerprint: 0,
            visited_fingerprints: HashSet::default(),
        }
    }

    fn run(mut self, objects: &Objects<'_>, budget: &mut usize) -> CheckResult {
        let mut deepest_dead_end = DeadEnd {
            unplaced_count: usize::MAX,
            blocked_moves: Vec::new(),
        };
        while self.unplaced_count > 0 {
            if *budget == 0 {
                return CheckResult::unknown(format!(
                    "the history is not linearizable, and the search for another order of {} operations stopped before \
                     it finished",
                    self.steps.len()
                ));
            }
            let mut moves = Vec::new();
            if self.visited_fingerprints.insert(self.fingerprint) {
                moves = self.possible_moves(budget);
                if moves.is_empty() && self.unplaced_count < deepest_dead_end.unplaced_count {
                    deepest_dead_end = self.dead_end();
                }
            }
            while moves.is_empty() {
                let Some(placed_step) = self.path.pop() else {
                    return self.explain(&deepest_dead_end, objects);
                };
                self.undo_step(&placed_step);
                moves = placed_step.alternatives;
            }
            let next = moves.pop().expect("there is a move");
            self.place_step(next, moves);
        }
        CheckResult::default()
    }

    /// Returns the index of the current state of the step's object.
    fn state_of(&self, step: usize) -> usize {
        let state_index = self.current_states.get(&self.steps[step].object);
        state_index.copied().unwrap_or(0)
    }

    /// Returns the moves that can come next. The move whose step completed earliest is the most
    /// promising. It is last in the list, so that the caller pops it first.
    fn possible_moves(&mut self, budget: &mut usize) -> Vec<Move> {
        // If a read's result matches the current state, return that read as the only move. A read
        // does not change the state, so placing it now cannot rule out any other step.
        let (reads, updates): (Vec<usize>, Vec<usize>) = self
            .ready_steps
            .iter()
            .rev()
            .map(|(_, step)| *step)
            .partition(|step| self.model.is_read(&self.steps[*step].op));
        *budget = budget.saturating_sub(self.ready_steps.len());
        for step in reads {
            let state = self.state_of(step);
            let op = &self.steps[step].op;
            if !self.model.step(&self.states[state], op).is_empty() {
                return vec![Move { step, state }];
            }
        }
        let mut moves = Vec::new();
        for step in updates {
            let previous_state = &self.states[self.state_of(step)];
            for next in self.model.step(previous_state, &self.steps[step].op) {
                *budget = budget.saturating_sub(self.model.size(&next));
                let state = *self.state_indices.entry(next).or_insert_with_key(|next| {
                    self.states.push(next.clone());
                    self.states.len() - 1
                });
                moves.push(Move { step, state });
            }
        }
        moves
    }

    fn place_step(&mut self, Move { step, state }: Move, alternatives: Vec<Move>) {
        let previous_state = self.state_of(step);
        self.toggle_step(step, state);
        self.unplaced_count -= usize::from(self.steps[step].attempt.result.is_some());
        self.path.push(PlacedStep {
            step,
            previous_state,
            alternatives,
        });
    }

    fn undo_step(&mut self, placed_step: &PlacedStep) {
        self.toggle_step(placed_step.step, placed_step.previous_state);
        self.unplaced_count += usize::from(self.steps[placed_step.step].attempt.result.is_some());
    }

    /// Places `step` if it is unplaced, and removes it from the order otherwise. Makes `state` the
    /// current state of the step's object, and updates `ready_steps` and `fingerprint`.
    fn toggle_step(&mut self, step: usize, state: usize) {
        for &step in self.successors[step].iter().chain([&step]) {
            let entry = (self.steps[step].attempt.completion_index, step);
            if !self.ready_steps.remove(&entry) {
                self.ready_steps.insert(entry);
            }
        }
        let object = self.steps[step].object;
        let previous_state = self.current_states.insert(object, state).unwrap_or(0);
        self.fingerprint ^= hash(step) ^ hash([object, previous_state]) ^ hash([object, state]);
    }

    fn dead_end(&self) -> DeadEnd {
        let ready_steps = self.ready_steps.iter().map(|&(_, step)| Move {
            step,
            state: self.state_of(step),
        });
        DeadEnd {
            unplaced_count: self.unplaced_count,
            blocked_moves: ready_steps
                .filter(|blocked_move| self.steps[blocked_move.step].attempt.result.is_some())
                .collect(),
        }
    }

    fn explain(&self, deepest_dead_end: &DeadEnd, objects: &Objects<'_>) -> CheckResult {
        let lines = deepest_dead_end
            .blocked_moves
            .iter()
            .map(|&Move { step, state }| {
                let Step {
                    object, attempt, ..
                } = self.steps[step];
                let key = objects
                    .get(object)
                    .key()
                    .map_or_default(|key| format!("key {key}, "));
                let state = self.model.describe(&self.states[state]);
                format!(
                    "{key}{}, when {}",
                    attempt.describe(),
                    truncate_for_display(state)
                )
            });
        let property = match self.order {
            OrderRequirement::Sessions => {
                "sequentially consistent: no order that keeps the order of each process"
            }
            OrderRequirement::Any => "serializable: no order",
        };
        let text = format!(
            "the history is not {property} explains every response. The longest one ends before these operations:{}",
            format_operation_list(lines)
        );
        let operations = deepest_dead_end
            .blocked_moves
            .iter()
            .map(|blocked_move| self.steps[blocked_move.step].attempt.invocation_index);
        CheckResult::invalid("no-valid-order", text, operations.collect())
    }
}

fn hash(value: impl Hash + Copy) -> u128 {
    let [high, low] = [1, 2].map(|seed| FixedState::with_seed(seed).hash_one(value));
    u128::from(high) << 64 | u128::from(low)
}

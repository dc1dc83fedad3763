//! The schedules that are still to be performed, as a tree of states.
//!
//! A state is where several schedules go different ways. It exists for as long as one of them has yet to be performed,
//! so the tree needs little memory however many schedules there are.

use std::sync::{Arc, Mutex, MutexGuard};

use super::limits::{Limits, Silence};
use super::races::{Reversal, Taken, reversals};
use super::step::{Effect, Step};
use super::trace::{Continuation, End, Strategy, Trace};

/// The state after a sequence of steps.
pub(super) struct State {
    /// The state before the last step, and the step.
    before: Option<(Arc<State>, Step)>,
    /// The steps that need not be taken here: another schedule has them in this place.
    asleep: Vec<Effect>,
    branches: Mutex<Vec<Branch>>,
}

/// A step that is taken at a state.
struct Branch {
    step: Step,
    /// What it did; `None` until a schedule with it was performed.
    effect: Option<Effect>,
}

/// A schedule that is to be performed: it begins with the steps up to a state and one of the state's branches.
pub(super) struct Task {
    state: Arc<State>,
    branch: usize,
}

impl State {
    fn branches(&self) -> MutexGuard<'_, Vec<Branch>> {
        self.branches
            .lock()
            .expect("adding a branch does not panic")
    }

    /// The steps up to here.
    fn steps(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        let mut state = self;
        while let Some((before, step)) = &state.before {
            steps.push(*step);
            state = before;
        }
        steps.reverse();
        steps
    }

    /// Adds a branch, unless it is there or need not be taken. Returns its number.
    fn add(&self, step: Step) -> Option<usize> {
        let mut branches = self.branches();
        if branches.iter().any(|branch| branch.step == step) || self.is_asleep(step) {
            return None;
        }
        branches.push(Branch { step, effect: None });
        Some(branches.len() - 1)
    }

    fn is_asleep(&self, step: Step) -> bool {
        self.asleep.iter().any(|effect| effect.step == step)
    }

    /// Whether a schedule with one of these steps in this place exists.
    fn has_any(&self, steps: &[Step]) -> bool {
        let branches = self.branches();
        let has = |step: &Step| branches.iter().any(|branch| branch.step == *step);
        steps.iter().any(|step| has(step) || self.is_asleep(*step))
    }
}

impl Task {
    /// Returns the number of steps that are given.
    pub(super) fn depth(&self) -> usize {
        self.state.steps().len() + 1
    }

    /// Returns how the schedule is to go.
    pub(super) fn strategy(&self, limits: &Limits) -> Strategy {
        let branches = self.state.branches();
        let mut given = self.state.steps();
        given.push(branches[self.branch].step);
        // Whatever commutes with this branch and was taken before it leads to states that are known.
        let earlier = branches[..self.branch].iter();
        let earlier = earlier.filter_map(|branch| branch.effect);
        let asleep = match limits.is_reduced {
            true => self.state.asleep.iter().copied().chain(earlier).collect(),
            false => Vec::new(),
        };
        let then = Continuation::Search { asleep };
        Strategy { given, then }
    }
}

/// Takes a schedule that was performed into the tree. Returns what else must be performed because of it. `task` is `None`
/// for the very first schedule.
pub(super) fn grow(
    task: Option<&Task>,
    trace: &Trace,
    limits: &Limits,
    silence: &Silence,
) -> Vec<Task> {
    let states = states(task, trace);
    if trace.end == Some(End::Silent) {
        return Vec::new();
    }
    let first_new = task.map_or(0, Task::depth);
    let mut tasks = Vec::new();
    let mut add = |at: usize, step: Step| {
        let branch = states[at].add(step);
        tasks.extend(branch.map(|branch| Task {
            state: states[at].clone(),
            branch,
        }));
    };
    // The states before have what belongs to them, unless there are races.
    for at in first_new.saturating_sub(1)..states.len() {
        let possible = at
            .checked_sub(first_new)
            .and_then(|at| trace.possible.get(at));
        let possible = possible.map_or(&[][..], Vec::as_slice);
        for step in limits.branches(trace, at, possible, silence) {
            add(at, step);
        }
    }
    for Reversal { at, initials } in reversals(&trace.taken) {
        if !limits.takes_all(at) && !states[at].has_any(&initials) {
            add(at, initials[0]);
        }
    }
    tasks
}

/// Returns the states of a schedule, from the first to the last.
fn states(task: Option<&Task>, trace: &Trace) -> Vec<Arc<State>> {
    let mut states = Vec::with_capacity(trace.taken.len() + 1);
    if let Some(task) = task {
        let mut state = &task.state;
        states.push(state.clone());
        while let Some((before, _)) = &state.before {
            states.push(before.clone());
            state = before;
        }
        states.reverse();
        if let Some(taken) = trace.taken.get(states.len() - 1) {
            task.state.branches()[task.branch].effect = Some(taken.effect);
        }
    }
    let mut asleep = trace.asleep.iter().cloned();
    for at in states.len()..=trace.taken.len() {
        let before = at.checked_sub(1);
        let before = before.map(|before| (states[before].clone(), trace.taken[before].effect.step));
        let branch = |taken: &Taken| Branch {
            step: taken.effect.step,
            effect: Some(taken.effect),
        };
        states.push(Arc::new(State {
            before,
            asleep: asleep.next().unwrap_or_default(),
            branches: Mutex::new(trace.taken.get(at).map(branch).into_iter().collect()),
        }));
    }
    states
}

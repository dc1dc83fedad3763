//! The schedules that remain to be run, as a tree of states.
//!
//! Schedules with a common prefix share the states of that prefix. A state is freed once no pending schedule passes
//! through it, so the tree needs little memory regardless of the number of schedules.

use std::sync::{Arc, Mutex, MutexGuard};

use super::limits::{IdleStates, Limits};
use super::races::{ExecutedStep, Reversal, reversals};
use super::step::{Effect, Step};
use super::trace::{Continuation, End, Strategy, Trace};

/// The state after a sequence of steps.
pub(super) struct State {
    /// The parent state, and the step that leads from it to this state.
    parent: Option<(Arc<State>, Step)>,
    /// The sleep set: steps that need not be taken here, because another schedule covers them.
    asleep: Vec<Effect>,
    branches: Mutex<Vec<Branch>>,
}

/// A step that leads out of a state.
struct Branch {
    step: Step,
    /// The effect of the step, or `None` until a schedule with this step has run.
    effect: Option<Effect>,
}

/// A pending schedule. It begins with the steps that lead to `state`, followed by one of that state's branches.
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

    /// Returns the steps that lead to this state.
    fn steps(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        let mut state = self;
        while let Some((parent, step)) = &state.parent {
            steps.push(*step);
            state = parent;
        }
        steps.reverse();
        steps
    }

    /// Adds a branch and returns its index. Returns `None` if the branch exists or the step is in the sleep set.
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

    /// Returns whether any of these steps is already a branch or in the sleep set.
    fn has_any(&self, steps: &[Step]) -> bool {
        let branches = self.branches();
        let is_branch = |step: &Step| branches.iter().any(|branch| branch.step == *step);
        steps
            .iter()
            .any(|step| is_branch(step) || self.is_asleep(*step))
    }
}

impl Task {
    /// Returns the length of the schedule's fixed prefix.
    pub(super) fn depth(&self) -> usize {
        self.state.steps().len() + 1
    }

    /// Returns the plan for the schedule.
    pub(super) fn strategy(&self, limits: &Limits) -> Strategy {
        let branches = self.state.branches();
        let mut prefix = self.state.steps();
        prefix.push(branches[self.branch].step);
        // Add the earlier branches to the sleep set. As long as such a branch commutes with the steps that follow,
        // taking it would only lead to states that are already explored.
        let earlier = branches[..self.branch].iter();
        let earlier = earlier.filter_map(|branch| branch.effect);
        let asleep = match limits.is_reduced {
            true => self.state.asleep.iter().copied().chain(earlier).collect(),
            false => Vec::new(),
        };
        let continuation = Continuation::Search { asleep };
        Strategy {
            prefix,
            continuation,
        }
    }
}

/// Adds an executed schedule to the tree, and returns the new schedules that branch off from it. `task` is `None` for
/// the first schedule.
pub(super) fn grow(
    task: Option<&Task>,
    trace: &Trace,
    limits: &Limits,
    idle_states: &IdleStates,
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
    // Earlier states already have their branches, except for those that races add below.
    for at in first_new.saturating_sub(1)..states.len() {
        let possible = at
            .checked_sub(first_new)
            .and_then(|at| trace.possible.get(at));
        let possible = possible.map_or(&[][..], Vec::as_slice);
        for step in limits.branches(trace, at, possible, idle_states) {
            add(at, step);
        }
    }
    for Reversal { at, initials } in reversals(&trace.executed) {
        if !limits.explores_all_steps(at) && !states[at].has_any(&initials) {
            add(at, initials[0]);
        }
    }
    tasks
}

/// Returns the states of a schedule, from the first to the last.
fn states(task: Option<&Task>, trace: &Trace) -> Vec<Arc<State>> {
    let mut states = Vec::with_capacity(trace.executed.len() + 1);
    if let Some(task) = task {
        let mut state = &task.state;
        states.push(state.clone());
        while let Some((parent, _)) = &state.parent {
            states.push(parent.clone());
            state = parent;
        }
        states.reverse();
        if let Some(executed) = trace.executed.get(states.len() - 1) {
            task.state.branches()[task.branch].effect = Some(executed.effect);
        }
    }
    let mut asleep = trace.asleep.iter().cloned();
    for at in states.len()..=trace.executed.len() {
        let parent = at.checked_sub(1);
        let parent =
            parent.map(|parent| (states[parent].clone(), trace.executed[parent].effect.step));
        let branch = |executed: &ExecutedStep| Branch {
            step: executed.effect.step,
            effect: Some(executed.effect),
        };
        states.push(Arc::new(State {
            parent,
            asleep: asleep.next().unwrap_or_default(),
            branches: Mutex::new(trace.executed.get(at).map(branch).into_iter().collect()),
        }));
    }
    states
}

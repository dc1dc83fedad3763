//! Scripted clients, which perform fixed operations instead of a workload's random ones.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use crate::generator::{Generator, Invocation, Next, Stagger, Turn};
use crate::history::{Kind, Operation, Process};

/// The operations of each client thread. Clones share them.
#[derive(Clone, Debug, Default)]
pub(super) struct Script(Rc<RefCell<State>>);

#[derive(Debug, Default)]
struct State {
    operations: Vec<VecDeque<Invocation>>,
    /// Whether a thread must be released before each operation.
    is_controlled: bool,
    /// The thread that was released to start its next operation.
    released: Option<usize>,
    has_begun: bool,
    is_over: bool,
    is_free: Vec<bool>,
    /// The client entries added to the history since they were last taken.
    new_entries: Vec<Operation>,
}

impl Script {
    /// Creates a script in which every thread performs its operations one after the other.
    pub(super) fn new(operations: Vec<Vec<Invocation>>) -> Script {
        let operations: Vec<VecDeque<Invocation>> =
            operations.into_iter().map(VecDeque::from).collect();
        Script(Rc::new(RefCell::new(State {
            is_free: vec![true; operations.len()],
            operations,
            ..State::default()
        })))
    }

    /// Returns the number of client threads.
    pub(super) fn threads(&self) -> usize {
        self.0.borrow().operations.len()
    }

    /// Makes each thread wait for [`release`](Script::release) before it starts an operation.
    pub(super) fn control(&self) {
        self.0.borrow_mut().is_controlled = true;
    }

    /// Returns the generator of the operations. Unless the script is controlled, it starts `rate` operations per
    /// second.
    pub(super) fn into_generator(self, rate: f64) -> Box<dyn Generator> {
        let is_controlled = self.0.borrow().is_controlled;
        match is_controlled {
            true => Box::new(self),
            false => Box::new(Stagger::new(rate, self)),
        }
    }

    /// Lets a thread that is ready begin its next operation.
    pub(super) fn release(&self, thread: usize) {
        self.0.borrow_mut().released = Some(thread);
    }

    /// Ends the script and skips the remaining operations.
    pub(super) fn end(&self) {
        self.0.borrow_mut().is_over = true;
    }

    /// Returns whether the nodes are set up, so that operations can begin.
    pub(super) fn has_begun(&self) -> bool {
        self.0.borrow().has_begun
    }

    /// Returns the threads that could begin their next operation.
    pub(super) fn ready(&self) -> Vec<usize> {
        let state = self.0.borrow();
        let is_ready =
            |thread: &usize| state.is_free[*thread] && !state.operations[*thread].is_empty();
        (0..state.operations.len()).filter(is_ready).collect()
    }

    /// Returns the next operation of a thread.
    pub(super) fn next_of(&self, thread: usize) -> Option<Invocation> {
        self.0.borrow().operations.get(thread)?.front().cloned()
    }

    /// Removes and returns the client history entries that were added since the last call.
    pub(super) fn take_new_entries(&self) -> Vec<Operation> {
        std::mem::take(&mut self.0.borrow_mut().new_entries)
    }
}

impl Generator for Script {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let mut state = self.0.borrow_mut();
        state.has_begun = true;
        state.is_free = (0..turn.threads.len())
            .map(|thread| turn.threads.is_free(thread))
            .collect();
        if state.is_over || state.operations.iter().all(VecDeque::is_empty) && !state.is_controlled
        {
            return Next::Done;
        }
        let thread = match state.is_controlled {
            true => state.released.take(),
            false => {
                let is_ready = |thread: usize| !state.operations[thread].is_empty();
                turn.threads.random_free_among(turn.rng, is_ready)
            }
        };
        let invocation =
            thread.and_then(|thread| Some((thread, state.operations[thread].pop_front()?)));
        match invocation {
            Some((thread, invocation)) => {
                state.is_free[thread] = false;
                Next::Invoke {
                    thread,
                    at: turn.now,
                    invocation,
                }
            }
            None => Next::Wait(None),
        }
    }

    fn observe(&mut self, operation: &Operation) {
        let mut state = self.0.borrow_mut();
        if state.is_controlled && matches!(operation.process, Process::Client(_)) {
            state.new_entries.push(operation.clone());
        }
    }
}

/// Returns whether a history entry completes an operation.
pub(super) fn is_completion(operation: &Operation) -> bool {
    operation.kind != Kind::Invoke
}

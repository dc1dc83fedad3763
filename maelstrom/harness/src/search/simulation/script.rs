//! Scripted clients. They execute a fixed list of operations instead of randomly generated operations.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use crate::cluster::generator::{Generator, Invocation, Next, Stagger, Turn};
use crate::history::{Kind, Operation, Process};

/// A fixed list of operations for each client thread. All clones of a script share the same state.
#[derive(Clone, Debug, Default)]
pub(super) struct Script(Rc<RefCell<State>>);

#[derive(Debug, Default)]
struct State {
    /// The remaining operations of each thread.
    operations: Vec<VecDeque<Invocation>>,
    /// Whether *manual release* is enabled, so that each operation waits for a call to `release_thread`. The exhaustive
    /// search, which tries every ordering of events, uses this mode to control when operations start.
    has_manual_release: bool,
    /// The thread that `release_thread` has allowed to start its next operation.
    released_thread: Option<usize>,
    has_started: bool,
    is_finished: bool,
    /// For each thread, whether it is free. A thread is busy while it has an operation in progress.
    is_free: Vec<bool>,
    /// The clients' invocations and completions since the last call to `take_new_entries`. They are collected only if
    /// `has_manual_release` is set.
    new_entries: Vec<Operation>,
}

impl Script {
    /// Creates a script in which each thread executes its operations sequentially.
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
    pub(super) fn thread_count(&self) -> usize {
        self.0.borrow().operations.len()
    }

    /// Makes each thread wait for [`release_thread`](Script::release_thread) before it starts an operation.
    pub(super) fn enable_manual_release(&self) {
        self.0.borrow_mut().has_manual_release = true;
    }

    /// Returns a generator for the script's operations. The generator starts `rate` operations per second. With manual
    /// release, `rate` is ignored.
    pub(super) fn into_generator(self, rate: f64) -> Box<dyn Generator> {
        let has_manual_release = self.0.borrow().has_manual_release;
        if has_manual_release {
            Box::new(self)
        } else {
            Box::new(Stagger::new(rate, self))
        }
    }

    /// Allows a free thread to start its next operation.
    pub(super) fn release_thread(&self, thread: usize) {
        self.0.borrow_mut().released_thread = Some(thread);
    }

    /// Ends the script and skips the remaining operations.
    pub(super) fn finish(&self) {
        self.0.borrow_mut().is_finished = true;
    }

    /// Returns whether the script has been asked for an operation yet. The first such request comes after all nodes
    /// have been set up.
    pub(super) fn has_started(&self) -> bool {
        self.0.borrow().has_started
    }

    /// Returns the threads that are free and have operations left.
    pub(super) fn ready_threads(&self) -> Vec<usize> {
        let state = self.0.borrow();
        let is_ready =
            |thread: &usize| state.is_free[*thread] && !state.operations[*thread].is_empty();
        (0..state.operations.len()).filter(is_ready).collect()
    }

    /// Returns the next operation of a thread without removing it.
    pub(super) fn peek_operation(&self, thread: usize) -> Option<Invocation> {
        self.0.borrow().operations.get(thread)?.front().cloned()
    }

    /// Returns the clients' invocations and completions since the last call.
    pub(super) fn take_new_entries(&self) -> Vec<Operation> {
        std::mem::take(&mut self.0.borrow_mut().new_entries)
    }
}

impl Generator for Script {
    fn next(&mut self, context: &mut Turn<'_>) -> Next {
        let mut state = self.0.borrow_mut();
        state.has_started = true;
        state.is_free = (0..context.threads.len())
            .map(|thread| context.threads.is_free(thread))
            .collect();
        // With manual release, only a call to `finish` ends the script.
        let has_run_out =
            !state.has_manual_release && state.operations.iter().all(VecDeque::is_empty);
        if state.is_finished || has_run_out {
            return Next::Done;
        }
        let thread = if state.has_manual_release {
            state.released_thread.take()
        } else {
            let has_operations_left = |thread: usize| !state.operations[thread].is_empty();
            context
                .threads
                .random_free_among(context.rng, has_operations_left)
        };
        let Some(thread) = thread else {
            return Next::Wait(None);
        };
        let Some(invocation) = state.operations[thread].pop_front() else {
            return Next::Wait(None);
        };
        state.is_free[thread] = false;
        Next::Invoke {
            thread,
            at: context.now,
            invocation,
        }
    }

    fn observe(&mut self, operation: &Operation) {
        let mut state = self.0.borrow_mut();
        if state.has_manual_release && matches!(operation.process, Process::Client(_)) {
            state.new_entries.push(operation.clone());
        }
    }
}

/// Returns whether a history entry completes an operation.
pub(super) fn is_completion(operation: &Operation) -> bool {
    operation.kind != Kind::Invoke
}

//! Adapts the closures of tests to the shrinker.
//!
//! The shrinker calls a function that takes a [`Reduction`] as its argument and returns the reduced run. The closures
//! that tests pass to [`for_seeds`](super::for_seeds) and [`shrink`](super::shrink()) build their own runs and have no
//! such parameter, and adding one would break every existing test. This module therefore hands the reduction to their
//! runs through a thread-local. Code that builds the run itself, such as `eddy test --shrink`, does not use this
//! module.

use std::cell::RefCell;
use std::panic::resume_unwind;

use anyhow::{Context, Result};

use super::{Reduction, Run, tally};
use crate::panics::quietly;

/// A call of a closure, one of whose runs is to be reduced.
#[derive(Default)]
struct Call {
    reduction: Reduction,
    /// The number of runs that the closure has started.
    runs_started: u64,
    /// Whether the call ends with the reduced run, which skips the closure's assertions.
    is_probe: bool,
    /// The run that ended a probe.
    reduced_run: Option<Run>,
}

thread_local! {
    static CALL: RefCell<Option<Call>> = const { RefCell::new(None) };
}

/// Calls a closure with `reduction` applied to one of its runs. The closure must not panic.
pub(super) fn with_reduction<T>(reduction: Reduction, scenario: impl FnOnce() -> T) -> T {
    CALL.set(Some(Call {
        reduction,
        ..Call::default()
    }));
    let result = scenario();
    CALL.take();
    result
}

/// Calls a closure up to the end of the run that `reduction` applies to, and returns that run.
///
/// # Errors
///
/// Returns an error if the closure ends before that run, or if the workload cannot run with the reduction.
pub(super) fn replay(scenario: &dyn Fn(), reduction: &Reduction) -> Result<Run> {
    CALL.set(Some(Call {
        reduction: reduction.clone(),
        is_probe: true,
        ..Call::default()
    }));
    // Ignore the panic, which is how `intercept` leaves the closure.
    let _ = quietly(scenario);
    tally::take_record();
    CALL.take()
        .and_then(|call| call.reduced_run)
        .context("the closure did not finish the reduced run")
}

/// Returns whether the current thread is inside [`replay`].
pub(super) fn is_probing() -> bool {
    CALL.with_borrow(|call| call.as_ref().is_some_and(|call| call.is_probe))
}

/// Simulates a run that may be part of a closure. `simulate` receives the reduction for this run, if there is one.
pub(super) fn intercept(simulate: impl FnOnce(Option<Reduction>) -> Run) -> Run {
    let reduction = CALL.with_borrow_mut(|call| {
        let call = call.as_mut()?;
        let is_reduced = call.runs_started == call.reduction.run;
        call.runs_started += 1;
        is_reduced.then(|| call.reduction.clone())
    });
    if reduction.is_none() || !is_probing() {
        return simulate(reduction);
    }
    let reduced_run = Some(simulate(reduction));
    CALL.set(Some(Call {
        reduced_run,
        ..Call::default()
    }));
    resume_unwind(Box::new(()))
}

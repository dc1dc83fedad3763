//! Lets the shrinker, which searches for a smaller version of a failing run, replay a run that a test builds inside a
//! closure.
//!
//! The shrinker calls a function that takes a [`Reduction`] as its argument and returns the reduced run, which is the
//! run without the parts that the reduction removes. The closures that tests pass to [`for_seeds`](super::for_seeds)
//! and [`shrink`](super::shrink()) build their own runs and have no such parameter, and adding one would break every
//! existing test. This module therefore hands the reduction to their runs through a thread-local. Code that builds the
//! run itself, such as `eddy test --shrink`, does not use this module.

use std::cell::RefCell;
use std::panic::resume_unwind;

use anyhow::{Context, Result};

use super::{Reduction, Run, tally};
use crate::panics::catch_panic_quietly;

/// A call of a closure, one of whose runs is to be reduced.
#[derive(Default)]
struct Call {
    reduction: Reduction,
    /// The number of runs that the closure has started.
    runs_started: u64,
    /// Whether the call is a *probe*. A probe leaves the closure as soon as the reduced run has finished, so the
    /// closure's assertions are skipped.
    is_probe: bool,
    /// The reduced run, once a probe has finished it.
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
    let _ = catch_panic_quietly(scenario);
    tally::take_record();
    CALL.take()
        .and_then(|call| call.reduced_run)
        .context("the closure did not finish the reduced run")
}

/// Returns whether the current thread is inside [`replay`].
pub(super) fn is_probing() -> bool {
    CALL.with_borrow(|call| call.as_ref().is_some_and(|call| call.is_probe))
}

/// Calls `simulate` with the reduction for this run, or with `None` if no reduction applies. If this is the reduced run
/// of a probe, saves the run and unwinds to [`replay`] instead of returning.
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

//! Lets the shrinker replay a run that a test builds inside a closure. The *shrinker* searches for a smaller version of
//! a failing run.
//!
//! A [`Reduction`] describes which parts of a run to remove. What remains is the *reduced run*. The shrinker needs a
//! function that takes a reduction and returns the reduced run. However, tests pass closures to
//! [`for_seeds`](super::for_seeds) and [`shrink`](super::shrink()), and those closures take no reduction. Adding a
//! parameter would break every existing test. This module therefore stores the reduction in a thread-local, where the
//! simulation finds it.
//!
//! The command `eddy test --shrink` and similar callers apply reductions directly, so they do not need this module.

use std::cell::RefCell;
use std::panic::resume_unwind;

use anyhow::{Context, Result};

use super::{Reduction, Run, tally};
use crate::tools::panics::catch_panic_quietly;

/// A function that applies a reduction to a deterministic run, and executes the reduced run.
pub(crate) type Replay<'a> = &'a dyn Fn(&Reduction) -> Result<Run>;

/// The state of a single call to a test's closure. The closure may start several runs, and `reduction.run` is the index
/// of the run to reduce.
#[derive(Default)]
struct Call {
    reduction: Reduction,
    /// The number of runs that the closure has started.
    runs_started: u64,
    /// Whether the call is a *probe*. A probe aborts the closure as soon as the reduced run has finished, so the
    /// closure's assertions are skipped.
    is_probe: bool,
    /// The finished reduced run. Only a probe sets this field.
    reduced_run: Option<Run>,
}

thread_local! {
    static CALL: RefCell<Option<Call>> = const { RefCell::new(None) };
}

/// Calls the closure `scenario`, and applies `reduction` to one of the runs that the closure starts. The closure must
/// not panic.
pub(super) fn with_reduction<T>(reduction: Reduction, scenario: impl FnOnce() -> T) -> T {
    CALL.set(Some(Call {
        reduction,
        ..Call::default()
    }));
    let result = scenario();
    CALL.take();
    result
}

/// Calls the closure `scenario`, and aborts the closure as soon as the reduced run has finished. Returns that run.
///
/// # Errors
///
/// Returns an error if the closure never starts the reduced run, or if the workload cannot run with the reduction.
pub(super) fn replay(scenario: &dyn Fn(), reduction: &Reduction) -> Result<Run> {
    CALL.set(Some(Call {
        reduction: reduction.clone(),
        is_probe: true,
        ..Call::default()
    }));
    // `intercept` aborts the closure by unwinding, so a panic is expected here.
    let _ = catch_panic_quietly(scenario);
    // Discard the statistics that were recorded during the closure's runs.
    tally::take_seed_record();
    CALL.take()
        .and_then(|call| call.reduced_run)
        .context("the closure did not finish the reduced run")
}

/// Returns whether the current thread is inside [`replay`].
pub(super) fn is_replaying_to_shrink() -> bool {
    CALL.with_borrow(|call| call.as_ref().is_some_and(|call| call.is_probe))
}

/// Starts a run by calling `simulate`. The argument to `simulate` is the reduction if this is the run to reduce, and
/// `None` otherwise.
///
/// During a probe, this function does not return the reduced run. Instead, it saves the run and unwinds to [`replay`].
pub(super) fn intercept(simulate: impl FnOnce(Option<Reduction>) -> Run) -> Run {
    let reduction = CALL.with_borrow_mut(|call| {
        let call = call.as_mut()?;
        let is_run_to_reduce = call.runs_started == call.reduction.run;
        call.runs_started += 1;
        is_run_to_reduce.then(|| call.reduction.clone())
    });
    if reduction.is_none() || !is_replaying_to_shrink() {
        return simulate(reduction);
    }
    let reduced_run = Some(simulate(reduction));
    CALL.set(Some(Call {
        reduced_run,
        ..Call::default()
    }));
    resume_unwind(Box::new(()))
}

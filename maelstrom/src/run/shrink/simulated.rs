//! Shrinks a simulated run, which means searching for a smaller run that fails in the same way. Each smaller run is
//! described by a [`Reduction`], which lists the parts of the original run to keep.
//!
//! Anomalies, crashes, violations of `--availability total` and warnings that prove a bug, such as a stuck cluster, can
//! be shrunk. A low share of successful operations cannot. The requests of the recovery check stay, and do not count as
//! operations.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::{Error, Result};
use eddy_harness::progress;

use super::print_progress;
use crate::exit::usage_error;
use crate::run::console::print;
use crate::run::perform_run;
use crate::seed::Seed;
use crate::simulation::{Kept, Reduction, Run, Shrunk, shrink_budget, shrink_replays};
use crate::spec::{Reporting, RunPlan, TestSpec, Verbosity, command_line, with_flag};
use eddy_harness::host::{Interrupted, Interrupts};
use eddy_harness::text::counted;
use eddy_harness::trace::fault_intervals;

/// Shrinks the failing run that `seed` produces, then stores and prints the smallest run found. Returns `false` if the
/// search found no smaller run or was interrupted.
///
/// # Errors
///
/// Returns the same errors as [`find_smallest_run`].
pub fn shrink_simulated(spec: &TestSpec, seed: Seed, reporting: &Reporting) -> Result<bool> {
    let Some(reduction) = find_smallest_run(spec, seed, reporting)? else {
        return Ok(false);
    };
    store_and_print(&spec.reduced(&reduction), seed, reporting);
    Ok(true)
}

/// Performs a shrunk run, and prints its summary.
pub fn store_and_print(smallest: &TestSpec, seed: Seed, reporting: &Reporting) {
    match perform_run(smallest, seed, Verbosity::Quiet) {
        Ok(finished) => finished.print(reporting.output()),
        // An error is expected here if the original failure was a node crash.
        Err(failure) => print(&format!("{failure:#}")),
    }
}

/// Shrinks the failing run that `seed` produces, and prints how far that succeeded. Returns `None` if the search found
/// no smaller run or was interrupted.
///
/// # Errors
///
/// Returns an error if the program cannot be simulated, or if the environment variable `EDDY_SHRINK` is not a number.
/// That variable sets the search's budget.
pub fn find_smallest_run(
    spec: &TestSpec,
    seed: Seed,
    reporting: &Reporting,
) -> Result<Option<Reduction>> {
    let _interrupts = Interrupts::watch()?;
    let cancellation = &spec.session.cancellation;
    if cancellation.check().is_err() {
        return Ok(None);
    }
    let replay_budget = shrink_budget().map_err(usage_error)?;
    if replay_budget == 0 {
        print("\nNOT SHRUNK: EDDY_SHRINK is 0.");
        return Ok(None);
    }
    let start_time = Instant::now();
    let time_limit = reporting.shrink_for.map(Duration::from_secs);
    let has_timed_out = Cell::new(false);
    let original_size = Cell::new(None);
    // The check takes time, so the trials skip it if the history alone shows the failure.
    let needs_recovery_check = Cell::new(true);
    if !reporting.quiet {
        print_progress(&format!("replaying seed {seed} with parts left out"));
    }
    let spinner = progress::counter("runs", reporting.quiet);
    let initial = initial_reduction(spec);
    let shrunk = shrink_replays(replay_budget, initial.clone(), &|reduction| {
        // The first replay is exempt from the time limit, because it is needed to measure the size of the original run.
        if original_size.get().is_some()
            && time_limit.is_some_and(|limit| start_time.elapsed() > limit)
        {
            has_timed_out.set(true);
            return Err(Interrupted.into());
        }
        let reduced = spec.reduced(reduction);
        let plan = RunPlan::new(&reduced, seed).map_err(Error::msg)?;
        let run = plan.simulate(if needs_recovery_check.get() {
            plan.runner_plan()
        } else {
            plan.replay_plan()
        })?;
        if original_size.get().is_none() {
            needs_recovery_check
                .set(run.failure().is_none() && !run.results().has_workload_anomaly());
        }
        let size = Size::of(&run);
        original_size.set(original_size.get().or(Some(size)));
        spinner.set_message(format!("the last with {size}"));
        spinner.inc(1);
        Ok(run)
    });
    drop(spinner);

    let is_canceled = cancellation.check().is_err();
    let (Some(Shrunk { reduction, trials }), Some(original_size)) = (shrunk, original_size.get())
    else {
        print(if is_canceled {
            "\nNOT SHRUNK: the search was interrupted."
        } else {
            "\nNOT SHRUNK: only a run with an anomaly, a crash, a warning that proves a bug or a violation of total \
             availability can be shrunk. This run failed for another reason, such as a low share of successful operations, \
             or its replay differs, as it may after an edit."
        });
        return Ok(None);
    };
    let run_count = counted(trials as usize, "run");
    let smallest = spec.reduced(&reduction);
    if is_canceled {
        let command = with_flag(&command_line(&smallest, seed), "--vary");
        print(&format!(
            "\nThe search was interrupted after {run_count}. The smallest failing run so far:\nreplay: {command}"
        ));
        return Ok(None);
    }
    let timeout_note = if has_timed_out.get() {
        " --shrink-for ended the search early, so another search may find a smaller run."
    } else {
        ""
    };
    if reduction == initial {
        print(&format!(
            "\nNOT SHRUNK: no smaller run of seed {seed} failed in the same way, in {run_count}.{timeout_note}"
        ));
        return Ok(None);
    }
    let size = Size::of(&smallest.simulate(seed)?);
    print(&format!(
        "\nSHRUNK in {run_count}, from {original_size} to {size}.{timeout_note}"
    ));
    Ok(Some(reduction))
}

/// Returns the search's starting point. A test may have *commands*, which are requests or faults that the user
/// scheduled for fixed times. The returned reduction lists these commands explicitly, so that the search can remove
/// them one by one.
fn initial_reduction(spec: &TestSpec) -> Reduction {
    // `config.shrunk` is set if the user is replaying the result of an earlier search.
    let mut initial = spec.config.shrunk.clone().unwrap_or_default();
    if let (Kept::All, Some(commands)) = (&initial.commands, &spec.commands) {
        initial.commands = Kept::Only((0..commands.len() as u64).collect());
    }
    initial
}

/// The size of a run.
#[derive(Clone, Copy)]
struct Size {
    nodes: usize,
    operations: usize,
    /// The outages count as one fault.
    faults: usize,
}

impl Size {
    fn of(run: &Run) -> Size {
        Size {
            nodes: run.settings().nodes.len(),
            operations: run.operations(),
            faults: fault_intervals(run.history()).len() + usize::from(run.has_outage()),
        }
    }
}

impl std::fmt::Display for Size {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} and {} on {}",
            counted(self.operations, "operation"),
            counted(self.faults, "fault"),
            counted(self.nodes, "node")
        )
    }
}

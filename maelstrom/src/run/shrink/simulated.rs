//! Shrinks a simulated run, which means searching for a smaller run that fails in the same way. Each smaller run is
//! described by a [`Reduction`], which lists the parts of the original run to keep.
//!
//! Anomalies, crashes, violations of `--availability total` and warnings that prove a bug, such as a stuck cluster, can
//! be shrunk. A low share of successful operations cannot. The requests of the recovery check stay, and do not count as
//! operations.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::{Error, Result};
use eddy_harness::tools::progress;

use super::print_progress;
use crate::exit::usage_error;
use crate::run::console::print_fitted;
use crate::run::{perform_run, print_run};
use crate::seed::Seed;
use crate::simulation::{Kept, Reduction, Run, Shrunk, shrink_budget, shrink_replays};
use crate::spec::{Reporting, RunPlan, TestSpec, Verbosity, command_line, with_flag};
use eddy_harness::cluster::host::{Interrupted, Interrupts};
use eddy_harness::cluster::trace::fault_intervals;
use eddy_harness::tools::text::counted;

/// Shrinks the failing run that `seed` produces, then stores and prints the smallest run found. Returns `false` if the
/// search found no smaller run or was interrupted.
///
/// # Errors
///
/// Returns the same errors as [`find_smallest_run`].
pub(crate) fn shrink_simulated(spec: &TestSpec, seed: Seed, reporting: &Reporting) -> Result<bool> {
    let Some(reduction) = find_smallest_run(spec, seed, reporting)? else {
        return Ok(false);
    };
    let run = perform_run(&spec.reduced(&reduction), seed, Verbosity::Quiet)?;
    print_run(&run, reporting.output());
    Ok(true)
}

/// Shrinks the failing run that `seed` produces, and prints how far that succeeded. Returns `None` if the search found
/// no smaller run or was interrupted.
///
/// # Errors
///
/// Returns an error if the program cannot be simulated, or if the environment variable `EDDY_SHRINK` is not a number.
/// That variable sets the search's budget.
pub(crate) fn find_smallest_run(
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
        print_fitted("\nNOT SHRUNK: EDDY_SHRINK is 0.");
        return Ok(None);
    }
    let replayer = Replayer::new(spec, seed, reporting.shrink_for.map(Duration::from_secs));
    if !reporting.quiet {
        print_progress(&format!("replaying seed {seed} with parts left out"));
    }
    let spinner = progress::counter("runs", reporting.quiet);
    let initial = initial_reduction(spec);
    let shrunk = shrink_replays(replay_budget, initial.clone(), &|reduction| {
        let run = replayer.replay(reduction)?;
        spinner.set_message(format!("the last with {}", Size::of(&run)));
        spinner.inc(1);
        Ok(run)
    });
    drop(spinner);

    let is_canceled = cancellation.check().is_err();
    let (Some(Shrunk { reduction, trials }), Some(original)) = (shrunk, replayer.original.get())
    else {
        print_fitted(if is_canceled {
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
        print_fitted(&format!(
            "\nThe search was interrupted after {run_count}. The smallest failing run so far:\nreplay: {command}"
        ));
        return Ok(None);
    }
    let timeout_note = if replayer.has_timed_out.get() {
        " --shrink-for ended the search early, so another search may find a smaller run."
    } else {
        ""
    };
    if reduction == initial {
        print_fitted(&format!(
            "\nNOT SHRUNK: no smaller run of seed {seed} failed in the same way, in {run_count}.{timeout_note}"
        ));
        return Ok(None);
    }
    let size = Size::of(&smallest.simulate(seed)?);
    print_fitted(&format!(
        "\nSHRUNK in {run_count}, from {} to {size}.{timeout_note}",
        original.size
    ));
    Ok(Some(reduction))
}

/// Performs the replays of one search.
struct Replayer<'a> {
    spec: &'a TestSpec,
    seed: Seed,
    start_time: Instant,
    time_limit: Option<Duration>,
    /// This is `None` until the first replay, which repeats the original run, has ended.
    original: Cell<Option<OriginalRun>>,
    has_timed_out: Cell<bool>,
}

/// What the search needs to know about the run that it shrinks.
#[derive(Clone, Copy)]
struct OriginalRun {
    size: Size,
    /// The check takes time, so later replays skip it if the history alone shows the failure.
    needs_recovery_check: bool,
}

impl<'a> Replayer<'a> {
    fn new(spec: &'a TestSpec, seed: Seed, time_limit: Option<Duration>) -> Replayer<'a> {
        Replayer {
            spec,
            seed,
            start_time: Instant::now(),
            time_limit,
            original: Cell::new(None),
            has_timed_out: Cell::new(false),
        }
    }

    /// Simulates the parts of the run that `reduction` keeps. Fails with [`Interrupted`] once the
    /// time limit has passed.
    fn replay(&self, reduction: &Reduction) -> Result<Run> {
        let Some(original) = self.original.get() else {
            return self.replay_original(reduction);
        };
        if self
            .time_limit
            .is_some_and(|limit| self.start_time.elapsed() > limit)
        {
            self.has_timed_out.set(true);
            return Err(Interrupted.into());
        }
        let reduced = self.spec.reduced(reduction);
        let plan = RunPlan::new(&reduced, self.seed).map_err(Error::msg)?;
        if original.needs_recovery_check {
            plan.simulate(plan.runner_plan())
        } else {
            plan.simulate(plan.replay_plan())
        }
    }

    /// Performs the first replay. It is exempt from the time limit, because the report needs the
    /// size of the original run.
    fn replay_original(&self, reduction: &Reduction) -> Result<Run> {
        let run = self.spec.reduced(reduction).simulate(self.seed)?;
        self.original.set(Some(OriginalRun {
            needs_recovery_check: run.failure().is_none() && !run.results().has_workload_anomaly(),
            size: Size::of(&run),
        }));
        Ok(run)
    }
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

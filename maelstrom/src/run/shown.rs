//! Executes one run of `eddy test -w WORKLOAD`, and prints its log and summary to the console.

use anyhow::Result;
use eddy_harness::stderr::eprint_line;

use super::changed_program::find_failing_variation;
use super::console::print;
use super::{
    CheckedRun, Crashed, FinishedRun, explain_simulation_only_failure, housekeeping,
    result_from_error, run_and_check, shrink,
};
use crate::Workbench;
use crate::check::Verdict;
use crate::results::RunResult;
use crate::seed::Seed;
use crate::spec::{Reporting, TestSpec};

/// Executes a run, stores its files and prints its results. If the user interrupts the run, the results are still
/// printed, but without a verdict.
///
/// # Errors
///
/// Returns the same errors as [`run_and_check`], with one exception: if a node crashes, this function returns a
/// [`RunResult`] that is marked as aborted.
pub fn run_and_print(
    spec: &TestSpec,
    seed: Seed,
    reporting: &Reporting,
    workbench: &Workbench,
) -> Result<RunResult> {
    // If this seed failed with an earlier build of the program, it may now pass by luck. To detect that, try
    // *variations* of the run, which have the same requests and faults but give the nodes different random numbers. If
    // a variation fails, run it in place of the original.
    let variation = find_failing_variation(spec, seed, reporting.jobs)?
        .map(|reduction| spec.reduced(&reduction));
    spec.monitor.restart();
    let spec = variation.as_ref().unwrap_or(spec);
    let checked_run =
        match run_and_check(spec, seed, reporting.verbosity(), reporting.output(), None) {
            Err(crash) if crash.is::<Crashed>() => {
                eprint_line(format_args!("eddy: {crash:#}"));
                let result = result_from_error(spec, seed, &crash);
                warn_if_simulator_is_at_fault(spec, seed, &result);
                if reporting.shrink && spec.config.is_simulated() {
                    shrink::shrink_simulated(spec, seed, reporting)?;
                }
                return Ok(result);
            }
            checked_run => checked_run?,
        };
    warn_if_simulator_is_at_fault(spec, seed, &checked_run.finished_run().to_result());
    // Print any warning about disk usage now, because the verdict must be the last line of output.
    housekeeping::warn_if_store_is_large();
    let finished = finish_run(spec, seed, checked_run, reporting, workbench)?;
    let mut result = finished.to_result();
    if let Some(warnings) = &result.denied_warnings {
        eprint_line(format_args!(
            "eddy: the run is valid, but --deny-warnings fails it:\n{warnings}"
        ));
    }
    if finished.is_interrupted {
        result.metrics = None;
    }
    Ok(result)
}

/// Prints a warning if a crash or stall occurs only in simulation, and not in real time.
fn warn_if_simulator_is_at_fault(spec: &TestSpec, seed: Seed, result: &RunResult) {
    if spec.config.is_simulated()
        && let Some(caveat) = explain_simulation_only_failure(spec, seed, result)
    {
        eprint_line(format_args!(
            "INCONCLUSIVE: {caveat} Run the test without --simulate and --seeds."
        ));
    }
}

/// Writes the files of a run and prints its results. If the run failed and `--shrink` is set, this function first
/// searches for a smaller run that also fails. If the search succeeds, the smaller run's results are printed instead.
fn finish_run(
    spec: &TestSpec,
    seed: Seed,
    checked_run: CheckedRun,
    reporting: &Reporting,
    workbench: &Workbench,
) -> Result<FinishedRun> {
    let output = reporting.output();
    let run = checked_run.finished_run();
    let is_invalid = run.results.verdict() == Verdict::Invalid;
    let has_bug = run.to_result().bug_warning().is_some();
    let can_shrink = is_invalid || has_bug && spec.config.is_simulated();
    if !(reporting.shrink && can_shrink) || spec.session.cancellation.check().is_err() {
        return Ok(checked_run.print_and_write_files(output));
    }
    let finished = checked_run.write_files();
    let directory = finished.directory.display();
    let problem = if is_invalid {
        "is invalid"
    } else {
        "shows a bug"
    };
    print(&format!("The run {problem}. Its files are in {directory}"));
    if !spec.config.is_simulated() {
        let smallest =
            shrink::shrink_real_time(spec, seed, &finished, reporting.shrink_for, workbench);
        smallest.as_ref().unwrap_or(&finished).print(output);
    } else if !shrink::shrink_simulated(spec, seed, reporting)? {
        // `shrink_simulated` found no smaller run to print, so print the original run.
        finished.print(output);
    }
    Ok(finished)
}

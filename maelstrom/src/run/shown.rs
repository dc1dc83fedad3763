//! Executes one run of `eddy test -w WORKLOAD`, and prints its log and summary to the console.

use anyhow::Result;
use eddy_harness::tools::stderr::eprint_line;

use super::changed_program::find_failing_variation;
use super::console::print_fitted;
use super::{explain_simulation_only_failure, housekeeping, print_run, run_and_check, shrink};
use crate::Workbench;
use crate::check::Verdict;
use crate::results::{Harness, RunResult};
use crate::seed::Seed;
use crate::simulation::Run;
use crate::spec::{Output, Reporting, TestSpec};

/// Executes a run, stores its files and prints its results. If the user interrupts the run, the results are still
/// printed, but without a verdict.
///
/// # Errors
///
/// Returns the same errors as [`run_and_check`].
pub(crate) fn run_and_print(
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
    let output = reporting.output();
    let mut will_shrink = false;
    let mut printed_error_count = None;
    let on_verdict = |run: &Run| {
        if run.abort_cause().is_some() {
            return;
        }
        let result = RunResult::of(run);
        warn_if_simulator_is_at_fault(spec, seed, &result);
        // Print any notes on files now, because the verdict must be the last line of output.
        if let Ok(program) = spec.program() {
            program.note_shared_files(&result, Harness::Eddy);
        }
        housekeeping::warn_if_store_is_large();
        will_shrink = reporting.shrink && can_shrink(spec, &result);
        // The report of a large run takes a while to write. Only the other formats wait, because they include its status.
        if output == Output::Summary && !will_shrink {
            print_run(run, output);
            spec.monitor.status().unfinished = None;
            printed_error_count = Some(run.problems.len());
        }
    };
    let run = run_and_check(spec, seed, reporting.verbosity(), output, None, on_verdict)?;
    let result = RunResult::of(&run);
    if let Some(count) = printed_error_count {
        for problem in &run.problems[count..] {
            print_fitted(&format!("warning: {problem}"));
        }
    } else if will_shrink {
        shrink_and_print(spec, seed, &run, reporting, workbench)?;
    } else {
        print_run(&run, output);
    }
    if result.abort_cause().is_some() {
        warn_if_simulator_is_at_fault(spec, seed, &result);
        if reporting.shrink && spec.config.is_simulated() {
            shrink::shrink_simulated(spec, seed, reporting)?;
        }
    }
    if let Some(warnings) = result.denied_warnings() {
        eprint_line(format_args!(
            "eddy: the run is valid, but --deny-warnings fails it:\n{warnings}"
        ));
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

fn can_shrink(spec: &TestSpec, run: &RunResult) -> bool {
    let has_failed = run.verdict() == Some(Verdict::Invalid)
        || (spec.config.is_simulated() && run.bug_warning().is_some());
    has_failed && !run.ending().blames_harness() && spec.session.cancellation.check().is_ok()
}

/// Searches for a smaller run that also fails, and prints its results. If there is none, prints those of `finished`.
fn shrink_and_print(
    spec: &TestSpec,
    seed: Seed,
    finished: &Run,
    reporting: &Reporting,
    workbench: &Workbench,
) -> Result<()> {
    let output = reporting.output();
    let directory = finished.directory().unwrap_or("".as_ref()).display();
    let problem = if finished.results().verdict() == Verdict::Invalid {
        "is invalid"
    } else {
        "shows a bug"
    };
    print_fitted(&format!("The run {problem}. Its files are in {directory}"));
    if !spec.config.is_simulated() {
        let smallest =
            shrink::shrink_real_time(spec, seed, finished, reporting.shrink_for, workbench);
        print_run(smallest.as_ref().unwrap_or(finished), output);
    } else if !shrink::shrink_simulated(spec, seed, reporting)? {
        print_run(finished, output);
    }
    Ok(())
}

//! Performs runs and converts each of them to a [`RunResult`]. A run is either kept in memory or written to the
//! *store*, which is Eddy's output directory.

use std::path::{Path, PathBuf};
use std::slice;
use std::sync::Arc;

use anyhow::{Error, Result};
use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::cluster::host::Interrupted;
use eddy_harness::tools::stderr::eprint_line;
use eddy_inspect::traffic::{PathHints, Traffic};
use eddy_supervised_host::CannotSimulate;

use super::replay::{find_replay_difference, replay_differs_warning};
use super::summary::file_problems;
use super::{housekeeping, perform_run};
use crate::check::AbortCause;
use crate::report;
use crate::results::{Assessment, Origin, RunResult};
use crate::seed::Seed;
use crate::simulation::Run;
use crate::spec::{RunPlan, SuiteTag, TestSpec, Verbosity, command_line};

/// Performs a run and writes it to the store.
///
/// # Errors
///
/// Returns the same errors as [`perform_run`], or [`Interrupted`] if the user ended the run before it showed a bug. The
/// caller can convert an error to a `RunResult` with [`result_from_error`].
pub(crate) fn run_and_store(spec: &TestSpec, seed: Seed) -> Result<RunResult> {
    let run = perform_run(spec, seed, Verbosity::Quiet)?;
    if let Some(directory) = run.directory() {
        for problem in file_problems(&run) {
            eprint_line(format_args!("{}: {problem}", directory.display()));
        }
    }
    result_in_test(&run, spec)
}

/// Performs and explains a run without writing it to the store.
///
/// # Errors
///
/// Returns an error if the run cannot begin or is [`Discarded`](super::Discarded).
pub(crate) fn perform_in_memory(spec: &TestSpec, seed: Seed) -> Result<Run> {
    let plan = RunPlan::new(spec, seed).map_err(Error::msg)?;
    let mut run = plan.run_in_memory(plan.runner_plan(), spec.config.is_simulated())?;
    // Nobody waits for the explanation of an interrupted run that does not count.
    if !run.is_interrupted() || RunResult::of(&run).ending().holds_for_partial_history() {
        run.explain(None);
    }
    Ok(run)
}

/// Returns the result of a run that is not written to the store.
///
/// # Errors
///
/// Returns the same errors as [`perform_in_memory`] and [`result_in_test`].
pub(crate) fn run_in_memory(spec: &TestSpec, seed: Seed) -> Result<RunResult> {
    result_in_test(&perform_in_memory(spec, seed)?, spec)
}

/// Like [`run_in_memory`], for a run that cannot be replayed for its report. It is stored unless it passes.
///
/// # Errors
///
/// Returns the same errors as [`run_in_memory`].
pub(crate) fn run_and_store_unless_passed(spec: &TestSpec, seed: Seed) -> Result<RunResult> {
    let run = perform_in_memory(spec, seed)?;
    let mut result = result_in_test(&run, spec)?;
    if result.conclusion() != Conclusion::Passed {
        result.origin.directory = store_run(&run);
    }
    Ok(result)
}

/// Simulates a run as [`run_in_memory`] does. If the run fails, this function replays it to check that it is
/// deterministic. A replay that behaves differently adds a warning to the result.
///
/// # Errors
///
/// Returns the same errors as [`run_in_memory`].
pub(crate) fn run_in_memory_with_replay(spec: &TestSpec, seed: Seed) -> Result<RunResult> {
    let run = perform_in_memory(spec, seed)?;
    let mut result = result_in_test(&run, spec)?;
    if result.has_failed() && !run.abort_cause().is_some_and(AbortCause::is_in_harness) {
        spec.monitor.publish(result.clone());
        let plan = RunPlan::new(spec, seed).map_err(Error::msg)?;
        match find_replay_difference(&run, &plan) {
            Ok(Some(difference)) => result.warnings.push(replay_differs_warning(difference)),
            Ok(None) => {}
            Err(error) if error.is::<Interrupted>() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(result)
}

/// Returns the result of a run of `spec`.
///
/// # Errors
///
/// Returns [`Interrupted`] if the user ended the run before it showed a bug.
pub(crate) fn result_in_test(run: &Run, spec: &TestSpec) -> Result<RunResult> {
    let result = RunResult::of(run);
    if run.is_interrupted() && !result.ending().holds_for_partial_history() {
        return Err(Interrupted.into());
    }
    Ok(with_messages_if_assessed(result, spec, run))
}

/// Adds what only the messages show, if the run belongs to a suite: bytes/op, and the traffic behind a missed limit.
/// Other runs, such as those of a swarm, skip this, because it reads every message.
pub(crate) fn with_messages_if_assessed(
    result: RunResult,
    spec: &TestSpec,
    run: &Run,
) -> RunResult {
    if spec.suite_tags.is_empty() || (result.metrics().is_none() && !result.has_flooded()) {
        return result;
    }
    let Some(messages) = run.messages() else {
        return result;
    };
    let mut result = result.with_bytes(&messages);
    let misses_limit = |tag: &SuiteTag| {
        let assessment = Assessment::from_runs(&tag.suite, slice::from_ref(&result));
        matches!(assessment, Assessment::NotSolved(_))
    };
    if result.has_flooded() || (!result.has_bug() && spec.suite_tags.iter().any(misses_limit)) {
        let hints = PathHints::default();
        let traffic = Traffic::of(&messages, run.decoder(), result.counts.operations, &hints);
        result.evidence.traffic = Some(Arc::new(traffic));
    }
    result
}

/// Returns the result of a run that could not begin. The node is to blame if its program cannot be executed. Any other
/// error is attributed to the simulator or the test harness.
pub(crate) fn result_from_error(spec: &TestSpec, seed: Seed, error: &Error) -> RunResult {
    let cause = if spec.program().is_err() {
        AbortCause::Node
    } else if error.is::<CannotSimulate>() {
        AbortCause::Simulator
    } else {
        AbortCause::Harness
    };
    RunResult::of_error(cause, error).with_origin(Origin {
        seed: Some(seed.0),
        replay_command: Some(command_line(spec, seed)),
        ..Origin::default()
    })
}

/// Writes a run that is in memory to the store, and returns the run's directory. Warns if that fails.
pub(crate) fn store_run(run: &Run) -> Option<PathBuf> {
    let record = run.metadata(None);
    let seed = record.seed;
    match run.store(Path::new("store"), record, Some(report::write_pages)) {
        Ok(page) => page
            .parent()
            .inspect(|run| housekeeping::register_run(run))
            .map(Path::to_owned),
        Err(error) => {
            eprint_line(format_args!(
                "warning: seed {seed} has no report. {error:#}"
            ));
            None
        }
    }
}

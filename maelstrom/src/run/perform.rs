//! Runs one test of a node program, in real or virtual time, and checks the result. Writes the run's files to the
//! *store*, the directory that holds all runs.

use std::fmt;
use std::path::PathBuf;

use anyhow::{Context, Result};
use eddy_bench::store::warnings_for_failed_writes;

use super::recorder::{Recorder, SCHEDULE_FILE};
use super::replay::verify_stored_replay;
use super::{CheckedRun, FinishedRun, housekeeping, unchecked};
use crate::check::{self, Results, Verdict};
use crate::live::Live;
use crate::report::{self, RunDirectory, RunRecord, RunSummary};
use crate::results::{Metrics, format_against_limits};
use crate::seed::Seed;
use crate::spec::{Output, RunPlan, TestSpec, Verbosity, build_record, is_fatal_to_all_runs};
use crate::steering::InteractiveSteering;
use eddy_bench::host::{Interrupted, Interrupts};
use eddy_bench::phases::{self, Outcome, Plan, RecordedPrefix};
use eddy_supervised_host::SupervisedHost;

/// Connects a run in progress to the browsers in which users watch and control it.
pub struct LiveSession<'a> {
    /// The web server that shows the run.
    pub live: &'a Live,
    /// The source of the commands that users send to the cluster, such as faults to inject.
    pub commands: InteractiveSteering,
    /// This is `Some` if the run resumes an earlier run partway through. The tuple holds the events that were recorded
    /// before the resume point, and the shell command for resuming at that point.
    pub prefix: Option<(RecordedPrefix, String)>,
}

/// The error that is returned if a node crashed or did not start.
#[derive(Debug)]
pub struct Crashed {
    /// The cause of the crash.
    pub cause: String,
    /// The shell command that replays the run. Only a simulated run has such a command.
    replay: Option<String>,
    /// The directory of the run.
    pub directory: PathBuf,
}

impl fmt::Display for Crashed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the run aborted. {}", self.cause)?;
        if let Some(command) = &self.replay {
            write!(f, "\nreplay: {command}")?;
        }
        let run_path = self.directory.display();
        write!(
            f,
            "\nThe operations until then are in {run_path}; check them with: eddy analyze {run_path}"
        )
    }
}

impl std::error::Error for Crashed {}

/// Performs one run, checks it, and writes all its files to the store. Combines [`run_and_check`] and
/// [`CheckedRun::write_files`].
///
/// # Errors
///
/// Returns the same errors as [`run_and_check`].
pub fn perform_run(spec: &TestSpec, seed: Seed, verbosity: Verbosity) -> Result<FinishedRun> {
    run_and_check(spec, seed, verbosity, Output::Summary, None).map(CheckedRun::write_files)
}

/// Performs one run and checks it. If `session` is given, users can watch and control the run. When this function
/// returns, the store contains the verdict, the operations and the messages. A failure to write a file does not affect
/// the verdict, and is reported in [`FinishedRun::write_errors`].
///
/// Ctrl-C or SIGTERM ends the run early, and the history so far is still checked. A second signal stops the check too.
/// This process then prints the verdict `unknown` in the format that `output` selects, and exits.
///
/// # Errors
///
/// Returns an error if the node program cannot be run, a node crashes or fails to initialize, or the run's directory
/// cannot be created. The partial data of an aborted run is still stored. The error is [`Interrupted`] if the user
/// interrupted this process before the run began.
pub fn run_and_check(
    spec: &TestSpec,
    seed: Seed,
    verbosity: Verbosity,
    output: Output,
    session: Option<LiveSession<'_>>,
) -> Result<CheckedRun> {
    let interrupts = Interrupts::watch()?;
    if interrupts.arrived() {
        return Err(Interrupted.into());
    }
    let command = spec.config.command()?;
    if spec.config.is_simulated() {
        SupervisedHost::check_available()?;
    }
    let mut directory =
        housekeeping::create_run(spec.workload.name()).context("cannot store the run")?;
    let mut replay_spec = spec.clone();
    if session.is_some() || spec.commands.is_some() && spec.config.schedule.is_none() {
        // This run executes commands, such as fault injections, and records them in a schedule file. A replay needs the
        // same commands, so its command line must pass that file to `--schedule`.
        replay_spec.config.schedule = Some(directory.file(SCHEDULE_FILE));
    }
    let run_plan = RunPlan::new(&replay_spec, seed).map_err(anyhow::Error::msg)?;
    let mut record = build_record(&run_plan, &command);
    if let Some((_, resume_command)) = session.iter().find_map(|session| session.prefix.as_ref()) {
        record.command = Some(resume_command.clone());
    }
    let mut write_errors = warnings_for_failed_writes([directory.begin(&record)]);
    // Install a hook in case the user quits before the run ends. The hook stores the verdict `unknown`, and marks the
    // run as interrupted (the argument `true`).
    unchecked::install_exit_hook(&interrupts, &directory, &record, true, output);
    let reporter = session
        .as_ref()
        .map(|session| session.live.reporter.clone());
    let mut recorder = Recorder::create(&directory, spec, verbosity, reporter);
    recorder.console.info(&record.description);
    let launch_message = format!("launching {}", record.program.join(" "));
    recorder.console.info(&launch_message);
    let outcome = run_cluster(&run_plan, &directory, session, &mut recorder);
    let mut console = recorder.finish(&mut write_errors);
    let mut outcome = outcome.inspect_err(|error| {
        // Ignore a write failure, because the run's error is printed anyway.
        let _ = directory.write_failure(&format!("{error:#}"));
    })?;
    if directory.omits_json_history() {
        let path = directory.path().display();
        write_errors.push(format!(
            "the history is too large to be stored as history.jsonl too; print it with: eddy export history {path}"
        ));
    }
    let failure = outcome.failure.take();
    let is_interrupted = failure
        .as_ref()
        .is_some_and(|error| error.is::<Interrupted>());
    console.info(if is_interrupted {
        "Interrupted; checking the history so far"
    } else {
        "Run complete"
    });
    if let Some(failure) = failure.filter(|_| !is_interrupted) {
        // A failure that would affect every run, such as a full disk, is not the node's fault. Any other failure counts
        // as a crash of a node.
        let has_crashed = !is_fatal_to_all_runs(&failure);
        let is_replayable = has_crashed && spec.config.is_simulated();
        if is_replayable {
            verify_stored_replay(spec, seed, &directory, &mut console);
        }
        write_errors.extend(directory.write_history(&outcome.history));
        for problem in write_errors {
            console.warning(&problem);
        }
        write_aborted_run_files(&directory, &record, &outcome, &failure);
        let failure = if has_crashed {
            anyhow::Error::new(Crashed {
                cause: format!("{failure:#}"),
                replay: record.command.filter(|_| is_replayable),
                directory: directory.path().to_owned(),
            })
        } else {
            failure
        };
        console.log("ERROR", &format!("{failure:#}"));
        let _ = console.finish();
        return Err(failure);
    }
    // The run has ended, so update the exit hook with whether the run was in fact interrupted.
    unchecked::install_exit_hook(&interrupts, &directory, &record, is_interrupted, output);
    if is_interrupted {
        // Store the verdict `unknown` right away. A user who has interrupted the run may also kill this process before
        // the checkers finish.
        unchecked::write_unknown_verdict(&directory, &record, true);
    }
    console.begin_analysis(outcome.history.len());
    let results = check_history(&run_plan, &outcome, is_interrupted);
    if spec.config.is_simulated() && !is_interrupted && results.verdict() != Verdict::Valid {
        outcome
            .warnings
            .extend(verify_stored_replay(spec, seed, &directory, &mut console));
    }
    let finished = FinishedRun {
        results,
        history: outcome.history,
        record,
        warnings: outcome.warnings,
        recovery: outcome.recovery.ok(),
        write_errors,
        directory: directory.path().to_owned(),
        is_interrupted,
        denies_warnings: spec.config.deny_warnings,
        is_report_pending: true,
    };
    let mut checked_run = CheckedRun {
        finished,
        directory,
        journal: outcome.journal,
        messages: None,
        interrupts,
        console,
    };
    if spec.config.is_simulated() {
        checked_run.find_cause_by_replay(&|intervention| {
            let replay = run_plan.replay_plan();
            replay.faults.borrow_mut().intervene(intervention);
            run_plan.simulate(replay).ok()?.into_checked_history()
        });
    }
    checked_run.explain_and_write_results();
    Ok(checked_run)
}

/// Checks the recorded history of a run. If the run's options match those of a Fly.io challenge, also compares the
/// run's metrics with that challenge's limits.
fn check_history(run_plan: &RunPlan<'_>, outcome: &Outcome, is_interrupted: bool) -> Results {
    let history = &outcome.history;
    let net = outcome.net_stats();
    let mut results = check::check(
        history,
        &*run_plan.test.workload,
        &run_plan.settings,
        Some(net),
    );
    if is_interrupted {
        results.interrupt(outcome.ended_at);
    }
    let metrics = Metrics::read(&results.to_edn(), history);
    let official_suites = run_plan.official_suites().iter();
    let comparisons = official_suites.filter_map(|suite| format_against_limits(suite, &metrics));
    results.set_targets(comparisons.collect());
    results
}

/// Runs the nodes and the clients.
fn run_cluster(
    run_plan: &RunPlan<'_>,
    directory: &RunDirectory,
    session: Option<LiveSession<'_>>,
    recorder: &mut Recorder,
) -> Result<Outcome> {
    let config = &run_plan.test.config;
    let log_dir = directory.file("node-logs");
    let mut runner_plan = Plan {
        message_log: recorder.take_message_log(),
        ..run_plan.runner_plan()
    };
    if config.is_simulated() {
        let mut host = run_plan
            .supervised_host(Some(&log_dir))?
            .echo_stderr(config.log_stderr);
        return Ok(phases::run(runner_plan, &mut host, recorder));
    }
    let mut host = run_plan
        .process_host(&log_dir)?
        .echo_stderr(config.log_stderr);
    if let Some(session) = session {
        host = host.watch_states(true);
        let waker = host.waker()?;
        session
            .live
            .attach_run(directory.path(), move || waker.wake());
        runner_plan.prefix = session.prefix.map(|(prefix, _)| prefix);
        runner_plan.steering = Some(Box::new(session.commands));
    }
    Ok(phases::run(runner_plan, &mut host, recorder))
}

/// Writes the failure reason and the report for a run that aborted.
fn write_aborted_run_files(
    directory: &RunDirectory,
    record: &RunRecord,
    outcome: &Outcome,
    failure: &anyhow::Error,
) {
    // Ignore write errors, for example from a full disk. The run's own failure matters more, and it is printed in any
    // case.
    let _ = directory.write_failure(&format!("{failure:#}"));
    let summary = RunSummary {
        journal: Some(&outcome.journal),
        failure: Some(failure),
        warnings: &outcome.warnings,
        ..RunSummary::of(record, &outcome.history)
    };
    let _ = report::write(directory.path(), &summary, None);
}

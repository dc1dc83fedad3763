//! Performs one stored run of a node program, in real or virtual time, from creating its directory to the verdict.

use std::fmt;
use std::path::PathBuf;

use anyhow::{Context, Result};

use super::recorder::{Recorder, SCHEDULE_FILE, note};
use super::replay::note_replay;
use super::{Finished, Judged, housekeeping, unchecked};
use crate::check::{self, Results, Verdict};
use crate::live::Live;
use crate::report::{self, RunDirectory, RunRecord, RunSummary};
use crate::results::{Metrics, beside_limits};
use crate::seed::Seed;
use crate::spec::{Output, RunPlan, TestSpec, Verbosity, ends_all_runs, record};
use crate::steering::Person;
use eddy_bench::host::{self, Interrupted, Interrupts, ProcessHost, SupervisedHost};
use eddy_bench::runner::{self, Observer, Outcome, Plan, RecordedPrefix};

/// The connection between a live run and the users who watch and steer it.
pub struct Audience<'a> {
    /// The server that shows the run.
    pub live: &'a Live,
    /// The source of the users' commands.
    pub commands: Person,
    /// If this run continues from a point in an earlier run: the recorded prefix, and the command that continues from
    /// that point again.
    pub prefix: Option<(RecordedPrefix, String)>,
}

/// The error of a run in which a node crashed or did not start.
#[derive(Debug)]
pub struct Crashed {
    /// The cause of the crash.
    pub cause: String,
    /// The command that replays the run, if it was simulated.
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
        let place = self.directory.display();
        write!(
            f,
            "\nThe operations until then are in {place}; check them with: eddy analyze {place}"
        )
    }
}

impl std::error::Error for Crashed {}

/// Performs one run, checks it, and writes all its files to the store. Combines [`judge_run`] and
/// [`Judged::write_files`].
///
/// # Errors
///
/// Returns the same errors as [`judge_run`].
pub fn perform(spec: &TestSpec, seed: Seed, verbosity: Verbosity) -> Result<Finished> {
    judge_run(spec, seed, verbosity, Output::Summary, None).map(Judged::write_files)
}

/// Performs one run, optionally with live viewers, and checks it. On return, the store has the verdict, the operations
/// and the messages. A failure to write a file does not affect the verdict; see [`Finished::unwritten`].
///
/// Ctrl-C and SIGTERM end the run, and the history so far is checked. The first signal does not stop the analysis. A
/// second signal ends this process and prints an unknown verdict in the `output` format.
///
/// # Errors
///
/// Returns an error if the node program cannot be run, a node crashes or fails to initialize, or the run's directory
/// cannot be created. The partial data of an aborted run is still stored. The error is [`Interrupted`] if the user
/// interrupted this process before the run began.
pub fn judge_run(
    spec: &TestSpec,
    seed: Seed,
    verbosity: Verbosity,
    output: Output,
    audience: Option<Audience<'_>>,
) -> Result<Judged> {
    let interrupts = Interrupts::watch()?;
    if interrupts.arrived() {
        return Err(Interrupted.into());
    }
    let command = host::Command::new(spec.config.program(), spec.config.node_args.clone())?;
    if spec.config.is_simulated() {
        SupervisedHost::check_available()?;
    }
    let mut directory =
        housekeeping::create_run(spec.workload.name()).context("cannot store the run")?;
    let mut repeated = spec.clone();
    if audience.is_some() || spec.commands.is_some() && spec.config.schedule.is_none() {
        // The replay command uses the recorded commands as its schedule.
        repeated.config.schedule = Some(directory.file(SCHEDULE_FILE));
    }
    let run = RunPlan::new(&repeated, seed).map_err(anyhow::Error::msg)?;
    let mut record = record(&run, &command);
    if let Some((_, repeat)) = audience
        .iter()
        .find_map(|audience| audience.prefix.as_ref())
    {
        record.command = Some(repeat.clone());
    }
    let mut unwritten = Vec::new();
    note(&mut unwritten, directory.begin(&record));
    unchecked::prepare(&interrupts, &directory, &record, true, output);
    let reporter = audience
        .as_ref()
        .map(|audience| audience.live.reporter.clone());
    let mut recorder = Recorder::create(&directory, spec, verbosity, reporter, &mut unwritten);
    recorder.console.say(&record.description);
    let launching = format!("launching {}", record.program.join(" "));
    recorder.console.say(&launching);
    let outcome = observe(&run, command, &directory, audience, &mut recorder);
    let mut console = recorder.finish(&mut unwritten);
    let mut outcome = outcome.inspect_err(|error| {
        // Ignore a write failure, because the run's error is printed anyway.
        let _ = directory.write_failure(&format!("{error:#}"));
    })?;
    if directory.omits_json_history() {
        let path = directory.path().display();
        unwritten.push(format!(
            "the history is too large to be stored as history.jsonl too; print it with: eddy export history {path}"
        ));
    }
    let failure = outcome.failure.take();
    let is_interrupted = failure
        .as_ref()
        .is_some_and(|error| error.is::<Interrupted>());
    console.say(match is_interrupted {
        true => "Interrupted; checking the history so far",
        false => "Run complete",
    });
    if let Some(failure) = failure.filter(|_| !is_interrupted) {
        let has_crashed = !ends_all_runs(&failure);
        let is_replayable = has_crashed && spec.config.is_simulated();
        if is_replayable {
            note_replay(spec, seed, &directory, &mut console);
        }
        unwritten.extend(directory.write_history(&outcome.history));
        for problem in unwritten {
            console.warning(&problem);
        }
        write_aborted(&directory, &record, &outcome, &failure);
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
    unchecked::prepare(&interrupts, &directory, &record, is_interrupted, output);
    if is_interrupted {
        // Store an unknown verdict now, because after an interrupt the user may kill the process before the checkers
        // finish.
        unchecked::write(&directory, &record, true);
    }
    console.begin_analysis(outcome.history.len());
    let results = check_history(&run, &outcome, is_interrupted);
    if spec.config.is_simulated() && !is_interrupted && results.verdict() != Verdict::Valid {
        outcome
            .warnings
            .extend(note_replay(spec, seed, &directory, &mut console));
    }
    let finished = Finished {
        results,
        history: outcome.history,
        record,
        warnings: outcome.warnings,
        recovery: outcome.recovery.ok(),
        unwritten,
        directory: directory.path().to_owned(),
        is_interrupted,
        denies_warnings: spec.config.deny_warnings,
        has_pages_to_come: true,
    };
    let mut judged = Judged {
        finished,
        directory,
        journal: outcome.journal,
        messages: None,
        interrupts,
        console,
    };
    if spec.config.is_simulated() {
        judged.test_cause(&|intervention| {
            let replay = run.for_replay();
            replay.faults.borrow_mut().intervene(intervention);
            run.simulate(replay).ok()?.into_checked_history()
        });
    }
    judged.explain();
    Ok(judged)
}

/// Checks the recorded history of a run.
fn check_history(run: &RunPlan<'_>, outcome: &Outcome, is_interrupted: bool) -> Results {
    let history = &outcome.history;
    let net = outcome.journal.to_edn(outcome.operations());
    let mut results = check::check(history, &*run.test.workload, &run.settings, Some(net));
    if is_interrupted {
        results.interrupt(outcome.ended_at);
    }
    let metrics = Metrics::read(&results.to_edn(), history);
    let challenges = run.official().iter();
    let limits = challenges.filter_map(|suite| beside_limits(suite, &metrics));
    results.set_targets(limits.collect());
    results
}

/// Runs the nodes and the clients.
fn observe(
    run: &RunPlan<'_>,
    command: host::Command,
    directory: &RunDirectory,
    audience: Option<Audience<'_>>,
    recorder: &mut Recorder,
) -> Result<Outcome> {
    let config = &run.test.config;
    let (nodes, log_dir) = (&run.settings.nodes, directory.file("node-logs"));
    let mut plan = Plan {
        message_log: recorder.messages.take(),
        log_sent: config.log_net_send,
        log_received: config.log_net_recv,
        ..run.for_runner()
    };
    if config.is_simulated() {
        let mut host = SupervisedHost::new(command, nodes, Some(&log_dir), run.seed_of_nodes())?
            .echo_stderr(config.log_stderr)
            .preempt(run.preempt)
            .limit_messages(run.test.message_limit);
        return Ok(runner::run(plan, &mut host, recorder));
    }
    let mut host = ProcessHost::new(command, nodes, &log_dir)?
        .echo_stderr(config.log_stderr)
        .watch_states(audience.is_some() || run.watches_states_in_real_time());
    if let Some(audience) = audience {
        let waker = host.waker()?;
        audience.live.attach(directory.path(), move || waker.wake());
        plan.prefix = audience.prefix.map(|(prefix, _)| prefix);
        plan.steering = Some(Box::new(audience.commands));
    }
    Ok(runner::run(plan, &mut host, recorder))
}

/// Writes the remaining files of a run that aborted.
fn write_aborted(
    directory: &RunDirectory,
    record: &RunRecord,
    outcome: &Outcome,
    failure: &anyhow::Error,
) {
    // The disk may be full. The failure is what matters, and it is printed in any case.
    let _ = directory.write_failure(&format!("{failure:#}"));
    let summary = RunSummary {
        journal: Some(&outcome.journal),
        failure: Some(failure),
        warnings: &outcome.warnings,
        ..RunSummary::of(record, &outcome.history)
    };
    let _ = report::write(directory.path(), &summary, None);
}

//! One run of a node program, in real or virtual time, from the store's directory to the verdict.

use std::fmt;
use std::path::Path;

use anyhow::Result;

use super::console::Verbosity;
use super::options::TestPlan;
use super::record::record;
use super::recorder::{Recorder, SCHEDULE_FILE, note};
use super::replay::note_replay;
use super::run_plan::{RunPlan, ends_all_runs};
use super::{targets, unjudged};
use crate::check::{self, Results, Verdict};
use crate::live::Live;
use crate::report::{self, RunDirectory, RunRecord, RunSummary};
use crate::seed::Seed;
use crate::steering::Person;
use eddy_bench::host::{self, Interrupted, Interrupts, ProcessHost, SupervisedHost};
use eddy_bench::runner::{self, Observer, Outcome, Past, Plan};

pub use super::finished::{Finished, Judged};

/// Up to this many operations per second, nodes in real time are asked to report their state. Above it, reporting would
/// distort the latencies.
const WATCHED_RATE_MAX: f64 = 20.0;

/// Those who watch and steer a run while it goes on.
pub struct Audience<'a> {
    /// Where they watch.
    pub live: &'a Live,
    /// What they want.
    pub commands: Person,
    /// What happened before, and the command that goes on from there again, if the run goes on from a moment of an
    /// earlier one.
    pub past: Option<(Past, String)>,
}

/// The error of a run in which a node crashed or did not start. The text explains it.
#[derive(Debug)]
pub struct Crashed(String);

impl fmt::Display for Crashed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Crashed {}

/// Performs one run, judges it, and writes everything about it to the store, as [`judge_run`] and
/// [`Judged::write_files`] do.
///
/// # Errors
///
/// Those of [`judge_run`].
pub fn perform(plan: &TestPlan, seed: Seed, verbosity: Verbosity) -> Result<Finished> {
    judge_run(plan, seed, verbosity, None).map(Judged::write_files)
}

/// Performs one run and judges it, before an audience if there is one. The verdict is in the store then, beside the
/// operations and the messages. Files that cannot be written do not cost it; see [`Finished::unwritten`].
///
/// Ctrl-C and SIGTERM end the run, and what it saw is judged. If they come during the analysis, it goes on. A
/// second request ends this process, and leaves an unknown verdict.
///
/// # Errors
///
/// The node program cannot be run, a node crashed or did not initialise, or the run's directory
/// cannot be created. What was observed of a run that broke off is in the store all the same. The error is
/// [`Interrupted`] if the user asked this process to end before the run began.
pub fn judge_run(
    plan: &TestPlan,
    seed: Seed,
    verbosity: Verbosity,
    audience: Option<Audience<'_>>,
) -> Result<Judged> {
    let interrupts = Interrupts::watch()?;
    if interrupts.arrived() {
        return Err(Interrupted.into());
    }
    let command = host::Command::new(plan.options.program(), plan.options.node_args.clone())?;
    if plan.options.is_simulated() {
        SupervisedHost::check_available()?;
    }
    let mut directory = RunDirectory::create(Path::new("store"), plan.workload.name())?;
    let mut repeated = plan.clone();
    if audience.is_some() || plan.commands.is_some() && plan.options.schedule.is_none() {
        // What repeats the run is a test with the commands that were given.
        repeated.options.schedule = Some(directory.file(SCHEDULE_FILE));
    }
    let run = RunPlan::new(&repeated, seed).map_err(anyhow::Error::msg)?;
    let mut record = record(&run, &command);
    if let Some((_, repeat)) = audience.iter().find_map(|audience| audience.past.as_ref()) {
        record.command = Some(repeat.clone());
    }
    let mut unwritten = Vec::new();
    note(&mut unwritten, directory.begin(&record));
    let output = plan.options.output();
    unjudged::prepare(&interrupts, &directory, &record, true, output);
    let reporter = audience
        .as_ref()
        .map(|audience| audience.live.reporter.clone());
    let mut recorder = Recorder::create(&directory, plan, verbosity, reporter, &mut unwritten);
    recorder.console.say(&record.description);
    let launching = format!("launching {}", record.program.join(" "));
    recorder.console.say(&launching);
    let outcome = observe(&run, command, &directory, audience, &mut recorder);
    let mut console = recorder.finish(&mut unwritten);
    let mut outcome = outcome.inspect_err(|error| {
        // The error that follows is printed in any case.
        let _ = directory.write_failure(&format!("{error:#}"));
    })?;
    let failure = outcome.failure.take();
    let is_interrupted = failure
        .as_ref()
        .is_some_and(|error| error.is::<Interrupted>());
    console.say(match is_interrupted {
        true => "Interrupted; the verdict on what was seen follows",
        false => "Run complete",
    });
    if let Some(mut failure) = failure.filter(|_| !is_interrupted) {
        let has_crashed = !ends_all_runs(&failure);
        if has_crashed && plan.options.is_simulated() {
            note_replay(plan, seed, &directory, &mut console);
            let replay = record.command.as_deref().unwrap_or_default();
            failure = anyhow::anyhow!("{failure:#}\nreplay: {replay}");
        }
        unwritten.extend(directory.write_history(&outcome.history));
        for problem in unwritten {
            console.warning(&problem);
        }
        let failure = broke_off(&directory, &record, &outcome, failure);
        console.log("ERROR", &format!("{failure:#}"));
        let _ = console.finish();
        return Err(if has_crashed {
            Crashed(failure.to_string()).into()
        } else {
            failure
        });
    }
    unjudged::prepare(&interrupts, &directory, &record, is_interrupted, output);
    if is_interrupted {
        // Whoever interrupts a run may kill it before it is judged.
        unjudged::write(&directory, &record, true);
    }
    console.begin_analysis(outcome.history.len());
    let results = judge(&run, &outcome, is_interrupted);
    if plan.options.is_simulated() && !is_interrupted && results.verdict() != Verdict::Valid {
        outcome
            .warnings
            .extend(note_replay(plan, seed, &directory, &mut console));
    }
    let finished = Finished {
        results,
        history: outcome.history,
        record,
        warnings: outcome.warnings,
        unwritten,
        directory: directory.path().to_owned(),
        is_interrupted,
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
    if plan.options.is_simulated() {
        judged.test_cause(&|intervention| {
            let replay = run.for_runner();
            replay.faults.borrow_mut().intervene(intervention);
            run.simulate(replay).ok()?.into_checked_history()
        });
    }
    judged.explain();
    Ok(judged)
}

/// Judges what was seen of a run.
fn judge(run: &RunPlan<'_>, outcome: &Outcome, is_interrupted: bool) -> Results {
    let history = &outcome.history;
    let net = outcome.journal.to_edn(outcome.operations());
    let mut results = check::check(history, &*run.test.workload, &run.settings, Some(net));
    if is_interrupted {
        results.interrupt(outcome.ended_at);
    }
    results.set_targets(targets::lines(run.official(), &results, history));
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
    let options = &run.test.options;
    let (nodes, log_dir) = (&run.settings.nodes, directory.file("node-logs"));
    let mut plan = Plan {
        message_log: recorder.messages.take(),
        log_sent: options.log_net_send,
        log_received: options.log_net_recv,
        ..run.for_runner()
    };
    if options.is_simulated() {
        let mut host = SupervisedHost::new(command, nodes, Some(&log_dir), run.seed_of_nodes())?
            .echo_stderr(options.log_stderr);
        return Ok(runner::run(plan, &mut host, recorder));
    }
    let mut host = ProcessHost::new(command, nodes, &log_dir)?
        .echo_stderr(options.log_stderr)
        .watch_states(audience.is_some() || run.settings.rate <= WATCHED_RATE_MAX);
    if let Some(audience) = audience {
        let waker = host.waker()?;
        audience.live.attach(directory.path(), move || waker.wake());
        plan.past = audience.past.map(|(past, _)| past);
        plan.steering = Some(Box::new(audience.commands));
    }
    Ok(runner::run(plan, &mut host, recorder))
}

/// Writes what is left to write of a run that broke off, and returns the error for the user.
fn broke_off(
    directory: &RunDirectory,
    record: &RunRecord,
    outcome: &Outcome,
    failure: anyhow::Error,
) -> anyhow::Error {
    // The disk may be full. The failure is what matters, and it is printed in any case.
    let _ = directory.write_failure(&format!("{failure:#}"));
    let summary = RunSummary {
        journal: Some(&outcome.journal),
        failure: Some(&failure),
        ..RunSummary::of(record, &outcome.history)
    };
    let _ = report::write(directory.path(), &summary, None);
    let place = directory.path().display();
    anyhow::anyhow!(
        "the run broke off. {failure:#}\nWhat was seen until then is in {place}; judge it with: eddy \
         analyze {place}"
    )
}

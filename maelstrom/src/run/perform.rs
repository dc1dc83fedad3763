//! Runs one test of a node program, in real or virtual time, and checks the result. Writes the run's files to the
//! *store*, the directory that holds all runs.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use eddy_harness::analysis::run::PendingRun;
use eddy_harness::cluster::host::{CancelReason, Host, Interrupts};
use eddy_harness::run::phases::{Plan, RecordedPrefix, StormPolicy};
use eddy_harness::run::store::{RunDirectory, RunRecord, warnings_for_failed_writes};
use eddy_harness::tools::stacks::Stacks;
use eddy_supervised_host::SupervisedHost;

use super::console::Console;
use super::execute::{Discarded, Execution};
use super::housekeeping;
use super::recorder::{Recorder, SCHEDULE_FILE};
use super::replay::{explain_with_replays, verify_replay};
use super::timeouts::stacks_at_timeout;
use crate::check::{AbortCause, Verdict};
use crate::live::{Live, LiveSteering};
use crate::report;
use crate::results::{Metrics, RunResult, format_against_limits};
use crate::seed::Seed;
use crate::session::Unfinished;
use crate::simulation::Run;
use crate::spec::{Output, RunPlan, SuiteTag, TestSpec, Verbosity, build_record, own_program_name};

/// After a signal, the explanation and the report of a run with more messages than this are left out. Reading and
/// rendering 100,000 messages takes about half a second, and a node that floods the network can send twenty times that
/// number.
const MAX_MESSAGES_AFTER_INTERRUPT: u64 = 100_000;

/// Connects a run in progress to the browsers in which users watch and control it.
pub(crate) struct LiveSession<'a> {
    /// The web server that shows the run.
    pub live: &'a Live,
    /// The source of the commands that users send to the cluster, such as faults to inject.
    pub commands: LiveSteering,
    /// This is `Some` if the run resumes an earlier run partway through. The tuple holds the events that were recorded
    /// before the resume point, and the shell command for resuming at that point.
    pub prefix: Option<(RecordedPrefix, String)>,
}

/// Calls [`run_and_check`] for a run that nobody watches or controls.
///
/// # Errors
///
/// Returns the same errors as [`run_and_check`].
pub(crate) fn perform_run(spec: &TestSpec, seed: Seed, verbosity: Verbosity) -> Result<Run> {
    run_and_check(spec, seed, verbosity, Output::Summary, None, |_| {})
}

/// Performs one run, checks it, and writes all its files to the store. If `session` is given, users can watch and
/// control the run. `on_verdict` is called once the verdict is stored, before the report is written. A failure to write
/// a file does not affect the verdict, and is reported in the run's `problems`.
///
/// Ctrl-C or SIGTERM ends the run early, and the history so far is still checked. A second signal stops the check too.
/// This process then prints the verdict `unknown` in the format that `output` selects, and exits.
///
/// # Errors
///
/// Returns an error if the run cannot begin, for example because its directory cannot be created. The error is
/// `Interrupted` if the run was canceled before it began, or [`Discarded`]. A run that aborts is returned.
pub(crate) fn run_and_check(
    spec: &TestSpec,
    seed: Seed,
    verbosity: Verbosity,
    output: Output,
    session: Option<LiveSession<'_>>,
    on_verdict: impl FnOnce(&Run),
) -> Result<Run> {
    let interrupts = Interrupts::watch()?;
    spec.session.cancellation.check()?;
    let program = spec.program()?;
    if spec.config.is_simulated() {
        SupervisedHost::check_available()?;
    }
    let mut directory =
        housekeeping::create_run(spec.workload.name()).context("cannot store the run")?;
    let mut replay_spec = spec.clone();
    let lacks_schedule_file = spec.commands.is_some() && spec.config.schedule.is_none();
    if session.is_some() || lacks_schedule_file {
        // This run executes commands, such as fault injections, and records them in a schedule file. A replay needs the
        // same commands, so its command line must pass that file to `--schedule`.
        replay_spec.config.schedule = Some(directory.file(SCHEDULE_FILE));
    }
    let run_plan = RunPlan::new(&replay_spec, seed).map_err(anyhow::Error::msg)?;
    let mut record = build_record(&run_plan, &program);
    if let Some(session) = &session
        && let Some((_, resume_command)) = &session.prefix
    {
        record.command = Some(resume_command.clone());
    }
    let problems = warnings_for_failed_writes([
        directory.begin(&record),
        SuiteTag::store(run_plan.suite_tags(), &directory),
    ]);
    let started = StartedRun {
        spec,
        plan: &run_plan,
        directory,
        record,
        interrupts,
        output,
    };
    let (mut run, mut console) = started.execute(session, verbosity, problems)?;
    started.explain(&mut run, &mut console);
    started.store_verdict(&mut run, &mut console);
    on_verdict(&run);
    started.store_report(&mut run, console);
    Ok(run)
}

/// A run in progress, which holds its directory in the store until all files are written.
struct StartedRun<'a> {
    spec: &'a TestSpec,
    plan: &'a RunPlan<'a>,
    directory: RunDirectory,
    record: RunRecord,
    interrupts: Interrupts,
    output: Output,
}

impl StartedRun<'_> {
    /// Arranges to conclude the run if the user does not wait for it.
    fn prepare_for_exit(&self, is_interrupted: bool) -> Unfinished {
        let unfinished = Unfinished {
            directory: self.directory.path().to_owned(),
            record: self.record.clone(),
            is_interrupted,
        };
        unfinished
            .clone()
            .conclude_on_exit(&self.interrupts, self.output);
        self.spec.monitor.status().unfinished = Some(unfinished.clone());
        unfinished
    }

    /// Runs the nodes and the clients, streams the history and the messages to the store, and checks the history.
    fn execute(
        &self,
        session: Option<LiveSession<'_>>,
        verbosity: Verbosity,
        mut problems: Vec<String>,
    ) -> Result<(Run, Console)> {
        // Until the run ends, a user who quits has interrupted it.
        self.prepare_for_exit(true);
        let directory = &self.directory;
        let reporter = session
            .as_ref()
            .map(|session| session.live.reporter.clone());
        let mut recorder = Recorder::create(directory, self.spec, verbosity, reporter);
        recorder.console.info(&self.record.description);
        let launch_message = format!("launching {}", self.record.program.join(" "));
        recorder.console.info(&launch_message);
        let mut plan = Plan {
            message_log: recorder.take_message_log(),
            ..self.plan.runner_plan()
        };
        let mut host = self
            .create_host(&mut plan, session)
            .inspect_err(|_| self.remove_directory())?;
        let pending = PendingRun::new(&plan, String::new())
            .with_record(self.record.clone())
            .in_directory(directory.path());
        let mut execution = Execution::new(self.plan, &plan);
        let outcome = execution.run(plan, &mut *host, &mut recorder);
        let mut console = recorder.finish(&mut problems);
        problems.extend(warnings_for_failed_writes([
            directory.write_recovery(&outcome.recovery_record)
        ]));

        let unfinished = self.prepare_for_exit(outcome.failure.is_some());
        // The user may quit or kill this process before the checkers finish.
        match (&outcome.failure, outcome.abort_cause) {
            (None, _) => console.info("Run complete"),
            (Some(error), _) if error.is::<Discarded>() => {}
            (Some(_), None) => {
                console.info("Interrupted; checking the history so far");
                unfinished.store();
            }
            (Some(_), Some(cause)) if cause.is_in_harness() || host.has_started_copy() => {}
            (Some(error), Some(_)) => {
                // The results are written again, and a write error is reported then.
                let _ = directory.write_failure(&format!("{error:#}"));
            }
        }
        console.begin_analysis(outcome.history.len());
        let mut run = execution.check(pending, outcome, &*host).inspect_err(|_| {
            let unfinished = self.prepare_for_exit(true);
            self.interrupts.run_uninterrupted(|| unfinished.store());
        })?;
        run.problems = problems;
        run.expect_report(directory);
        self.compare_with_limits(&mut run);
        self.spec.monitor.begin("reading the stacks");
        run.ask_for_stacks(&mut *host);
        self.store_stacks(&mut run);
        Ok((run, console))
    }

    /// Creates the host of the nodes. A live `session` also changes `plan`.
    fn create_host(
        &self,
        plan: &mut Plan,
        session: Option<LiveSession<'_>>,
    ) -> Result<Box<dyn Host>> {
        let config = &self.spec.config;
        let log_dir = self.directory.file("node-logs");
        if config.is_simulated() {
            let host = self.plan.supervised_host(Some(&log_dir))?;
            return Ok(Box::new(
                host.map(|host| host.echo_stderr(config.log_stderr)),
            ));
        }
        let mut host = self.plan.process_host(&log_dir)?;
        if let Some(session) = session {
            host = host.map(|host| host.watch_states(true));
            let waker = host.inner.waker()?;
            session
                .live
                .attach_run(self.directory.path(), move || waker.wake());
            plan.storms = StormPolicy::Warn;
            plan.prefix = session.prefix.map(|(prefix, _)| prefix);
            plan.steering = Some(Box::new(session.commands));
        }
        Ok(Box::new(
            host.map(|host| host.echo_stderr(config.log_stderr)),
        ))
    }

    /// Removes a run that could not begin. It would otherwise be listed as one whose nodes have aborted it.
    fn remove_directory(&self) {
        self.spec.monitor.status().unfinished = None;
        // The reason why the run could not begin matters more than a failure here.
        let _ = self
            .interrupts
            .run_uninterrupted(|| fs::remove_dir_all(self.directory.path()));
    }

    /// If the run's options match those of a Fly.io challenge, compares the run's metrics with that challenge's limits.
    fn compare_with_limits(&self, run: &mut Run) {
        let metrics = Metrics::read(&run.results().to_edn(), run.history());
        let comparisons = self
            .plan
            .official_suites()
            .iter()
            .filter_map(|suite| format_against_limits(suite, &metrics))
            .collect();
        run.results_mut().set_targets(comparisons);
    }

    /// Stores the run's stacks, or drops them if they may not fit the program's files.
    fn store_stacks(&self, run: &mut Run) {
        let lines = run.stacks().lines().concat();
        let names_edited_file = self.spec.program().is_ok_and(|program| {
            let mut names = program.edited_files().filter_map(Path::file_name);
            names.any(|name| lines.contains(&*name.to_string_lossy()))
        });
        if names_edited_file || self.spec.has_lost_build() {
            // They may quote the lines of an edited script.
            run.set_stacks(Stacks::default());
        }
        let write_result = self.directory.write_stacks(run.stacks());
        run.problems
            .extend(warnings_for_failed_writes([write_result]));
    }

    /// Announces a failure, looks for its cause, and adds the findings to `run`.
    fn explain(&self, run: &mut Run, console: &mut Console) {
        let is_simulated = self.spec.config.is_simulated();
        let verdict = run.results().verdict();
        if verdict == Verdict::Invalid || run.abort_cause().is_some() {
            // The failure must survive if the user quits during the explanation.
            self.store_results(run);
        }
        if let Some(cause) = run.abort_cause() {
            self.spec.monitor.status().unfinished = None;
            let result = RunResult::of(run);
            if is_simulated && result.has_bug() {
                console.info(&format!(
                    "The run aborted. {}",
                    result.problem().unwrap_or_default()
                ));
                // An endless loop takes seconds to detect, and CPU time decides when it is stopped.
                if cause != AbortCause::Hang {
                    verify_replay(run, self.plan, console);
                }
            }
            return run.explain(None);
        }
        if is_simulated && !run.is_interrupted() && verdict != Verdict::Valid {
            let reason = run.results().summary().unwrap_or_default();
            console.info(&format!("The verdict is {}. {reason}", verdict.name()));
        }
        if !run.needs_explanation() || self.should_skip_messages(run) {
            return;
        }
        self.spec.monitor.begin("looking for the cause");
        explain_with_replays(run, self.plan, console);
        if let Some(stacks) = stacks_at_timeout(run, self.plan) {
            run.set_stacks(stacks);
            self.store_stacks(run);
        }
    }

    /// Returns whether the explanation and the report should omit the messages. That is the case after a signal, if
    /// the run has too many messages to read quickly.
    fn should_skip_messages(&self, run: &Run) -> bool {
        self.spec.session.cancellation.reason() == Some(CancelReason::Signal)
            && run.journal().all().sent > MAX_MESSAGES_AFTER_INTERRUPT
    }

    /// Writes the results. From then on, a user who quits no longer makes the verdict `unknown`.
    fn store_results(&self, run: &mut Run) {
        self.interrupts
            .run_uninterrupted(|| run.store_results(&self.directory));
    }

    /// Writes the results, the log and the `latest` links. Scripts expect these files to exist once the verdict has
    /// been printed.
    fn store_verdict(&self, run: &mut Run, console: &mut Console) {
        // The graphs and the timeline have not been written yet, so there are no errors to record for them.
        report::record_report_status(run.results_mut(), None, None, None);
        self.interrupts.run_uninterrupted(|| {
            run.store_results(&self.directory);
            console.log_conclusion(run);
            run.problems.extend(console.finish());
            run.problems.extend(self.directory.link_latest());
        });
    }

    /// Writes the report and the other formats of the history, which are slow for a large run. Then writes the results
    /// again, because they record whether each page was written.
    fn store_report(self, run: &mut Run, mut console: Console) {
        self.spec.monitor.begin("writing the report");
        console.begin_writing(run.history().len());
        if self.should_skip_messages(run) && run.skip_messages() {
            let path = self.directory.path().display();
            run.problems.push(format!(
                "messages.html was skipped to end sooner; write it with: {} analyze {path} --report {path}",
                own_program_name()
            ));
        }
        run.store_report(&self.directory, Some(report::write_pages));
        self.store_results(run);
        console.clear_progress();
    }
}

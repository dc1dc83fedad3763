//! Executes a [`RunPlan`] on a host. Every run and every replay is an [`Execution`], which reports its
//! progress and decides what a cancellation leaves of it.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Error, Result, bail};
use eddy_harness::analysis::ending::has_anomaly;
use eddy_harness::analysis::run::PendingRun;
use eddy_harness::cluster::host::{
    CancelReason, Host, Interrupted, ProcessHost, scratch_directory,
};
use eddy_harness::run::observer::{NoopObserver, Observer};
use eddy_harness::run::phases::{self, Outcome, Plan, Progress};
use eddy_harness::tools::progress::print_above;
use eddy_supervised_host::SupervisedHost;

use super::ScaledHost;
use crate::check::AbortCause;
use crate::history::History;
use crate::results::{Harness, RunResult, SuiteResult};
use crate::seed::Seed;
use crate::session::Program;
use crate::simulation::{Run, Warning};
use crate::spec::{RunPlan, TestSpec, build_record};

/// In a real-time run, nodes report their state only if the workload has at most this many operations per second. At
/// higher rates, reporting would distort the latencies.
const MAX_RATE_FOR_STATE_REPORTING: f64 = 20.0;

/// The context of an [`Interrupted`] error if not even the part of the run before the cancellation may be reported.
#[derive(Debug)]
pub(crate) struct Discarded;

impl std::fmt::Display for Discarded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the run was discarded")
    }
}

impl TestSpec {
    /// Simulates and checks the run for `seed`, without storing it. A node crash is not an error; [`Run::failure`]
    /// reports it.
    ///
    /// # Errors
    ///
    /// Returns an error if the run is canceled, the program cannot be simulated, or the workload cannot run
    /// with the test's reduction.
    pub(super) fn simulate(&self, seed: Seed) -> Result<Run> {
        let run_plan = RunPlan::new(self, seed).map_err(Error::msg)?;
        run_plan.simulate(run_plan.runner_plan())
    }

    /// Publishes what the checkers found. A canceled run is left out, because it may fail only for being incomplete.
    fn publish_check(&self, result: impl FnOnce() -> RunResult) {
        if self.monitor.status().wants_check && self.session.cancellation.check().is_ok() {
            self.monitor.publish(result());
        }
    }

    /// Returns whether a run has ended early, shows a bug or misses a target.
    fn is_failed_by(&self, run: &Run) -> bool {
        let result = RunResult::of(run);
        run.failure().is_some()
            || result.has_bug()
            || self.suite_tags.iter().any(|tag| {
                let suite = SuiteResult::new(tag.suite.clone(), Harness::Eddy, Vec::new());
                suite.failure_reason(&result).is_some()
            })
    }
}

impl RunPlan<'_> {
    /// Performs a replay whose history nobody checks.
    pub(super) fn replay(
        &self,
        plan: Plan,
        host: &mut dyn Host,
        observer: &mut dyn Observer,
    ) -> Outcome {
        Execution::new(self, &plan).run(plan, host, observer)
    }

    /// Simulates a plan from [`runner_plan`](RunPlan::runner_plan) in memory, as [`TestSpec::simulate`] does.
    pub(crate) fn simulate(&self, plan: Plan) -> Result<Run> {
        self.simulate_observed(plan, &mut NoopObserver)
    }

    /// Like [`simulate`](RunPlan::simulate), but reports the run's events to `observer`.
    pub(crate) fn simulate_observed(&self, plan: Plan, observer: &mut dyn Observer) -> Result<Run> {
        completed_by_harness(self.observe_in_memory(plan, true, observer)?)
    }

    /// Performs and checks `plan` without storing it.
    ///
    /// # Errors
    ///
    /// Returns an error if the host cannot be created, or if the run is [`Discarded`].
    pub(super) fn run_in_memory(&self, plan: Plan, is_simulated: bool) -> Result<Run> {
        self.observe_in_memory(plan, is_simulated, &mut NoopObserver)
    }

    fn observe_in_memory(
        &self,
        mut plan: Plan,
        is_simulated: bool,
        observer: &mut dyn Observer,
    ) -> Result<Run> {
        let scratch = (!is_simulated).then(scratch_directory).transpose()?;
        let mut host: Box<dyn Host> = match &scratch {
            Some(scratch) => Box::new(self.process_host(&scratch.path().join("node-logs"))?),
            None => Box::new(self.supervised_host(None)?),
        };
        plan.keeps_states = true;
        let pending = PendingRun::new(&plan, String::new())
            .with_record(build_record(self, &*self.test.program()?))
            .in_memory(&mut plan);
        let mut execution = Execution::new(self, &plan);
        let outcome = execution.run(plan, &mut *host, observer);
        let mut run = execution.check(pending, outcome, &*host)?;
        // A simulated run is replayed for its report, so a search need not pay for its stacks.
        if !is_simulated {
            run.ask_for_stacks(&mut *host);
        }
        Ok(run)
    }

    /// Returns the host that runs the nodes in virtual time. The host writes the nodes' logs to `log_dir`, if it is
    /// given.
    pub(super) fn supervised_host(
        &self,
        log_dir: Option<&Path>,
    ) -> Result<ScaledHost<SupervisedHost>> {
        let config = &self.test.config;
        let seed = config
            .shrunk
            .as_ref()
            .map_or(self.seed, |reduction| reduction.seed_of_nodes(self.seed));
        let host = SupervisedHost::new(
            self.test.program()?.build.clone(),
            self.test.session.cancellation.clone(),
            &self.settings.nodes,
            log_dir,
            seed,
        )
        .map_err(|error| self.test.explain_file_limit(error))?;
        let scale = config.timer_scale();
        let inner = host
            .preempt(config.preempt)
            .limit_messages(self.test.message_limit)
            .scaled_by(scale);
        Ok(ScaledHost { inner, scale })
    }

    /// Returns the host that runs the nodes in real time.
    pub(super) fn process_host(&self, log_dir: &Path) -> Result<ScaledHost<ProcessHost>> {
        let host = ProcessHost::new(
            self.test.program()?.build.clone(),
            self.test.session.cancellation.clone(),
            &self.settings.nodes,
            log_dir,
        )
        .map_err(|error| self.test.explain_file_limit(error))?;
        Ok(ScaledHost {
            inner: host.watch_states(self.settings.rate <= MAX_RATE_FOR_STATE_REPORTING),
            scale: self.test.config.timer_scale(),
        })
    }
}

/// Returns `run`, unless the user or a failure of the harness has ended it. It then says nothing about the nodes.
pub(super) fn completed_by_harness(run: Run) -> Result<Run> {
    match run.failure() {
        Some(_) if run.is_interrupted() => Err(Interrupted.into()),
        Some(error) if run.abort_cause().is_some_and(AbortCause::is_in_harness) => {
            bail!("{error:#}")
        }
        _ => match run
            .warnings()
            .iter()
            .find(|warning| warning.kind.blames_harness())
        {
            Some(warning) => bail!("{}", warning.first),
            None => Ok(run),
        },
    }
}

/// A run or a replay that is in progress.
pub(super) struct Execution<'a> {
    run_plan: &'a RunPlan<'a>,
    program: Option<Arc<Program>>,
    /// The step that this replay belongs to, or `None` for the original run.
    replay_step: Option<&'static str>,
    /// The input for checking the history before the recovery check has ended, if anybody waits for that.
    early_check: Option<PendingRun>,
    /// Whether every node in the history is known to have run the build under test. If the run is canceled, only such a
    /// history is reported.
    is_sound: bool,
}

impl<'a> Execution<'a> {
    /// Prepares the run, which is a replay if one of the later steps of a run has begun.
    pub(super) fn new(run_plan: &'a RunPlan<'a>, plan: &Plan) -> Execution<'a> {
        let status = run_plan.test.monitor.status();
        // Without a deadline, the recovery check may yet see values that the final reads have missed.
        let checks_early =
            status.step.is_none() && status.wants_check && !plan.rules.looks_only_for_bugs;
        Execution {
            run_plan,
            program: run_plan.test.program().ok(),
            replay_step: status.step,
            early_check: checks_early.then(|| PendingRun::new(plan, String::new())),
            is_sound: false,
        }
    }

    /// Performs the run, and suspends the nodes, so that they can be asked for their stacks.
    ///
    /// If the run is canceled, its failure is [`Interrupted`]. The failure is also [`Discarded`] if nobody wants the
    /// run, or if its history may come from two builds.
    pub(super) fn run(
        &mut self,
        plan: Plan,
        host: &mut dyn Host,
        observer: &mut dyn Observer,
    ) -> Outcome {
        let test = self.run_plan.test;
        let is_real_time = host.is_real_time();
        let mut outcome = phases::run_with_progress(plan, host, observer, &mut |progress| {
            self.on_progress(progress, is_real_time);
        });
        host.suspend();
        outcome.failure = outcome
            .failure
            .map(|failure| test.explain_file_limit(failure));
        self.is_sound |= !test.has_lost_build();
        if let Some(program) = &self.program {
            program.finish_start();
        }
        if let Some(reason) = test.session.cancellation.reason() {
            self.handle_cancellation(reason, &mut outcome);
        }
        test.monitor.begin(self.replay_step.unwrap_or("checking"));
        outcome
    }

    /// Checks the outcome of [`run`](Execution::run), and publishes the result.
    ///
    /// # Errors
    ///
    /// Returns [`Discarded`] if that is the run's failure, or if a copy of the program has failed.
    pub(super) fn check(
        self,
        pending: PendingRun,
        mut outcome: Outcome,
        host: &dyn Host,
    ) -> Result<Run> {
        if let Some(failure) = outcome.failure.take_if(|error| error.is::<Discarded>()) {
            return Err(failure);
        }
        let test = self.run_plan.test;
        if self.replay_step.is_some() {
            return Ok(pending.check(outcome));
        }
        // A user who quits during a long check must still learn of the crash.
        if let (Some(cause), Some(error)) = (outcome.abort_cause, &outcome.failure)
            && !host.has_started_copy()
        {
            test.publish_check(|| {
                let mut result = RunResult::of_error(cause, error);
                result.revise(|_, warnings| warnings.clone_from(&outcome.warnings));
                result
            });
        }
        let run = pending.check(outcome);
        if host.has_started_copy() && test.is_failed_by(&run) {
            self.reject_copy();
            return Err(Error::new(Interrupted).context(Discarded));
        }
        test.publish_check(|| RunResult::of(&run));
        Ok(run)
    }

    fn on_progress(&mut self, progress: Progress<'_>, is_real_time: bool) {
        let test = self.run_plan.test;
        match progress {
            Progress::Reached {
                position,
                repeating_message,
            } => {
                if position.total.is_some()
                    && let Some(program) = &self.program
                {
                    program.finish_start();
                }
                let real_time_scale = is_real_time.then(|| test.config.timer_scale());
                test.monitor
                    .status()
                    .reach(position, real_time_scale, repeating_message);
            }
            // The history is complete, and the recovery check takes long.
            Progress::Waiting(history, warnings) => {
                if !self.is_sound && !test.has_lost_build() {
                    self.is_sound = true;
                    // In real time, a check would hold up the nodes' messages.
                    if !is_real_time {
                        self.publish_anomalies(history, warnings);
                    }
                }
            }
        }
    }

    /// Checks a complete history, and publishes the results if they show an anomaly. No outcome of
    /// the recovery check can excuse an anomaly.
    fn publish_anomalies(&mut self, history: &History, warnings: &[Warning]) {
        let may_run_copy = self
            .program
            .as_ref()
            .is_some_and(|program| program.build.changed_file().is_some());
        if !may_run_copy && let Some(pending) = self.early_check.take() {
            let run = pending.check(Outcome::of_history(history.clone(), warnings.to_vec()));
            if has_anomaly(&run.results().failures()) {
                self.run_plan.test.publish_check(|| RunResult::of(&run));
            }
        }
    }

    /// Gives up on a build whose copy has failed, perhaps only because it lacks the files beside the original. Does nothing
    /// if the command is already canceled.
    fn reject_copy(&self) {
        if let Some(program) = &self.program
            && self.run_plan.test.session.cancellation.check().is_ok()
        {
            print_above(
                "A run of the earlier build's copy failed. It does not count, because the copy lacks the files beside the program.",
            );
            program.build.give_up();
        }
    }

    /// Discards a canceled run, or else prints how far it had come when the user interrupted it.
    fn handle_cancellation(&self, reason: CancelReason, outcome: &mut Outcome) {
        if !reason.wants_report() || !self.is_sound {
            outcome.failure = Some(Error::new(Interrupted).context(Discarded));
        } else if reason == CancelReason::Signal && self.replay_step.is_none() {
            // Release the status lock before printing.
            let interruption = self.run_plan.test.monitor.status().interruption();
            if let Some(line) = interruption {
                print_above(line);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use broadcast::{Pace, Strategy};
    use eddy_harness::cluster::host::{NodeFactory, SimulatedHost};
    use glomers::Context;

    use super::*;

    /// Runs challenge 3c, and returns what the monitor knows before the caller has checked the outcome.
    fn early_result(strategy: Strategy) -> Option<RunResult> {
        let options = "-w broadcast --bin /bin/sh --time-limit 20 --rate 10 --nemesis partition";
        let spec = TestSpec::example(options).unwrap();
        let plan = RunPlan::new(&spec, Seed(6)).unwrap();
        let factory = NodeFactory::new(move |cx: &Context| strategy.node(cx, Pace::BALANCED));
        let mut host = SimulatedHost::new(factory, &spec.settings.nodes, Seed(6)).unwrap();
        spec.monitor.status().wants_check = true;
        let runner_plan = plan.runner_plan();
        Execution::new(&plan, &runner_plan).run(runner_plan, &mut host, &mut NoopObserver);
        spec.monitor.status().checked.take()
    }

    #[test]
    fn lost_values_are_published_during_the_recovery_check() {
        assert!(early_result(Strategy::Flood).unwrap().has_bug());
        assert!(early_result(Strategy::Simple).is_none());
    }
}

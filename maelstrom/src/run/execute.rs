//! Executes a [`RunPlan`] on a host. Every run and every replay passes through [`RunPlan::execute`], which reports its
//! progress and decides what a cancellation leaves of it.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Error, Result};
use eddy_harness::analysis::ending::has_anomaly;
use eddy_harness::analysis::evaluation;
use eddy_harness::cluster::host::{
    CancelReason, Host, Interrupted, ProcessHost, scratch_directory,
};
use eddy_harness::run::observer::{NoopObserver, Observer};
use eddy_harness::run::phases::{self, Outcome, Plan, Progress};
use eddy_harness::tools::progress::print_above;
use eddy_supervised_host::SupervisedHost;

use super::ScaledHost;
use crate::check::{Results, check};
use crate::history::History;
use crate::results::{Bench, RunResult, SuiteResult, is_fatal_to_all_runs};
use crate::seed::Seed;
use crate::session::Program;
use crate::simulation::{Run, Warning};
use crate::spec::{RunPlan, TestSpec};
use crate::workload::{AnyWorkload, Settings};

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

    /// Like [`TestSpec::simulate`], but an interrupted run is no error if it has already shown a bug.
    pub(super) fn simulate_for_verdict(&self, seed: Seed) -> Result<Run> {
        let run_plan = RunPlan::new(self, seed).map_err(Error::msg)?;
        run_plan
            .run_in_memory(run_plan.runner_plan(), run_plan.supervised_host(None)?)
            .error_if_fatal(Error::is::<Discarded>)?
            .keep_proven_bug()
            .error_if_fatal(is_fatal_to_all_runs)
    }

    /// Publishes what the checkers found. A canceled run is left out, because it may fail only for being incomplete.
    pub(super) fn publish_check(&self, results: &Results, history: &History, warnings: &[Warning]) {
        if self.monitor.status().wants_check && self.session.cancellation.check().is_ok() {
            let mut results = results.clone();
            results.rules = self.rules();
            let result = RunResult::checked_without_stacks(&results, history, warnings);
            self.monitor.publish(result);
        }
    }
}

impl RunPlan<'_> {
    /// Performs the run, or a replay if one of its later steps has begun.
    ///
    /// If the run is canceled, its failure is [`Interrupted`]. The failure is also [`Discarded`] if nobody wants the
    /// run, if its history may come from two builds, or if a copy of the program has failed.
    pub(super) fn execute(
        &self,
        plan: Plan,
        host: &mut dyn Host,
        observer: &mut dyn Observer,
    ) -> Outcome {
        let mut execution = Execution::new(self, &plan, host);
        let mut outcome = phases::run_with_progress(plan, host, observer, &mut |progress| {
            execution.on_progress(progress);
        });
        outcome.failure = outcome
            .failure
            .map(|failure| self.test.explain_file_limit(failure));
        execution.finish(host, &mut outcome);
        outcome
    }

    /// Returns whether a run has aborted, shows a bug or misses a target.
    fn counts_against_node(&self, outcome: &Outcome) -> bool {
        let config = &self.test.config;
        let has_denied_warning = config.deny_warnings && !outcome.warnings.is_empty();
        if outcome.failure.is_some() || has_denied_warning {
            return true;
        }
        let mut results = evaluation::check(outcome, &*self.test.workload, &self.settings);
        results.rules = self.test.rules();
        let run = RunResult::checked_without_stacks(&results, &outcome.history, &outcome.warnings);
        run.has_bug()
            || self.test.suite_tags.iter().any(|tag| {
                let suite = SuiteResult::new(tag.suite.clone(), Bench::Eddy, Vec::new());
                suite.failure_reason(&run).is_some()
            })
    }

    /// Simulates a plan from [`runner_plan`](RunPlan::runner_plan) in memory, as [`TestSpec::simulate`] does.
    pub(crate) fn simulate(&self, plan: Plan) -> Result<Run> {
        self.run_in_memory(plan, self.supervised_host(None)?)
            .error_if_fatal(is_fatal_to_all_runs)
    }

    /// Performs `plan` in real time without storing it.
    pub(crate) fn run_in_real_time(&self, plan: Plan) -> Result<Run> {
        let scratch = scratch_directory()?;
        let host = self.process_host(&scratch.path().join("node-logs"))?;
        self.run_in_memory(plan, host)
            .error_if_fatal(is_fatal_to_all_runs)
    }

    fn run_in_memory(&self, mut plan: Plan, host: impl Host) -> Run {
        plan.keeps_states = true;
        Run::perform_with(plan, host, self.summary(), |plan, host| {
            self.execute(plan, host, &mut NoopObserver)
        })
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

/// Whether a run's history can be attributed to the build under test. If the run is canceled, only
/// a sound history is reported.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Soundness {
    /// The history is incomplete, or some of its nodes may have run another build.
    Unconfirmed,
    /// Every node in the history ran the build under test.
    Sound,
    /// A copy of the program failed, perhaps only because it lacks the files beside the original.
    FailedCopy,
}

/// The inputs for checking a history before the recovery check has ended.
struct EarlyCheck {
    workload: AnyWorkload,
    settings: Settings,
}

/// A run or a replay that is in progress.
struct Execution<'a> {
    run_plan: &'a RunPlan<'a>,
    program: Option<Arc<Program>>,
    /// The step that this replay belongs to, or `None` for the original run.
    replay_step: Option<&'static str>,
    is_real_time: bool,
    early_check: Option<EarlyCheck>,
    soundness: Soundness,
}

impl<'a> Execution<'a> {
    fn new(run_plan: &'a RunPlan<'a>, plan: &Plan, host: &dyn Host) -> Execution<'a> {
        let monitor = &run_plan.test.monitor;
        let replay_step = monitor.status().step;
        let is_real_time = host.is_real_time();
        // In real time, a check would hold up the nodes' messages.
        let checks_early = replay_step.is_none() && !is_real_time && monitor.status().wants_check;
        let early_check = checks_early.then(|| EarlyCheck {
            workload: plan.workload.clone(),
            settings: plan.settings.clone(),
        });
        Execution {
            run_plan,
            program: run_plan.test.program().ok(),
            replay_step,
            is_real_time,
            early_check,
            soundness: Soundness::Unconfirmed,
        }
    }

    fn on_progress(&mut self, progress: Progress<'_>) {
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
                let real_time_scale = self.is_real_time.then(|| test.config.timer_scale());
                test.monitor
                    .status()
                    .reach(position, real_time_scale, repeating_message);
            }
            // The history is complete, and the recovery check takes long.
            Progress::Waiting(history, warnings) => {
                if self.soundness == Soundness::Unconfirmed && !test.has_lost_build() {
                    self.soundness = Soundness::Sound;
                    self.publish_anomalies(history, warnings);
                }
            }
        }
    }

    /// Checks a complete history, and publishes the results if they show an anomaly. No outcome of
    /// the recovery check can excuse an anomaly.
    fn publish_anomalies(&self, history: &History, warnings: &[Warning]) {
        let may_run_copy = self
            .program
            .as_ref()
            .is_some_and(|program| program.build.changed_file().is_some());
        if !may_run_copy && let Some(EarlyCheck { workload, settings }) = &self.early_check {
            let results = check(history, &**workload, settings, None);
            // Without a deadline, the check may yet see the missing values.
            if has_anomaly(&results.failures()) && !self.run_plan.test.looks_only_for_bugs {
                let test = self.run_plan.test;
                test.publish_check(&results, history, warnings);
            }
        }
    }

    /// Decides whether the run may be reported, and moves the monitor on to the next step.
    fn finish(mut self, host: &dyn Host, outcome: &mut Outcome) {
        let test = self.run_plan.test;
        if !test.has_lost_build() {
            self.soundness = Soundness::Sound;
        }
        if let Some(program) = self.program.take() {
            program.finish_start();
            if self.replay_step.is_none()
                && host.has_started_copy()
                && self.run_plan.counts_against_node(outcome)
            {
                self.reject_copy(&program);
            }
        }
        if let Some(reason) = test.session.cancellation.reason() {
            self.handle_cancellation(reason, outcome);
        }
        test.monitor.begin(self.replay_step.unwrap_or("checking"));
    }

    /// Gives up on a build whose copy has failed, unless the command is already canceled.
    fn reject_copy(&mut self, program: &Program) {
        self.soundness = Soundness::FailedCopy;
        if self.run_plan.test.session.cancellation.check().is_ok() {
            print_above(
                "A run of the earlier build's copy failed. It does not count, because the copy lacks the files beside the program.",
            );
            program.build.give_up();
        }
    }

    /// Discards a canceled run, or else prints how far it had come when the user interrupted it.
    fn handle_cancellation(&self, reason: CancelReason, outcome: &mut Outcome) {
        if !reason.wants_report() || self.soundness != Soundness::Sound {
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
        plan.execute(plan.runner_plan(), &mut host, &mut NoopObserver);
        spec.monitor.status().checked.take()
    }

    #[test]
    fn lost_values_are_published_during_the_recovery_check() {
        assert!(early_result(Strategy::Flood).unwrap().has_bug());
        assert!(early_result(Strategy::Simple).is_none());
    }
}

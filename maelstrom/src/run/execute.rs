//! Executes a [`RunPlan`] on a host. Every run and every replay passes through [`RunPlan::execute`], which reports its
//! progress and decides what a cancellation leaves of it.

use std::path::Path;

use anyhow::{Error, Result};
use eddy_harness::ending::has_anomaly;
use eddy_harness::evaluation;
use eddy_harness::host::{CancelReason, Host, Interrupted, ProcessHost, scratch_directory};
use eddy_harness::observer::{NoopObserver, Observer};
use eddy_harness::phases::{self, Outcome, Plan, Progress};
use eddy_harness::progress::print_above;
use eddy_supervised_host::SupervisedHost;

use crate::check::{Results, check};
use crate::history::History;
use crate::results::{Bench, RunResult, SuiteResult, is_fatal_to_all_runs};
use crate::seed::Seed;
use crate::simulation::{Run, Warning};
use crate::spec::{RunPlan, TestSpec};

/// In a real-time run, nodes report their state only if the workload has at most this many operations per second. At
/// higher rates, reporting would distort the latencies.
const MAX_RATE_FOR_STATE_REPORTING: f64 = 20.0;

/// The context of an [`Interrupted`] error if not even the part of the run before the cancellation may be reported.
#[derive(Debug)]
pub struct Discarded;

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
    pub fn simulate(&self, seed: Seed) -> Result<Run> {
        let run_plan = RunPlan::new(self, seed).map_err(Error::msg)?;
        run_plan.simulate(run_plan.runner_plan())
    }

    /// Like [`TestSpec::simulate`], but an interrupted run is no error if it has already shown a bug.
    pub fn simulate_for_verdict(&self, seed: Seed) -> Result<Run> {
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
            self.monitor
                .publish(RunResult::from_results(results, history, warnings.to_vec()));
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
        let TestSpec {
            monitor, session, ..
        } = self.test;
        let (step, is_real_time) = (monitor.status().step, host.is_real_time());
        // In real time, a check would hold up the nodes' messages.
        let checks_early = step.is_none() && !is_real_time && monitor.status().wants_check;
        let (workload, settings) = (plan.workload.clone(), plan.settings.clone());
        let program = self.test.program().ok();
        let mut has_sound_history = false;
        let mut on_progress = |progress: Progress<'_>| match progress {
            Progress::Reached {
                position,
                repeating_message,
            } => {
                if let Some(program) = program.as_ref().filter(|_| position.total.is_some()) {
                    program.finish_start();
                }
                monitor
                    .status()
                    .reach(position, is_real_time, repeating_message);
            }
            // The history is complete, and the recovery check takes long.
            Progress::Waiting(history, warnings)
                if !has_sound_history && !self.test.has_lost_build() =>
            {
                has_sound_history = true;
                let has_copy = program.iter().any(|it| it.build.changed_file().is_some());
                let results = (checks_early && !has_copy)
                    .then(|| check(history, &*workload, &settings, None));
                // No outcome of the recovery check can excuse an anomaly.
                if let Some(results) = results.filter(|it| has_anomaly(&it.failures())) {
                    self.test.publish_check(&results, history, warnings);
                }
            }
            Progress::Waiting(..) => {}
        };
        let mut outcome = phases::run_with_progress(plan, host, observer, &mut on_progress);
        outcome.failure = outcome
            .failure
            .map(|failure| self.test.explain_file_limit(failure));
        has_sound_history |= !self.test.has_lost_build();
        if let Some(program) = program {
            program.finish_start();
            if step.is_none() && host.has_started_copy() && self.counts_against_node(&outcome) {
                has_sound_history = false;
                if session.cancellation.check().is_ok() {
                    print_above(
                        "A run of the earlier build's copy failed. It does not count, because the copy lacks the files beside the program.",
                    );
                    program.build.give_up();
                }
            }
        }
        match session.cancellation.reason() {
            Some(reason) if !reason.wants_report() || !has_sound_history => {
                outcome.failure = Some(Error::new(Interrupted).context(Discarded));
            }
            Some(CancelReason::Signal) if step.is_none() => {
                let line = monitor.status().interruption();
                line.into_iter().for_each(print_above);
            }
            _ => {}
        }
        monitor.begin(step.unwrap_or("checking"));
        outcome
    }

    /// Returns whether a run has aborted, shows a bug or misses a target.
    fn counts_against_node(&self, outcome: &Outcome) -> bool {
        let config = &self.test.config;
        if outcome.failure.is_some() || config.deny_warnings && !outcome.warnings.is_empty() {
            return true;
        }
        let results = evaluation::check(outcome, &*self.test.workload, &self.settings);
        let run = RunResult {
            is_swarm_run: config.swarm,
            ..RunResult::from_results(&results, &outcome.history, outcome.warnings.clone())
        };
        run.has_bug()
            || self.test.suite_tags.iter().any(|tag| {
                let suite = SuiteResult::new(tag.suite.clone(), Bench::Eddy, Vec::new());
                suite.failure_reason(&run).is_some()
            })
    }

    /// Simulates a plan from [`runner_plan`](RunPlan::runner_plan) in memory, as [`TestSpec::simulate`] does.
    pub fn simulate(&self, plan: Plan) -> Result<Run> {
        self.run_in_memory(plan, self.supervised_host(None)?)
            .error_if_fatal(is_fatal_to_all_runs)
    }

    /// Performs `plan` in real time without storing it.
    pub fn run_in_real_time(&self, plan: Plan) -> Result<Run> {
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
    pub(super) fn supervised_host(&self, log_dir: Option<&Path>) -> Result<SupervisedHost> {
        let config = &self.test.config;
        let seed = config
            .shrunk
            .as_ref()
            .map_or(self.seed, |reduction| reduction.seed_of_nodes(self.seed));
        let host = SupervisedHost::of_build(
            self.test.program()?.build.clone(),
            self.test.session.cancellation.clone(),
            &self.settings.nodes,
            log_dir,
            seed,
        )
        .map_err(|error| self.test.explain_file_limit(error))?;
        Ok(host
            .preempt(config.preempt)
            .limit_messages(self.test.message_limit))
    }

    /// Returns the host that runs the nodes in real time.
    pub(super) fn process_host(&self, log_dir: &Path) -> Result<ProcessHost> {
        let host = ProcessHost::of_build(
            self.test.program()?.build.clone(),
            self.test.session.cancellation.clone(),
            &self.settings.nodes,
            log_dir,
        )
        .map_err(|error| self.test.explain_file_limit(error))?;
        Ok(host.watch_states(self.settings.rate <= MAX_RATE_FOR_STATE_REPORTING))
    }
}

#[cfg(test)]
mod tests {
    use broadcast::Variant;
    use eddy_harness::host::{NodeFactory, SimulatedHost};
    use glomers::Context;

    use super::*;

    /// Runs challenge 3c, and returns what the monitor knows before the caller has checked the outcome.
    fn early_result(variant: Variant) -> Option<RunResult> {
        let options = "-w broadcast --bin /bin/sh --time-limit 20 --rate 10 --nemesis partition";
        let spec = TestSpec::example(options).unwrap();
        let plan = RunPlan::new(&spec, Seed(6)).unwrap();
        let factory = NodeFactory::new(move |cx: &Context| variant.node(cx));
        let mut host = SimulatedHost::new(factory, &spec.settings.nodes, Seed(6)).unwrap();
        spec.monitor.status().wants_check = true;
        plan.execute(plan.runner_plan(), &mut host, &mut NoopObserver);
        spec.monitor.status().checked.take()
    }

    #[test]
    fn lost_values_are_published_during_the_recovery_check() {
        assert!(early_result(Variant::Flood).unwrap().has_bug());
        assert!(early_result(Variant::Simple).is_none());
    }
}

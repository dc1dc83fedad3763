//! The strategies that a swarm uses to test a challenge, as in `eddy test 3c --swarm`. A *swarm* searches for bugs by
//! performing many runs. Each run's seed determines the cluster, the load and the faults. Successive seeds use the
//! strategies in rotation.
//!
//! A *strategy* is a set of command-line options. To reproduce a simulated run, a user can pass those options and the
//! seed to `eddy test -w NAME --swarm`.

use std::slice;

use anyhow::{Error, Result};
use eddy_harness::analysis::ending::{Conclusion, Statement};
use eddy_harness::cluster::host::{CancelReason, Interrupted};

use super::swarm::{Requirements, Strategy};
use super::{Purpose, Task, overload, purpose};
use crate::Workbench;
use crate::results::{Harness, RunResult};
use crate::run;
use crate::seed::Seed;
use crate::simulation::Reduction;
use crate::spec::{RunPlan, TestConfig, TestSpec};

/// A simulated run uses `--preempt` if its seed is a multiple of this number, or if it uses the high-load strategy.
/// Preemption pauses a node's threads to expose races. It makes a run about twice as slow.
const PREEMPTION_SEED_INTERVAL: u64 = 4;

/// The tests that a swarm uses to search one program for bugs.
#[derive(Clone, Debug)]
pub(crate) struct Strategies {
    /// Each strategy, paired with its test. Successive seeds cycle through this list.
    rotation: Vec<(Strategy, TestSpec)>,
    /// A fault-free control test, which shows whether the cluster can serve requests at all.
    control: TestSpec,
}

impl Task {
    /// Turns this task (a test suite and the program under test) into a search for bugs.
    ///
    /// The search injects the task's own faults and the faults in `overrides`. The other options in `overrides` take
    /// precedence over the options of every strategy. `must_tolerate_partitions` requires the program to tolerate
    /// partitions even if neither list of faults includes them. `workbench` provides the known workloads.
    ///
    /// # Errors
    ///
    /// Returns an error if the options conflict.
    pub(super) fn into_search(
        mut self,
        must_tolerate_partitions: bool,
        mut overrides: TestConfig,
        workbench: &Workbench,
    ) -> Result<Task> {
        // Resolve the options as if the run were simulated, because some faults exist only in simulation. The choice
        // between simulation and real time is made later, and the faults are then validated again.
        let force_simulation = TestConfig {
            simulate: true,
            ..TestConfig::default()
        };
        let resolve = |config| {
            force_simulation
                .clone()
                .layered_over(self.clone().with_overrides(config).config)
                .resolve(workbench)
                .map_err(Error::msg)
        };
        let suite_spec = resolve(TestConfig::default())?;
        let simulate = overrides.simulate;
        let extra_faults = overrides.nemesis.take().unwrap_or_default();
        let requirements = Requirements {
            scale: suite_spec.workload.scale(),
            nodes: suite_spec.settings.nodes.len(),
            faults: [suite_spec.config.faults(), extra_faults].concat(),
            must_tolerate_partitions,
            crashes: overrides.crashes,
        };
        let mut strategies = requirements.rotation();
        // A token of `--shrunk` describes the run of one seed, and may not fit the clusters of the other strategies.
        if let (Some(seed), Some(_)) = (overrides.seed, &overrides.shrunk) {
            strategies = slice::from_ref(select_for_seed(strategies, Seed(seed)));
        }
        let mut rotation = Vec::new();
        for &strategy in strategies {
            let config = overrides
                .clone()
                .layered_over(requirements.config(strategy));
            let test = TestSpec {
                looks_only_for_bugs: true,
                ..resolve(config)?
            };
            rotation.push((strategy, test));
        }
        // In the control test, the options of the `NoFaults` strategy take precedence over `overrides`, because the
        // user's rate and time limit may be too low to reach a verdict.
        let control = resolve(TestConfig {
            swarm: false,
            crashes: None,
            shrunk: None,
            ..requirements
                .config(Strategy::NoFaults)
                .layered_over(overrides)
        })?;
        // Drop the suite's limits on latency and message counts. They apply only to runs with the suite's own options.
        self.suite.limits.clear();
        let (_, first_test) = &rotation[0];
        self.config = TestConfig {
            simulate,
            ..first_test.config.clone()
        };
        self.purpose = Purpose::Search(Box::new(Strategies { rotation, control }));
        Ok(self)
    }
}

/// Returns the element of a rotation that belongs to `seed`. Seed 1 gets the first.
fn select_for_seed<T>(rotation: &[T], seed: Seed) -> &T {
    &rotation[(seed.0.wrapping_sub(1) % rotation.len() as u64) as usize]
}

impl Strategies {
    /// Makes all tests simulated if `harness` is the simulator, and makes them run in real time otherwise.
    pub(super) fn set_harness(&mut self, harness: Harness) {
        let tests = self.rotation.iter_mut().map(|(_, spec)| spec);
        for spec in tests.chain([&mut self.control]) {
            spec.config.simulate = harness == Harness::Simulated;
        }
    }

    /// Applies `reduction` to the test of every strategy. It must fit the seed that will run.
    pub(super) fn reduce(&mut self, reduction: &Reduction) {
        for (_, spec) in &mut self.rotation {
            *spec = spec.reduced(reduction);
        }
    }

    /// Returns the strategy that `seed` selects, and the test for that strategy.
    pub(crate) fn test_for_seed(&self, seed: Seed) -> (Strategy, TestSpec) {
        let (strategy, mut spec) = select_for_seed(&self.rotation, seed).clone();
        let wants_preemption = match strategy {
            Strategy::Crashes => false,
            Strategy::HighLoad => true,
            _ => seed.0.is_multiple_of(PREEMPTION_SEED_INTERVAL),
        };
        if spec.config.simulate && wants_preemption {
            spec.config.preempt = true;
        }
        (strategy, spec)
    }

    /// Runs the test for `seed`, followed by the control test if the result is inconclusive.
    ///
    /// An inconclusive result does not prove a bug, because faults can keep correct nodes from answering. The control
    /// test has no faults. If the control test does not pass either, the program is broken, and this method returns the
    /// control test's result instead.
    pub(super) fn perform(&self, spec: &TestSpec, seed: Seed) -> Result<RunResult> {
        let result = self.run_once(spec, seed)?;
        if result.verdict().is_none() || result.is_harness_error() || !result.is_inconclusive() {
            return Ok(result);
        }
        let sampled_settings = RunPlan::new(spec, seed).map_err(Error::msg)?.settings;
        let mut control = self.control.clone();
        control.session = spec.session.clone();
        spec.monitor.begin("running without faults");
        control.settings.nodes = sampled_settings.nodes;
        control.settings.concurrency = sampled_settings.concurrency;
        let mut control_run = self.run_once(&control, seed)?;
        // If its recovery check was cut short, a slow cluster seems to have lost values.
        let cancel_reason = spec.session.cancellation.reason();
        if cancel_reason.is_some_and(|reason| reason > CancelReason::EnoughFailures) {
            return Err(Interrupted.into());
        }
        if control_run.is_discarded() || control_run.is_harness_error() {
            return Ok(control_run);
        }
        // Treat the control test as passed if its only problem is that some values arrived after the final reads.
        if control_run.conclusion() == Conclusion::Passed || control_run.has_only_late_values() {
            return Ok(result);
        }
        if control.config.simulate {
            purpose::replay_and_store(&control, seed, &mut control_run);
        }
        let problem = control_run.problem().unwrap_or_default();
        let statement =
            Statement::new(format!("This cluster fails even without faults: {problem}"));
        control_run.revise(|observations, _| observations.statement = Some(statement));
        Ok(control_run)
    }

    /// Runs one test once. A real-time run cannot be replayed later, so it is stored immediately if it reveals a bug.
    fn run_once(&self, spec: &TestSpec, seed: Seed) -> Result<RunResult> {
        if spec.config.simulate {
            return run::run_in_memory(spec, seed);
        }
        let (run, was_overloaded) =
            overload::with_overload_detection(&spec.monitor, || run::perform_in_memory(spec, seed));
        let run = run?;
        let mut result = run::result_in_test(&run, spec)?;
        result.revise(|observations, _| observations.was_overloaded = was_overloaded);
        if result.has_bug() && !result.has_only_late_values() {
            // The search reports only its first bug, so store only the first run that finds one. That run becomes
            // `store/latest`. Late values in the control test do not end the search.
            let is_first_bug = spec
                .session
                .cancellation
                .cancel(CancelReason::EnoughFailures);
            if !is_first_bug {
                return Err(Interrupted.into());
            }
            result.origin.directory = run::store_run(&run);
        }
        Ok(result)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use eddy_harness::cluster::host::{NodeFactory, SimulatedHost};
    use glomers::{Context, Node};
    use serde_json::{Value as Json, json};

    use super::*;
    use crate::scheduler::Job;
    use crate::simulation::Run;
    use crate::suite::Suite;

    /// A node of any workload, which accepts the setup request and refuses all others. The field is the setup's type.
    struct Unavailable(Option<Json>);

    impl Node for Unavailable {
        type Request = Json;
        type Reply = Json;

        async fn handle(&self, request: Json, _: &Context) -> glomers::Result<Json> {
            let reply = json!({"type": format!("{}_ok", request["type"].as_str().unwrap())});
            if self.0.as_ref() == Some(&request["type"]) {
                Ok(reply)
            } else {
                Err(glomers::Error::temporarily_unavailable("no service"))
            }
        }
    }

    #[test]
    fn every_suite_runs_under_each_strategy_of_its_swarm() {
        let workbench = Workbench::new();
        // A low load and frequent faults keep the runs short.
        let options = "--swarm --rate 2 --load 0.005 --time-limit 3 --nemesis-interval 0.1";
        let overrides = TestSpec::example(options).unwrap().config;
        for suite in Suite::built_in() {
            let has_partitions = suite.inherits_partition_tolerance();
            let task = Task::new(suite, Path::new("node"), &workbench)
                .and_then(|task| task.into_search(has_partitions, overrides.clone(), &workbench))
                .unwrap();
            let job = Job::simulated(&task).unwrap();
            // Every rotation has used all of its strategies by seed 7.
            for seed in (1..=7).map(Seed) {
                let spec = job.test_for_seed(seed);
                let plan = RunPlan::new(&spec, seed).unwrap();
                let set_up = spec.workload.set_up(&plan.settings, "n0");
                let set_up_type = set_up.map(|set_up| set_up.request["type"].clone());
                let factory = NodeFactory::new(move |_: &Context| Unavailable(set_up_type.clone()));
                let host = SimulatedHost::new(factory, &plan.settings.nodes, seed).unwrap();
                let run = Run::perform(plan.replay_plan(), host, plan.summary());
                assert!(
                    run.failure().is_none(),
                    "{}: {:?}",
                    plan.summary(),
                    run.failure()
                );
            }
        }
    }

    #[test]
    fn token_is_checked_only_against_the_cluster_of_its_own_seed() {
        let workbench = Workbench::new();
        let suite = Suite::named("lin-kv").unwrap().remove(0);
        let test_for_seed = |seed: u64, token: &str| -> Result<TestSpec> {
            let overrides = TestConfig {
                swarm: true,
                seed: Some(seed),
                shrunk: Some(token.parse().unwrap()),
                ..TestConfig::default()
            };
            let task = Task::new(suite.clone(), Path::new("node"), &workbench)?
                .into_search(true, overrides, &workbench)?;
            Ok(Job::simulated(&task)?.test_for_seed(Seed(seed)))
        };
        let mut fitting_seeds = 0;
        for seed in 1..=30 {
            let whole_test = test_for_seed(seed, "0").unwrap();
            let reduced_test = whole_test.reduced(&"0,n3,c6".parse().unwrap());
            let fits = RunPlan::new(&reduced_test, Seed(seed)).is_ok();
            assert_eq!(test_for_seed(seed, "0,n3,c6").is_ok(), fits, "seed {seed}");
            fitting_seeds += usize::from(fits);
        }
        assert!(fitting_seeds > 0);
    }
}

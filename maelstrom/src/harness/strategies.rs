//! The tests among which the seeds of `eddy test 3c --swarm` take turns.
//!
//! A strategy sets the bounds of `eddy test -w NAME --swarm`, so every run has an ordinary replay command.

use std::time::Duration;

use anyhow::{Error, Result};

use super::{Purpose, Task, purpose};
use crate::Workbench;
use crate::results::{Outcome, RunResult};
use crate::run;
use crate::seed::Seed;
use crate::spec::{RunPlan, TestConfig, TestSpec};
use crate::suite::{Demands, Strategy};

/// The time after which no further seed starts, unless the user names the seeds.
pub const SWARM_TIME: Duration = Duration::from_secs(60);

/// One seed in this many runs with `--preempt`, beside those of the high load. Pauses make a run about twice as slow.
const SEEDS_PER_PREEMPTED: u64 = 4;

/// The tests with which a swarm searches for bugs in one program.
#[derive(Clone, Debug)]
pub struct Strategies {
    /// The strategy of each seed, in turn.
    turns: Vec<(Strategy, TestSpec)>,
    /// The test without faults that shows whether a cluster serves requests at all.
    control: TestSpec,
}

impl Task {
    /// Returns the search for bugs in a solution of this task. The faults of `overrides` are added to those that a
    /// solution must survive, and its other options replace those of every strategy.
    ///
    /// # Errors
    ///
    /// The options do not fit together.
    pub fn into_search(
        mut self,
        has_partitions: bool,
        mut overrides: TestConfig,
        workbench: &Workbench,
    ) -> Result<Task> {
        let resolve = |config| {
            self.clone()
                .with(config)
                .config
                .resolve(workbench)
                .map_err(Error::msg)
        };
        let official = resolve(TestConfig::default())?;
        let extra_faults = overrides.nemesis.take().unwrap_or_default();
        let demands = Demands {
            scale: official.workload.scale(),
            nodes: official.settings.nodes.len(),
            faults: [official.config.faults(), extra_faults].concat(),
            has_partitions,
        };
        let mut turns = Vec::new();
        for &strategy in demands.turns() {
            turns.push((
                strategy,
                resolve(overrides.clone().over(demands.config(strategy)))?,
            ));
        }
        // The user's rate and time limit may be too low for a verdict.
        let control = resolve(TestConfig {
            swarm: false,
            simulate: true,
            ..demands.config(Strategy::NoFaults).over(overrides)
        })?;
        // Limits on latency and messages hold only with the official options.
        self.suite.limits.clear();
        self.config = turns[0].1.config.clone();
        self.purpose = Purpose::Search(Box::new(Strategies { turns, control }));
        Ok(self)
    }
}

impl Strategies {
    /// Returns the strategy and the test of a seed.
    pub fn test_of(&self, seed: Seed) -> (Strategy, TestSpec) {
        let turn = seed.0.wrapping_sub(1) % self.turns.len() as u64;
        let (strategy, mut spec) = self.turns[turn as usize].clone();
        spec.config.preempt |=
            strategy == Strategy::HighLoad || seed.0.is_multiple_of(SEEDS_PER_PREEMPTED);
        (strategy, spec)
    }

    /// Performs the run of a seed. Faults can keep correct nodes from answering, so a run without a verdict is only
    /// inconclusive. But a cluster that fails without faults too is broken, and that run is the result.
    pub(super) fn perform(&self, spec: &TestSpec, seed: Seed) -> Result<RunResult> {
        let result = RunResult {
            may_lack_verdict: true,
            ..run::in_memory(spec, seed)?
        };
        if !matches!(result.outcome(), Outcome::Inconclusive(_)) {
            return Ok(result);
        }
        let sampled = RunPlan::new(spec, seed).map_err(Error::msg)?.settings;
        let mut control = self.control.clone();
        control.settings.nodes = sampled.nodes;
        control.settings.concurrency = sampled.concurrency;
        let mut controlled = run::in_memory(&control, seed)?;
        if controlled.outcome() == Outcome::Passed || controlled.is_only_late() {
            return Ok(result);
        }
        purpose::store(&control, seed, &mut controlled);
        let why = controlled.explanation.unwrap_or_default();
        let why = crate::results::first_statement(&why).unwrap_or_default();
        controlled.explanation = Some(format!("This cluster fails even without faults: {why}"));
        Ok(controlled)
    }
}

//! The search of `eddy test NAME --swarm`: seeds take turns among strategies until one fails or the time is up.

#![expect(
    clippy::disallowed_methods,
    reason = "the search ends after a time, although each run is a function of its seed"
)]

use std::collections::BTreeMap;
use std::ops::{ControlFlow, RangeInclusive};
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use eddy_bench::host::{Interrupted, Interrupts};
use eddy_bench::progress;

use super::Task;
use crate::Workbench;
use crate::results::{Bench, RunResult, SuiteResult, SwarmResult, SwarmRun};
use crate::run;
use crate::seed::Seed;
use crate::simulation::on_all_cores;
use crate::spec::{RunPlan, TestSpec};
use crate::suite::{Demands, Strategy, Suite};

/// The time after which no further seed starts, unless the user names the seeds.
pub const SWARM_TIME: Duration = Duration::from_secs(60);

/// One seed in so many runs with `--preempt`, beside those of the high load. Pauses make a run about twice as slow.
const SEEDS_PER_PREEMPTED: u64 = 4;

/// If none of this many runs has a verdict, the program serves no requests and further runs are pointless.
const SILENT_RUNS_MAX: usize = 20;

/// A search for bugs in one program.
pub struct Swarm {
    suite: Suite,
    /// The strategy of each seed, in turn.
    turns: Vec<(Strategy, TestSpec)>,
}

impl Swarm {
    /// Prepares the search. `extra_faults` are added to those that a solution of the suite must survive, and
    /// `extra_options` override those of every strategy.
    ///
    /// # Errors
    ///
    /// The options do not fit together.
    pub fn new(
        suite: &Suite,
        program: &Path,
        has_partitions: bool,
        [extra_faults, extra_options]: [&[String]; 2],
        workbench: &Workbench,
    ) -> Result<Swarm> {
        let spec_with = |options: &[String]| {
            let mut suite = suite.clone();
            suite.options.extend_from_slice(options);
            let options = Task::new(suite, program, workbench)?.options;
            options.resolve(workbench).map_err(anyhow::Error::msg)
        };
        let official = spec_with(&[])?;
        let demands = Demands {
            workload: official.workload.name(),
            nodes: official.settings.nodes.len(),
            faults: [&official.options.faults(), extra_faults].concat(),
            has_partitions,
        };
        let mut turns = Vec::new();
        for (strategy, options) in demands.strategies() {
            let options = [&options, extra_options, &["--swarm".to_owned()]].concat();
            turns.push((strategy, spec_with(&options)?));
        }
        // Limits on latency and messages hold only with the official options.
        let suite = Suite {
            limits: BTreeMap::new(),
            ..suite.clone()
        };
        Ok(Swarm { suite, turns })
    }

    /// Returns the strategy and the test of a seed.
    pub fn test_of(&self, seed: Seed) -> (Strategy, TestSpec) {
        let turn = seed.0.wrapping_sub(1) % self.turns.len() as u64;
        let (strategy, mut spec) = self.turns[turn as usize].clone();
        spec.options.simulation.preempt |=
            strategy == Strategy::HighLoad || seed.0.is_multiple_of(SEEDS_PER_PREEMPTED);
        (strategy, spec)
    }

    /// Runs these seeds, or as many as [`SWARM_TIME`] allows, up to the first that fails. That one is stored.
    ///
    /// # Errors
    ///
    /// The program cannot be simulated.
    pub fn run(&self, seeds: Option<RangeInclusive<u64>>, is_quiet: bool) -> Result<SwarmResult> {
        const UNPOISONED: &str = "the lock is not held while a seed runs";
        let interrupts = Interrupts::watch()?;
        let (began, is_timed) = (Instant::now(), seeds.is_none());
        let spinner = progress::counter("runs", is_quiet);
        let finished = Mutex::new(BTreeMap::new());
        on_all_cores(seeds.unwrap_or(1..=u64::MAX), |seed| {
            let run = self.perform(Seed(seed));
            if run.as_ref().is_err_and(|error| error.is::<Interrupted>()) {
                return ControlFlow::Break(());
            }
            spinner.inc(1);
            let finished = &mut *finished.lock().expect(UNPOISONED);
            let has_failed = !run.as_ref().is_ok_and(|run| !run.has_failed());
            finished.insert(seed, run);
            let is_late = is_timed && began.elapsed() >= SWARM_TIME;
            let is_silent = finished.len() >= SILENT_RUNS_MAX
                && finished.values().flatten().all(SwarmRun::is_inconclusive);
            if has_failed || is_late || is_silent {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });
        drop(spinner);
        let wall_time = began.elapsed();

        // Later seeds may have started before the failure was known. Without them the result is the same on any machine.
        let mut runs = Vec::new();
        for (seed, run) in finished.into_inner().expect(UNPOISONED) {
            runs.push(run.with_context(|| format!("seed {seed}"))?);
            if runs.last().is_some_and(SwarmRun::has_failed) {
                break;
            }
        }
        let is_interrupted = interrupts.arrived();
        let mut counted = SuiteResult {
            is_interrupted,
            ..SuiteResult::new(self.suite.clone(), Bench::Simulated, counted_runs(&runs))
        };
        if let Some(index) = counted.witness().filter(|_| !is_interrupted) {
            self.store(&mut counted.runs[index]);
        }
        Ok(SwarmResult {
            counted,
            runs,
            wall_time,
        })
    }

    fn perform(&self, seed: Seed) -> Result<SwarmRun> {
        let (strategy, spec) = self.test_of(seed);
        let plan = RunPlan::new(&spec, seed).map_err(anyhow::Error::msg)?;
        Ok(SwarmRun {
            strategy,
            description: plan.summary(),
            faults: spec.options.faults(),
            is_preempted: plan.preempt,
            settings: plan.settings,
            result: run::in_memory(&spec, seed)?,
        })
    }

    /// Replays a failed run into the store. If the program is not deterministic, the replay may pass, and the first run
    /// still counts.
    fn store(&self, result: &mut RunResult) {
        let seed = Seed(result.seed.expect("a simulated run has a seed"));
        let (_, spec) = self.test_of(seed);
        let stored = match run::stored(&spec, seed) {
            Ok(stored) => stored,
            Err(error) if error.is::<Interrupted>() => return,
            Err(error) => run::failed_run(&spec, seed, &error),
        };
        if stored.flaw().is_some() {
            *result = stored;
        }
    }
}

/// Returns the results that the assessment counts: the conclusive ones, or all if there is none.
fn counted_runs(runs: &[SwarmRun]) -> Vec<RunResult> {
    let are_all_inconclusive = runs.iter().all(SwarmRun::is_inconclusive);
    runs.iter()
        .filter(|run| are_all_inconclusive || !run.is_inconclusive())
        .map(|run| run.result.clone())
        .collect()
}

//! Runs a scenario (the body of a test) with many seeds.
//!
//! By default, a scenario runs with a small fixed range of seeds. The seeds run in parallel on all cores, and a failure
//! is reported with its seed and a replay command. Environment variables change the defaults, as in these examples:
//!
//! - `EDDY_SEED=7319` replays one seed.
//! - `EDDY_SEEDS=1000` runs 1,000 seeds.
//! - `EDDY_SEEDS_PERCENT=33` runs a third of each scenario's default number of seeds.
//! - `EDDY_SHARD=3/16` splits the seeds into 16 shards, and runs only shard 3.
//! - `EDDY_RESULTS=FILE` appends the outcome of each scenario to `FILE` as a line of JSON.
//!
//! A scenario executes one or more simulated *runs* per seed. A run is reproducible only if the seed is its sole source
//! of randomness. Two common mistakes add other randomness: iterating over a `HashMap`, and using `select!` without
//! `biased;`. (Such a `select!` uses a random generator that cannot be seeded.) To detect such mistakes, every failing
//! run is replayed, and any difference is reported.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;

use super::env::number_from_env;
use super::parallel::find_on_all_cores;
use super::reduction::Reduction;
use super::scenario::{Failure, NONDETERMINISM_HINT, ScenarioReporter};
use super::shard::Shard;
use super::tally::{self, SeedRecord, Totals};
use super::{closure, shrink, watchdog};
use crate::tools::panics;
use crate::tools::seed::Seed;

/// The number of seeds if neither `EDDY_SEEDS` nor `EDDY_SEED` is set.
const DEFAULT_SEEDS: u64 = 3;

/// Runs a scenario for every seed that `EDDY_SEED` or `EDDY_SEEDS` selects.
///
/// # Panics
///
/// Panics if the scenario panics. The panic payload comes from the lowest failing seed.
pub fn for_each_seed(scenario: impl Fn(Seed) + Sync) -> Totals {
    for_seeds(DEFAULT_SEEDS, scenario)
}

/// Like [`for_each_seed`], but the default number of seeds is `count`. Use it to give a slow scenario fewer seeds.
///
/// # Panics
///
/// Panics if the scenario panics.
pub fn for_seeds(count: u64, scenario: impl Fn(Seed) + Sync) -> Totals {
    run_scenario(count, &scenario)
}

/// Implements [`for_seeds`]. This function is not generic, so that the thread pool, the watchdog and the failure report
/// are compiled once, instead of once for every scenario.
fn run_scenario(count: u64, scenario: &(dyn Fn(Seed) + Sync)) -> Totals {
    // `ScenarioReporter` identifies the current test, and reports its progress and its result.
    let reporter = ScenarioReporter::current();
    let seeds = select_seeds(&reporter.name, scale_seed_count(count));
    let env_reduction = reduction_from_env();
    let is_already_shrunk = env_reduction.is_some();
    let run_all = || run_seeds(&seeds, &reporter, scenario);
    let (totals, failed_seed) = match env_reduction {
        Some(reduction) => closure::with_reduction(reduction, run_all),
        None => run_all(),
    };
    let failure = failed_seed.map(|failed_seed| {
        let replay_command = reporter.replay_command(failed_seed.seed);
        let mut lines = failed_seed.describe(&replay_command);
        if !is_already_shrunk
            && let Some(findings) = failed_seed.investigate(&replay_command, scenario)
        {
            lines.extend(findings);
        }
        Failure {
            seed: Some(failed_seed.seed),
            replay_command,
            lines,
            panic: failed_seed.panic,
        }
    });
    reporter.finish_seeds(&totals, failure);
    totals
}

/// Returns the seeds that the environment selects for the test called `name`, or by default `0..count`.
///
/// # Panics
///
/// Panics if a variable is malformed.
#[doc(hidden)]
pub fn select_seeds(name: &str, count: u64) -> Vec<u64> {
    if let Some(seed) = number_from_env("EDDY_SEED") {
        return vec![seed];
    }
    let count = number_from_env("EDDY_SEEDS").unwrap_or(count);
    Shard::from_env().seeds(name, count).collect()
}

/// Scales a default number of seeds by `EDDY_SEEDS_PERCENT`, rounding up.
fn scale_seed_count(count: u64) -> u64 {
    match number_from_env("EDDY_SEEDS_PERCENT") {
        None => count,
        Some(0) => panic!("EDDY_SEEDS_PERCENT must be at least 1, not 0"),
        Some(percent) => count.saturating_mul(percent).div_ceil(100),
    }
}

/// Parses the reduction in `EDDY_SHRUNK`, if that variable is set. *Shrinking* minimizes a failing run by removing the
/// parts that the failure does not need. The resulting *reduction* lists the parts that remain.
fn reduction_from_env() -> Option<Reduction> {
    let encoded_reduction = std::env::var("EDDY_SHRUNK").ok()?;
    assert!(
        std::env::var_os("EDDY_SEED").is_some(),
        "EDDY_SHRUNK needs EDDY_SEED, the seed that was shrunk"
    );
    let reduction = encoded_reduction.parse();
    Some(reduction.unwrap_or_else(|error| panic!("EDDY_SHRUNK: {error}")))
}

/// A seed for which the scenario panicked.
struct FailedSeed {
    seed: Seed,
    /// Information about the runs that the scenario executed with this seed.
    record: SeedRecord,
    panic: Box<dyn Any + Send>,
}

impl FailedSeed {
    /// Returns the lines of a failure report. The headline gives the seed and describes the seed's last run. The panic
    /// message and the replay command follow.
    fn describe(&self, replay_command: &str) -> Vec<String> {
        let headline = format!("seed {}", self.seed);
        let message = panics::message(&*self.panic);
        let mut lines = Vec::new();
        // Do not repeat the headline if the panic message already starts with it.
        if !message.starts_with(&headline) {
            lines.push(match &self.record.description {
                Some(description) => format!("{headline}: {description}"),
                None => headline,
            });
        }
        lines.extend(message.lines().map(str::to_owned));
        lines.push(format!("replay: {replay_command}"));
        lines
    }

    /// Replays the last run that the scenario executed with this seed. If the replay is identical, shrinks the run.
    /// Otherwise, reports the nondeterminism. Returns the lines to add to the failure report, or `None` if there is
    /// nothing to add.
    fn investigate(&self, replay_command: &str, scenario: &dyn Fn(Seed)) -> Option<Vec<String>> {
        let run_index = self.record.totals.runs.checked_sub(1)?;
        let scenario = || scenario(self.seed);
        // A run's fingerprint is a hash of its behavior, so an identical replay has the same fingerprint.
        let is_deterministic = self.record.fingerprint.is_none_or(|fingerprint| {
            closure::replay(&scenario, &Reduction::of_run(run_index))
                .is_ok_and(|run| run.fingerprint() == fingerprint)
        });
        if !is_deterministic {
            return Some(vec![format!(
                "THE RUN IS NOT DETERMINISTIC, so a replay may pass. {NONDETERMINISM_HINT}"
            )]);
        }
        let budget = shrink::shrink_budget().unwrap_or_else(|error| panic!("{error}"));
        shrink::shrink_and_report(run_index, budget, replay_command, &scenario)
    }
}

/// Runs the seeds in parallel until one fails. Returns the statistics of all runs, and the lowest failing seed, if any.
/// Seeds start in ascending order and always run to completion, so all seeds below the returned one have passed.
fn run_seeds(
    seeds: &[u64],
    reporter: &ScenarioReporter,
    scenario: &(dyn Fn(Seed) + Sync),
) -> (Totals, Option<FailedSeed>) {
    const NOT_POISONED: &str = "the lock is not held while a scenario runs";
    let progress = reporter.progress_bar(seeds.len() as u64);
    let totals = Mutex::new(Totals::default());
    let failed_seed = find_on_all_cores(seeds.iter().copied().map(Seed), |seed| {
        let run_seed = || catch_unwind(AssertUnwindSafe(|| scenario(seed)));
        let outcome = watchdog::watch(run_seed, || reporter.exit_on_hang(seed));
        progress.inc(1);
        let record = tally::take_seed_record();
        totals.lock().expect(NOT_POISONED).add(&record.totals);
        let panic = outcome.err()?;
        Some(FailedSeed {
            seed,
            record,
            panic,
        })
    });
    (totals.into_inner().expect(NOT_POISONED), failed_seed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe(message: &'static str) -> Vec<String> {
        let record = SeedRecord {
            description: Some("echo, 3 nodes".to_owned()),
            ..SeedRecord::default()
        };
        let failed_seed = FailedSeed {
            seed: Seed(7),
            record,
            panic: Box::new(message),
        };
        failed_seed.describe("…")
    }

    #[test]
    fn failure_report_gives_the_seed_then_the_message_then_the_replay_command() {
        let expected = ["seed 7: echo, 3 nodes", "too slow", "replay: …"];
        assert_eq!(describe("too slow"), expected);
        assert_eq!(describe("seed 7: echo, 3 nodes\ntoo slow"), expected);
    }
}

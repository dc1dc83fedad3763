//! Runs one scenario with many seeds.
//!
//! The default is a small fixed range of seeds. `EDDY_SEED=7319` replays one seed, `EDDY_SEEDS=1000` runs 1,000, and
//! `EDDY_SEEDS_PERCENT=33` runs a third of each scenario's default range. `EDDY_SHARD=3/16` runs the third of sixteen
//! shards, and `EDDY_RESULTS=FILE` appends the outcome of each scenario as a line of JSON. Seeds run in parallel on all
//! cores. A failure reports its seed and the command that replays it.
//!
//! A run replays only if the seed is its sole source of randomness. A `select!` without `biased;` picks its first
//! branch with a generator that cannot be seeded, and the iteration order of a `HashMap` varies. A failing run is
//! therefore replayed, and any difference is reported.

use std::any::Any;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::sync::mpsc::channel;

use super::parallel::on_all_cores;
use super::reduced_run;
use super::reduction::Reduction;
use super::scenario::{Failure, Scenario};
use super::shard::Shard;
use super::shrink::{self, SmallestRun};
use super::tally::{self, Totals};
use super::watchdog::Watchdog;
use crate::seed::Seed;

/// The number of seeds if neither `EDDY_SEEDS` nor `EDDY_SEED` is set.
const DEFAULT_SEEDS: u64 = 3;

/// Runs a scenario for every seed that `EDDY_SEED` or `EDDY_SEEDS` selects.
///
/// # Panics
///
/// Panics if the scenario panics, with the panic payload of the lowest failing seed.
pub fn for_each_seed(scenario: impl Fn(Seed) + Sync) -> Totals {
    for_seeds(DEFAULT_SEEDS, scenario)
}

/// Like [`for_each_seed`], but with `count` seeds by default. Use it for long scenarios.
///
/// # Panics
///
/// Panics if the scenario panics.
pub fn for_seeds(count: u64, scenario: impl Fn(Seed) + Sync) -> Totals {
    let reporter = Scenario::current();
    let seeds = match number_from_env("EDDY_SEED") {
        Some(seed) => vec![seed],
        None => {
            let count = number_from_env("EDDY_SEEDS").unwrap_or_else(|| scaled(count));
            Shard::from_env().seeds(&reporter.name, count).collect()
        }
    };
    let replayed = replayed_reduction();
    let is_replay = replayed.is_some();
    let (total, mut failure) = match replayed {
        Some(reduction) => {
            reduced_run::with_reduction(reduction, || run_all(&seeds, &reporter, &scenario))
        }
        None => run_all(&seeds, &reporter, &scenario),
    };
    if let Some(failure) = failure.as_mut().filter(|_| !is_replay) {
        failure.is_repeatable = is_repeatable(failure, &scenario);
        if failure.is_repeatable {
            failure.smallest = smallest(failure, &reporter, &scenario);
        }
    }
    reporter.end(&total, failure.as_ref());
    if let Some(Failure { panic, .. }) = failure {
        resume_unwind(panic);
    }
    total
}

/// Scales a default number of seeds by `EDDY_SEEDS_PERCENT`, rounding up.
fn scaled(count: u64) -> u64 {
    match number_from_env("EDDY_SEEDS_PERCENT") {
        None => count,
        Some(0) => panic!("EDDY_SEEDS_PERCENT must be at least 1, not 0"),
        Some(percent) => count.saturating_mul(percent).div_ceil(100),
    }
}

/// Returns the reduction in `EDDY_SHRUNK`, if it is set.
fn replayed_reduction() -> Option<Reduction> {
    let token = std::env::var("EDDY_SHRUNK").ok()?;
    assert!(
        std::env::var_os("EDDY_SEED").is_some(),
        "EDDY_SHRUNK needs EDDY_SEED, the seed that was shrunk"
    );
    let reduction = token.parse();
    Some(reduction.unwrap_or_else(|problem| panic!("EDDY_SHRUNK: {problem}")))
}

/// Returns whether a seed's last run replays identically. Returns true if that run did not finish.
fn is_repeatable(failure: &Failure, scenario: &impl Fn(Seed)) -> bool {
    let fingerprint = failure.last_run.as_ref().and_then(|last| last.fingerprint);
    let (Some(run), Some(fingerprint)) = (failure.runs.checked_sub(1), fingerprint) else {
        return true;
    };
    let unreduced = Reduction {
        run,
        ..Reduction::default()
    };
    let replay_summary = reduced_run::probe(unreduced, &|| scenario(failure.seed));
    replay_summary.is_some_and(|replay_summary| replay_summary.fingerprint == fingerprint)
}

/// Returns the smallest run that fails like a seed's last run, if the scenario failed because of that run's verdict.
fn smallest(
    failure: &Failure,
    reporter: &Scenario,
    scenario: &impl Fn(Seed),
) -> Option<SmallestRun> {
    let run = failure.runs.checked_sub(1)?;
    let seed = failure.seed;
    let replay = reporter.replay(seed);
    let budget = shrink::shrink_budget().unwrap_or_else(|problem| panic!("{problem}"));
    shrink::smallest(run, budget, &replay, &|| scenario(seed))
}

/// Runs the seeds until one fails. Seeds start in order and always finish, so the smallest failing seed is reported.
fn run_all(
    seeds: &[u64],
    reporter: &Scenario,
    scenario: &(impl Fn(Seed) + Sync),
) -> (Totals, Option<Failure>) {
    const UNPOISONED: &str = "the lock is not held while a scenario runs";
    let bar = reporter.progress_bar(seeds.len() as u64);
    let totals_and_failure = Mutex::new((Totals::default(), None::<Failure>));
    let watchdog = Watchdog::default();
    let work = |seed| {
        watchdog.begin(seed);
        let outcome = catch_unwind(AssertUnwindSafe(|| scenario(Seed(seed))));
        watchdog.end(seed);
        bar.inc(1);
        let (tally, last_run) = tally::take();
        let (total, failure) = &mut *totals_and_failure.lock().expect(UNPOISONED);
        total.add(&tally);
        let Err(panic) = outcome else {
            return ControlFlow::Continue(());
        };
        if failure.as_ref().is_none_or(|first| Seed(seed) < first.seed) {
            *failure = Some(Failure {
                seed: Seed(seed),
                last_run,
                runs: tally.runs,
                panic,
                is_repeatable: true,
                smallest: None,
            });
        }
        ControlFlow::Break(())
    };
    let (done_sender, done_receiver) = channel();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            if let Some(seed) = watchdog.watch(done_receiver) {
                reporter.give_up(Seed(seed));
            }
        });
        on_all_cores(seeds.iter().copied(), work);
        drop(done_sender);
    });
    totals_and_failure.into_inner().expect(UNPOISONED)
}

/// Returns the message of a panic.
pub(super) fn message(panic: &(dyn Any + Send)) -> &str {
    let literal = panic.downcast_ref::<&str>().copied();
    literal
        .or(panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("it panicked without a message")
}

/// Returns the number in an environment variable, if it is set.
pub(super) fn number_from_env(name: &str) -> Option<u64> {
    try_number_from_env(name).unwrap_or_else(|problem| panic!("{problem}"))
}

/// Returns the number in an environment variable, if it is set, or an error if it is malformed.
pub(super) fn try_number_from_env(name: &str) -> Result<Option<u64>, String> {
    let parse = |text: String| {
        text.parse()
            .map_err(|_| format!("{name} must be a number, not {text}"))
    };
    std::env::var(name).ok().map(parse).transpose()
}

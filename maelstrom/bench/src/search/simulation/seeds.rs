//! Many seeds of one scenario.
//!
//! `EDDY_SEED=7319` replays one, `EDDY_SEEDS=1000` widens; the default is a small fixed range.
//! `EDDY_SEEDS_PERCENT=33` runs a third of each scenario's default range.
//! `EDDY_SHARD=3/16` performs the third of sixteen parts, and `EDDY_RESULTS=FILE` appends the outcome of
//! each scenario as a line of JSON. Seeds run in parallel on all cores. A failure names its seed and the
//! command that replays it.
//!
//! A seed replays a run only if nothing but the seed decides it. A `select!` without `biased;` draws the branch that it
//! looks at first from a source that cannot be seeded, and a `HashMap` has another order each time. So a run that fails is
//! repeated, and if it differs, the report says so.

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
use super::shrink::{self, Smallest};
use super::tally::{self, Totals};
use super::watchdog::Watchdog;
use crate::seed::Seed;

/// The number of seeds if neither `EDDY_SEEDS` nor `EDDY_SEED` is set.
const DEFAULT_SEEDS: u64 = 3;

/// Runs a scenario for every seed of the range that `EDDY_SEED` or `EDDY_SEEDS` asks for.
///
/// # Panics
///
/// If the scenario does, for the smallest seed for which it does.
pub fn for_each_seed(scenario: impl Fn(Seed) + Sync) -> Totals {
    for_seeds(DEFAULT_SEEDS, scenario)
}

/// As [`for_each_seed`], with another number of seeds by default: for long scenarios.
///
/// # Panics
///
/// If the scenario does.
pub fn for_seeds(count: u64, scenario: impl Fn(Seed) + Sync) -> Totals {
    let described = Scenario::current();
    let seeds = match number_from_env("EDDY_SEED") {
        Some(seed) => vec![seed],
        None => {
            let count = number_from_env("EDDY_SEEDS").unwrap_or_else(|| scaled(count));
            Shard::from_env().seeds(&described.name, count).collect()
        }
    };
    let replayed = replayed_reduction();
    let is_replay = replayed.is_some();
    let (total, mut failure) = match replayed {
        Some(reduction) => {
            reduced_run::with_reduction(reduction, || run_all(&seeds, &described, &scenario))
        }
        None => run_all(&seeds, &described, &scenario),
    };
    if let Some(failure) = failure.as_mut().filter(|_| !is_replay) {
        failure.is_repeatable = is_repeatable(failure, &scenario);
        if failure.is_repeatable {
            failure.smallest = smallest(failure, &described, &scenario);
        }
    }
    described.end(&total, failure.as_ref());
    if let Some(Failure { panic, .. }) = failure {
        resume_unwind(panic);
    }
    total
}

/// Returns the share of a default number of seeds that `EDDY_SEEDS_PERCENT` asks for, rounded up.
fn scaled(count: u64) -> u64 {
    match number_from_env("EDDY_SEEDS_PERCENT") {
        None => count,
        Some(0) => panic!("EDDY_SEEDS_PERCENT must be at least 1, not 0"),
        Some(percent) => count.saturating_mul(percent).div_ceil(100),
    }
}

/// Returns the reduction that `EDDY_SHRUNK` asks for.
fn replayed_reduction() -> Option<Reduction> {
    let token = std::env::var("EDDY_SHRUNK").ok()?;
    assert!(
        std::env::var_os("EDDY_SEED").is_some(),
        "EDDY_SHRUNK needs EDDY_SEED, the seed that was shrunk"
    );
    let reduction = token.parse();
    Some(reduction.unwrap_or_else(|problem| panic!("EDDY_SHRUNK: {problem}")))
}

/// Whether a seed's last run is the same when it is repeated. True if it did not end.
fn is_repeatable(failure: &Failure, scenario: &impl Fn(Seed)) -> bool {
    let fingerprint = failure.last_run.as_ref().and_then(|last| last.fingerprint);
    let (Some(run), Some(fingerprint)) = (failure.runs.checked_sub(1), fingerprint) else {
        return true;
    };
    let whole = Reduction {
        run,
        ..Reduction::default()
    };
    let repeated = reduced_run::probe(whole, &|| scenario(failure.seed));
    repeated.is_some_and(|repeated| repeated.fingerprint == fingerprint)
}

/// Returns the smallest run that fails as a seed's last run did, if that failed by its verdict.
fn smallest(failure: &Failure, described: &Scenario, scenario: &impl Fn(Seed)) -> Option<Smallest> {
    let run = failure.runs.checked_sub(1)?;
    let seed = failure.seed;
    let replay = described.replay(seed);
    let budget = shrink::shrink_budget().unwrap_or_else(|problem| panic!("{problem}"));
    shrink::smallest(run, budget, &replay, &|| scenario(seed))
}

/// Runs all seeds, or until one fails. Seeds begin in order, and those that have begun are finished,
/// so that the failure is that of the smallest seed that fails.
fn run_all(
    seeds: &[u64],
    described: &Scenario,
    scenario: &(impl Fn(Seed) + Sync),
) -> (Totals, Option<Failure>) {
    const UNPOISONED: &str = "the lock is not held while a scenario runs";
    let bar = described.progress_bar(seeds.len() as u64);
    let ended = Mutex::new((Totals::default(), None::<Failure>));
    let watchdog = Watchdog::default();
    let work = |seed| {
        watchdog.begin(seed);
        let outcome = catch_unwind(AssertUnwindSafe(|| scenario(Seed(seed))));
        watchdog.end(seed);
        bar.inc(1);
        let (tally, last_run) = tally::take();
        let (total, failure) = &mut *ended.lock().expect(UNPOISONED);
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
    let (is_over, over) = channel();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            if let Some(seed) = watchdog.watch(over) {
                described.give_up(Seed(seed));
            }
        });
        on_all_cores(seeds.iter().copied(), work);
        drop(is_over);
    });
    ended.into_inner().expect(UNPOISONED)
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

/// Returns the same outside a test, where a malformed number is an error.
pub(super) fn try_number_from_env(name: &str) -> Result<Option<u64>, String> {
    let parse = |text: String| {
        text.parse()
            .map_err(|_| format!("{name} must be a number, not {text}"))
    };
    std::env::var(name).ok().map(parse).transpose()
}

//! Seeds for loops and property tests. They are selected like those of [`eddy_harness::simulation::for_seeds`], by
//! `EDDY_SEED`, `EDDY_SEEDS` and `EDDY_SHARD`. Such tests are cheap, so `EDDY_SEEDS_PERCENT` does not shorten them.

use std::{thread, vec};

use eddy_harness::simulation::select_seeds;
use proptest::test_runner::{Config, RngSeed};

/// The seeds of a test. If the test panics in a loop over them, the current seed is printed.
#[derive(Clone)]
pub struct Seeds {
    remaining: vec::IntoIter<u64>,
    current: Option<u64>,
}

/// Returns the seeds of the current test, by default `0..count`.
pub fn seeds(count: u64) -> Seeds {
    let selected = select_seeds(thread::current().name().unwrap_or_default(), count);
    Seeds {
        remaining: selected.into_iter(),
        current: None,
    }
}

/// Returns whether tests run their default seeds. Only then can a test require that its seeds have covered enough
/// cases, because a replay or a shard may happen to cover none.
pub fn has_default_seeds() -> bool {
    ["EDDY_SEED", "EDDY_SEEDS", "EDDY_SHARD"]
        .into_iter()
        .all(|name| std::env::var_os(name).is_none_or(|value| value.is_empty()))
}

/// Configures a property test with as many cases as it has seeds, by default `count`. Proptest derives all cases from
/// the first seed, so each shard has its own cases, and the same variables replay a failure.
pub fn property_cases(count: u64) -> Config {
    let seeds = Vec::from_iter(seeds(count));
    Config {
        cases: seeds.len().try_into().expect("EDDY_SEEDS fits in 32 bits"),
        rng_seed: RngSeed::Fixed(seeds.first().copied().unwrap_or_default()),
        failure_persistence: None,
        ..Config::default()
    }
}

impl Iterator for Seeds {
    type Item = u64;

    fn next(&mut self) -> Option<u64> {
        self.current = self.remaining.next();
        self.current
    }
}

impl Drop for Seeds {
    fn drop(&mut self) {
        if thread::panicking()
            && let Some(seed) = self.current
        {
            eprintln!("seed {seed} failed; EDDY_SEED={seed} replays it");
        }
    }
}

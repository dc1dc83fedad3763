//! Shared helpers for the tests of the checkers.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

pub(crate) use crate::notation::{history, operation, value};

/// Returns a proptest configuration that generates the same cases in every run.
pub(crate) fn deterministic() -> ProptestConfig {
    ProptestConfig {
        rng_seed: RngSeed::Fixed(7319),
        failure_persistence: None,
        ..ProptestConfig::with_cases(512)
    }
}

/// Returns the number of random histories to test: the value of the environment variable
/// `ORACLE_CASES` if it is set, and `default` otherwise.
pub(crate) fn cases(default: u64) -> u64 {
    std::env::var("ORACLE_CASES").map_or(default, |text| {
        text.parse().expect("ORACLE_CASES is a number")
    })
}

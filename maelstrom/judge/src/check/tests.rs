//! Helpers that the checker tests share.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

pub(crate) use crate::notation::{history, operation, value};

/// Returns a proptest configuration that generates the same cases in every run.
pub(crate) fn deterministic_config() -> ProptestConfig {
    ProptestConfig {
        rng_seed: RngSeed::Fixed(7319),
        failure_persistence: None,
        ..ProptestConfig::with_cases(512)
    }
}

/// Returns how many random histories a test should generate. The environment variable
/// `ORACLE_CASES` overrides `default`.
pub(crate) fn case_count_from_env(default: u64) -> u64 {
    std::env::var("ORACLE_CASES").map_or(default, |text| {
        text.parse().expect("ORACLE_CASES is a number")
    })
}

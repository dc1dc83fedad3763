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

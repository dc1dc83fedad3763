//! The `two-choices` policy, which chooses the less loaded of two random workers.
//!
//! A worker has one or more *slots*, and each slot runs one job at a time. The worker's *load* is its number of jobs
//! per slot. Nodes learn about the load from reports that the workers send.
//!
//! With `n` workers, this policy keeps the longest queue at about `log log n` jobs. Choosing a single random worker
//! would give about `log n / log log n` jobs. See Mitzenmacher, "The Power of Two Choices in Randomized Load
//! Balancing".
//!
//! This policy tolerates stale load reports. Even if all nodes have the same reports, they sample different workers, so
//! they do not all overload the worker that looks best.

use glomers::Random;
use glomers::prelude::*;

use crate::hardened::policy::{Choice, Job, Policy, Situation};

/// Samples two workers and chooses the one with fewer jobs per slot.
pub(crate) struct TwoChoices;

impl Policy for TwoChoices {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        let count = situation.workers.len();
        let a = &situation.workers[rng.random_range(0..count)];
        let b = &situation.workers[rng.random_range(0..count)];
        // Compare the two loads (`jobs / slots`). Cross-multiply to avoid a division.
        if a.jobs * b.capacity.slots <= b.jobs * a.capacity.slots {
            Choice::Run(a.position)
        } else {
            Choice::Run(b.position)
        }
    }
}

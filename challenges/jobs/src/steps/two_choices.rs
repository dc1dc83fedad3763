//! Step 3, `two-choices`: choose the less loaded of two random workers.
//!
//! A worker's *load* is its number of jobs per slot, according to the worker's latest report. Each *slot* can run one
//! job at a time.
//!
//! With *n* workers and two random choices, the longest queue has a length of about log log *n*. With one random
//! choice, the length is about log *n* / log log *n* (Mitzenmacher).
//!
//! This policy tolerates stale load reports. Even if all nodes have the same reports, they sample different workers, so
//! they do not all overload the worker that looks best.

use glomers::Random;
use glomers::prelude::*;

use super::{Choice, Job, Policy, Situation};

/// Samples two workers and chooses the one with fewer jobs per slot.
pub struct TwoChoices;

impl Policy for TwoChoices {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        let count = situation.workers.len();
        let [a, b] = [(); 2].map(|()| &situation.workers[rng.random_range(0..count)]);
        // a.jobs / a.slots <= b.jobs / b.slots, without division.
        if a.jobs * b.capacity.slots <= b.jobs * a.capacity.slots {
            Choice::Run(a.position)
        } else {
            Choice::Run(b.position)
        }
    }
}

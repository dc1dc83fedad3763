//! Step 3, `two-choices`: choose the less loaded of two random workers.
//!
//! With *n* queues, the length of the longest queue grows as log log *n*, compared with log *n* / log log *n* for one
//! random choice (Mitzenmacher). This policy tolerates stale load reports, because nodes with the same information
//! still sample different workers. A worker's load is the number of jobs in its latest report, divided by its number of
//! slots (the jobs that it can run at once).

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

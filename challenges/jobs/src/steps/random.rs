//! Step 1, `random`: choose a worker uniformly at random.
//!
//! This policy needs no state, and balances well if jobs are numerous, short and similar. It ignores the load and the
//! capacity of workers, so a worker with less capacity than the others stays overloaded.

use glomers::Random;

use super::{Choice, Job, Policy, Situation};

/// Chooses any worker, each with the same probability.
pub struct Uniform;

impl Policy for Uniform {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        // All workers tie on the empty key, and `choose_min_by_key` breaks ties at random.
        situation.choose_min_by_key(rng, |_| ())
    }
}

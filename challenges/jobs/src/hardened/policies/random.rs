//! The `random` policy, which chooses a worker uniformly at random.
//!
//! This policy needs no state, and balances the load well if jobs are numerous, short and similar. It ignores how busy
//! and how powerful each worker is. A weak worker gets as many jobs as a strong one, and can stay overloaded.

use glomers::Random;

use crate::hardened::policy::{Choice, Job, Policy, Situation};

/// Chooses any worker, each with the same probability.
pub(crate) struct Uniform;

impl Policy for Uniform {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        // Every worker has the same key, `()`, and `choose_min_by_key` breaks ties at random.
        situation.choose_min_by_key(rng, |_| ())
    }
}

//! The `least-connections` policy, which chooses the worker with the fewest outstanding jobs from this node.
//!
//! A job is *outstanding* from the time it is sent until the worker reports it as finished. Outstanding jobs accumulate
//! on a worker that is slow or is running long jobs, so such a worker gets fewer new jobs. However, the policy ignores
//! job sizes, worker capacities, and the jobs that other nodes have sent.

use glomers::Random;

use crate::hardened::policy::{Choice, Job, Policy, Situation};

/// Chooses the worker with the fewest outstanding jobs from this node.
pub(crate) struct LeastConnections;

impl Policy for LeastConnections {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        situation.choose_min_by_key(rng, |worker| worker.outstanding)
    }
}

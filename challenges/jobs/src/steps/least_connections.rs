//! The `least-connections` policy, which chooses the worker with the fewest outstanding jobs from this node.
//!
//! A job is outstanding until the worker replies that it has run. The count therefore includes queued jobs, so a worker
//! that is slow or has long jobs gets fewer new ones. However, the policy ignores job sizes, the jobs of other nodes,
//! and the capacity of workers.

use glomers::Random;

use super::{Choice, Job, Policy, Situation};

/// Chooses the worker with the fewest outstanding jobs from this node.
pub struct LeastConnections;

impl Policy for LeastConnections {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        situation.choose_min_by_key(rng, |worker| worker.outstanding)
    }
}

//! The `round-robin` policy, which chooses each worker in turn. Every node is also a worker.
//!
//! This policy gives every worker the same *number* of jobs, which is enough if all jobs and all workers are alike. It
//! ignores job sizes and worker capacities. Each node cycles through the workers independently of the other nodes.

use glomers::Random;

use crate::hardened::policy::{Choice, Job, Policy, Situation};

/// Chooses the next worker in the node list.
#[derive(Default)]
pub(crate) struct RoundRobin {
    /// The worker that got the previous job, as an index into the node list. It is `None` before the first job.
    last: Option<usize>,
}

impl Policy for RoundRobin {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, _: &mut Random<'_>) -> Choice {
        let mut positions = situation.workers.iter().map(|worker| worker.position);
        let first = positions.clone().next().expect("there is a worker");
        let next = positions.find(|&position| Some(position) > self.last);
        self.last = Some(next.unwrap_or(first));
        Choice::Run(next.unwrap_or(first))
    }
}

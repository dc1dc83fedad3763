//! The `weighted-round-robin` policy, which cycles through the workers but favors those with a higher *weight*. A
//! worker's weight is its number of *slots*, and each slot runs one job at a time.
//!
//! The algorithm is nginx's smooth weighted round-robin. The policy keeps a counter, called the *credit*, for each
//! worker. To place a job, it first increases each worker's credit by that worker's weight. It then chooses the worker
//! with the most credit, and subtracts the sum of all weights from that worker's credit. As a result, a worker with
//! many slots is chosen at regular intervals rather than in bursts.
//!
//! The policy uses only slot counts, so it ignores queue lengths and does not notice a slow worker.

use std::collections::BTreeMap;

use glomers::Random;

use crate::hardened::policy::{Choice, Job, Policy, Situation};

/// Cycles through the workers, and gives each worker a number of jobs that is proportional to its slot count.
#[derive(Default)]
pub(crate) struct WeightedRoundRobin {
    /// The current credit of each worker. The key is the worker's index in the list of nodes.
    credit: BTreeMap<usize, i64>,
}

impl Policy for WeightedRoundRobin {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, _: &mut Random<'_>) -> Choice {
        let mut total_weight = 0;
        let mut max_credit = i64::MIN;
        let mut chosen_worker = 0;
        for worker in situation.workers {
            let weight = worker.capacity.slots as i64;
            let credit = self.credit.entry(worker.position).or_default();
            *credit += weight;
            total_weight += weight;
            if *credit > max_credit {
                max_credit = *credit;
                chosen_worker = worker.position;
            }
        }
        *self.credit.entry(chosen_worker).or_default() -= total_weight;
        Choice::Run(chosen_worker)
    }
}

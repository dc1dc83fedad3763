//! The `weighted-round-robin` policy, which chooses each worker in turn, in proportion to its slot count (the number of
//! jobs that it can run at once).
//!
//! This is nginx's smooth variant. Each worker has a credit, and its weight is its slot count. For each job, every
//! worker's credit grows by its weight. The worker with the most credit is chosen, and the sum of all weights is
//! subtracted from its credit. A worker with many slots is therefore chosen at even intervals rather than in bursts.
//! The policy uses only nominal capacities, so it ignores queue lengths and does not notice a slow worker.

use std::collections::BTreeMap;

use glomers::Random;

use super::{Choice, Job, Policy, Situation};

/// Chooses workers in turn, in proportion to their slots.
#[derive(Default)]
pub struct WeightedRoundRobin {
    /// The current credit of each worker.
    credit: BTreeMap<usize, i64>,
}

impl Policy for WeightedRoundRobin {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, _: &mut Random<'_>) -> Choice {
        let mut total_weight = 0;
        let (mut max_credit, mut chosen_worker) = (i64::MIN, 0);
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

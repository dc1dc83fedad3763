//! `weighted-round-robin`: each worker in turn, in proportion to its slots.
//!
//! This is nginx's smooth variant. In each step, every worker's credit grows by its weight. The worker with the most
//! credit is chosen, and the sum of all weights is subtracted from its credit. A large worker's jobs are therefore
//! spread out rather than consecutive. The policy uses only nominal capacities, so it ignores queue lengths and does
//! not notice a slow worker.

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
        let mut sum = 0;
        let mut highest = (i64::MIN, 0);
        for worker in situation.workers {
            let weight = worker.capacity.slots as i64;
            let credit = self.credit.entry(worker.position).or_default();
            *credit += weight;
            sum += weight;
            if *credit > highest.0 {
                highest = (*credit, worker.position);
            }
        }
        *self.credit.entry(highest.1).or_default() -= sum;
        Choice::Run(highest.1)
    }
}

//! Audits what Eddy says about every step of a lesson. Under partitions, most of the early steps fail.

use std::panic::{AssertUnwindSafe, catch_unwind};

use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::ms;
use story_audit::assert_truthful;

use super::{Challenge, Options, Solution};
use crate::seeds::seeds;

pub fn sentences_about_every_step_are_true_on_demand(challenge: &Challenge) {
    let options = Options {
        nodes: 3,
        latency: Latency::constant(ms(10)),
        rate: 30,
        clients_per_node: 2,
        topology: None,
        time_limit_s: 6,
        partition_interval_s: Some(2),
    };
    let mut failures = Vec::new();
    for step in &challenge.steps {
        let solution = Solution { challenge, step };
        for seed in seeds(3).map(Seed) {
            let run = options
                .simulation(&solution, seed)
                .check_convergence()
                .record_all_messages()
                .run(options.load(&solution));
            if catch_unwind(AssertUnwindSafe(|| assert_truthful(&run))).is_err() {
                failures.push(format!("{}, seed {seed}", solution.name()));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

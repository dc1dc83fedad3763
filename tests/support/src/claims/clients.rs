//! Applies the check of the clients' contract to a workload, whatever the verdict. The harness's `mutants` apply it
//! to shrunk runs.

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Outage, Swarm, secs};

use super::Challenge;
use crate::contract;
use crate::seeds::{has_default_seeds, seeds};

fn swarm(challenge: &Challenge) -> Swarm {
    Swarm::of_any(challenge.workload.clone())
        .nodes(3..=3)
        .clients_per_node(2..=2)
        .rate(20.0..=20.0)
        .time_limit(secs(6), secs(1))
}

/// Checks a few runs of the hardened solution, and returns the number of their kills.
fn check_runs(challenge: &Challenge, swarm: &Swarm) -> usize {
    let mut kills = 0;
    for seed in seeds(4) {
        let config = swarm.sample(Seed(seed));
        let run = config
            .simulation()
            .record_all_messages()
            .check_convergence()
            .outages([Outage::Restart])
            .nodes(config.nodes, challenge.step("hardened").node_factory())
            .run(config.load());
        contract::assert_kept(&run);
        kills += run.kills();
    }
    kills
}

pub fn clients_keep_the_contract_in_a_swarm_and_its_recovery_check(challenge: &Challenge) {
    let kills = check_runs(challenge, &swarm(challenge).adversary(0.3));
    assert!(kills > 0 || !has_default_seeds(), "{}", challenge.name);
}

pub fn clients_keep_the_contract_under_aimed_crashes(challenge: &Challenge) {
    let kills = check_runs(challenge, &swarm(challenge).crashes(1));
    assert!(kills > 0 || !has_default_seeds(), "{}", challenge.name);
}

//! Tests lease-based leader election under randomly generated faults.

use eddy_bench::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_bench::workload;
use glomers::prelude::*;
use leader_election::Timing;
use raft::Disks;

use crate::cluster::{LatestClaim, LeaseOptions, Strategy, analysis, node_factory};

/// Returns a *swarm*, a generator of random test configurations (cluster size, load, network and faults).
pub fn swarm() -> Swarm {
    Swarm::of(workload::LeaderElection)
        .nodes(1..=7)
        .latency_up_to(ms(20))
        // Each run lasts 15 s, and its last 4 s are free of faults.
        .time_limit(secs(15), secs(4))
}

/// Runs one generated configuration. A node that crashes loses its unsynced disk writes. The nodes' clock rates differ
/// by up to 1%.
pub fn run(config: &Configuration, strategy: Strategy) -> Run {
    let mut rng = config.rng();
    let sync_latency = ms(rng.random_range(0..10));
    let clock_rates: Vec<f64> = (0..config.nodes)
        .map(|_| rng.random_range(1.0..=1.01))
        .collect();
    let options = LeaseOptions {
        timing: Timing::default(),
        disks: Disks::new(sync_latency),
        clock_rates,
    };
    let note = format!(
        "syncs of {sync_latency:?}, clocks at {:.4?}",
        options.clock_rates
    );
    let make_node = node_factory(strategy, options, &LatestClaim::default());
    let simulation = config
        .simulation()
        .nodes(config.nodes, make_node)
        .note(note);
    simulation.run(config.load())
}

#[test]
fn random_faults_do_not_cause_split_brain() {
    // Test 10 random configurations.
    swarm().for_each(10, |config| {
        let run = run(config, Strategy::Lease);
        run.assert_valid();
        let time_with_two_leaders = analysis(&run).split_brain();
        assert_eq!(time_with_two_leaders, ms(0));
    });
}

#[test]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, |config| run(config, Strategy::Lease));
}

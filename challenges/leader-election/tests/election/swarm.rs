//! Tests lease-based leader election under randomly generated faults.

use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use leader_election::{Clock, Timing};

use crate::cluster::{Strategy, analysis, node_index};
use glomers::Disks;
use raft_test_support::disk_loss::DiskLoss;

/// Returns a *swarm*, a generator of random test configurations (cluster size, load, network and faults).
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::LeaderElection)
        .nodes(1..=7)
        .latency_up_to(ms(20))
        // Each run lasts 15 s, and its last 4 s are free of faults.
        .time_limit(secs(15), secs(4))
}

/// Runs one generated configuration. A node that crashes loses its unsynced disk writes. The nodes' clock rates differ
/// by up to 1%.
pub(crate) fn run(config: &Configuration, strategy: Strategy) -> Run {
    run_with_disk_loss(config, strategy, &DiskLoss::default())
}

fn run_with_disk_loss(config: &Configuration, strategy: Strategy, disk_loss: &DiskLoss) -> Run {
    let mut rng = config.rng();
    let sync_latency = ms(rng.random_range(0..10));
    let clock_rates: Vec<f64> = (0..config.nodes)
        .map(|_| rng.random_range(1.0..=1.01))
        .collect();
    let note = format!("syncs of {sync_latency:?}, clocks at {clock_rates:.4?}");
    let disks = Disks::new(sync_latency);
    let node_disk_loss = disk_loss.clone();
    let make_node = move |cx: &Context| {
        let start_mode = node_disk_loss.attach(cx, &disks);
        let clock = Clock::at_rate(clock_rates[node_index(cx)]);
        strategy.node(cx, Some(start_mode), Timing::default(), clock)
    };
    let simulation = disk_loss
        .simulation(config)
        .nodes(config.nodes, make_node)
        .note(note);
    simulation.run(config.load())
}

#[test]
#[ignore = "a long search"]
fn random_faults_do_not_cause_split_brain() {
    // Test 10 random configurations.
    swarm().for_each(10, |config| {
        let run = run(config, Strategy::Hardened);
        run.assert_valid();
        let time_with_two_leaders = analysis(&run).split_brain();
        assert_eq!(time_with_two_leaders, ms(0));
    });
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, |config| run(config, Strategy::Hardened));
}

#[test]
#[ignore = "a long search"]
fn random_faults_with_disk_loss_do_not_cause_split_brain() {
    swarm().nodes(3..=5).for_each(6, |config| {
        let disk_loss = DiskLoss::sample(config, 0..config.nodes);
        let run = run_with_disk_loss(config, Strategy::Hardened, &disk_loss);
        run.assert_valid();
        assert_eq!(analysis(&run).split_brain(), ms(0));
        disk_loss.assert_occurred();
    });
}

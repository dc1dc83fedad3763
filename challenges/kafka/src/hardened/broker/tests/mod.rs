//! Randomized tests of brokers, without a runtime.
//!
//! Messages between brokers and replies from lin-kv are lost, duplicated, delayed and reordered far more often than on
//! a real network. Nodes are cut off and killed. Module [`cluster`] simulates the brokers and their network, module
//! [`faults`] injects the faults, and module [`checks`] asserts the invariants.
//!
//! Modules [`messages`], [`proposals`], [`recovery`] and [`takeover`] contain unit tests of a single broker.

mod checks;
mod cluster;
mod faults;
mod messages;
mod proposals;
mod recovery;
mod single_broker;
mod takeover;

use cluster::{EventCounts, SimulatedCluster};
use faults::FaultRates;

const FAULTS: FaultRates = FaultRates {
    loss: 0.1,
    duplication: 0.2,
    max_delay_ms: 60,
    late: 0.01,
    cuts: 0.0004,
    heals: 0.0008,
    kills: 0.0004,
    leader_kills: 0.3,
    lin_kv_errors: 0.05,
};

/// Fault rates under which nodes often rejoin the in-sync replicas and many messages are late. A leader's batch of
/// entries can then be *overtaken* by a join: it is sent before the join begins, but arrives after a later batch has
/// announced the join.
const JOIN_FAULTS: FaultRates = FaultRates {
    loss: 0.2,
    late: 0.1,
    cuts: 0.0,
    heals: 0.0004,
    kills: 0.0008,
    leader_kills: 0.9,
    ..FAULTS
};

/// How long faults are injected, in simulated time.
const FAULT_PERIOD_MS: u64 = 20_000;

/// For each seed, runs the cluster with faults and then checks that it converges without faults. `send_rate` is the
/// probability per millisecond that a node gets a client request. Set `EDDY_SEEDS=1000` to run more seeds.
fn assert_replicas_agree(nodes: usize, replicas: usize, rates: FaultRates, send_rate: f64) {
    let seeds = std::env::var("EDDY_SEEDS").map(|seed_count| seed_count.parse::<u64>());
    let mut total = EventCounts::default();
    let seed_count = seeds.unwrap_or(Ok(10)).expect("EDDY_SEEDS is a number");
    for seed in 0..seed_count {
        eprintln!("seed {seed}");
        let mut cluster = SimulatedCluster::new(seed, nodes, replicas, rates);
        for _ in 0..FAULT_PERIOD_MS {
            cluster.step(send_rate);
        }
        cluster.assert_converges();
        total += cluster.counts;
    }
    eprintln!("{total:?}");
    assert!(total.kills > 10, "{total:?}");
    assert!(total.record_changes > 20, "{total:?}");
    // An overtaken batch needs three replicas: the leader, the follower that receives the batch, and the joining node.
    if replicas > 2 {
        assert!(total.joins > 10, "{total:?}");
        assert!(total.overtaken_by_join > 0, "{total:?}");
    }
}

#[test]
fn two_replicas_agree_under_random_faults() {
    assert_replicas_agree(2, 2, FAULTS, 0.01);
}

#[test]
fn three_replicas_agree_under_random_faults() {
    assert_replicas_agree(3, 3, FAULTS, 0.01);
}

#[test]
fn two_replicas_and_a_spare_agree_under_random_faults() {
    assert_replicas_agree(3, 2, FAULTS, 0.01);
}

#[test]
fn three_replicas_on_five_nodes_agree_under_random_faults() {
    assert_replicas_agree(5, 3, FAULTS, 0.01);
}

/// Random faults rarely make a join overtake a batch at a harmful moment, so the tests in `shard/follower.rs` also
/// force that order.
#[test]
fn three_replicas_agree_when_joins_overtake_batches() {
    assert_replicas_agree(3, 3, JOIN_FAULTS, 0.05);
}

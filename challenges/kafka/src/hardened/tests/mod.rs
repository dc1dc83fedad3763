//! Randomized tests of brokers. The tests call the brokers directly, without an async runtime.
//!
//! The simulated network loses, duplicates, delays and reorders messages far more often than a real network does. This
//! affects both the messages between brokers and the replies from Maelstrom's `lin-kv` service. Nodes are also
//! partitioned and killed. Module [`cluster`] simulates the brokers and their network, module [`faults`] injects the
//! faults, and module [`checks`] asserts the invariants. Module [`scenarios`] gives that cluster one fault at a time,
//! and module [`bursts`] more data than its links can carry.
//!
//! Modules [`costs`], [`messages`], [`proposals`], [`recovery`] and [`takeover`] contain unit tests of a single broker,
//! and module [`offsets`] those of a single shard.
//!
//! The randomized tests restart any or all nodes, and take their disks as long as one in-sync replica keeps its own.
//! All nodes must agree on what is committed. One test takes the disks of a minority at will, and checks after every
//! step that the remaining losses could not destroy a committed entry. `EDDY_SEEDS=300` runs more seeds.

mod bursts;
mod checks;
mod cluster;
mod costs;
mod faults;
mod messages;
mod offsets;
mod proposals;
mod recovery;
mod scenarios;
mod single_broker;
mod takeover;

use cluster::{EventCounts, SimulatedCluster};
use faults::FaultRates;
use test_support::seeds::{has_default_seeds, seeds};

use crate::Settings;

/// The default fault rates. `cuts` (network partitions), `heals` and `kills` are probabilities per millisecond. `late`
/// is the fraction of messages whose delay may exceed `max_delay_ms`. `leader_kills` is the probability that the leader
/// is killed just after a node has joined the in-sync replicas.
const FAULTS: FaultRates = FaultRates {
    loss: 0.1,
    duplication: 0.2,
    max_delay_ms: 60,
    late: 0.01,
    cuts: 0.0004,
    slowdowns: 0.0001,
    heals: 0.0008,
    kills: 0.0004,
    kept_disks: 0.0,
    blackouts: 0.0,
    crash_budget: None,
    leader_kills: 0.3,
    lin_kv_errors: 0.05,
};

/// Fault rates that cause many late messages and many *joins*. In a join, a node is added to the in-sync replicas.
///
/// The leader sends log entries to its followers in batches, and a batch can also announce a join. The join *overtakes*
/// an older batch if a follower receives the announcement before that older batch.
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
const FAULT_DURATION_MS: u64 = 20_000;

/// The default number of seeds. Fewer runs have too few faults for the guard against a vacuous test.
const SEEDS: u64 = 10;

/// For each seed, runs the cluster with faults, then stops the faults and checks that the replicas converge.
/// `request_probability` is the probability per millisecond that a node gets a client request.
fn assert_replicas_agree(
    nodes: usize,
    replicas: usize,
    rates: FaultRates,
    request_probability: f64,
) {
    let mut total = EventCounts::default();
    for seed in seeds(SEEDS) {
        let mut cluster = SimulatedCluster::new(seed, nodes, replicas, rates);
        for _ in 0..FAULT_DURATION_MS {
            cluster.step(request_probability);
        }
        cluster.assert_converges();
        total += cluster.counts;
    }
    eprintln!("{total:?}");
    if !has_default_seeds() {
        return;
    }
    // Guard against a vacuous test: the runs must include many kills and many changes of the leader or the in-sync
    // replicas.
    assert!(total.kills > 10, "{total:?}");
    assert!(total.leadership_changes > 20, "{total:?}");
    // A join can overtake a batch only if there are at least three replicas: the leader, the follower that receives the
    // batch, and the joining node.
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

#[test]
fn committed_entries_survive_any_crashes_of_a_minority() {
    for (nodes, crashes) in [(2, 1), (3, 1), (4, 1), (5, 2), (7, 3)] {
        let rates = FaultRates {
            kills: 0.001,
            crash_budget: Some(crashes),
            ..FAULTS
        };
        let replicas = Settings::default().replicas_for(nodes);
        assert_replicas_agree(nodes, replicas, rates, 0.005);
    }
}

#[test]
fn committed_entries_survive_restarts_of_any_or_all_nodes() {
    for (nodes, replicas, kept_disks) in [
        (2, 2, 1.0),
        (3, 1, 1.0),
        (3, 2, 0.7),
        (3, 3, 0.7),
        (5, 3, 0.7),
    ] {
        let rates = FaultRates {
            kills: 0.001,
            kept_disks,
            blackouts: 0.0001,
            ..FAULTS
        };
        assert_replicas_agree(nodes, replicas, rates, 0.01);
    }
}

/// An overtaken batch can do harm only with very specific timing, which random faults rarely produce. The tests in
/// `shard/follower.rs` therefore set up that timing deliberately.
#[test]
fn three_replicas_agree_when_joins_overtake_batches() {
    assert_replicas_agree(3, 3, JOIN_FAULTS, 0.05);
}

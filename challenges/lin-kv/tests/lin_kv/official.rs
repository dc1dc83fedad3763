//! Tests performance at 100 ops/s with ten clients per node. This is the highest load in published results for
//! Maelstrom's lin-kv workload.

use std::time::Duration;

use eddy_harness::nemesis::{Fault, Partition, PartitionKind, Schedule};
use eddy_harness::simulation::{for_each_seed, ms, secs};
use glomers::Disks;

use crate::cluster::{
    LATENCY, MAX_RECOVERY_TIME, SYNC_TIME, answered_fraction, assert_recovered, cluster, latencies,
    load, operations, print_metrics, run_with_faults,
};

#[test]
fn fault_free_latency_and_message_count_stay_within_bounds() {
    // Allow for four disk syncs. The leader and a follower each sync once, and each may first have to wait for its
    // previous sync to finish.
    let sync_allowance = 4 * SYNC_TIME;
    // A follower needs one round trip to forward a command and get the entry back from the leader. With three nodes,
    // the follower and the leader are a quorum, so the entry is then committed. With five nodes, the commit takes a
    // second round trip.
    for (node_count, round_trips, max_messages_per_op) in [(3, 1, 4.0), (5, 2, 8.0)] {
        for_each_seed(|seed| {
            let run = run_with_faults(seed, node_count, vec![]);
            print_metrics(&format!("{node_count} nodes"), &run);
            // The cluster may need up to `MAX_RECOVERY_TIME` to elect its first leader, so ignore earlier operations.
            assert_eq!(answered_fraction(&run, MAX_RECOVERY_TIME), 1.0);
            assert!(run.messages_per_op() < max_messages_per_op);
            for f in ["read", "write", "cas"] {
                let latencies = latencies(&run, f, MAX_RECOVERY_TIME, |_| true);
                let latency_at =
                    |quantile: f64| latencies[(latencies.len() as f64 * quantile) as usize];
                let expected_latency = 2 * round_trips * LATENCY + sync_allowance;
                // The test harness delivers messages to a node one at a time. A client's request may therefore wait up
                // to `LATENCY` behind a message from another node.
                assert!(
                    latency_at(0.5) <= expected_latency + LATENCY,
                    "{f}: {:?}",
                    latency_at(0.5)
                );
                // At the 99th percentile, a request may also wait for another operation that is in progress.
                assert!(
                    latency_at(0.99) <= 2 * expected_latency + LATENCY,
                    "{f}: {:?}",
                    latency_at(0.99)
                );
            }
        });
    }
}

/// Returns a fault schedule that injects the same kinds of partitions as Maelstrom. The schedule omits one kind,
/// `MinorityThird`, which would cut no link in a three-node cluster.
fn partitions() -> Schedule {
    let kinds = [
        PartitionKind::One,
        PartitionKind::Majority,
        PartitionKind::MajoritiesRing,
    ];
    Partition::of(kinds).every(secs(3))
}

/// This test corresponds to `--nemesis partition --nemesis-interval 3`. The network is partitioned half of the time,
/// and a partition isolates at most half of the nodes. The other nodes keep serving requests, so ideally at least 75%
/// of all operations are answered. The test requires only 70%, to allow for elections.
#[test]
fn majority_stays_available_under_partitions() {
    for node_count in [3, 5] {
        for_each_seed(|seed| {
            let run = run_with_faults(seed, node_count, vec![partitions()]);
            print_metrics(&format!("{node_count} nodes, partitions"), &run);
            assert!(run.net().dropped > 0, "the partition never cut anything");
            assert!(answered_fraction(&run, Duration::ZERO) > 0.7);
            for f in ["read", "write"] {
                assert!(run.latency_of(f, 0.5) <= ms(60));
            }
        });
    }
}

/// The workload's clients time out after one second. If an operation took longer, its outcome would be unknown.
#[test]
fn every_operation_completes_within_a_second() {
    for_each_seed(|seed| {
        let disks = Disks::new(SYNC_TIME);
        let run = cluster(seed, 5, &disks).nemesis(partitions()).run(load(5));
        assert_recovered(&run);
        assert!(run.net().dropped > 0, "the partition never cut anything");
        for (invocation, completion) in operations(&run) {
            assert!(
                completion.time - invocation.time < secs(1),
                "{completion:?}"
            );
        }
    });
}

#[test]
fn same_seed_gives_same_messages() {
    let run = |seed: u64| {
        let disks = Disks::new(SYNC_TIME);
        cluster(seed.into(), 3, &disks)
            .nemesis(partitions())
            .record_all_messages()
            .run(load(3).time_limit(secs(8)))
    };
    let first_run = run(7);
    let second_run = run(7);
    assert!(
        first_run.net().dropped > 0,
        "the partition never cut anything"
    );
    assert!(first_run.journal().events() == second_run.journal().events());
    assert!(first_run.journal().events() != run(8).journal().events());
}

//! Tests performance under the load used in published results: 100 ops/s and ten clients per node.

use std::time::Duration;

use eddy_bench::nemesis::{Fault, Partition, PartitionKind, Schedule};
use eddy_bench::simulation::{for_each_seed, ms, secs};
use raft::Disks;

use crate::cluster::{
    LATENCY, RECOVERY, SYNC, answered_fraction, assert_recovered, cluster, latencies, load,
    operations, print_metrics, run_with_faults,
};

#[test]
fn operations_without_faults_take_little_more_than_a_round_trip() {
    // The leader and a follower each sync once, and each may first wait for its previous sync.
    let slack = 4 * SYNC;
    for (count, round_trips, messages_per_op) in [(3, 1, 4.0), (5, 2, 8.0)] {
        for_each_seed(|seed| {
            let run = run_with_faults(seed, count, vec![]);
            print_metrics(&format!("{count} nodes"), &run);
            assert_eq!(answered_fraction(&run, RECOVERY), 1.0);
            assert!(run.messages_per_op() < messages_per_op);
            for f in ["read", "write", "cas"] {
                let latencies = latencies(&run, f, RECOVERY, |_| true);
                let latency_at =
                    |quantile: f64| latencies[(latencies.len() as f64 * quantile) as usize];
                let expected = 2 * round_trips * LATENCY + slack;
                // One queue per node delivers all messages, so a request may wait for a message in transit.
                assert!(
                    latency_at(0.5) <= expected + LATENCY,
                    "{f}: {:?}",
                    latency_at(0.5)
                );
                // At the 99th percentile, a request may also wait for another operation that is in progress.
                assert!(
                    latency_at(0.99) <= 2 * expected + LATENCY,
                    "{f}: {:?}",
                    latency_at(0.99)
                );
            }
        });
    }
}

/// Returns a schedule with Maelstrom's partition kinds. One kind is omitted, because it would cut no link in a
/// three-node cluster.
fn partitions() -> Schedule {
    let kinds = [
        PartitionKind::One,
        PartitionKind::Majority,
        PartitionKind::MajoritiesRing,
    ];
    Partition::of(kinds).every(secs(3))
}

/// Corresponds to `--nemesis partition --nemesis-interval 3`. A partition is active half of the time and cuts off at
/// most half of the nodes. The other nodes continue once they have a leader.
#[test]
fn majority_stays_available_under_partitions() {
    for count in [3, 5] {
        for_each_seed(|seed| {
            let run = run_with_faults(seed, count, vec![partitions()]);
            print_metrics(&format!("{count} nodes, partitions"), &run);
            assert!(run.net().dropped > 0, "the partition never cut anything");
            assert!(answered_fraction(&run, Duration::ZERO) > 0.7);
            for f in ["read", "write"] {
                assert!(run.latency_of(f, 0.5) <= ms(60));
            }
        });
    }
}

/// The workload's clients time out after one second, so a slower operation would have an unknown outcome.
#[test]
fn every_operation_completes_within_a_second() {
    for_each_seed(|seed| {
        let disks = Disks::new(SYNC);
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
        let disks = Disks::new(SYNC);
        cluster(seed.into(), 3, &disks)
            .nemesis(partitions())
            .record_all_messages()
            .run(load(3).time_limit(secs(8)))
    };
    let (one, other) = (run(7), run(7));
    assert!(one.net().dropped > 0, "the partition never cut anything");
    assert!(one.journal().events() == other.journal().events());
    assert!(one.journal().events() != run(8).journal().events());
}

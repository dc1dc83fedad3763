//! Tests that the broadcast solution survives faults and recovers quickly. No acknowledged value may be lost, except in
//! the test that kills a node.
//!
//! The nodes form a star: one node (the *hub*, `n0`) relays the values of the other nodes (the *leaves*). The
//! hub sends these values in batches, once per *round*.

use broadcast::Pace;
use eddy_harness::nemesis::{
    Delays, Duplication, Fault, Kill, Loss, Partition, PartitionKind, Pause, Target,
};
use eddy_harness::simulation::{for_each_seed, for_seeds, ms, secs};
use tokio::time::sleep;

use crate::common::{acknowledged_values, assert_converged_after, cluster, load, reads};
use crate::delivery::DeliveryTimes;

const PARTITION_KINDS: [PartitionKind; 5] = [
    PartitionKind::One,
    PartitionKind::MinorityThird,
    PartitionKind::Majority,
    PartitionKind::MajoritiesRing,
    PartitionKind::OneWay,
];

/// `frugal` may add its longer round.
#[test]
fn nodes_catch_up_within_two_seconds_after_any_partition_heals() {
    for (promise, limit) in [(ms(1700), secs(3)), (ms(600), secs(2))] {
        for kind in PARTITION_KINDS {
            for_seeds(2, |seed| {
                // The run ends two frugal rounds after the nodes must have caught up.
                let run = cluster(seed, 25, Pace::MaxLatency(promise))
                    .nemesis(Partition::of([kind]).between(secs(4), secs(12)))
                    .record_all_messages()
                    .run(load().time_limit(secs(15) + limit));
                run.assert_valid();
                let times = DeliveryTimes::from_run(&run, 25);
                let catch_up_time = times.catch_up_time(secs(12));
                assert!(catch_up_time < limit, "{kind:?}: {catch_up_time:?}");
                // After catching up, the cluster delivers as fast as before the partition. The bound is one round, plus
                // two hops of 100 ms, plus 15 ms. A round is the promise, less those hops and a margin of 40 ms.
                let round = promise - ms(240);
                let max_latency = times.since(secs(12) + limit).max();
                assert!(max_latency < round + ms(215), "{kind:?}: {max_latency:?}");
                // One-way partitions are exempt from this check. Such a partition may cut only an unused link between
                // two leaves, and then it drops no messages.
                let has_drops_or_is_exempt = run.net().dropped > 0 || kind == PartitionKind::OneWay;
                assert!(has_drops_or_is_exempt, "the partition never cut anything");
            });
        }
    }
}

/// A ring partition arranges the nodes in a ring. In the five-node cluster, each node then receives messages only from
/// its neighbors, and some links work in only one direction.
#[test]
fn small_cluster_converges_after_a_ring_partition_heals() {
    for node_count in [3, 5] {
        for_each_seed(|seed| {
            let ring = Partition::of([PartitionKind::MajoritiesRing]);
            let run = cluster(seed, node_count, Pace::BALANCED)
                .nemesis(ring.between(secs(4), secs(12)))
                .run(load());
            run.assert_valid();
            assert!(run.net().dropped > 0, "the ring never cut anything");
            assert_converged_after(&run, node_count, secs(12), secs(2));
        });
    }
}

/// During a partition, the side without the hub does not wait for the partition to heal.
#[test]
fn each_side_of_a_partition_delivers_its_own_values() {
    const LEFT_SIDE_SIZE: usize = 12;
    for_each_seed(|seed| {
        let run = cluster(seed, 25, Pace::BALANCED)
            .script(|network| async move {
                sleep(secs(4)).await;
                let left: Vec<usize> = (0..LEFT_SIDE_SIZE).collect();
                let right: Vec<usize> = (LEFT_SIDE_SIZE..25).collect();
                let partition = network.cut(&left, &right);
                sleep(secs(12)).await;
                drop(partition);
            })
            .run(load());
        run.assert_valid();
        assert!(run.net().dropped > 0, "the partition never cut anything");
        // The partition lasts from 4 s to 16 s. Each value gets 2 s to spread.
        let values = acknowledged_values(&run, 25);
        let values_during_fault = values
            .iter()
            .filter(|value| value.acked_at > secs(4) && value.acked_at < secs(13));
        let reads = reads(&run, 25);
        for value in values_during_fault {
            let mut reads_on_same_side = reads.iter().filter(|read| {
                (read.node < LEFT_SIDE_SIZE) == (value.node < LEFT_SIDE_SIZE)
                    && read.invoked_at > value.acked_at + secs(2)
            });
            let missing = reads_on_same_side
                .find(|read| !read.values.contains(&value.value))
                .map(|read| (read.node, read.invoked_at));
            assert_eq!(missing, None, "{value:?} did not reach its side");
        }
    });
}

#[test]
fn cluster_tolerates_lost_duplicated_and_reordered_messages() {
    for_each_seed(|seed| {
        let run = cluster(seed, 25, Pace::BALANCED)
            .nemesis(Loss::of(0.1).always())
            .nemesis(Duplication::of(0.1).always())
            .nemesis(Delays::of(0.2, secs(1)).always())
            .run(load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        let net = run.net();
        assert!(
            net.lost > 0 && net.duplicated > 0 && net.delayed > 0,
            "{net:?}"
        );
    });
}

#[test]
fn values_bypass_a_paused_hub_which_then_catches_up() {
    for_each_seed(|seed| {
        let run = cluster(seed, 25, Pace::BALANCED)
            .nemesis(Pause::of(Target::Node(0)).between(secs(4), secs(12)))
            .run(load());
        run.assert_valid();
        assert!(run.pauses() > 0, "the hub was never paused");
        assert_converged_after(&run, 25, secs(12), secs(2));
        // During the pause, the other nodes still deliver values to each other.
        let values = acknowledged_values(&run, 25);
        let values_during_fault = values
            .iter()
            .filter(|value| value.node > 0 && value.acked_at > secs(4) && value.acked_at < secs(9));
        let reads = reads(&run, 25);
        for value in values_during_fault {
            let mut reads_on_other_nodes = reads.iter().filter(|read| read.node > 0);
            let was_delivered = reads_on_other_nodes.all(|read| {
                read.invoked_at < value.acked_at + secs(2) || read.values.contains(&value.value)
            });
            assert!(was_delivered, "{value:?} waited for the hub");
        }
    });
}

/// A killed node loses its state, and fetches the values from the other nodes after it restarts. Nodes acknowledge a
/// value before they replicate it, so the kill may lose a few acknowledged values for good.
#[test]
fn restarted_node_receives_the_full_state() {
    for target in [Target::Node(0), Target::Node(7)] {
        for_each_seed(|seed| {
            let killed_at = secs(6);
            let restarted_at = secs(9);
            let run = cluster(seed, 25, Pace::BALANCED)
                .nemesis(Kill::of(target).between(killed_at, restarted_at))
                .run(load());
            assert!(run.failure().is_none(), "{:?}", run.failure());
            assert!(run.kills() > 0, "no node was killed");
            let Target::Node(killed_node) = target else {
                unreachable!("the targets are nodes")
            };
            let values = acknowledged_values(&run, 25);
            // A value must survive if a client sent it to a node that stayed up, or if the killed node had two seconds
            // to replicate it.
            let surviving_values = values.iter().filter(|value| {
                value.acked_at < restarted_at
                    && (value.node != killed_node || value.acked_at + secs(2) < killed_at)
            });
            let surviving_values: Vec<_> = surviving_values.collect();
            for read in reads(&run, 25)
                .iter()
                .filter(|read| read.invoked_at > restarted_at + secs(3))
            {
                let missing = surviving_values
                    .iter()
                    .find(|value| !read.values.contains(&value.value));
                assert!(missing.is_none(), "n{} misses {missing:?}", read.node);
            }
        });
    }
}

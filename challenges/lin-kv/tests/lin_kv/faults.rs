//! Tests that operations stay linearizable under every kind of fault, and that the cluster recovers afterward.
//!
//! Availability is measured as the fraction of *answered* operations. An operation counts as answered if it succeeded,
//! or if it failed because of a missing key or a compare-and-set mismatch. `answered_fraction(run, start_time)` ignores
//! operations that began before `start_time`.

use std::collections::VecDeque;
use std::time::Duration;

use eddy_harness::history::Kind;
use eddy_harness::nemesis::{
    ClockSkew, Delays, Duplication, Fault, Kill, Loss, Partition, Pause, Target,
};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Simulation, for_each_seed, ms, secs};
use glomers::Disks;
use lin_kv::REQUEST_TIMEOUT;
use rand::seq::SliceRandom;
use tokio::time::sleep;

use crate::cluster::{
    FAULT_FREE_TAIL, SYNC_TIME, TIME_LIMIT, answered_fraction, assert_recovered, cluster, load,
    node_factory, node_of, operations, options, print_metrics, run_with_faults,
};

/// Cuts each link once in each direction, in random order. Two cuts are active at a time.
#[test]
fn cluster_stays_available_under_one_way_partitions() {
    for_each_seed(|seed| {
        let mut links: Vec<_> = (0..5)
            .flat_map(|receiver| (0..5).map(move |sender| (receiver, sender)))
            .filter(|(receiver, sender)| receiver != sender)
            .collect();
        links.shuffle(&mut seed.stream("links"));
        let cut_interval = (TIME_LIMIT - FAULT_FREE_TAIL) / links.len() as u32;
        let run = cluster(seed, 5, &Disks::new(SYNC_TIME))
            .script(async move |network| {
                let mut cuts = VecDeque::new();
                for (receiver, sender) in links {
                    cuts.push_back(network.cut_one_way(&[receiver], &[sender]));
                    if cuts.len() > 2 {
                        cuts.pop_front();
                    }
                    sleep(cut_interval).await;
                }
            })
            .run(load(5));
        print_metrics("one-way", &run);
        assert_recovered(&run);
        assert!(run.net().dropped > 20, "{:?}", run.net());
        assert!(answered_fraction(&run, Duration::ZERO) > 0.8);
    });
}

#[test]
fn acknowledged_changes_survive_repeated_minority_kills() {
    for node_count in [3, 5] {
        for_each_seed(|seed| {
            let kills = Kill::of(Target::Minority).every(secs(2));
            let run = run_with_faults(seed, node_count, vec![kills]);
            print_metrics(&format!("kill, {node_count} nodes"), &run);
            assert!(run.kills() > 0, "no node was killed");
            assert!(answered_fraction(&run, Duration::ZERO) > 0.7);
        });
    }
}

#[test]
fn paused_leader_serves_no_stale_reads() {
    for_each_seed(|seed| {
        let run = run_with_faults(seed, 3, vec![Pause::of(Target::Minority).every(secs(2))]);
        print_metrics("pause", &run);
        assert!(run.pauses() > 0, "no node was paused");
        assert!(answered_fraction(&run, Duration::ZERO) > 0.6);
    });
}

#[test]
fn lost_duplicated_and_delayed_messages_are_tolerated() {
    for_each_seed(|seed| {
        let faults = vec![
            Loss::of(0.1).always(),
            Duplication::of(0.1).always(),
            Delays::of(0.1, ms(300)).always(),
        ];
        let run = run_with_faults(seed, 5, faults);
        print_metrics("loss, duplication, delays", &run);
        let net = run.net();
        for count in [net.lost, net.duplicated, net.delayed] {
            assert!(count > 100, "{net:?}");
        }
        assert!(answered_fraction(&run, Duration::ZERO) > 0.85);
    });
}

/// The nodes do not depend on wall clocks, so every operation is answered. The test ignores the first second, in which
/// the cluster is still starting up.
#[test]
fn clock_skew_has_no_effect() {
    for_each_seed(|seed| {
        let run = run_with_faults(seed, 3, vec![ClockSkew::up_to_ms(5_000).every(secs(2))]);
        let clock_changes = run.history().iter().filter(|op| op.f == "bump-clock");
        assert!(clock_changes.count() > 0, "the clocks were never set");
        assert_eq!(answered_fraction(&run, secs(1)), 1.0);
    });
}

/// Injects all faults at once. The nodes compact their logs very often, which forces lagging nodes to catch up from
/// snapshots.
#[test]
fn combined_faults_preserve_linearizability() {
    let totals = for_each_seed(|seed| {
        let disks = Disks::new(SYNC_TIME);
        let mut options = options();
        options.log_bytes_min = 10_000;
        options.raft.message_bytes_max = 1_000;
        let run = Simulation::new(seed)
            .nodes(5, node_factory(&disks, options))
            .latency(Latency::exponential(ms(10)))
            .nemesis(Kill::of(Target::Minority).every(secs(2)))
            .nemesis(Pause::one().every(secs(2)))
            .nemesis(Partition::one_way().every(secs(2)))
            .nemesis(Partition::any().every(secs(3)))
            .nemesis(ClockSkew::up_to_ms(1_000).every(secs(3)))
            .nemesis(Loss::of(0.05).always())
            .nemesis(Duplication::of(0.05).always())
            .nemesis(Delays::of(0.05, ms(500)).always())
            .run(load(5));
        print_metrics("everything", &run);
        assert_recovered(&run);
    });
    // Every kind of fault must have had an effect in some run. With only a few runs, this check could fail by chance,
    // so it is skipped.
    if totals.runs >= 5 {
        // `dropped` counts the messages that partitions blocked, and `lost` counts random losses.
        let network_faults = [
            totals.dropped,
            totals.lost,
            totals.duplicated,
            totals.delayed,
        ];
        let counts = network_faults
            .into_iter()
            .chain([totals.kills, totals.pauses]);
        assert!(
            counts.min() > Some(0),
            "a fault never had an effect: {totals}"
        );
    }
}

/// A node that cannot reach a leader returns a definite error, which means that the operation did not take effect. The
/// error arrives before the client times out, so the client can retry on another node.
#[test]
fn isolated_node_returns_definite_errors_before_client_timeout() {
    for_each_seed(|seed| {
        let cut_at = secs(5);
        let run = cluster(seed, 3, &Disks::new(SYNC_TIME))
            .script(async move |network| {
                sleep(cut_at).await;
                let _cut = network.cut(&[2], &[0, 1]);
                std::future::pending().await
            })
            .run(load(3));
        run.assert_valid();
        // Until this time, the isolated node may still forward requests to its old leader. Such requests have an
        // unknown outcome.
        let cut_detected_at = cut_at + REQUEST_TIMEOUT;
        let mut refused_count = 0;
        for (invocation, completion) in operations(&run) {
            let is_on_isolated_node = node_of(invocation, 3) == 2;
            if is_on_isolated_node && invocation.time > cut_detected_at {
                assert_eq!(completion.kind, Kind::Fail, "{completion:?}");
                let latency = completion.time - invocation.time;
                assert!(latency < secs(1), "{completion:?}");
                refused_count += 1;
            }
        }
        assert!(
            refused_count > 50,
            "too few operations ran during the partition: {refused_count}"
        );
        assert!(run.net().dropped > 0);
    });
}

//! Tests the Kafka-style log under faults. Acknowledged messages must stay in their logs, in order and without
//! duplicates. A send is *refused* if it fails with a definite error. A refused send must have no effect. After the
//! faults have ended, all sends must succeed again.

use std::time::Duration;

use eddy_harness::check::log::ErrorType;
use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{
    Delays, Duplication, Fault, Kill, Loss, Partition, PartitionKind, Pause, Schedule, Target,
};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_each_seed, for_seeds, ms, secs};
use rand::RngExt;
use tokio::time::sleep;

use super::{
    Outcomes, analysis, assert_all_ok, assert_refusals_take_under_a_second, cluster, cluster_with,
    load, one_replica,
};

/// Runs for 20 s, with no faults in the last 6 s. Asserts that the run is valid, which means that no message was lost,
/// duplicated or reordered. Also asserts that all requests in the last 3 s succeed.
fn run_and_check(nodes: usize, rate: f64, simulation: Simulation) -> Run {
    run_and_check_for(secs(20), nodes, rate, simulation)
}

/// Does the same as `run_and_check`, but runs for `time_limit` instead of 20 s.
fn run_and_check_for(time_limit: Duration, nodes: usize, rate: f64, simulation: Simulation) -> Run {
    let load = load(nodes, rate)
        .time_limit(time_limit)
        .fault_free_tail(secs(6));
    let run = simulation.run(load);
    run.assert_valid();
    // A paused node cannot reply promptly.
    if run.pauses() == 0 {
        assert_refusals_take_under_a_second(&run);
    }
    let all_nodes: Vec<_> = (0..nodes).collect();
    assert_all_ok(&run, nodes, &all_nodes, time_limit - secs(3), time_limit);
    run
}

/// Adds three kills. Each kill happens after the previously killed node has recovered.
fn with_sequential_kills(simulation: Simulation) -> Simulation {
    let kill = |from, to| Kill::one().between(secs(from), secs(to));
    let kills: [Schedule; 3] = [kill(2, 3), kill(6, 9), kill(12, 13)];
    kills.into_iter().fold(simulation, Simulation::nemesis)
}

#[test]
fn two_node_partition_causes_no_loss_or_duplicates() {
    for_each_seed(|seed| {
        let simulation = cluster(seed, 2).nemesis(Partition::halves().every(secs(3)));
        let run = run_and_check(2, 300.0, simulation);
        assert!(run.net().dropped > 0, "the partition never cut anything");
    });
}

/// When the partition begins, each of the four clients may have one send in flight. The outcomes of these sends remain
/// unknown. Later sends are refused within a second. The workload's `poll` operation also commits what it has read, so
/// its outcome can be unknown too.
#[test]
fn send_without_a_reachable_leader_is_refused_within_a_second() {
    for_each_seed(|seed| {
        let partition = Partition::halves().between(secs(2), secs(14));
        let run = run_and_check(2, 300.0, cluster(seed, 2).nemesis(partition));
        assert!(run.net().dropped > 0, "the partition never cut anything");
        let sends = Outcomes::of("send", &run);
        assert!(sends.refused >= 20 && sends.unknown <= 4, "{sends:?}");
        for (invocation, completion) in super::requests(&run) {
            assert!(
                completion.time - invocation.time < ms(4010),
                "{completion:?}"
            );
        }
        let polls = Outcomes::of("poll", &run);
        assert!(polls.ok > 100 && polls.refused == 0, "{polls:?}");
    });
}

#[test]
fn partitions_in_larger_clusters_cause_no_loss_or_duplicates() {
    for nodes in [3, 5] {
        for_each_seed(|seed| {
            let partition = Partition::of([PartitionKind::One, PartitionKind::MajoritiesRing]);
            let simulation = cluster(seed, nodes).nemesis(partition.every(secs(3)));
            let run = run_and_check(nodes, 300.0, simulation);
            assert!(run.net().dropped > 0, "the partition never cut anything");
        });
    }
}

#[test]
fn one_way_partition_causes_no_loss_or_duplicates() {
    for_each_seed(|seed| {
        let simulation = cluster(seed, 3).nemesis(Partition::one_way().every(secs(2)));
        let run = run_and_check(3, 300.0, simulation);
        assert!(run.net().dropped > 0, "the partition never cut anything");
    });
}

/// Each node is the leader for some of the keys, so it does not matter which node is isolated. Three seconds after the
/// partition begins, all requests to the other nodes succeed again.
#[test]
fn majority_replaces_an_isolated_leader() {
    for_each_seed(|seed| {
        let isolated_node = (seed.0 % 3) as usize;
        let others: Vec<_> = (0..3).filter(|node| *node != isolated_node).collect();
        let other_nodes = others.clone();
        let simulation = cluster(seed, 3).script(async move |controls| {
            sleep(secs(3)).await;
            let partition_guard = controls.cut(&[isolated_node], &other_nodes);
            sleep(secs(9)).await;
            drop(partition_guard);
        });
        let run = run_and_check(3, 300.0, simulation);
        assert!(run.net().dropped > 0, "the partition never cut anything");
        assert_all_ok(&run, 3, &others, secs(6), secs(12));
    });
}

#[test]
fn majority_replaces_a_killed_leader() {
    for_each_seed(|seed| {
        let killed_node = (seed.0 % 3) as usize;
        let others: Vec<_> = (0..3).filter(|node| *node != killed_node).collect();
        let kill = Kill::of(Target::Node(killed_node)).between(secs(3), secs(12));
        let run = run_and_check(3, 300.0, cluster(seed, 3).nemesis(kill));
        assert_eq!(run.kills(), 1);
        assert_all_ok(&run, 3, &others, secs(6), secs(12));
    });
}

#[test]
fn acknowledged_messages_survive_a_leader_crash() {
    for nodes in [2, 3, 5] {
        for_each_seed(|seed| {
            let run = run_and_check(nodes, 300.0, with_sequential_kills(cluster(seed, nodes)));
            assert_eq!(run.kills(), 3);
        });
    }
}

/// Pauses are dangerous because a paused leader may be replaced. When it resumes, it still acts as the leader.
#[test]
fn pauses_cause_no_loss_or_duplicates() {
    for nodes in [2, 3] {
        for_each_seed(|seed| {
            let simulation = cluster(seed, nodes).nemesis(Pause::one().every(secs(2)));
            let run = run_and_check(nodes, 300.0, simulation);
            assert!(run.pauses() > 0, "no node was paused");
        });
    }
}

#[test]
fn packet_loss_duplication_and_reordering_are_tolerated() {
    for_each_seed(|seed| {
        let simulation = cluster(seed, 3)
            .nemesis(Loss::of(0.1).between(secs(0), secs(14)))
            .nemesis(Duplication::of(0.2).between(secs(0), secs(14)))
            .nemesis(Delays::of(0.2, ms(50)).between(secs(0), secs(14)));
        let run = run_and_check(3, 300.0, simulation);
        let net = run.net();
        assert!(net.lost > 0 && net.duplicated > 0 && net.delayed > 0);
        assert!(run.ok_fraction() > 0.98, "{}", run.ok_fraction());
    });
}

/// The test pauses `n2` and then `n0`. Node `n1` suspects that both have failed, and takes over as leader. The test
/// then kills `n1` before any other node is back in sync. Acknowledged messages must survive, because `n0` and `n2`
/// still store every committed entry.
#[test]
fn leader_crash_during_takeover_loses_no_acks() {
    for_each_seed(|seed| {
        let kill_at = secs(5) + ms(50) * (seed.0 % 10) as u32;
        let pause = |node, from, to| Pause::of(Target::Node(node)).between(from, to);
        let simulation = cluster(seed, 3)
            .nemesis(pause(2, secs(2), secs(4)))
            .nemesis(pause(0, secs(4), secs(8)))
            .nemesis(Kill::of(Target::Node(1)).between(kill_at, kill_at + secs(1)));
        let run = run_and_check(3, 300.0, simulation);
        assert!(run.kills() == 1 && run.pauses() == 2);
    });
}

/// Time from the start of one wave of faults to the next.
const WAVE_PERIOD: Duration = secs(10);

/// The length of the first part of each wave, in which the faults happen. The rest of the wave gives a killed node time
/// to catch up.
const FAULT_WINDOW: Duration = secs(6);

/// Adds three waves of faults. Each wave has one kill, two partitions and one pause, all at random times.
fn with_fault_waves(seed: Seed, simulation: Simulation) -> Simulation {
    let mut rng = seed.stream("waves");
    (0..3).fold(simulation, |simulation, wave| {
        let mut at_random_times = |fault: fn(Duration, Duration) -> Schedule| {
            let mut time = || WAVE_PERIOD * wave + FAULT_WINDOW.mul_f64(rng.random());
            let first = time();
            let second = time();
            fault(first.min(second), first.max(second) + ms(300))
        };
        let kill = at_random_times(|from, to| Kill::one().between(from, to));
        let partition = at_random_times(|from, to| Partition::any().between(from, to));
        let one_way = at_random_times(|from, to| Partition::one_way().between(from, to));
        let pause = at_random_times(|from, to| Pause::one().between(from, to));
        [kill, partition, one_way, pause]
            .into_iter()
            .fold(simulation, Simulation::nemesis)
    })
}

/// DESIGN.md guarantees that acknowledged messages survive any combination of faults, provided that at most a minority
/// is out of sync. This test leaves about four seconds between waves, so that each killed node recovers before the next
/// kill.
#[test]
fn combined_faults_cause_no_loss_or_duplicates() {
    for nodes in [3, 5] {
        for_seeds(4, |seed| {
            let simulation = with_fault_waves(seed, cluster(seed, nodes))
                .latency(Latency::exponential(ms(10)))
                .nemesis(Loss::of(0.05).every(secs(3)))
                .nemesis(Duplication::of(0.1).every(secs(3)))
                .nemesis(Delays::of(0.1, ms(50)).every(secs(3)));
            let run = run_and_check_for(3 * WAVE_PERIOD + secs(3), nodes, 200.0, simulation);
            assert!(run.kills() == 3 && run.pauses() > 0);
            let net = run.net();
            assert!(net.lost > 0 && net.duplicated > 0 && net.delayed > 0);
            assert!(net.dropped > 0, "the partition never cut anything");
        });
    }
}

/// All in-sync replicas are killed at once. Acknowledged messages are lost, which DESIGN.md permits in this case. The
/// restarted nodes no longer know which offsets are taken, so they must refuse all sends.
#[test]
fn full_cluster_crash_does_not_reuse_offsets() {
    for nodes in [2, 3] {
        for_each_seed(|seed| {
            let simulation = (0..nodes).fold(cluster(seed, nodes), |simulation, node| {
                simulation.nemesis(Kill::of(Target::Node(node)).between(secs(5), secs(6)))
            });
            let run = simulation.run(load(nodes, 300.0));
            assert_eq!(run.kills(), nodes);
            assert_only_loss_errors(&run);
            let is_send_after_restart = |(invocation, _): &(&Operation, _)| {
                invocation.f == "send" && invocation.time > secs(7)
            };
            for (_, completion) in super::requests(&run).filter(is_send_after_restart) {
                assert_eq!(completion.kind, Kind::Fail, "{completion:?}");
            }
        });
    }
}

/// Asserts that every error from the checker is about a lost message. In particular, no offset was reused. Also asserts
/// that each refusal took at most a second.
fn assert_only_loss_errors(run: &Run) {
    assert!(run.failure().is_none());
    let errors: Vec<_> = analysis(run).errors().keys().collect();
    let is_loss_error = |error: &&ErrorType| {
        matches!(
            error,
            ErrorType::LostWrite | ErrorType::Unseen | ErrorType::Unreached
        )
    };
    assert!(errors.iter().all(is_loss_error), "{errors:?}");
    assert_refusals_take_under_a_second(run);
}

/// Each key has only one replica. During a partition, a node can still complete sends for the keys that are stored on
/// its own side.
#[test]
fn unreplicated_keys_accept_sends_during_a_partition() {
    for_each_seed(|seed| {
        let simulation = cluster_with(one_replica(), seed, 2)
            .nemesis(Partition::halves().between(secs(2), secs(14)));
        let run = run_and_check(2, 300.0, simulation);
        assert!(run.net().dropped > 0, "the partition never cut anything");
        let partition_window = secs(4)..secs(13);
        let sends = super::requests(&run).filter(|(invocation, _)| invocation.f == "send");
        let sends_during_partition =
            sends.filter(|(invocation, _)| partition_window.contains(&invocation.time));
        let ok_count = sends_during_partition
            .filter(|(_, completion)| completion.kind == Kind::Ok)
            .count();
        assert!(ok_count > 10, "{ok_count} sends succeeded");
    });
}

/// Each key has only one replica, so a killed node's messages are lost. After its restart, the node no longer knows
/// which offsets are taken, so its keys must stay unavailable.
#[test]
fn single_replica_crash_does_not_reuse_offsets() {
    for_each_seed(|seed| {
        let kill = Kill::one().between(secs(5), secs(6));
        let simulation = cluster_with(one_replica(), seed, 3).nemesis(kill);
        let run = simulation.run(load(3, 300.0));
        assert_eq!(run.kills(), 1);
        assert_only_loss_errors(&run);
    });
}

//! Tests the PN-Counter in simulation.

mod adversary;
mod claims;
mod durability;
mod every_order;
mod options;
mod overflow;
mod recovery;
mod steps;
mod sums;
mod swarm;

use std::time::Duration;

use eddy_harness::nemesis::{Delays, Duplication, Fault, Kill, Loss, Partition, Pause};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Simulation, for_each_seed, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use pn_counter::{ROUND, Strategy};
use sums::{NODES, assert_kill_loses_only_recent_adds, assert_reads_are_recent};
use test_support::durability::without_disk;

/// Creates a five-node cluster with a network latency of 100 ms.
fn cluster(seed: Seed) -> Simulation {
    Simulation::new(seed)
        .nodes(NODES, |cx: &Context| {
            Strategy::Hardened.node(without_disk(cx), ROUND)
        })
        .latency(Latency::constant(ms(100)))
}

fn load() -> Load {
    Load::of(workload::PnCounter)
        .rate(100.0)
        .time_limit(secs(20))
}

#[test]
fn fault_free_run_meets_latency_and_message_targets() {
    for_each_seed(|seed| {
        let run = cluster(seed).run(load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() < 0.25, "{}", run.messages_per_op());
        // Every read includes all adds that were acknowledged at least 800 ms earlier.
        assert_reads_are_recent(&run, Duration::ZERO..secs(20), ms(800));
    });
}

#[test]
fn partitioned_run_is_valid_and_meets_message_target() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        run.assert_valid();
        assert!(run.net().dropped > 0, "no message was dropped");
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() < 0.7, "{}", run.messages_per_op());
    });
}

#[test]
fn nodes_catch_up_within_two_seconds_after_a_partition_heals() {
    for_each_seed(|seed| {
        let from = secs(5);
        let to = secs(12);
        let run = cluster(seed)
            .nemesis(Partition::halves().between(from, to))
            .run(load());
        run.assert_valid();
        assert!(run.net().dropped > 0, "no message was dropped");
        // Check only the reads that begin at least 2 s after the partition heals. Each must include all adds that were
        // acknowledged at least 2 s earlier.
        assert_reads_are_recent(&run, to + secs(2)..secs(20), secs(2));
    });
}

#[test]
fn sum_is_correct_on_an_unreliable_network() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .latency(Latency::exponential(ms(100)))
            .nemesis(Loss::of(0.2).always())
            .nemesis(Duplication::of(0.2).always())
            .nemesis(Delays::of(0.2, ms(500)).always())
            .run(load());
        run.assert_valid();
        let net = run.net();
        assert!(net.lost > 0 && net.duplicated > 0 && net.delayed > 0);
        assert!(run.messages_per_op() < 1.0, "{}", run.messages_per_op());
    });
}

#[test]
fn paused_node_catches_up() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Pause::one().every(secs(2)))
            .run(load());
        run.assert_valid();
        assert!(run.pauses() > 0);
    });
}

/// A node replicates its adds once per `ROUND`. A kill may therefore lose the adds that the node has accepted since it
/// last replicated. Every earlier add is counted exactly once, even if the node accepts more adds after its restart.
#[test]
fn only_unreplicated_adds_are_lost_when_a_node_is_killed() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Kill::one().between(secs(8), secs(9)))
            .run(load());
        assert!(run.failure().is_none(), "{:?}", run.failure());
        let margin = ms(50);
        assert_kill_loses_only_recent_adds(&run, ROUND + margin);
    });
}

#[test]
fn idle_cluster_sends_one_message_per_second() {
    for_each_seed(|seed| {
        let message_count = |duration| {
            let run = cluster(seed).run(load().rate(0.0).time_limit(duration));
            assert!(run.failure().is_none(), "{:?}", run.failure());
            run.journal().servers.sent
        };
        assert_eq!(message_count(secs(112)) - message_count(secs(12)), 100);
    });
}

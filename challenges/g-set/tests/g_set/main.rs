//! Tests the grow-only set in simulation.

mod adversary;
mod claims;
mod durability;
mod every_order;
mod lower_bound;
mod options;
mod recovery;
mod steps;
mod swarm;

use std::collections::BTreeSet;
use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{
    Delays, Duplication, Fault, Kill, Loss, Partition, PartitionKind, Pause,
};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_each_seed, ms, secs};
use eddy_harness::workload;
use g_set::{ROUND, Strategy};
use glomers::Context;
use lower_bound::{HOP_LATENCY, NODES, elements_in_read, median_latencies, node_of};
use test_support::durability::without_disk;

/// Creates a five-node cluster with a network latency of 100 ms. The nodes gossip their new elements once per `ROUND`.
fn cluster(seed: Seed) -> Simulation {
    Simulation::new(seed)
        .nodes(NODES, |cx: &Context| {
            Strategy::Hardened.node(without_disk(cx), ROUND)
        })
        .latency(Latency::constant(HOP_LATENCY))
}

fn load() -> Load {
    Load::of(workload::GSet).rate(100.0).time_limit(secs(20))
}

fn print_metrics(run: &Run) {
    eprintln!(
        "{:.3} messages per op, ok {:.4}, everywhere after {:?} {:?}",
        run.messages_per_op(),
        run.ok_fraction(),
        run.stable_latency(0.5),
        run.stable_latency(1.0),
    );
}

#[test]
fn fault_free_run_meets_latency_and_message_targets() {
    for_each_seed(|seed| {
        let run = cluster(seed).run(load());
        print_metrics(&run);
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() < 0.25, "{}", run.messages_per_op());
        assert!(run.stable_latency(0.5) < ms(400));
        assert!(run.stable_latency(1.0) < ms(800));
    });
}

/// No algorithm can deliver an element across a partition, so the partitions put a lower bound on each element's
/// latency. The *added latency* is the actual latency minus that bound. The median added latency must be less than a
/// second.
#[test]
fn partitioned_run_meets_latency_and_message_targets() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        run.assert_valid();
        assert!(run.net().dropped > 0, "the partition never cut anything");
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() < 0.7, "{}", run.messages_per_op());
        let [stable_latency, lower_bound, added_latency] = median_latencies(&run);
        eprintln!(
            "seed {seed}: {:.3} messages per op, median {stable_latency:?}; the network {lower_bound:?}, added {added_latency:?}",
            run.messages_per_op(),
        );
        assert!(added_latency < secs(1), "{added_latency:?}");
    });
}

/// Normally, one node (the hub) relays all elements. In a ring partition, each node can reach only its two neighbors,
/// so the nodes must relay the elements along the ring instead.
#[test]
fn ring_partition_keeps_median_latency_under_one_second() {
    for_each_seed(|seed| {
        let ring = Partition::of([PartitionKind::MajoritiesRing]);
        let run = cluster(seed)
            .nemesis(ring.between(secs(1), secs(19)))
            .run(load());
        print_metrics(&run);
        run.assert_valid();
        assert!(run.net().dropped > 0, "the partition never cut anything");
        assert!(run.stable_latency(0.5) < secs(1));
        assert!(run.stable_latency(1.0) < secs(6));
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
        print_metrics(&run);
        run.assert_valid();
        assert!(run.net().dropped > 0, "the partition never cut anything");
        assert!(run.stable_latency(1.0) < to - from + secs(2));
    });
}

#[test]
fn elements_survive_an_unreliable_network() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .latency(Latency::exponential(ms(100)))
            .nemesis(Loss::of(0.2).always())
            .nemesis(Duplication::of(0.2).always())
            .nemesis(Delays::of(0.2, ms(500)).always())
            .run(load());
        print_metrics(&run);
        run.assert_valid();
        let net = run.net();
        assert!(net.lost > 0 && net.duplicated > 0 && net.delayed > 0);
        assert!(run.messages_per_op() < 0.8, "{}", run.messages_per_op());
    });
}

#[test]
fn paused_node_catches_up() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Pause::one().every(secs(2)))
            .run(load());
        print_metrics(&run);
        run.assert_valid();
        assert!(run.pauses() > 0);
    });
}

/// Returns the node index and the time of each kill in a run.
fn kills(run: &Run) -> Vec<(usize, Duration)> {
    let killed_node_names = |op: &Operation| match &op.value {
        Value::Map(nodes) => nodes.keys().cloned().collect(),
        _ => Vec::new(),
    };
    run.history()
        .iter()
        .filter(|op| op.f == "kill")
        .flat_map(|op| {
            killed_node_names(op)
                .into_iter()
                .map(|name| (name, op.time))
        })
        .map(|(name, time)| {
            let node_index =
                (0..NODES).find(|node| name == Value::from(format!("n{node}").as_str()));
            (node_index.expect("the name of a node"), time)
        })
        .collect()
}

/// A killed node loses the elements that it has acknowledged but not yet sent to its peers. A node sends its new
/// elements once per `ROUND`, so only the elements that were added during the last `ROUND` before the kill are at risk.
#[test]
fn kill_loses_only_elements_from_the_last_round() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Kill::one().between(secs(8), secs(9)))
            .run(load());
        assert!(run.failure().is_none(), "{:?}", run.failure());
        let [(killed_node, kill_time)] = kills(&run)[..] else {
            panic!("exactly one node must be killed once");
        };
        let element = |op: &Operation| op.value.as_int().expect("elements are integers");
        // An `add` is at risk if the killed node acknowledged it shortly before the kill: at most one `ROUND` earlier,
        // plus a margin of 50 ms.
        let is_at_risk = |op: &Operation| {
            node_of(op) == killed_node
                && op.time <= kill_time
                && op.time + ROUND + ms(50) > kill_time
        };
        let is_ok = |op: &&Operation| op.kind == Kind::Ok;
        let required_elements: BTreeSet<i64> = run
            .history()
            .clients()
            .filter(is_ok)
            .filter(|op| op.f == "add")
            .filter(|op| !is_at_risk(op))
            .map(element)
            .collect();
        let reads = run
            .history()
            .clients()
            .filter(is_ok)
            .filter(|op| op.f == "read");
        // The run ends with one final read per node.
        for read in reads.rev().take(NODES) {
            let elements_read = elements_in_read(read);
            let lost_elements: Vec<&i64> = required_elements.difference(&elements_read).collect();
            assert!(lost_elements.is_empty(), "{lost_elements:?} are lost");
        }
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

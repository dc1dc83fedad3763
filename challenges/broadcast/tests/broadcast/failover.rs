//! Tests the last step of `FAILOVER.md`. The rules that a schedule of that page can show are in `../rules.toml`.

use std::iter;
use std::time::Duration;

use broadcast::strategy::Strategy;
use eddy_harness::nemesis::{Fault, Kill, Pause, Target};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Swarm, for_seeds, ms, secs};
use eddy_harness::trace::fault_intervals;
use eddy_harness::workload;
use glomers::prelude::{Context, Value, json};
use test_support::controlled_node::ControlledNode;

use crate::common::{acknowledged_values, load, reads};
use crate::steps::cluster;

#[test]
fn challenge_3d_meets_message_and_latency_targets() {
    for_seeds(1, |seed| {
        let run = cluster(seed, 25, Strategy::Failover).run(load());
        run.assert_valid();
        assert!(run.messages_per_op() <= 1.35, "{}", run.messages_per_op());
        assert!(run.stable_latency(0.5) < ms(400));
        assert!(run.stable_latency(1.0) < ms(600));
    });
}

/// Returns the longest time for which a read missed an acknowledged value, among the 24 nodes other than n0.
fn longest_delay_among_leaves(run: &Run) -> Duration {
    let reads = reads(run, 25);
    acknowledged_values(run, 25)
        .iter()
        .filter(|value| value.node > 0)
        .flat_map(|value| {
            reads
                .iter()
                .filter(|read| read.node > 0 && read.invoked_at > value.acked_at)
                .filter(|read| !read.values.contains(&value.value))
                .map(|read| read.invoked_at - value.acked_at)
        })
        .max()
        .expect("some read misses a value")
}

#[test]
fn dead_hub_delays_values_by_less_than_three_seconds() {
    for_seeds(1, |seed| {
        for strategy in [Strategy::Failover, Strategy::Hardened] {
            // The seeds kill the hub at different points of a round.
            let killed_at = secs(4) + ms(seed.0 % 10 * 40);
            let run = cluster(seed, 25, strategy)
                .nemesis(Kill::of(Target::Node(0)).between(killed_at, killed_at + secs(8)))
                .run(load());
            assert_eq!(run.kills(), 1);
            let delay = longest_delay_among_leaves(&run);
            eprintln!("{strategy:?}, {seed:?}: {delay:.2?}");
            assert!(delay < secs(3), "{strategy:?}: {delay:?}");
        }
    });
}

#[test]
fn paused_hub_stalls_only_the_strategy_without_failover() {
    let delay = |strategy| {
        let run = cluster(Seed(1), 25, strategy)
            .nemesis(Pause::of(Target::Node(0)).between(secs(2), secs(10)))
            .run(load().time_limit(secs(11)));
        run.assert_valid();
        longest_delay_among_leaves(&run)
    };
    assert!(delay(Strategy::Simple) > secs(7));
    assert!(delay(Strategy::Failover) < secs(3));
    assert!(delay(Strategy::Hardened) < secs(3));
}

#[test]
fn nodes_converge_under_random_faults_and_lose_only_values_of_killed_nodes() {
    let swarm = Swarm::of(workload::Broadcast)
        .nodes(2..=12)
        .latency_up_to(ms(200))
        .time_limit(secs(15), secs(0));
    swarm.for_each(10, |config| {
        let run = config
            .simulation()
            .nodes(config.nodes, |cx: &Context| Strategy::Failover.node(cx))
            .run(config.load());
        if run.kills() == 0 {
            return run.assert_valid();
        }
        let reads = reads(&run, config.nodes);
        let final_values = |node| &reads.iter().rfind(|read| read.node == node).unwrap().values;
        for node in 1..config.nodes {
            assert_eq!(final_values(node), final_values(0), "n{node}");
        }
        let faults = fault_intervals(run.history());
        for value in acknowledged_values(&run, config.nodes) {
            let is_node_killed_later = faults.iter().any(|fault| {
                fault.name == "kill"
                    && fault.to >= value.acked_at
                    && fault.nodes.contains(&format!("n{}", value.node))
            });
            assert!(
                is_node_killed_later || final_values(0).contains(&value.value),
                "{value:?} is lost"
            );
        }
    });
}

/// Starts the second of three nodes. The test plays the other two.
fn start_n1() -> ControlledNode {
    ControlledNode::start("n1", &["n0", "n1", "n2"], |cx| Strategy::Failover.node(cx)).unwrap()
}

/// Returns a batch with the whole log of an incarnation.
fn first_batch(incarnation: u32, log: &[i64]) -> Value {
    json!({"type": "batch", "values": log, "end": log.len(), "ack": 0, "from": incarnation, "to": null})
}

/// Takes the node's output, and returns the last batch for `peer`.
fn last_batch_to(peer: &str, node: &mut ControlledNode) -> Value {
    iter::from_fn(|| node.next_line())
        .map(|line| serde_json::from_str::<Value>(&line).unwrap())
        .filter(|message| message["dest"] == peer)
        .last()
        .expect("the node has written to the peer")["body"]
        .take()
}

#[test]
fn new_incarnation_gets_no_acknowledgement_of_the_old_log() {
    let mut node = start_n1();
    node.send("n0", first_batch(7, &[1, 2, 3]));
    node.send("n0", first_batch(8, &[4]));
    node.run_for(ms(400));
    assert_eq!(last_batch_to("n0", &mut node)["ack"], 1);
}

#[test]
fn leaf_answers_a_later_node() {
    let mut node = start_n1();
    node.send("n0", first_batch(7, &[1]));
    node.send("n2", first_batch(8, &[]));
    node.run_for(ms(400));
    assert_eq!(last_batch_to("n2", &mut node)["values"], json!([1]));
}

#[test]
fn busy_leaf_of_a_silent_hub_takes_over_and_serves_an_idle_node() {
    let mut node = start_n1();
    for value in 0..3 {
        node.send("c1", json!({"type": "broadcast", "message": value}));
        node.run_for(ms(400));
    }
    assert_eq!(last_batch_to("n2", &mut node)["values"], json!([0, 1, 2]));
}

#[test]
fn suspect_is_not_sent_the_backlog() {
    let mut node = start_n1();
    node.send("c1", json!({"type": "broadcast", "message": 1}));
    node.run_for(secs(3));
    assert_eq!(last_batch_to("n0", &mut node)["values"], json!([]));
}

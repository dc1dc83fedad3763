//! Tests the last step of `FAILOVER.md`. The rules that a schedule of that page can show are in `../rules.toml`.

use std::collections::BTreeMap;
use std::iter;
use std::time::Duration;

use broadcast::{Pace, Strategy};
use eddy_harness::cluster::trace::fault_intervals;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Swarm, for_seeds, ms, secs};
use eddy_harness::steering::{Command, Schedule, ScheduledCommand};
use eddy_harness::workload;
use glomers::TestNode;
use glomers::prelude::{Context, Value, json};

use crate::common::{acknowledged_values, load, reads};
use crate::steps::cluster;

#[test]
fn challenge_3d_meets_message_and_latency_targets() {
    for_seeds(1, |seed| {
        let run = cluster(seed, 25, Strategy::Failover).run(load());
        run.assert_valid();
        assert!(run.messages_per_op() <= 1.5, "{}", run.messages_per_op());
        assert!(run.stable_latency(0.5) < ms(400));
        assert!(run.stable_latency(1.0) < ms(600));
    });
}

#[test]
fn partitions_delay_values_between_connected_nodes_by_less_than_three_seconds() {
    for_seeds(2, |seed| {
        let run = cluster(seed, 25, Strategy::Failover)
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        run.assert_valid();
        assert!(run.net().dropped > 0, "the partition never cut anything");
        let max = run.connected_latency(1.0);
        let cost = run.messages_per_op();
        eprintln!("{seed:?}: max {max:?}, {cost:.2} msgs/op");
        assert!(max < secs(3), "{max:?}");
    });
}

/// Asserts that a fault stalls values under the load of 3d with a successor, but not with gossip.
fn assert_stalls_only_the_successor(fault: &[Command]) {
    let delay = |strategy| {
        let commands = fault.iter().map(|command| ScheduledCommand {
            at: secs(2),
            command: command.clone(),
        });
        let run = cluster(Seed(1), 25, strategy)
            .commands(Schedule::new(commands))
            .run(load().time_limit(secs(9)));
        run.assert_valid();
        run.connected_latency(1.0)
    };
    assert!(delay(Strategy::Successor) > secs(5));
    assert!(delay(Strategy::Failover) < secs(3));
}

#[test]
fn six_paused_nodes_stall_only_the_successor() {
    let pauses = (0..6).map(|index| Command::Pause {
        node: format!("n{index}"),
    });
    assert_stalls_only_the_successor(&Vec::from_iter(pauses));
}

#[test]
fn broken_link_to_the_hub_stalls_only_the_successor() {
    assert_stalls_only_the_successor(&[Command::Cut {
        groups: vec![vec!["n0".to_owned()], vec!["n1".to_owned()]],
        one_way: false,
    }]);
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
            .nodes(config.nodes, |cx: &Context| {
                Strategy::Failover.node(cx, Pace::BALANCED)
            })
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

/// The time between a node's ticks.
const TURN: Duration = ms(350);

/// Starts the second of six nodes, and runs it until just after its first heartbeat. The test plays the other nodes.
fn start_n1() -> TestNode {
    let nodes = ["n0", "n1", "n2", "n3", "n4", "n5"];
    let node = TestNode::in_cluster("n1", &nodes, |cx| {
        Strategy::Failover.node(cx, Pace::BALANCED)
    })
    .unwrap();
    node.send("c1", json!({"type": "topology"}));
    node.run_for(TURN + ms(10));
    node
}

/// Returns a batch with the whole log of an incarnation.
fn first_batch(incarnation: u32, log: &[i64]) -> Value {
    json!({"type": "batch", "values": log, "end": log.len(), "ack": 0, "from": incarnation, "to": null})
}

fn ask_with(log: &[i64]) -> Value {
    let mut batch = first_batch(7, log);
    batch["ask"] = json!(secs(1));
    batch
}

fn answer_to(ask: &Value) -> Value {
    let mut batch = first_batch(7, &[]);
    batch["answer"] = ask["ask"].clone();
    batch
}

/// Runs the node for `duration`, takes its output, and returns its last batch for each peer that has one.
fn batches_after(duration: Duration, node: &mut TestNode) -> BTreeMap<String, Value> {
    node.run_for(duration);
    iter::from_fn(|| node.next_line())
        .map(|line| serde_json::from_str::<Value>(&line).unwrap())
        .filter(|message| message["body"]["type"] == "batch")
        .map(|mut message| {
            let peer = message["dest"].as_str().unwrap().to_owned();
            (peer, message["body"].take())
        })
        .collect()
}

fn leaves_of(batches: &BTreeMap<String, Value>) -> Vec<&str> {
    let peers = batches.keys().map(String::as_str);
    peers.filter(|peer| *peer != "n0").collect()
}

#[test]
fn new_incarnation_gets_no_acknowledgement_of_the_old_log() {
    let mut node = start_n1();
    node.send("n0", first_batch(7, &[1, 2, 3]));
    node.send("n0", first_batch(8, &[4]));
    assert_eq!(batches_after(3 * TURN, &mut node)["n0"]["ack"], 1);
}

#[test]
fn leaf_answers_at_once_and_passes_new_values_to_the_hub() {
    let mut node = start_n1();
    node.send("n0", first_batch(7, &[1]));
    node.send("n2", ask_with(&[2]));
    let batches = batches_after(ms(1), &mut node);
    assert_eq!(batches["n2"]["answer"], json!(secs(1)));
    assert_eq!(batches["n2"]["ask"], Value::Null);
    assert_eq!(batches["n2"]["values"], json!([1, 2]));
    assert_eq!(batches["n0"]["values"], json!([1, 2]));
}

#[test]
fn stranded_leaf_asks_all_leaves_and_then_its_partner_and_each_in_rotation() {
    let mut node = start_n1();
    let mut batches = batches_after(3 * TURN, &mut node);
    assert_eq!(leaves_of(&batches), ["n2", "n3", "n4", "n5"]);
    node.send("n4", answer_to(&batches["n4"]));

    let mut others = Vec::new();
    for _ in 0..4 {
        node.send("n3", answer_to(&batches["n3"]));
        batches = batches_after(TURN, &mut node);
        let leaves = leaves_of(&batches).into_iter();
        others.extend(leaves.filter(|leaf| *leaf != "n3").map(str::to_owned));
    }
    others.sort();
    assert_eq!(others, ["n2", "n4", "n5"]);
}

#[test]
fn only_a_timely_answer_of_the_hub_ends_the_gossip() {
    let mut node = start_n1();
    let first_heartbeat = batches_after(ms(1), &mut node)["n0"].clone();
    let second_heartbeat = batches_after(3 * TURN, &mut node)["n0"].clone();

    node.send("n0", answer_to(&first_heartbeat));
    assert_eq!(leaves_of(&batches_after(TURN, &mut node)).len(), 4);
    node.send("n0", answer_to(&second_heartbeat));
    assert_eq!(leaves_of(&batches_after(TURN, &mut node)).len(), 0);
}

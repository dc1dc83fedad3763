//! Tests the simple solution, `Strategy::Simple`. To try more seeds, set `EDDY_SEEDS`, for example to 200.

use eddy_harness::history::Kind;
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use glomers::{AnyNode, Context};
use kafka::{Settings, Strategy};
use serde_json::{Value, json};

use super::{analysis, load, requests};

fn node(cx: &Context) -> glomers::Result<AnyNode> {
    Strategy::Simple.node(cx, Settings::default())
}

#[test]
fn challenge_5c_meets_message_target() {
    for_seeds(1, |seed| {
        let run = Simulation::new(seed)
            .nodes(2, node)
            .run(load(2, 1000.0).time_limit(secs(3)));
        run.assert_valid();
        assert!(requests(&run).all(|(_, completion)| completion.kind == Kind::Ok));
        assert!(run.messages_per_op() <= 0.7, "{}", run.messages_per_op());
        assert!(analysis(&run).worst_realtime_lag() < ms(500));
    });
}

#[test]
fn offsets_committed_during_a_partition_reach_every_node() {
    let commands = r#"
        {"at": 1, "do": "cut", "groups": [["n0"], ["n1"], ["n2"]]}
        {"at": 2, "do": "request", "node": "n0", "body": {"type": "commit_offsets", "offsets": {"a": 5}}}
        {"at": 3, "do": "request", "node": "n1", "body": {"type": "commit_offsets", "offsets": {"a": 3, "b": 1}}}
        {"at": 4, "do": "heal"}
        {"at": 7, "do": "request", "node": "n0", "body": {"type": "list_committed_offsets", "keys": ["a", "b", "c"]}}
        {"at": 7, "do": "request", "node": "n1", "body": {"type": "list_committed_offsets", "keys": ["a", "b", "c"]}}
        {"at": 7, "do": "request", "node": "n2", "body": {"type": "list_committed_offsets", "keys": ["a", "b", "c"]}}
    "#;
    let node_names = ["n0", "n1", "n2"].map(str::to_owned);
    let run = Simulation::new(Seed(1))
        .nodes(3, node)
        .latency(Latency::constant(ms(10)))
        .commands(Schedule::parse(commands, &node_names).unwrap())
        .record_all_messages()
        .run(load(3, 0.0).time_limit(secs(8)));
    let listed_offsets: Vec<Value> = run
        .journal()
        .events()
        .iter()
        .filter(|event| event.kind == EventKind::Send)
        .map(|event| serde_json::from_str::<Value>(&event.message.body).unwrap())
        .filter(|body| body["type"] == "list_committed_offsets_ok")
        .map(|body| body["offsets"].clone())
        .collect();
    assert!(run.net().dropped > 0, "the partition dropped no messages");
    assert_eq!(listed_offsets[..3], vec![json!({"a": 5, "b": 1}); 3]);
}

#[test]
fn lasting_partition_does_not_raise_the_number_of_batches() {
    let commands = r#"
        {"at": 1, "do": "cut", "groups": [["n0"], ["n1", "n2"]]}
        {"at": 20, "do": "heal"}
    "#;
    let node_names = ["n0", "n1", "n2"].map(str::to_owned);
    let run = Simulation::new(Seed(1))
        .nodes(3, node)
        .latency(Latency::constant(ms(10)))
        .commands(Schedule::parse(commands, &node_names).unwrap())
        .record_all_messages()
        .run(load(3, 50.0).concurrency(30).time_limit(secs(22)));
    run.assert_valid();
    let batches_from = |start| {
        let window = secs(start)..secs(start + 5);
        run.journal()
            .events()
            .iter()
            .filter(|event| event.kind == EventKind::Send && window.contains(&event.time))
            .filter(|event| event.message.body.contains(r#""replicate""#))
            .count()
    };
    // Each of the three nodes sends each of its two peers at most one batch per second.
    for count in [batches_from(3), batches_from(15)] {
        assert!((1..=3 * 2 * 5).contains(&count), "{count} batches");
    }
}

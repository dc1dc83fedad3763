//! Tests the promises of `Strategy::Push`, the counter with fresh reads.

use std::assert_matches;
use std::time::Duration;

use eddy_harness::nemesis::{Fault, Kill, Partition, Pause};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use g_counter::{Options, Strategy};
use glomers::{AnyNode, Context, Result, TestNode};
use serde_json::{Value, json};

use crate::load;
use crate::reads::assert_reads_are_fresh;
use crate::steps::schedule;

/// How long a node trusts a cached total.
const MAX_AGE: Duration = ms(900);

const MAX_MESSAGES_PER_OP: f64 = 1.35;

/// Faults of the links between nodes, which last for the whole run.
const BAD_LINKS: &str = r#"
    {"at": 0, "do": "lose", "share": 0.5}
    {"at": 0, "do": "duplicate", "share": 0.3}
    {"at": 0, "do": "delay", "share": 0.3, "up_to_ms": 400}
"#;

fn node(cx: &Context) -> Result<AnyNode> {
    Strategy::Push.node(cx, Options::default())
}

fn cluster(seed: Seed) -> Simulation {
    Simulation::new(seed).nodes(3, node)
}

fn assert_all_succeed_cheaply(run: &Run) {
    run.assert_valid();
    assert_eq!(run.ok_fraction(), 1.0);
    let cost = run.messages_per_op();
    assert!(cost <= MAX_MESSAGES_PER_OP, "{cost}");
}

#[test]
fn no_read_is_stale_without_faults() {
    for_seeds(3, |seed| {
        let run = cluster(seed).run(load());
        assert_all_succeed_cheaply(&run);
        assert_reads_are_fresh(&run, Duration::ZERO);
        assert_eq!(run.connected_latency(1.0), Duration::ZERO);
    });
}

#[test]
fn reads_lag_by_one_network_delay_without_faults() {
    for_seeds(2, |seed| {
        let run = cluster(seed)
            .latency(Latency::constant(ms(50)))
            .run(load().time_limit(secs(5)));
        run.assert_valid();
        assert_reads_are_fresh(&run, ms(51));
    });
}

/// This is the scenario of Fly.io's challenge 4.
#[test]
fn reads_are_less_than_a_second_stale_in_partitions() {
    for_seeds(3, |seed| {
        let run = cluster(seed)
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        assert_all_succeed_cheaply(&run);
        let mut op_names = run.history().iter().map(|op| &op.f);
        assert!(op_names.any(|f| f == "start-partition"), "no partition");
        assert_reads_are_fresh(&run, MAX_AGE);
        assert!(run.connected_latency(1.0) <= MAX_AGE);
    });
}

/// Each node adds about once per second, so most reads find several silent nodes.
#[test]
fn reads_on_25_nodes_take_two_round_trips() {
    let round_trip = ms(200);
    for_seeds(2, |seed| {
        let run = Simulation::new(seed)
            .nodes(25, node)
            .latency(Latency::constant(round_trip / 2))
            .run(load().time_limit(secs(5)));
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        let slowest = run.latency_of("read", 1.0);
        assert!(slowest < 3 * round_trip, "{slowest:?}");
    });
}

/// A push can be 400 ms late, and the pushes after it can be lost.
#[test]
fn lost_duplicated_and_reordered_pushes_only_delay_reads() {
    for_seeds(3, |seed| {
        let run = cluster(seed)
            .commands(schedule(BAD_LINKS))
            .run(load().time_limit(secs(10)));
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        let net = run.net();
        assert!(net.lost > 0 && net.duplicated > 0 && net.delayed > 0);
        assert_reads_are_fresh(&run, MAX_AGE + ms(400));
    });
}

/// The nodes restart so quickly that a request from an old process can reach the store after one from its successor.
#[test]
fn acknowledged_adds_survive_kills_among_other_faults() {
    for_seeds(3, |seed| {
        let run = cluster(seed)
            .latency(Latency::exponential(ms(20)))
            .nemesis(Kill::one().every(ms(150)))
            .nemesis(Pause::one().every(secs(1)))
            .commands(schedule(BAD_LINKS))
            .run(load().time_limit(secs(10)).concurrency(12));
        run.assert_valid();
        let counts = (run.kills(), run.pauses(), run.net().lost);
        assert_matches!(counts, (11.., 1.., 1..));
    });
}

/// Both pushes of the only add are lost, and its node dies. No later add can repair that.
#[test]
fn idle_nodes_read_an_add_whose_push_and_node_were_lost() {
    let commands = r#"
        {"at": 1.0, "do": "request", "node": "n1", "body": {"type": "read"}}
        {"at": 1.1, "do": "lose", "share": 1}
        {"at": 1.2, "do": "request", "node": "n0", "body": {"type": "add", "delta": 3}}
        {"at": 1.3, "do": "kill", "node": "n0"}
        {"at": 1.4, "do": "request", "node": "n1", "body": {"type": "read"}}
        {"at": 2.0, "do": "request", "node": "n1", "body": {"type": "read"}}
        {"at": 2.1, "do": "restart", "node": "n0"}
        {"at": 2.2, "do": "request", "node": "n0", "body": {"type": "read"}}
    "#;
    for_seeds(5, |seed| {
        let run = cluster(seed)
            .commands(schedule(commands))
            .run(load().rate(0.0).time_limit(secs(3)));
        run.assert_valid();
        assert_eq!((run.net().lost, run.kills()), (2, 1));
        let reads = run.history().iter().filter(|op| op.f == "read");
        let values: Vec<i64> = reads.filter_map(|op| op.value.as_int()).collect();
        assert_eq!(values, [0, 0, 3, 3, 3, 3, 3]);
    });
}

/// Takes the node's next message, which must be a request of this `kind`, and answers it as seq-kv.
fn answer(node: &mut TestNode, kind: &str, mut reply: Value) -> Value {
    node.run_for(ms(1));
    let request = node.next_body().expect("the node sends a request");
    assert_eq!(request["type"], kind, "{request}");
    reply["in_reply_to"] = request["msg_id"].clone();
    node.send("seq-kv", reply);
    node.run_for(ms(1));
    request
}

/// Answers a refresh of one key.
fn answer_refresh(node: &mut TestNode, total: u64) {
    answer(node, "write", json!({"type": "write_ok"}));
    answer(node, "read", json!({"type": "read_ok", "value": total}));
}

/// Eddy's network never duplicates a request to a service, so this test plays the store. The first copy of the request
/// stores 3, and the error for the second copy arrives first.
#[test]
fn duplicated_compare_and_set_counts_once() {
    let mut n0 = TestNode::start(node);
    n0.send("c1", json!({"type": "add", "msg_id": 1, "delta": 3}));
    answer_refresh(&mut n0, 0);
    answer(&mut n0, "cas", json!({"type": "error", "code": 22}));
    assert_eq!(n0.next_body().unwrap()["code"], 13, "indefinite error");

    n0.send("c1", json!({"type": "add", "msg_id": 2, "delta": 4}));
    answer_refresh(&mut n0, 3);
    let request = answer(&mut n0, "cas", json!({"type": "cas_ok"}));
    assert_eq!([&request["from"], &request["to"]], [3, 7]);
    assert_eq!(n0.next_body().unwrap()["type"], "add_ok");
}

#[test]
fn add_that_would_overflow_the_total_is_refused() {
    let mut n0 = TestNode::start(node);
    n0.send("c1", json!({"type": "add", "msg_id": 1, "delta": 1}));
    answer_refresh(&mut n0, u64::MAX);
    assert_eq!(n0.next_body().unwrap()["code"], 12);
}

/// Otherwise, a network that keeps repeating an old push would keep the node from asking the store.
#[test]
fn duplicated_push_does_not_end_a_silence() {
    let mut n0 = TestNode::in_cluster("n0", &["n0", "n1"], node).unwrap();
    let push = json!({"type": "push", "total": 3});
    n0.send("n1", push.clone());
    n0.run_for(secs(1));
    n0.send("n1", push);
    n0.send("c1", json!({"type": "read", "msg_id": 1}));
    answer_refresh(&mut n0, 0);
    let request = answer(&mut n0, "read", json!({"type": "read_ok", "value": 7}));
    assert_eq!(request["key"], "n1");
    assert_eq!(n0.next_body().unwrap()["value"], 7);
}

#[test]
fn push_from_a_client_is_refused() {
    let mut n0 = TestNode::start(node);
    n0.send("c1", json!({"type": "push", "msg_id": 1, "total": 3}));
    assert_eq!(n0.next_body().unwrap()["code"], 10);
}

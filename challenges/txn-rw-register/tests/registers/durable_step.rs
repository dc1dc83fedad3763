//! Tests what the lesson's step `durable` survives, and what it does not.

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Simulation, Swarm, ms, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks, Result, TestNode};
use serde_json::{Value, json};
use test_support::durability::without_disk;
use txn_rw_register::{ROUND, Strategy};

use crate::checks::final_state;
use crate::load::{assert_no_partial_transactions, txn_load};
use crate::transaction::Transactions;

fn node(cx: &Context) -> Result<AnyNode> {
    Strategy::Durable.node(cx, ROUND)
}

fn read(node: &mut TestNode, key: i64) -> Value {
    node.call(json!({"type": "txn", "txn": [["r", key, null]]}))["txn"][0][2].take()
}

#[test]
fn restarted_node_has_and_resends_the_last_write_of_a_transaction() {
    let mut n0 = TestNode::in_cluster("n0", &["n0", "n1"], node).unwrap();
    n0.call(json!({"type": "txn", "txn": [["w", 1, 5], ["w", 1, 6]]}));
    n0.restart();
    assert_eq!(read(&mut n0, 1), 6);
    n0.run_for(ms(150));
    assert_eq!(n0.next_body().unwrap()["writes"][0]["value"], 6);
}

#[test]
fn write_after_a_restart_beats_a_stored_write_from_a_fast_clock() {
    let mut n0 = TestNode::in_cluster("n0", &["n0", "n1"], node).unwrap();
    let time = u64::MAX / 2;
    let write = json!({"key": 1, "value": 5, "timestamp": {"time": time, "node": "n1"}});
    n0.send(
        "n1",
        json!({"type": "replicate", "writes": [write], "msg_id": 1}),
    );
    n0.restart();
    n0.call(json!({"type": "txn", "txn": [["w", 1, 6]]}));
    n0.run_for(ms(150));
    let batch = n0.next_body().unwrap();
    assert_eq!(batch["writes"][0]["timestamp"]["time"], time + 1);
}

#[test]
fn snapshot_keeps_one_record_per_register() {
    let mut n0 = TestNode::start(node);
    // These writes fill more than the 1 MiB at which a snapshot is due.
    let txn = Vec::from_iter((0..20_000).map(|value| json!(["w", value % 2, value])));
    n0.call(json!({"type": "txn", "txn": txn}));
    n0.run_for(secs(1));
    n0.restart();
    assert_eq!([read(&mut n0, 0), read(&mut n0, 1)], [19_998, 19_999]);
    let log = n0.take_log();
    assert!(log.last().unwrap().ends_with(": 2"), "{log:?}");
}

#[test]
fn node_that_loses_its_disk_is_not_refilled() {
    let commands = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "txn", "txn": [["w", 1, 5]]}}
        {"at": 2, "do": "kill", "node": "n1"}
        {"at": 3, "do": "restart", "node": "n1"}
    "#;
    let converges = |make_node: fn(&Context) -> Result<AnyNode>| {
        let names = ["n0", "n1"].map(str::to_owned);
        let run = Simulation::new(1)
            .nodes(2, make_node)
            .latency(Latency::constant(ms(10)))
            .commands(Schedule::parse(commands, &names).unwrap())
            .run(txn_load("read-committed").rate(0.0).time_limit(secs(4)));
        final_state(&Transactions::from_history(run.history())).is_ok()
    };
    assert!(converges(node));
    assert!(!converges(|cx| node(without_disk(cx))));
}

#[test]
fn reads_are_atomic_under_random_faults() {
    let swarm = Swarm::of(workload::TxnRwRegister)
        .rate(50.0..=150.0)
        .latency_up_to(ms(200));
    swarm.for_each(6, |config| {
        let load = config.load_like(txn_load("monotonic-atomic-view"));
        let make_node = Disks::new(ms(10)).give_to(node);
        let simulation = config.simulation().nodes(config.nodes, make_node);
        assert_no_partial_transactions(&simulation.run(load));
    });
}

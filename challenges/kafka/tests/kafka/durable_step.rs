//! Tests what the lesson's step `durable` survives, and what it does not.

use eddy_harness::simulation::{FaultKind, Swarm, ms};
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks, Result, TestNode};
use kafka::{Settings, Strategy};
use serde_json::json;
use test_support::durability::without_disk;

/// The cluster in which n1 leads the key `a`.
const NODES: [&str; 3] = ["n0", "n1", "n2"];

fn node(cx: &Context) -> Result<AnyNode> {
    Strategy::Durable.node(cx, Settings::default())
}

#[test]
fn restarted_leader_resends_its_log_and_the_committed_offsets() {
    let mut leader = TestNode::in_cluster("n1", &NODES, node).unwrap();
    leader.call(json!({"type": "send", "key": "a", "msg": 7}));
    leader.call(json!({"type": "commit_offsets", "offsets": {"a": 0}}));
    leader.restart();
    leader.call(json!({"type": "send", "key": "a", "msg": 8}));
    leader.run_for(ms(100));

    let batch = leader.next_body().unwrap();
    let records = json!([{"key": "a", "offset": 0, "msg": 7}, {"key": "a", "offset": 1, "msg": 8}]);
    assert_eq!(batch["records"], records);
    assert_eq!(batch["committed"], json!({"a": 0}));
}

#[test]
fn restarted_follower_has_each_acknowledged_change_once() {
    let mut follower = TestNode::in_cluster("n0", &NODES, node).unwrap();
    let records = json!([{"key": "a", "offset": 0, "msg": 7}]);
    for msg_id in [1, 2] {
        let batch = json!({"type": "replicate", "records": records, "committed": {"a": 0}, "msg_id": msg_id});
        follower.send("n1", batch);
        assert_eq!(follower.next_body().unwrap()["type"], "replicate_ok");
    }
    follower.restart();

    let polled = follower.call(json!({"type": "poll", "offsets": {"a": 0}}));
    assert_eq!(polled["msgs"], json!({"a": [[0, 7]]}));
    let listed = follower.call(json!({"type": "list_committed_offsets", "keys": ["a"]}));
    assert_eq!(listed["offsets"], json!({"a": 0}));
}

#[test]
fn leader_that_loses_its_disk_reuses_offsets() {
    let mut leader = TestNode::start(|cx: &Context| node(without_disk(cx)));
    for msg in [7, 8] {
        let reply = leader.call(json!({"type": "send", "key": "a", "msg": msg}));
        assert_eq!(reply["offset"], 0);
        leader.restart();
    }
}

/// As in the simple solution, a duplicated `send` would be appended twice.
#[test]
fn random_faults_other_than_duplication_lose_no_message() {
    let swarm = Swarm::of(workload::Kafka)
        .rate(10.0..=30.0)
        .without(&[FaultKind::Duplication]);
    swarm.assert_survives(6, |config| {
        let simulation = config.simulation();
        simulation
            .nodes(config.nodes, Disks::new(ms(10)).give_to(node))
            .run(config.load())
    });
}

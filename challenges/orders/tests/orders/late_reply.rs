//! Tests how primary-backup replication handles a late reply. A node requests a copy of the primary's state, and the
//! copy arrives after that node has itself become the primary.

use eddy_harness::simulation::ms;
use glomers::{Disks, TestNode};
use orders::shop::Shard;
use orders::{Options, Strategy};
use serde_json::{Value, json};

use crate::cluster::node_factory;

/// Returns the body of the next message for which `is_wanted` is true, and drops the messages before it.
fn next_matching_message(node: &mut TestNode, is_wanted: impl Fn(&Value) -> bool) -> Value {
    node.run_for(ms(1));
    std::iter::from_fn(|| node.next_body())
        .find(is_wanted)
        .expect("the node sends such a message")
}

fn reply_to(request: &Value, answer: Value) -> Value {
    json!({"type": "primary_ok", "in_reply_to": request["msg_id"], "answer": answer})
}

/// The node under test is n1, which has just restarted. The test plays the role of n0, the current primary. The nodes
/// elect their primary with the Bully algorithm. During a partition, that algorithm can cause split brain and lose
/// commands. This test has no partition, so every acknowledged command must survive.
#[test]
fn late_state_from_old_primary_does_not_undo_acknowledged_commands() {
    let make_node = node_factory(Strategy::Bully, Options::default(), Disks::default());
    let mut n1 = TestNode::in_cluster("n1", &["n0", "n1"], make_node).expect("the node starts");
    let version = json!({"epoch": 7, "commands": 1});
    let state = json!({"state": [version, Shard::new(0)]});

    // n1 requests a copy of the state twice: once when it starts, and again when it gets a command from an unknown
    // epoch. An epoch is like a term in Raft. In replication messages, the field `primary` names the kind of request.
    let first_copy_request = next_matching_message(&mut n1, |body| body["primary"] == "copy");
    let command = json!({"restock": {"restock": "r0", "product": "q", "quantity": 0}});
    n1.send(
        "n0",
        json!({"type": "primary", "primary": "execute", "shard": 0, "version": version, "command": command}),
    );
    let second_copy_request = next_matching_message(&mut n1, |body| body["primary"] == "copy");

    // Once n1 has the state, it takes over as primary, because the Bully algorithm elects the node with the highest ID.
    // It then acknowledges a restock of 5 units.
    n1.send("n0", reply_to(&first_copy_request, state.clone()));
    n1.run_for(ms(5));
    n1.send(
        "c1",
        json!({"type": "restock", "msg_id": 1, "restock": "r1", "product": "p", "quantity": 5}),
    );
    let replication_request = next_matching_message(&mut n1, |body| body["primary"] == "execute");
    n1.send("n0", reply_to(&replication_request, json!("executed")));
    next_matching_message(&mut n1, |body| body["type"] == "restock_ok");

    // The late reply carries the state from before the restock. It must not overwrite n1's newer state.
    n1.send("n0", reply_to(&second_copy_request, state));
    n1.send("c1", json!({"type": "stock", "msg_id": 2, "product": "p"}));
    assert_eq!(
        next_matching_message(&mut n1, |body| body["type"] == "stock_ok")["stock"],
        5
    );
}

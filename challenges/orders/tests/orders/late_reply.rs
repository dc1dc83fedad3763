//! Tests primary-backup replication with a late reply: a copy of the old primary's state arrives after the node that
//! requested it has become the primary.

use eddy_bench::simulation::ms;
use orders::shop::Shard;
use orders::{Options, Orders};
use serde_json::{Value, json};

use crate::support::controlled_node::ControlledNode;

/// Returns the body of the next message for which `is_wanted` is true, and drops the messages before it.
fn next_matching_message(node: &mut ControlledNode, is_wanted: impl Fn(&Value) -> bool) -> Value {
    node.run_for(ms(1));
    std::iter::from_fn(|| node.next_body())
        .find(is_wanted)
        .expect("the node sends such a message")
}

fn reply(request: &Value, answer: Value) -> Value {
    json!({"type": "primary_ok", "in_reply_to": request["msg_id"], "answer": answer})
}

/// The test acts as n0, which is the primary while n1 restarts. There is no partition, so the Bully strategy's known
/// split-brain problem does not arise.
#[test]
fn late_state_from_old_primary_does_not_undo_acknowledged_commands() {
    let make_node = |cx: &_| Orders::bully(cx, &Options::default());
    let mut n1 = ControlledNode::start("n1", &["n0", "n1"], make_node).expect("the node starts");
    let version = json!({"epoch": 7, "commands": 1});
    let state = json!({"state": [version, Shard::new(0)]});

    // n1 asks for the state when it starts, and again when it gets a command from an epoch (a primary's tenure) that it
    // does not know.
    let first_copy_request = next_matching_message(&mut n1, |body| body["primary"] == "copy");
    let command = json!({"restock": {"restock": "r0", "product": "q", "quantity": 0}});
    n1.send(
        "n0",
        json!({"type": "primary", "primary": "execute", "shard": 0, "version": version, "command": command}),
    );
    let second_copy_request = next_matching_message(&mut n1, |body| body["primary"] == "copy");

    // The first reply lets n1 take over, since it has the highest ID.
    n1.send("n0", reply(&first_copy_request, state.clone()));
    n1.run_for(ms(5));
    n1.send(
        "c1",
        json!({"type": "restock", "msg_id": 1, "restock": "r1", "product": "p", "quantity": 5}),
    );
    let replication_request = next_matching_message(&mut n1, |body| body["primary"] == "execute");
    n1.send("n0", reply(&replication_request, json!("executed")));
    next_matching_message(&mut n1, |body| body["type"] == "restock_ok");

    n1.send("n0", reply(&second_copy_request, state));
    n1.send("c1", json!({"type": "stock", "msg_id": 2, "product": "p"}));
    assert_eq!(
        next_matching_message(&mut n1, |body| body["type"] == "stock_ok")["stock"],
        5
    );
}

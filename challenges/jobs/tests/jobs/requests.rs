//! Tests how a node handles invalid requests.

use glomers::Context;
use jobs::Strategy;
use serde_json::json;

use test_support::controlled_node::ControlledNode;

#[test]
fn capacity_of_zero_slots_is_rejected() {
    let make_node = |cx: &Context| Strategy::Hardened.node(cx);
    let mut node = ControlledNode::start("n0", &["n0"], make_node).expect("the node starts");
    node.send(
        "c1",
        json!({"type": "capacity", "msg_id": 1, "slots": 0, "ms_per_unit": 5}),
    );
    let reply = node.next_body().expect("the node replies");
    assert_eq!(
        reply["text"], "slots must be at least 1, but is 0",
        "{reply}"
    );
}

//! Tests how a node handles invalid requests.

use glomers::{Context, TestNode};
use jobs::Strategy;
use serde_json::json;

#[test]
fn capacity_of_zero_slots_is_rejected() {
    let make_node = |cx: &Context| Strategy::Hardened.node(cx);
    let mut node = TestNode::start(make_node);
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

//! Tests the state that the hardened node reports to Eddy.

use broadcast::{Strategy, Windows};
use serde_json::json;
use storage::Storage;
use test_support::controlled_node::ControlledNode;

#[test]
fn large_set_is_displayed_by_its_size() {
    glomers::watch_states(true);
    let node = ControlledNode::start("n0", &["n0"], |cx| {
        Strategy::Hardened.node(cx, Storage::volatile(), Windows::balanced())
    })
    .unwrap();
    glomers::watch_states(false);
    let broadcast = |value: u64| node.send("c1", json!({"type": "broadcast", "message": value}));
    (0..2).for_each(broadcast);
    assert_eq!(node.take_new_state().unwrap(), r#"{"has":[0,1]}"#);
    (2..2001).for_each(broadcast);
    assert_eq!(node.take_new_state().unwrap(), r#"{"count":2001}"#);
}

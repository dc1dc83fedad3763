//! Tests the state that the hardened node reports to Eddy.

use broadcast::{Pace, Strategy};
use glomers::TestNode;
use serde_json::json;

#[test]
fn large_set_is_displayed_by_its_size() {
    glomers::watch_states(true);
    let node = TestNode::start(|cx| Strategy::Hardened.node(cx, Pace::BALANCED));
    glomers::watch_states(false);
    let broadcast = |value: u64| node.send("c1", json!({"type": "broadcast", "message": value}));
    (0..2).for_each(broadcast);
    assert_eq!(node.take_log().last().unwrap(), r#"state {"has":[0,1]}"#);
    (2..2001).for_each(broadcast);
    assert_eq!(node.take_log().last().unwrap(), r#"state {"count":2001}"#);
}

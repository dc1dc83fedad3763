//! Tests a node that has to ask lin-kv for its directory, as long as it gets no answer.

use std::fs;
use std::time::Duration;

use serde_json::json;
use storage::{Format, Storage};
use test_support::controlled_node::ControlledNode;

use crate::Registers;

/// Maelstrom ignores a node for good if it sends to lin-kv too early, and only a request shows that lin-kv is running.
#[test]
fn request_starts_the_search_and_fails_with_advice_if_lin_kv_is_silent() {
    let mut node = ControlledNode::start("n0", &["n0"], |cx| {
        Storage::data_dir(None).start(cx, Format::of_records("test"), |cx, disk| {
            Registers::open(cx, disk, 1)
        })
    })
    .expect("the node starts");
    node.run_for(Duration::from_secs(60));
    assert_eq!(node.next_body(), None);

    node.send("c1", json!({"type": "read", "msg_id": 1}));
    let token = node.next_body().expect("the node asks lin-kv")["to"].take();
    let dir = std::env::temp_dir().join(token.as_str().expect("a token is a name"));
    fs::remove_dir(dir).expect("the directory exists before its token");
    node.run_for(Duration::from_millis(4500));
    let reply = std::iter::from_fn(|| node.next_body())
        .find(|body| body["type"] == "error")
        .expect("the request fails before its client gives up");
    assert_eq!(reply["code"], 11);
    assert!(reply["text"].as_str().unwrap().contains("--data-dir"));
}

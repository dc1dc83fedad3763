//! Tests the record log on simulated disks.

use std::time::Duration;

use serde_json::{Value, json};
use storage::Disks;
use test_support::controlled_node::ControlledNode;

use crate::Registers;

const SYNC_TIME: Duration = Duration::from_millis(50);

fn try_start(disks: &Disks, nodes: &[&str], version: u32) -> Result<ControlledNode, String> {
    let disks = disks.clone();
    ControlledNode::start("n0", nodes, move |cx| {
        Registers::open(cx, disks.for_node(cx).into(), version)
    })
}

fn start(disks: &Disks) -> ControlledNode {
    try_start(disks, &["n0"], 1).expect("the disk is intact")
}

fn write(node: &ControlledNode, key: u32, value: &str) {
    node.send(
        "c1",
        json!({"type": "write", "msg_id": 1, "key": key, "value": value}),
    );
}

fn acknowledged_keys(node: &mut ControlledNode) -> Vec<Value> {
    std::iter::from_fn(|| Some(node.next_body()?["key"].take())).collect()
}

fn stored_values(disks: &Disks) -> Value {
    let mut node = start(disks);
    node.send("c1", json!({"type": "read", "msg_id": 1}));
    node.next_body().expect("the node answers")["values"].take()
}

fn bytes_of(disks: &Disks) -> Vec<u8> {
    let mut copy = Vec::new();
    disks.damage("n0", |bytes| copy.clone_from(bytes));
    copy
}

#[test]
fn writes_during_a_sync_share_the_next_one() {
    let disks = Disks::new(SYNC_TIME);
    let mut node = start(&disks);
    (0..5).for_each(|key| write(&node, key, "a"));
    node.run_for(SYNC_TIME);
    assert_eq!(acknowledged_keys(&mut node), [0]);
    node.run_for(SYNC_TIME);
    assert_eq!(acknowledged_keys(&mut node), [1, 2, 3, 4]);
}

#[test]
fn write_that_is_torn_at_any_byte_is_dropped_whole() {
    let disks = Disks::default();
    let node = start(&disks);
    write(&node, 0, "line\nbreak");
    let first_length = bytes_of(&disks).len();
    write(&node, 1, "b");
    let bytes = bytes_of(&disks);
    for length in 0..bytes.len() {
        disks.damage("n0", |stored| *stored = bytes[..length].to_vec());
        write(&start(&disks), 2, "c");
        let expected = if length < first_length {
            json!({"2": "c"})
        } else {
            json!({"0": "line\nbreak", "2": "c"})
        };
        assert_eq!(stored_values(&disks), expected, "{length} bytes");
    }
}

/// The node writes 20 MB, of which 100 kB are current at any time. Some writes arrive while the log is being rewritten.
#[test]
fn compaction_bounds_the_log_and_keeps_the_latest_records() {
    let disks = Disks::new(Duration::from_millis(3));
    let value = |number: u32| format!("{number:10000}");
    let node = start(&disks);
    for number in 0..2000 {
        write(&node, number % 10, &value(number));
        assert!(number % 50 != 0 || bytes_of(&disks).len() < 1_200_000);
    }
    node.run_for(SYNC_TIME);
    let expected = (1990..2000).map(|number| ((number % 10).to_string(), value(number)));
    assert_eq!(stored_values(&disks), Value::from_iter(expected));
}

#[test]
fn log_of_another_version_or_cluster_is_refused_and_left_untouched() {
    let disks = Disks::default();
    write(&start(&disks), 0, "a");
    // A torn frame, which a successful start would cut off.
    disks.damage("n0", |bytes| bytes.push(b'R'));
    let bytes = bytes_of(&disks);
    for (nodes, version, expected) in [
        (
            &["n0"][..],
            2,
            "has format version 1, but this program reads version 2",
        ),
        (
            &["n1", "n0"],
            1,
            "belongs to node n0 of [n0], but this is node n0 of [n1, n0]",
        ),
    ] {
        let error = try_start(&disks, nodes, version).err().expect("it refuses");
        assert!(error.contains(expected), "{error}");
        assert_eq!(bytes_of(&disks), bytes);
    }
}

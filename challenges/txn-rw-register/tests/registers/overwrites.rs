//! Tests that a node keeps only the write sets that still matter.

use eddy_harness::simulation::ms;
use glomers::TestNode;
use serde_json::{Value, json};
use txn_rw_register::{ROUND, Strategy};

fn start(id: &str) -> TestNode {
    let make_node = |cx: &_| Strategy::Hardened.node(cx, ROUND);
    TestNode::in_cluster(id, &["n0", "n1"], make_node).expect("the node starts")
}

/// Returns the writes of each write set that `source` sends to a new, empty peer.
fn transfer(source: &mut TestNode) -> Vec<Value> {
    let mut peer = start("n0");
    let mut write_sets = Vec::new();
    for _ in 0..200 {
        source.run_for(ms(50));
        peer.run_for(ms(50));
        while let Some(line) = source.next_line() {
            let message: Value = serde_json::from_str(&line).expect("a node writes JSON");
            let values = message["body"]["values"].as_array();
            write_sets.extend(
                values
                    .into_iter()
                    .flatten()
                    .map(|set| set["writes"].clone()),
            );
            peer.deliver(line);
        }
        while let Some(line) = peer.next_line() {
            source.deliver(line);
        }
    }
    write_sets
}

#[test]
fn overwrites_leave_no_copies_across_restarts_and_a_transaction_stays_whole() {
    let mut node = start("n1");
    node.call(json!({"type": "txn", "txn": [["w", 1, 0], ["w", 2, 0]]}));
    for value in 1..=5 {
        node.call(json!({"type": "txn", "txn": [["w", 2, value]]}));
        node.call(json!({"type": "txn", "txn": [["w", 3, value], ["w", 4, value]]}));
        node.restart();
    }
    let expected = [
        json!([[1, 0], [2, 0]]),
        json!([[2, 5]]),
        json!([[3, 5], [4, 5]]),
    ];
    assert_eq!(transfer(&mut node), expected);
}

//! Tests that the hardened solution keeps every acknowledged write on its disk.

use glomers::{AnyNode, Context, Result};
use serde_json::json;
use test_support::durability::{MAX_WRITES, Subject, count_from_zero};
use txn_rw_register::{ROUND, Strategy};

use crate::claims::challenge;

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, ROUND)
}

fn subject() -> Subject {
    let reads = Vec::from_iter((0..MAX_WRITES).map(|key| json!(["r", key, null])));
    Subject {
        program: env!("CARGO_BIN_EXE_txn-rw-register"),
        make_node,
        write: |number| json!({"type": "txn", "txn": [["w", number, number]]}),
        read: json!({"type": "txn", "txn": reads}),
        count_writes: |reply| {
            count_from_zero(reply["txn"].as_array().unwrap().iter().map(|read| &read[2]))
        },
    }
}

test_support::durability_tests!(subject(), challenge());

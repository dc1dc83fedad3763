//! Tests that the hardened solution keeps every acknowledged write on its disk.

use glomers::{AnyNode, Context, Result};
use pn_counter::{ROUND, Strategy};
use serde_json::json;
use test_support::durability::Subject;

use crate::claims::challenge;

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, ROUND)
}

fn subject() -> Subject {
    Subject {
        program: env!("CARGO_BIN_EXE_pn-counter"),
        make_node,
        write: |_| json!({"type": "add", "delta": -1}),
        read: json!({"type": "read"}),
        count_writes: |reply| -reply["value"].as_i64().unwrap() as usize,
    }
}

test_support::durability_tests!(subject(), challenge());

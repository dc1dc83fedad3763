//! Tests that the hardened solution keeps every acknowledged write on its disk.

use g_set::{ROUND, Strategy};
use glomers::{AnyNode, Context, Result};
use serde_json::json;
use test_support::durability::{Subject, count_from_zero};

use crate::claims::challenge;

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, ROUND)
}

fn subject() -> Subject {
    Subject {
        program: env!("CARGO_BIN_EXE_g-set"),
        make_node,
        write: |number| json!({"type": "add", "element": number}),
        read: json!({"type": "read"}),
        count_writes: |reply| count_from_zero(reply["value"].as_array().unwrap()),
    }
}

test_support::durability_tests!(subject(), challenge());

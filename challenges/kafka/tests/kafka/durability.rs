//! Tests that the hardened solution keeps every acknowledged write on its disk.

use glomers::{AnyNode, Context, Result};
use kafka::{Settings, Strategy};
use serde_json::json;
use test_support::durability::{Subject, count_from_zero};

use crate::claims::challenge;

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, Settings::default())
}

fn subject() -> Subject {
    Subject {
        program: env!("CARGO_BIN_EXE_kafka"),
        make_node,
        write: |number| json!({"type": "send", "key": "k", "msg": number}),
        read: json!({"type": "poll", "offsets": {"k": 0}}),
        count_writes: |reply| {
            let log = reply["msgs"]["k"].as_array().into_iter().flatten();
            // Each message is its own offset, unless an offset has been skipped or reused.
            count_from_zero(log.filter(|pair| pair[0] == pair[1]).map(|pair| &pair[1]))
        },
    }
}

test_support::durability_tests!(subject(), challenge());

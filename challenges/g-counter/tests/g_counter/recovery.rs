//! Tests recovery from outages. `docs/guarantees.md` documents the time bounds.

use eddy_harness::simulation::{Load, Simulation, ms};
use eddy_harness::workload;
use g_counter::{GCounter, Options};
use glomers::{Context, Result, TestNode};
use serde_json::json;

use test_support::recovery::{Bounds, assert_recovers};

/// Creates a node that acknowledges an `add` once the seq-kv service has stored it. The node refreshes its cache of the
/// other nodes' counts at the default interval.
fn node(cx: &Context) -> Result<GCounter> {
    GCounter::new(cx, Options::default())
}

#[test]
fn cluster_recovers_from_outages_within_time_bounds() {
    let cluster = |seed, &node_count: &usize| Simulation::new(seed).nodes(node_count, node);
    assert_recovers(&Bounds::ALWAYS_AVAILABLE, &[3], cluster, |_| {
        Load::of(workload::GCounter)
    });
}

#[test]
fn requests_get_errors_while_the_store_is_down_and_the_add_is_stored_later() {
    let mut n0 = TestNode::start(node);
    n0.send("c1", json!({"type": "add", "msg_id": 1, "delta": 7}));
    n0.send("c1", json!({"type": "read", "msg_id": 2}));
    n0.run_for(ms(4990));
    let codes: Vec<_> = std::iter::from_fn(|| n0.next_body())
        .filter_map(|body| body["code"].as_u64())
        .collect();
    assert_eq!(codes, [0, 11], "only the add's error is indefinite");

    // The store comes back empty, and accepts every write.
    let mut stored = json!(null);
    for _ in 0..100 {
        n0.run_for(ms(100));
        while let Some(request) = n0.next_body() {
            let id = &request["msg_id"];
            let reply = if request["type"] == "cas" {
                stored = request["to"].clone();
                json!({"type": "cas_ok", "in_reply_to": id})
            } else {
                json!({"type": "error", "code": 20, "in_reply_to": id})
            };
            n0.send("seq-kv", reply);
        }
    }
    assert_eq!(stored["total"], 7);
}

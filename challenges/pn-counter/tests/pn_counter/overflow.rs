//! Tests how the counter handles sums that do not fit in 64 bits.

use clap::ValueEnum;
use eddy_harness::simulation::ms;
use pn_counter::{ROUND, Strategy};
use serde_json::{Value, json};

use glomers::TestNode;

/// Sends a client's request and returns the body of the reply. Discards any messages that the node sends before the
/// reply.
fn call(node: &mut TestNode, mut request: Value) -> Value {
    request["msg_id"] = json!(1);
    node.send("c1", request);
    std::iter::from_fn(|| node.next_body())
        .find(|body| body["in_reply_to"] == 1)
        .expect("the node replies")
}

fn add(node: &mut TestNode, delta: i64) -> Value {
    call(node, json!({"type": "add", "delta": delta}))
}

fn read(node: &mut TestNode) -> Value {
    call(node, json!({"type": "read"}))
}

/// Runs two nodes for two seconds, and delivers each node's messages to the other node.
fn exchange_messages(a: &mut TestNode, b: &mut TestNode) {
    for _ in 0..20 {
        a.run_for(ms(100));
        b.run_for(ms(100));
        while let Some(line) = a.next_line() {
            b.deliver(line);
        }
        while let Some(line) = b.next_line() {
            a.deliver(line);
        }
    }
}

#[test]
fn sum_beyond_64_bits_is_exact_in_every_strategy() {
    for &strategy in Strategy::value_variants() {
        let make_node = move |cx: &_| strategy.node(cx, ROUND);
        let mut node = TestNode::start(make_node);
        add(&mut node, i64::MAX);
        add(&mut node, 1);
        assert_eq!(read(&mut node)["value"], 1_u64 << 63, "{strategy:?}");
    }
}

#[test]
fn total_beyond_64_bits_reaches_a_peer_exactly_in_every_strategy() {
    for &strategy in Strategy::value_variants() {
        let [mut n0, mut n1] = ["n0", "n1"].map(|id| {
            let make_node = move |cx: &_| strategy.node(cx, ROUND);
            TestNode::in_cluster(id, &["n0", "n1"], make_node).expect("the node starts")
        });
        for _ in 0..3 {
            // These requests get no reply, so the nodes write only to each other.
            n0.send("c1", json!({"type": "add", "delta": i64::MAX}));
            n1.send("c1", json!({"type": "add", "delta": i64::MIN}));
        }
        exchange_messages(&mut n0, &mut n1);
        assert_eq!(read(&mut n0)["value"], -3, "{strategy:?}");
        assert_eq!(read(&mut n1)["value"], -3, "{strategy:?}");
    }
}

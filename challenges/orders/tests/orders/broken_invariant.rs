//! Tests that a node stops when one of its Raft groups finds a broken invariant.

use eddy_harness::simulation::{ms, secs};
use glomers::{Context, TestNode};
use orders::archive::MemoryFiles;
use orders::{Options, Strategy};
use serde_json::{Value, json};

use crate::cluster::SYNC_TIME;

/// Returns the term of the next packet with the given kind of RPC, and drops the messages before it.
fn term_of_next(node: &mut TestNode, kind: &str) -> Value {
    for _ in 0..1000 {
        while let Some(body) = node.next_body() {
            let packet = &body["packets"][0][1];
            if packet["rpc"].get(kind).is_some() {
                return packet["term"].clone();
            }
        }
        node.run_for(ms(10));
    }
    panic!("the node sends no {kind}");
}

/// Two servers can lead one term if a third has forgotten its vote, for example after a restored backup.
#[test]
fn leader_that_learns_of_a_second_leader_stops() {
    let make_node = |cx: &Context| {
        let options = Options {
            shards: 1,
            ..Options::default()
        };
        let files = MemoryFiles::new(SYNC_TIME).of(cx.id());
        Strategy::Hardened.node(cx, files, &options)
    };
    let mut n1 = TestNode::in_cluster("n1", &["n0", "n1", "n2"], make_node).expect("it starts");
    let raft = |term: &Value, rpc: Value| {
        let envelope = json!({"term": term, "rpc": rpc, "admission": {"founders": {}}});
        json!({"type": "raft", "packets": [[0, envelope]]})
    };
    n1.send("c1", json!({"type": "stock", "msg_id": 1, "product": "p"}));
    term_of_next(&mut n1, "pre_vote");
    n1.send(
        "n0",
        raft(&json!(0), json!({"pre_vote_reply": {"granted": true}})),
    );
    let term = term_of_next(&mut n1, "request_vote");
    n1.send(
        "n0",
        raft(&term, json!({"request_vote_reply": {"vote_granted": true}})),
    );
    term_of_next(&mut n1, "append_entries");
    while n1.next_line().is_some() {}

    let heartbeat = json!({"prev_log_index": 0, "prev_log_term": 0, "entries": [], "leader_commit": 0, "round": 0});
    n1.send("n2", raft(&term, json!({"append_entries": heartbeat})));
    n1.run_for(secs(10));
    assert_eq!(n1.next_line(), None);
}

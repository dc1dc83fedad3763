//! Tests that a node returns keys and list elements unchanged, even if they are very large integers.

use std::time::Duration;

use glomers::{Context, Disks, Link, Seams, serve};
use raft::Options;
use tokio::task::LocalSet;
use txn_list_append::RaftNode;

/// Sends transactions to a single node, one after the other, and returns its replies.
fn send_transactions(txns: &[&str]) -> Vec<String> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .expect("a runtime");
    let scenario = async {
        let (link, to_node, mut from_node) = Link::in_memory();
        let make_node = |cx: &Context| {
            cx.set_disk(Disks::default().open(cx.id(), &mut cx.rng()));
            let options = Options::with_request_timeout(Duration::from_secs(4));
            RaftNode::new(cx, options)
        };
        // `Seams::simulated` gives the node a simulated clock and a fixed random seed.
        let node = tokio::task::spawn_local(serve(link, Seams::simulated(1), make_node));
        let init = r#""type":"init","node_id":"n1","node_ids":["n1"]"#.to_owned();
        let txns = txns
            .iter()
            .map(|txn| format!(r#""type":"txn","txn":{txn}"#));
        let mut replies = Vec::new();
        for (msg_id, body) in [init].into_iter().chain(txns).enumerate() {
            let body = format!(r#"{{"msg_id":{msg_id},{body}}}"#);
            let line = format!(r#"{{"src":"c1","dest":"n1","body":{body}}}"#);
            to_node.send(line.into_bytes()).expect("the node listens");
            replies.push(from_node.recv().await.expect("every request is answered"));
        }
        node.abort();
        // Omit the reply to `init`.
        replies.split_off(1)
    };
    runtime.block_on(LocalSet::new().run_until(scenario))
}

/// The large keys are 2^64 and 2^64 + 1, and the large elements are 2^65 + 1 and 2^53 + 1. An `f64` cannot tell these
/// keys apart, and would round these elements.
#[test]
fn large_keys_and_elements_are_preserved_exactly() {
    let replies = send_transactions(&[
        r#"[["append",18446744073709551616,36893488147419103233],["append",9,-1]]"#,
        r#"[["r",18446744073709551616,null],["append",9,9007199254740993],["r",9,null]]"#,
        r#"[["r",18446744073709551617,null],["r","9",null]]"#,
    ]);
    let expected = [
        r#"[["append",18446744073709551616,36893488147419103233],["append",9,-1]]"#,
        concat!(
            r#"[["r",18446744073709551616,[36893488147419103233]],"#,
            r#"["append",9,9007199254740993],["r",9,[-1,9007199254740993]]]"#,
        ),
        r#"[["r",18446744073709551617,null],["r","9",null]]"#,
    ];
    for (reply, expected) in replies.iter().zip(expected) {
        assert!(reply.contains(expected), "{reply} lacks {expected}");
    }
}

//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use std::rc::Rc;

use eddy_harness::simulation::ms;
use eddy_harness::workload;
use glomers::Disks;
use orders::archive::MemoryFiles;
use orders::{Options, Strategy};
use serde_json::json;
use test_support::claims::{
    Challenge, Limits, SYNC_TIME, Step, WriteAndRead, crashes, slow_network,
};

fn challenge() -> Challenge {
    let steps = Step::all_with(|strategy: Strategy| {
        let disks = Disks::new(SYNC_TIME);
        let files = MemoryFiles::new(SYNC_TIME);
        Rc::new(move |cx| {
            disks.attach(cx);
            strategy.node(cx, files.of(cx.id()), &Options::default())
        })
    });
    Challenge {
        simple_limits: Some(|nodes| Limits {
            max_latency: ms(100),
            anomaly_if_slow: Some("no-final-answer"),
            max_cut_off: nodes,
        }),
        // A larger minority can hold two of a shard's three replicas. That also rules out a test of large clusters.
        hardened_limits: Some(|nodes| Limits {
            max_latency: ms(100),
            anomaly_if_slow: Some("no-final-answer"),
            max_cut_off: Limits::of_quorum(nodes).max_cut_off.min(1),
        }),
        has_peer_messages: false,
        runs_on_maelstrom: false,
        write_and_read: Some(|number| WriteAndRead {
            write: json!({"type": "restock", "restock": number.to_string(), "product": "new", "quantity": 1}),
            read: json!({"type": "stock", "product": "new"}),
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::Orders, steps)
    }
}

test_support::claim_tests!(
    challenge(),
    [
        HasDataModel,
        HasWrites,
        RepliesWithIntegers,
        SendsPeerRequests,
        SurvivesCrashes,
        FailsOver
    ]
);

#[test]
#[ignore = "slow"]
fn mutant_that_replies_before_it_writes_is_caught() {
    crashes::assert_catches_reply_before_write(&challenge(), |cx| {
        let files = MemoryFiles::default().of(cx.id());
        Strategy::Hardened.node(cx, files, &Options::default())
    });
}

/// An order across shards takes four round trips, which is longer than a client waits. So can a request that has to
/// finish such an order. The final reads must all succeed, or the run is not valid.
#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves_all_but(&challenge(), &[ms(600)], &["order", "pay", "status"]);
}

//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use eddy_harness::simulation::ms;
use eddy_harness::workload;
use serde_json::json;
use test_support::claims::odd_requests::digits;
use test_support::claims::odd_requests::failure_after;
use test_support::claims::{
    Challenge, Limits, Step, WriteAndRead, crashes, large_clusters, slow_network,
};
use test_support::recovery::Bounds;
use txn_list_append::{REQUEST_TIMEOUT, Strategy};

fn challenge() -> Challenge {
    let steps = Step::all(|strategy: Strategy, cx| {
        let options = raft::Options::with_request_timeout(REQUEST_TIMEOUT);
        strategy.node(cx, options)
    });
    Challenge {
        simple_limits: Some(|nodes| Limits {
            max_latency: ms(500 / nodes as u64),
            anomaly_if_slow: None,
            max_cut_off: nodes,
        }),
        hardened_limits: Some(Limits::of_quorum),
        has_peer_messages: false,
        write_and_read: Some(|number| WriteAndRead {
            write: json!({"type": "txn", "txn": [["append", 3, number]]}),
            read: json!({"type": "txn", "txn": [["r", 3, null]]}),
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::TxnListAppend, steps)
    }
}

test_support::claim_tests!(
    challenge(),
    [
        RunsOnMaelstrom,
        HasDataModel,
        HasWrites,
        SendsPeerRequests,
        SurvivesCrashes,
        FailsOver
    ]
);

#[test]
#[ignore = "simulates large clusters"]
fn large_clusters_recover_within_their_bounds_on_demand() {
    large_clusters::assert_bounds(&challenge(), &Bounds::LARGE_WITH_LEADER);
}

/// Each read returns a whole list, so the reply to appends and reads in turn grows with the square of the request.
#[test]
fn transaction_that_reads_one_list_too_often_is_refused() {
    for solution in challenge().solutions() {
        let failure = failure_after(&solution, async |cluster| {
            let pair = [json!(["append", 1, 0]), json!(["r", 1, null])];
            for (reads, expected) in [(100, "txn_ok"), (101, "at most 100 times")] {
                let txn: Vec<_> = pair.iter().cycle().take(2 * reads).collect();
                let request = json!({"type": "txn", "txn": txn}).to_string();
                let reply = cluster.call("n0", &request).await;
                assert!(reply.expect("a reply").contains(expected), "{reads} reads");
            }
        });
        assert_eq!(failure, None);
    }
}

#[test]
#[ignore = "slow"]
fn mutant_that_replies_before_it_writes_is_caught() {
    crashes::assert_catches_reply_before_write(&challenge(), |cx| {
        Strategy::Hardened.node(cx, raft::Options::with_request_timeout(REQUEST_TIMEOUT))
    });
}

/// A transaction can take two round trips, which at 1,500 ms per hop is longer than a client waits.
#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &[ms(600), ms(900)]);
}

#[test]
fn numbers_keep_their_digits_on_every_node_and_disk() {
    digits::assert_kept(
        &challenge(),
        |key, value| format!(r#"{{"type":"txn","txn":[["append",{key},{value}]]}}"#),
        |key| format!(r#"{{"type":"txn","txn":[["r",{key},null]]}}"#),
    );
}

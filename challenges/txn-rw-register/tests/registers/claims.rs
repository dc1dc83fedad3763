//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use eddy_harness::workload;
use serde_json::json;
use test_support::claims::{Challenge, Step, WriteAndRead, large_clusters, slow_network};
use test_support::recovery::Bounds;
use txn_rw_register::{ROUND, Strategy};

pub(crate) fn challenge() -> Challenge {
    let steps = Step::all(|strategy: Strategy, cx| strategy.node(cx, ROUND));
    Challenge {
        options: &[("consistency-models", "monotonic-atomic-view")],
        grows_in_a_partition: true,
        write_and_read: Some(|number| WriteAndRead {
            write: json!({"type": "txn", "txn": [["w", 3, number]]}),
            read: json!({"type": "txn", "txn": [["r", 3, null]]}),
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::TxnRwRegister, steps)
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
        BreaksUnderCrashes,
        FailsOver,
        RepliesFromMemory
    ]
);

#[test]
#[ignore = "simulates large clusters"]
fn large_clusters_recover_within_their_bounds_on_demand() {
    large_clusters::assert_bounds(&challenge(), &Bounds::ALWAYS_AVAILABLE);
}

#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &slow_network::LATENCIES);
}

//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use eddy_harness::simulation::ms;
use eddy_harness::workload;
use g_counter::{Options, Strategy};
use serde_json::json;
use test_support::claims::{
    Challenge, Limits, Step, WriteAndRead, crashes, large_clusters, slow_network,
};
use test_support::recovery::Bounds;

pub(crate) fn challenge() -> Challenge {
    let steps = Step::all(|strategy: Strategy, cx| strategy.node(cx, Options::default()));
    Challenge {
        // A refresh takes `nodes + 1` round trips. Two refreshes and their interval of 1.5 s must fit into the 10 s
        // before the final reads. A round trip must also stay below the call timeout of 1 s.
        simple_limits: Some(|nodes| Limits {
            max_latency: ms(2000 / (nodes as u64 + 1)).min(ms(400)),
            anomaly_if_slow: Some("wrong-sum"),
            max_cut_off: nodes,
        }),
        has_peer_messages: false,
        write_and_read: Some(|number| WriteAndRead {
            write: json!({"type": "add", "delta": number}),
            read: json!({"type": "read"}),
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::GCounter, steps)
    }
}

test_support::claim_tests!(
    challenge(),
    [
        RunsOnMaelstrom,
        HasDataModel,
        HasWrites,
        RepliesWithIntegers,
        SurvivesCrashes
    ]
);

#[test]
#[ignore = "slow"]
fn push_strategy_survives_the_crash_of_all_five_nodes() {
    crashes::assert_survives(&challenge().solution("push"), 5, 5);
}

#[test]
#[ignore = "simulates large clusters"]
fn large_clusters_recover_within_their_bounds_on_demand() {
    large_clusters::assert_bounds(&challenge(), &Bounds::ALWAYS_AVAILABLE);
}

/// A request can take two round trips, which at 1,500 ms per hop is longer than a client waits.
#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &[ms(600), ms(900)]);
}

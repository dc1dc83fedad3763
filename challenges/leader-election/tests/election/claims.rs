//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use eddy_harness::simulation::ms;
use eddy_harness::workload;
use leader_election::{Clock, Strategy, Timing};
use test_support::claims::{Challenge, Limits, Step, large_clusters, slow_network};
use test_support::recovery::Bounds;

fn challenge() -> Challenge {
    let steps = Step::all(|strategy: Strategy, cx| {
        strategy.node(cx, None, Timing::default(), Clock::at_rate(1.0))
    });
    Challenge {
        simple_limits: Some(limits),
        hardened_limits: Some(limits),
        runs_on_maelstrom: false,
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::LeaderElection, steps)
    }
}

fn limits(nodes: usize) -> Limits {
    Limits {
        max_latency: ms(75),
        anomaly_if_slow: Some("no-agreement"),
        ..Limits::of_quorum(nodes)
    }
}

test_support::claim_tests!(
    challenge(),
    [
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

#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &slow_network::LATENCIES);
}

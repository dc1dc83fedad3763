//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use eddy_harness::simulation::ms;
use eddy_harness::workload;
use jobs::Strategy;
use test_support::claims::{Challenge, Limits, QueueLoads, Step, slow_network};

fn challenge() -> Challenge {
    let steps = Step::all(Strategy::node);
    Challenge {
        // Slow jobs keep the number of jobs in a run small.
        options: &[("ms-per-unit", "100")],
        simple_limits: Some(limits),
        hardened_limits: Some(limits),
        runs_on_maelstrom: false,
        queue_loads: Some(QueueLoads {
            // The longest job takes 2 s.
            light: &[
                ("ms-per-unit", "20"),
                ("capacities", "4"),
                ("skew", "0.3"),
                ("load", "0.1"),
            ],
            // Under a lighter load, the hardened solution sends no job to a peer.
            shared: &[("load", "0.3")],
            excessive: &[("capacities", "1"), ("ms-per-unit", "50"), ("load", "5")],
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::Jobs, steps)
    }
}

fn limits(nodes: usize) -> Limits {
    Limits {
        max_latency: ms(100),
        anomaly_if_slow: Some("repeated"),
        max_cut_off: nodes,
    }
}

test_support::claim_tests!(challenge(), [SendsPeerRequests, FailsOver]);

#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &slow_network::LATENCIES);
}

//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use eddy_harness::run::warning::WarningKind;
use eddy_harness::workload;
use serde_json::Value;
use test_support::claims::broken_replies::{Cluster, Damage};
use test_support::claims::{Challenge, Step, slow_network};
use unique_ids::Strategy;

fn challenge() -> Challenge {
    let steps = Step::all(Strategy::node);
    Challenge {
        has_peer_messages: false,
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::UniqueIds, steps)
    }
}

test_support::claim_tests!(
    challenge(),
    [
        RunsOnMaelstrom,
        HasDataModel,
        HasWrites,
        SurvivesCrashes,
        BreaksUnderCrashes
    ]
);

#[test]
fn one_broken_reply_neither_fails_a_run_nor_hides_another_bug() {
    let unique_ids = challenge();
    let break_one = |number, _: &Value| (number == 5).then(|| Damage::Remove("id".to_owned()));
    let solution = Cluster::of_solution(&unique_ids);
    let (run, _) = solution.run(break_one);
    run.assert_passed();
    assert_eq!(
        run.results().breach().unwrap().kind,
        WarningKind::MalformedReply
    );

    // The first step only counts, so two nodes generate the same IDs.
    let counters = Cluster::new(&unique_ids, "count", 2);
    let results = counters.run(break_one).0.explained_results();
    assert!(results.explanation().unwrap().starts_with("Protocol error"));
    assert_eq!(results.diagnosis().unwrap().anomaly, "duplicate-id");
}

#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &slow_network::LATENCIES);
}

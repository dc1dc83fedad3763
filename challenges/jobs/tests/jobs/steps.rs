//! Tests what each step of the lesson achieves and how it fails. The tests under faults are in `policies`.

use eddy_bench::simulation::secs;
use eddy_bench::workload::JobsAnalysis;
use jobs::policy::Kind;

use crate::cluster::{Scenario, analysis, cluster, load};

/// Returns the analysis of a run at 70% load.
fn analyze(policy: Kind, scenario: Scenario) -> JobsAnalysis {
    let load = load(scenario, 0.7).time_limit(secs(12));
    let run = cluster(1.into(), policy, scenario).run(load);
    run.assert_valid();
    let analysis = analysis(&run).clone();
    eprintln!("{policy:?}, {scenario:?}: {:?}", analysis.slowdown(0.99));
    analysis
}

/// Returns the p99 slowdown, which is a job's response time divided by its service time.
fn slowdown(policy: Kind, scenario: Scenario) -> f64 {
    let slowdown = analyze(policy, scenario).slowdown(0.99);
    slowdown.expect("jobs ran")
}

/// `two-choices` binds a job to a queue early. `best` is nearly as good as a single queue for all slots.
#[test]
fn each_step_lowers_p99_and_best_approaches_a_central_queue() {
    let steps = [Kind::Random, Kind::RoundRobin, Kind::TwoChoices, Kind::Best];
    let to_central = steps.map(|policy| {
        let ratio = analyze(policy, Scenario::Equal).ratio_to_central();
        ratio.expect("jobs ran")
    });
    let is_decreasing = to_central.windows(2).all(|pair| pair[1] < pair[0]);
    assert!(is_decreasing, "{to_central:?}");
    let [.., two_choices, best] = to_central;
    assert!(two_choices > 2.0 && best < 1.2, "{to_central:?}");
}

#[test]
fn round_robin_overloads_small_workers_and_two_choices_does_not() {
    let round_robin = slowdown(Kind::RoundRobin, Scenario::Unequal);
    let two_choices = slowdown(Kind::TwoChoices, Scenario::Unequal);
    assert!(round_robin > 100.0, "{round_robin}");
    assert!(two_choices < 50.0, "{two_choices}");
}

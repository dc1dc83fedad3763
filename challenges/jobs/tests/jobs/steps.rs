//! Tests the strengths and weaknesses of the load-balancing policies. Each policy is one *step* of the lesson in this
//! crate's README. The tests that inject faults are in module `policies`.

use eddy_harness::simulation::secs;
use eddy_harness::workload::JobsAnalysis;
use jobs::policy::Kind;

use crate::cluster::{Scenario, analysis, cluster, load};

/// Returns the analysis of a run whose load is 70% of the cluster's capacity.
fn analyze(policy: Kind, scenario: Scenario) -> JobsAnalysis {
    let load = load(scenario, 0.7).time_limit(secs(12));
    let run = cluster(1.into(), policy, scenario).run(load);
    run.assert_valid();
    let analysis = analysis(&run).clone();
    eprintln!("{policy:?}, {scenario:?}: {:?}", analysis.slowdown(0.99));
    analysis
}

/// Returns the p99 slowdown. A job's slowdown is its response time divided by its service time.
fn p99_slowdown(policy: Kind, scenario: Scenario) -> f64 {
    let slowdown = analyze(policy, scenario).slowdown(0.99);
    slowdown.expect("jobs ran")
}

/// Compares each step's slowdown with the slowdown of a central scheduler, which has one queue for all workers.
///
/// The `two-choices` policy assigns each job to one worker's queue as soon as the job arrives. A job can then wait
/// there while another worker is idle, so this policy is much slower than the central scheduler. The `hardened` policy is
/// nearly as fast as the central scheduler.
#[test]
fn each_step_lowers_p99_slowdown() {
    let steps = [Kind::Random, Kind::RoundRobin, Kind::TwoChoices, Kind::Best];
    let ratios_to_central = steps.map(|policy| {
        let ratio = analyze(policy, Scenario::Equal).ratio_to_central();
        ratio.expect("jobs ran")
    });
    let is_decreasing = ratios_to_central.windows(2).all(|pair| pair[1] < pair[0]);
    assert!(is_decreasing, "{ratios_to_central:?}");
    let [.., two_choices, best] = ratios_to_central;
    assert!(two_choices > 2.0 && best < 1.2, "{ratios_to_central:?}");
}

#[test]
fn two_choices_handles_unequal_workers_better_than_round_robin() {
    let round_robin = p99_slowdown(Kind::RoundRobin, Scenario::Unequal);
    let two_choices = p99_slowdown(Kind::TwoChoices, Scenario::Unequal);
    assert!(round_robin > 100.0, "{round_robin}");
    assert!(two_choices < 50.0, "{two_choices}");
}

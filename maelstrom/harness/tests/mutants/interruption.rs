//! Tests that a correct cluster is never reported as invalid, no matter when its run is interrupted.

use std::thread;

use eddy_harness::check::{Verdict, check};
use eddy_harness::history::History;
use eddy_harness::simulation::Run;

use crate::suite::MutantSuite;
use crate::table::ALL_SUITES;

/// The number of prefixes that are checked for each history.
const PREFIX_COUNT: usize = 6;

/// The number of runs that are tested for each workload. Each run uses a different *fault profile*, which is a
/// combination of latency and faults.
const RUNS_PER_WORKLOAD: usize = 2;

/// Truncates a run's history at evenly spaced points. Treats each prefix as the history of an interrupted run, and
/// asserts that its verdict is `Unknown`.
fn assert_prefix_verdicts_are_unknown(suite: &MutantSuite, run: &Run) {
    let full_history = run.history();
    for prefix_number in 1..=PREFIX_COUNT {
        let mut prefix = History::default();
        for operation in full_history
            .iter()
            .take(full_history.len() * prefix_number / PREFIX_COUNT)
        {
            prefix.push(operation.clone());
        }
        let end = prefix.iter().last().map(|operation| operation.time);
        let mut results = check(&prefix, suite.workload, run.settings(), None);
        results.interrupt(end.unwrap_or_default());
        assert_eq!(
            results.verdict(),
            Verdict::Unknown,
            "{}, after {} operations: {}",
            run.description(),
            prefix.len(),
            results.explanation().unwrap_or_default()
        );
    }
}

#[test]
fn interrupted_correct_run_has_unknown_verdict() {
    thread::scope(|scope| {
        // Each suite covers one workload. It has a correct version of a node and several buggy versions (mutants). This
        // test runs only the correct version.
        for suite in ALL_SUITES {
            scope.spawn(|| {
                let runs = suite.runs_of_correct_version().take(RUNS_PER_WORKLOAD);
                for run in runs {
                    assert_prefix_verdicts_are_unknown(suite, &run);
                }
            });
        }
    });
}

//! Tests that a correct cluster is never reported as invalid, wherever its run is interrupted.

use std::thread;

use eddy_bench::check::{Verdict, check};
use eddy_bench::history::History;
use eddy_bench::simulation::Run;

use crate::specimens::MutantSuite;
use crate::table::ALL;

/// The number of points at which each history is truncated.
const CUTS: usize = 6;

/// The number of fault profiles under which the correct nodes of each workload run.
const PROFILES: usize = 2;

/// Asserts that evenly spaced prefixes of a run all get an unknown verdict.
fn assert_prefixes_are_undecided(suite: &MutantSuite, run: &Run) {
    let full_history = run.history();
    for cut in 1..=CUTS {
        let mut prefix = History::default();
        for operation in full_history.iter().take(full_history.len() * cut / CUTS) {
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
fn interrupted_run_of_correct_nodes_is_undecided_in_every_workload() {
    thread::scope(|scope| {
        for suite in ALL {
            scope.spawn(|| {
                let runs = suite.correct_runs().take(PROFILES);
                runs.for_each(|run| assert_prefixes_are_undecided(suite, &run));
            });
        }
    });
}

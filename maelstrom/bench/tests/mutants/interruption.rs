//! Tests that a correct cluster is never reported as invalid, wherever its run is interrupted.

use std::thread;

use eddy_bench::check::{Verdict, check};
use eddy_bench::history::History;
use eddy_bench::simulation::Run;

use crate::specimens::Specimens;
use crate::table::ALL;

/// The number of points at which each history is truncated.
const CUTS: usize = 6;

/// The number of worlds in which the correct nodes of each workload run.
const WORLDS: usize = 2;

/// Asserts that evenly spaced prefixes of a run all get an unknown verdict.
fn assert_undecided_when_cut(specimens: &Specimens, run: &Run) {
    let whole = run.history();
    for cut in 1..=CUTS {
        let mut beginning = History::default();
        for operation in whole.iter().take(whole.len() * cut / CUTS) {
            beginning.push(operation.clone());
        }
        let end = beginning.iter().last().map(|operation| operation.time);
        let mut results = check(&beginning, specimens.workload, run.settings(), None);
        results.interrupt(end.unwrap_or_default());
        assert_eq!(
            results.verdict(),
            Verdict::Unknown,
            "{}, after {} operations: {}",
            run.description(),
            beginning.len(),
            results.explanation().unwrap_or_default()
        );
    }
}

#[test]
fn interrupted_run_of_correct_nodes_is_undecided_in_every_workload() {
    thread::scope(|scope| {
        for specimens in ALL {
            scope.spawn(|| {
                let runs = specimens.correct_runs().take(WORLDS);
                runs.for_each(|run| assert_undecided_when_cut(specimens, &run));
            });
        }
    });
}

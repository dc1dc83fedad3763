//! Says what a search with `--crashes` has shown, if it found no bug.

use eddy_harness::ending::Conclusion;
use eddy_harness::text::counted;

use crate::results::RunResult;

/// Returns the number of aimed crashes in the runs that passed.
pub(super) fn survived_count(runs: &[RunResult]) -> usize {
    passed(runs).map(|run| run.aimed_crashes).sum()
}

/// Returns two lines about the crashes that the program survived. `budget` is the value of `--crashes`.
pub(super) fn summary(runs: &[RunResult], budget: u64) -> String {
    let crashes = match survived_count(runs) {
        1 => "1 aimed crash".to_owned(),
        count => format!("{count} aimed crashes"),
    };
    let file_crashes = match passed(runs).map(|run| run.file_crashes.len()).sum() {
        0 => "No crash".to_owned(),
        1 => "1 crash".to_owned(),
        count => format!("{count} crashes"),
    };
    format!(
        "The program survived {crashes} in {}. At most {} crashed in each run.\n\
         {file_crashes} interrupted a node while it changed its files.",
        counted(passed(runs).count(), "run"),
        counted(budget as usize, "node")
    )
}

fn passed(runs: &[RunResult]) -> impl Iterator<Item = &RunResult> {
    runs.iter()
        .filter(|run| run.conclusion() == Conclusion::Passed)
}

//! Formats the table of metrics in the result of a command such as `eddy test 3d`.

use super::scorecard::{Comparison, ScorecardLine};
use crate::report::BuildComparison;
use crate::results::{
    Metric, Reference, RunResult, SuiteResult, bytes_per_op, format_metric_or_dash,
};
use crate::table::{Table, wrap_text};

/// Returns the user's metrics beside those of the previous build, Fly.io's limits and our solutions. Returns `None` if
/// no run has any metrics.
pub(super) fn format_metrics(
    line: &ScorecardLine,
    result: &SuiteResult,
    builds: Option<&BuildComparison>,
) -> Option<String> {
    result.runs.iter().find_map(RunResult::metrics)?;
    let mut metrics = Vec::new();
    if line.has_multiple_nodes() {
        metrics.extend(Metric::MAIN);
        metrics.push(bytes_per_op());
    }
    metrics.push(Metric::Ok);
    let comparisons = line.comparisons(&metrics);
    let has_limits = comparisons.iter().any(Comparison::has_limit);
    let solutions = Reference::solutions(&line.suite, result.runs.len());
    let seeds: Vec<u64> = result.runs.iter().filter_map(|run| run.seed).collect();

    let mut header = vec!["worst run", "yours"];
    header.extend(builds.map(|_| "previous build"));
    header.extend(has_limits.then_some("Fly.io's limit"));
    header.extend(solutions.iter().map(|(title, _)| *title));
    let mut table = Table::new(header);
    for comparison in &comparisons {
        let format_value = |value| format_metric_or_dash(&comparison.metric, value);
        let [name, user_value, limit, _] = comparison.cells();
        let mut cells = vec![name, user_value];
        cells.extend(
            builds.map(|builds| format_value(builds.baseline().worst(&comparison.metric, &seeds))),
        );
        cells.extend(has_limits.then_some(limit));
        cells.extend(
            solutions
                .iter()
                .map(|(_, solution)| format_value(solution.worst(&comparison.metric))),
        );
        table.push(cells);
    }
    let answer = builds.filter(|_| result.is_correct()).map(|builds| {
        let text = format!("Since the previous build: {}", builds.answer());
        format!("\n{}\n", wrap_text(&text, ""))
    });
    Some(table.to_text() + &answer.unwrap_or_default())
}

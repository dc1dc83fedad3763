//! Formats the table of metrics in the result of a command such as `eddy test 3d`.

use super::scorecard::{Comparison, ScorecardLine};
use crate::report::BuildComparison;
use crate::results::{
    Bench, CONNECTED_NOTE, MISSING_BYTES_NOTE, Metric, Reference, SuiteResult, bytes_per_op,
    format_metric_or_dash,
};
use crate::table::{Table, wrap_text};

/// Returns the user's metrics beside those of the previous build, Fly.io's limits and our solutions. Returns `None` if
/// no run has any metrics.
pub(super) fn format_metrics(
    line: &ScorecardLine,
    result: &SuiteResult,
    builds: Option<&BuildComparison>,
) -> Option<String> {
    if result.runs.iter().all(|run| run.metrics().is_none()) {
        return None;
    }
    let comparisons = line.comparisons(&shown_metrics(line, result));
    let has_limits = comparisons.iter().any(Comparison::has_limit);
    let solutions = if result.has_own_options() {
        Reference::solutions(&line.suite, result.runs.len())
    } else {
        Vec::new()
    };
    let seeds: Vec<u64> = result.runs.iter().filter_map(|run| run.seed).collect();

    let mut header = vec!["worst run", "yours"];
    if builds.is_some() {
        header.push("previous build");
    }
    if has_limits {
        header.push("Fly.io's limit");
    }
    header.extend(solutions.iter().map(|(title, _)| *title));
    let mut table = Table::new(header);
    let previous = builds.map(BuildComparison::baseline);
    if let Some(previous) = previous {
        let assessment = result.assessment().name().to_owned();
        table.push(["result".to_owned(), assessment, previous.result()]);
    }
    let mut notes = Vec::new();
    for comparison in &comparisons {
        let metric = &comparison.metric;
        let mut has_gap = result.worst(metric).is_none();
        let mut format_value = |value: Option<f64>| {
            has_gap |= value.is_none();
            format_metric_or_dash(metric, value)
        };
        let [name, user_value, limit, _] = comparison.cells();
        let mut cells = vec![name, user_value];
        if let Some(previous) = previous {
            // The worst run of a build that failed is the failure. Its other runs would flatter it.
            cells.push(match previous.failure() {
                Some(_) => "–".to_owned(),
                None => format_value(previous.worst(&result.shown(metric), &seeds)),
            });
        }
        if has_limits {
            cells.push(limit);
        }
        for (_, solution) in &solutions {
            cells.push(format_value(solution.worst_shown(metric)));
        }
        table.push(cells);
        if has_gap && *metric == bytes_per_op() {
            notes.push(MISSING_BYTES_NOTE.to_owned());
        }
    }
    if let Some(previous) = previous
        && previous.failure().is_none()
        && let Some(note) = previous.note_on_other_runs(&seeds, result.runs.len())
    {
        notes.push(note);
    }
    let mut shown_results = solutions.iter().map(|(_, ours)| ours).chain([result]);
    if shown_results.any(SuiteResult::needs_connected_note) {
        notes.push(CONNECTED_NOTE.to_owned());
    }
    if let Some((_, ours)) = solutions.first() {
        notes.push(describe_our_runs(ours, result));
    }
    let mut text = table.to_text();
    text.extend(notes.iter().map(|note| wrap_text(note, "") + "\n"));
    if let Some(builds) = builds
        && result.is_correct()
    {
        text += &format!("\n{}\n", builds.to_summary());
    }
    Some(text)
}

/// Returns the metrics that get a row even if they have no limit.
fn shown_metrics(line: &ScorecardLine, result: &SuiteResult) -> Vec<Metric> {
    let mut metrics = result.suite.shown_metrics.clone();
    if line.has_multiple_nodes() {
        metrics.extend(Metric::MAIN);
        metrics.push(bytes_per_op());
    }
    if !metrics.contains(&Metric::Ok) {
        metrics.push(Metric::Ok);
    }
    metrics
}

/// Says how the measurement of our solutions differs from that of the user's program.
fn describe_our_runs(ours: &SuiteResult, yours: &SuiteResult) -> String {
    let seeds = |result: &SuiteResult| Vec::from_iter(result.runs.iter().map(|run| run.seed));
    let conditions = if yours.bench == Bench::Simulated && seeds(ours) != seeds(yours) {
        " on other seeds"
    } else {
        ""
    };
    format!("Ours were simulated in process{conditions}, where I/O takes no time.")
}

//! Formats the table of metrics in the result of a command such as `eddy test 3d`.

use super::LARGER_STABLE_LATENCY_NOTE;
use super::scorecard::ScorecardLine;
use crate::report::BuildComparison;
use crate::results::{
    Harness, Latencies, MISSING_BYTES_NOTE, Metric, NEVER_NOTE, Reference, SuiteResult,
    bytes_per_op,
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
    let latencies = result.latencies();
    let has_limits = !result.suite.limits.is_empty();
    let solutions = if result.has_own_options() {
        Reference::solutions_on_seeds(&line.suite, &result.seeds())
    } else {
        Vec::new()
    };
    let seeds: Vec<u64> = result
        .runs
        .iter()
        .filter_map(|run| run.origin.seed)
        .collect();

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
    let mut current_latency = None;
    for metric in &shown_metrics(line, result, latencies) {
        let latency = latencies.latency_of(metric);
        if let Some(latency) = latency.filter(|latency| current_latency != Some(*latency)) {
            table.push([latencies.definition(latency)]);
        }
        current_latency = latency;
        let mut cells = vec![
            metric.plain().name().to_owned(),
            result.format_worst(metric),
        ];
        if let Some(previous) = previous {
            // The worst run of a build that failed is the failure. Its other runs would flatter it.
            cells.push(match previous.failure() {
                Some(_) => "–".to_owned(),
                None => previous.format_worst(metric, &seeds),
            });
        }
        if has_limits {
            let limit = result.suite.limit(metric).map(|limit| limit.to_string());
            cells.push(limit.unwrap_or_default());
        }
        cells.extend(solutions.iter().map(|(_, ours)| ours.format_worst(metric)));
        if *metric == bytes_per_op() {
            let previous = previous.filter(|previous| previous.failure().is_none());
            let has_gap = previous.is_some_and(|previous| previous.worst(metric, &seeds).is_none());
            if has_gap || result.worst(metric).is_none() {
                notes.push(MISSING_BYTES_NOTE.to_owned());
            }
        }
        table.push(cells);
    }
    if let Some(previous) = previous
        && previous.failure().is_none()
        && let Some(note) = previous.note_on_other_runs(&seeds, result.runs.len())
    {
        notes.push(note);
    }
    if result.has_never_seen_writes() && line.has_multiple_nodes() {
        notes.push(NEVER_NOTE.to_owned());
    }
    if latencies == Latencies::Connected && result.bench == Harness::Maelstrom {
        notes.push(LARGER_STABLE_LATENCY_NOTE.to_owned());
    }
    if let Some((_, ours)) = solutions.first() {
        notes.extend(describe_our_runs(ours, result));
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

/// Returns the metrics that get a row.
fn shown_metrics(line: &ScorecardLine, result: &SuiteResult, latencies: Latencies) -> Vec<Metric> {
    let suite = &result.suite;
    let mut wanted = Vec::new();
    if line.has_multiple_nodes() {
        wanted.extend(latencies.main_metrics());
        wanted.push(bytes_per_op());
        wanted.extend(result.worst(&Metric::Lag).map(|_| Metric::Lag));
    }
    wanted.extend(suite.limits.keys().chain(&suite.shown_metrics).cloned());
    wanted.push(Metric::Ok);
    latencies.columns(wanted)
}

/// Says how the measurement of our solutions differs from that of the user's program, if it does.
fn describe_our_runs(ours: &SuiteResult, yours: &SuiteResult) -> Option<String> {
    if yours.bench != Harness::Simulated {
        Some("Ours ran in simulation.".to_owned())
    } else {
        ours.describe_other_seeds(&yours.seeds())
    }
}

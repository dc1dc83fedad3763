//! Formats the table of metrics in the result of a command such as `eddy test 3d`.

use super::LARGER_STABLE_LATENCY_NOTE;
use crate::comparison::{Grid, Series, Statistic};
use crate::report::BuildComparison;
use crate::results::{Harness, Latencies, Metric, SuiteResult, latency_definition};
use crate::table::wrap_text;

/// Returns the user's metrics beside those of the previous build, the limits and our solutions. Returns `None` if no
/// run has any metrics.
pub(super) fn format_metrics(
    result: &SuiteResult,
    builds: Option<&BuildComparison>,
) -> Option<String> {
    if result.runs.iter().all(|run| run.metrics().is_none()) {
        return None;
    }
    let previous = builds.map(|builds| builds.previous_build(result));
    let solutions = Series::of_solutions(result, &result.seeds());
    let mut series = vec![Series::of_result("yours", result).without_marks()];
    series.extend(previous.iter().map(|build| build.series.clone()));
    series.extend(Series::of_limits(&result.suite));
    series.extend_from_slice(&solutions);
    let grid = Grid::new(series, Statistic::Worst);
    let grid = if result.has_several_nodes() {
        grid.with_prices().with([Metric::Ok])
    } else {
        grid.showing([Metric::Ok])
    };

    let mut table = grid.transposed_table("worst run");
    if let Some(previous) = &previous {
        let assessment = result.assessment().name().to_owned();
        table.push(["result".to_owned(), assessment, previous.result.clone()]);
    }
    for metrics in grid.metrics().chunk_by(|a, b| a.latency() == b.latency()) {
        if let Some(latency) = metrics[0].latency() {
            table.push([latency_definition(latency)]);
        }
        for metric in metrics {
            let name = match metric.quantile() {
                Some(quantile) => format!("{} ms", quantile.heading()),
                None => metric.label(),
            };
            table.push(
                [name]
                    .into_iter()
                    .chain(grid.line(metric).map(|cell| cell.text)),
            );
        }
    }

    let mut notes = [grid.explanations(), grid.mark_notes()].concat();
    notes.extend(previous.and_then(|build| build.note));
    if grid.latencies == Latencies::Connected && result.bench == Harness::Maelstrom {
        notes.push(LARGER_STABLE_LATENCY_NOTE.to_owned());
    }
    if let Some(ours) = solutions.first().and_then(Series::sample) {
        notes.extend(match result.bench {
            Harness::Simulated => ours.describe_other_seeds(&result.seeds()),
            _ => Some("Ours ran in simulation.".to_owned()),
        });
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

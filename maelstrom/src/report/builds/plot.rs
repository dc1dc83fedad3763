//! Plots every run of the compared builds beside the limits of their tests and our solutions, with one strip plot per metric.
//! Horizontal positions are percentages, so a plot fits any screen without scaling its text.

use std::iter;

use eddy_harness::tools::text::{capitalized, counted};
use maud::{Html, html};

use super::BuildComparison;
use crate::comparison::{Grid, Sample, Series, threshold};
use crate::report::plot::Scale;
use crate::results::{Metric, Reference, format_metric_value};
use crate::suite::{HARDENED_STRATEGY, SIMPLE_STRATEGY, Suite};

/// Runs that are closer than this share of the axis would cover each other on a phone, so their dots merge into a bar.
const DOT_SHARE: f64 = 0.04;

/// The axis reaches a limit only up to this multiple of the largest value. A more distant limit would squeeze the runs
/// into one spot.
const LIMIT_DISTANCE_MAX: f64 = 4.0;

/// The runs of a build or of one of our solutions.
struct Row {
    label: String,
    class: &'static str,
    values: Vec<f64>,
}

/// A limit of one of the tests.
struct Limit {
    label: String,
    value: f64,
}

pub(super) fn render(comparison: &BuildComparison, grid: &Grid) -> Html {
    let tag = comparison.last_build().tags().first();
    let solutions = tag
        .filter(|tag| !tag.has_custom_options && comparison.solutions().next().is_none())
        .map_or_default(|tag| our_solutions(&tag.suite));
    let plot = |metric: Metric, title: &str| {
        let classes = iter::once("baseline").chain(iter::repeat("changed"));
        let mut rows = rows_of(grid.series.iter().zip(classes), &metric);
        if rows.is_empty() {
            return None;
        }
        rows.extend(rows_of(solutions.iter().zip(iter::repeat("ours")), &metric));
        (!are_all_equal(&rows, &metric))
            .then(|| render_metric(title, &metric, &rows, &limits_on(comparison, &metric)))
    };
    let mut plots = vec![
        plot(Metric::MsgsPerOp, "Messages per operation"),
        plot(Metric::BytesPerOp, "Bytes per operation"),
    ];
    for metric in grid.latencies.metrics() {
        let title = format!("{} (ms)", capitalized(&metric.phrase()));
        plots.push(plot(metric, &title));
    }
    html! {
        @if plots.iter().any(Option::is_some) {
            div.strips { @for plot in plots.iter().flatten() { (plot) } }
            p.quiet {
                "Each dot is a run, and runs with similar values form a bar. Further left is better."
                @if !solutions.is_empty() { " Our solutions ran in simulation." }
            }
        }
    }
}

/// Returns whether there are several rows, and no two of their runs differ by enough to matter.
fn are_all_equal(rows: &[Row], metric: &Metric) -> bool {
    let values = || rows.iter().flat_map(|row| row.values.iter().copied());
    let lowest = values().fold(f64::INFINITY, f64::min);
    rows.len() > 1 && values().all(|value| value - lowest <= threshold(metric, lowest))
}

/// Returns our solutions. Each name has the number of runs, which may differ from the user's.
fn our_solutions(suite: &Suite) -> Vec<Series> {
    [SIMPLE_STRATEGY, HARDENED_STRATEGY]
        .into_iter()
        .filter_map(|name| {
            let sample = Sample::of(&Reference::named(suite, name)?.to_result(suite));
            let name = format!("our {name} ({})", counted(sample.runs.len(), "run"));
            Some(Series::of_sample(name, sample, suite))
        })
        .collect()
}

/// Returns a row for each series that has values of `metric`. Each series comes with its CSS class.
fn rows_of<'a>(
    series: impl Iterator<Item = (&'a Series, &'static str)>,
    metric: &Metric,
) -> Vec<Row> {
    series
        .map(|(series, class)| Row {
            label: series.label(),
            class,
            values: series
                .sample()
                .map_or_default(|sample| sample.values(metric)),
        })
        .filter(|row| !row.values.is_empty())
        .collect()
}

fn limits_on(comparison: &BuildComparison, metric: &Metric) -> Vec<Limit> {
    let mut limits = Vec::new();
    for suite in comparison.suites() {
        if let Some(bound) = suite.limit(metric) {
            let name = suite.short_name();
            let value = bound.value();
            let label = format!("{}, {name}: {bound}", suite.label_of_limit(metric));
            limits.push(Limit { label, value });
        }
    }
    limits
}

fn render_metric(title: &str, metric: &Metric, rows: &[Row], limits: &[Limit]) -> Html {
    let largest = rows
        .iter()
        .flat_map(|row| row.values.iter().copied())
        .fold(0.0, f64::max);
    let is_near = |value: &f64| *value <= LIMIT_DISTANCE_MAX * largest;
    let end = limits
        .iter()
        .map(|limit| limit.value)
        .filter(is_near)
        .fold(largest, f64::max);
    let scale = Scale::linear_from_zero(if end > 0.0 { end } else { 1.0 });
    let x = |value: f64| format!("{:.2}%", 100.0 * scale.position_of(value));
    let ticks = scale.ticks();
    let render_runs = |row: &Row| {
        let mut values = row.values.clone();
        values.sort_by(f64::total_cmp);
        let groups =
            values.chunk_by(|&a, &b| scale.position_of(b) - scale.position_of(a) < DOT_SHARE);
        html! {
            @for group in groups {
                @let texts = Vec::from_iter(group.iter().map(|&value| format_metric_value(metric, value)));
                line.dot x1=(x(group[0])) x2=(x(group[group.len() - 1])) y1="50%" y2="50%" { title { (texts.join(", ")) } }
            }
        }
    };
    html! {
        figure {
            figcaption { (title) }
            @for row in rows {
                div class=(row.class) {
                    p { (row.label) }
                    svg role="img" aria-label=(row.label) {
                        line.grid x1="0" x2="100%" y1="50%" y2="50%" {}
                        @for tick in &ticks { line.grid x1=(x(tick.value)) x2=(x(tick.value)) y1="0" y2="100%" {} }
                        (render_runs(row))
                        @for limit in limits.iter().filter(|limit| is_near(&limit.value)) {
                            line.limit x1=(x(limit.value)) x2=(x(limit.value)) y1="0" y2="100%" {}
                        }
                    }
                }
            }
            svg aria-hidden="true" {
                // On a phone, only every other label fits.
                @for tick in ticks.iter().step_by(2) {
                    text.tick x=(x(tick.value)) y="14" { (tick.label.as_deref().unwrap_or_default()) }
                }
            }
            @for limit in limits {
                p.limit { (limit.label) @if is_near(&limit.value) { " (dashed)" } @else { " (beyond the axis)" } }
            }
        }
    }
}

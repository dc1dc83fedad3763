//! Draws two latency plots. One shows every operation. The other divides the run into time *windows*, and shows the
//! latency quantiles of each window.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::cluster::trace::{FaultInterval, Timing, timings};

use super::plot::{Layer, Plot, Scale, Series};
use crate::history::{History, Kind, quantile};

/// The quantiles to draw, with their colors.
const QUANTILES: [(f64, &str); 4] = [
    (0.5, "#4C9F70"),
    (0.95, "#3B82D0"),
    (0.99, "#E08A1E"),
    (1.0, "#9A63C9"),
];

/// The window length that Maelstrom uses for latency quantiles. Eddy uses the same length for long runs, and shorter
/// windows for short runs.
const MAELSTROM_WINDOW_SECONDS: f64 = 30.0;

/// The bounds on the target number of windows. The target is the run's operation count divided by
/// `TARGET_OPERATIONS_PER_WINDOW`, clamped to these bounds.
const TARGET_WINDOWS_RANGE: (f64, f64) = (5.0, 20.0);
/// The hard limit on the number of windows. A window normally covers at most 30 s, so a long run can have many more
/// windows than the target. To stay within this limit, a very long run uses windows longer than 30 s.
const MAX_WINDOWS: f64 = 2000.0;

/// The number of operations that a window should contain on average.
const TARGET_OPERATIONS_PER_WINDOW: f64 = 10.0;

/// The outcomes and their colors, in drawing order. Rarer outcomes are drawn last, so that they appear on top.
/// `Kind::Fail` is gray, because failed operations are often normal.
const OUTCOMES: [(Kind, &str); 3] = [
    (Kind::Ok, "#3D8FDD"),
    (Kind::Info, "#E08A1E"),
    (Kind::Fail, "#8B949E"),
];

/// The start times and latencies of completed operations, grouped by function (such as `read`).
pub(super) struct Timings<'a> {
    by_function: BTreeMap<&'a str, Vec<Timing>>,
    /// The time of the last entry in the history.
    pub end: Duration,
    /// The scale of the latency axis.
    scale: Scale,
}

impl<'a> Timings<'a> {
    /// Collects the timings of a history.
    pub(super) fn from_history(history: &'a History) -> Timings<'a> {
        let by_function = timings(history);
        let end = history.end();
        let scale = Scale::log(
            by_function
                .values()
                .flatten()
                .map(|timing| timing.latency_ms),
        );
        Timings {
            by_function,
            end,
            scale,
        }
    }

    /// Groups the operations by function and outcome. Returns a plot series and the timings for each group. The series
    /// has only a name and a style, and the caller adds the points.
    pub(super) fn by_function_and_outcome(&self) -> impl Iterator<Item = (Series, Vec<&Timing>)> {
        let series = OUTCOMES.into_iter().flat_map(|(outcome, color)| {
            let functions = self.by_function.iter().enumerate();
            functions.map(move |(shape_index, (f, function_timings))| {
                let series = Series {
                    name: format!("{f} {}", outcome.name()),
                    color,
                    shape_index,
                    ..Series::default()
                };
                let function_timings = function_timings
                    .iter()
                    .filter(|timing| timing.outcome == outcome);
                (series, function_timings.collect::<Vec<_>>())
            })
        });
        series.filter(|(_, function_timings)| !function_timings.is_empty())
    }
}

/// Plots one point per operation: its invocation time and its latency.
pub(super) fn plot_each_latency<'a>(
    timings: &Timings<'_>,
    faults: &'a [FaultInterval],
) -> Plot<'a> {
    let end = timings.end;
    let scale = timings.scale;
    let title = "Latency of each operation";
    let mut plot = Plot::over_time(title, "latency (ms)", end, scale, faults);
    for (series, series_timings) in timings.by_function_and_outcome() {
        plot.layers.push(Layer::Points(Series {
            points: series_timings
                .iter()
                .map(|timing| (timing.start_secs, timing.latency_ms))
                .collect(),
            operations: series_timings.iter().map(|timing| timing.index).collect(),
            ..series
        }));
    }
    plot
}

/// Plots latency quantiles for each time window. An operation belongs to the window in which it started.
pub(super) fn plot_quantiles<'a>(timings: &Timings<'_>, faults: &'a [FaultInterval]) -> Plot<'a> {
    let window_secs = window_seconds(timings, MAELSTROM_WINDOW_SECONDS);
    let title = format!("Latency: quantiles over {window_secs} s");
    let end = timings.end;
    let scale = timings.scale;
    let mut plot = Plot::over_time(&title, "latency (ms)", end, scale, faults);
    for (shape_index, (f, function_timings)) in timings.by_function.iter().enumerate() {
        let windows = latencies_by_window(function_timings, window_secs);
        for (fraction, color) in QUANTILES {
            let points = windows
                .iter()
                .filter_map(|(midpoint, latencies)| {
                    Some((*midpoint, quantile(latencies, fraction)?))
                })
                .collect();
            let series = Series {
                name: format!("{f} {fraction}"),
                color,
                shape_index,
                points,
                ..Series::default()
            };
            // Connect only the points of adjacent windows, so that an empty window leaves a gap.
            let line = Layer::Line {
                series: series.clone(),
                max_gap: 1.5 * window_secs,
            };
            plot.layers.extend([line, Layer::Points(series)]);
        }
    }
    plot
}

/// Returns the midpoint (in seconds) and the sorted latencies of each window. Skips windows in which no operation
/// started.
fn latencies_by_window(timings: &[Timing], window_secs: f64) -> Vec<(f64, Vec<f64>)> {
    let window_index = |timing: &Timing| (timing.start_secs / window_secs) as u64;
    let windows = timings
        .chunk_by(|a, b| window_index(a) == window_index(b))
        .map(|window_timings| {
            let mut latencies: Vec<f64> = window_timings
                .iter()
                .map(|timing| timing.latency_ms)
                .collect();
            latencies.sort_unstable_by(f64::total_cmp);
            (
                (window_index(&window_timings[0]) as f64 + 0.5) * window_secs,
                latencies,
            )
        });
    windows.collect()
}

/// Returns the window length in seconds. The result is normally `default_window_secs`. It is shorter if the run would
/// otherwise have too few windows, and longer if the run would have too many.
pub(super) fn window_seconds(timings: &Timings<'_>, default_window_secs: f64) -> f64 {
    let operation_count: usize = timings.by_function.values().map(Vec::len).sum();
    window_seconds_from_totals(
        timings.end.as_secs_f64(),
        operation_count,
        default_window_secs,
    )
}

fn window_seconds_from_totals(
    run_seconds: f64,
    operation_count: usize,
    default_window_secs: f64,
) -> f64 {
    let (lower_bound, upper_bound) = TARGET_WINDOWS_RANGE;
    let target_windows =
        (operation_count as f64 / TARGET_OPERATIONS_PER_WINDOW).clamp(lower_bound, upper_bound);
    let lengths = [30.0, 10.0, 5.0, 2.0, 1.0, 0.5, 0.2, 0.1];
    let is_short_enough =
        |length: &f64| *length <= default_window_secs && run_seconds / length >= target_windows;
    let length = lengths.into_iter().find(is_short_enough).unwrap_or(0.1);
    if run_seconds / length > MAX_WINDOWS {
        (run_seconds / MAX_WINDOWS).ceil()
    } else {
        length
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_length_adapts_to_the_duration_and_operation_count() {
        for (seconds, operations, length) in [
            (100_000.0, 9999, 50.0),
            (3600.0, 9999, 30.0),
            (600.0, 9999, 30.0),
            (60.0, 6000, 2.0),
            (20.0, 2000, 1.0),
            (20.0, 20, 2.0),
            (3.0, 30, 0.5),
            (0.0, 0, 0.1),
        ] {
            let actual = window_seconds_from_totals(seconds, operations, MAELSTROM_WINDOW_SECONDS);
            assert_eq!(actual, length, "{seconds} s, {operations} operations");
        }
        assert_eq!(window_seconds_from_totals(3600.0, 9999, 10.0), 10.0);
    }
}

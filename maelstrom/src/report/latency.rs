//! Plots the latency of each operation, and latency quantiles over time windows.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_bench::trace::{FaultInterval, Timing, timings};

use super::plot::{Plot, Scale, Series};
use crate::history::{History, Kind, quantile};

/// The quantiles to draw, with their colors.
const QUANTILES: [(f64, &str); 4] = [
    (0.5, "#4C9F70"),
    (0.95, "#3B82D0"),
    (0.99, "#E08A1E"),
    (1.0, "#9A63C9"),
];

/// The quantile window that Maelstrom uses. Eddy uses the same window for long runs.
const MAX_WINDOW_SECONDS: f64 = 30.0;

/// The bounds on the number of windows that a plot aims for. Within these bounds, the aim is as many windows as the
/// run's operations can fill.
const MIN_WINDOWS: (f64, f64) = (5.0, 20.0);
/// The maximum number of windows.
const MAX_WINDOWS: f64 = 2000.0;

/// The number of operations needed to fill a window.
const MIN_OPERATIONS_PER_WINDOW: f64 = 10.0;

/// The outcomes and their colors in drawing order, with the rarer outcomes on top. Failures have a neutral color
/// because they are often expected.
const OUTCOMES: [(Kind, &str); 3] = [
    (Kind::Ok, "#3D8FDD"),
    (Kind::Info, "#E08A1E"),
    (Kind::Fail, "#8B949E"),
];

/// The timings of completed operations, grouped by function.
pub(super) struct Timings<'a> {
    by_f: BTreeMap<&'a str, Vec<Timing>>,
    /// The time of the last entry of the history.
    pub end: Duration,
    /// The scale of the latency axis.
    scale: Scale,
}

impl<'a> Timings<'a> {
    /// Collects the timings of a history.
    pub fn of(history: &'a History) -> Timings<'a> {
        let (by_f, end) = (timings(history), history.end());
        let scale = Scale::log(by_f.values().flatten().map(|timing| timing.latency_ms));
        Timings { by_f, end, scale }
    }

    /// Groups the operations by function and outcome. Each group comes with an empty, styled series.
    pub fn by_outcome(&self) -> impl Iterator<Item = (Series, Vec<&Timing>)> {
        let series = OUTCOMES.into_iter().flat_map(|(outcome, colour)| {
            let functions = self.by_f.iter().enumerate();
            functions.map(move |(mark, (f, of_function))| {
                let series = Series {
                    name: format!("{f} {}", outcome.name()),
                    colour,
                    mark,
                    ..Series::default()
                };
                let of_function = of_function
                    .iter()
                    .filter(|timing| timing.outcome == outcome);
                (series, of_function.collect::<Vec<_>>())
            })
        });
        series.filter(|(_, of_function)| !of_function.is_empty())
    }
}

/// Draws the latency of every operation at the time of its invocation.
pub(super) fn raw(timings: &Timings<'_>, faults: &[FaultInterval]) -> String {
    let (end, scale) = (timings.end, timings.scale);
    let title = "Latency of each operation";
    let mut plot = Plot::over_time(title, "latency (ms)", end, scale, faults);
    for (series, of_series) in timings.by_outcome() {
        plot.points(&Series {
            points: of_series
                .iter()
                .map(|it| (it.start_secs, it.latency_ms))
                .collect(),
            operations: of_series.iter().map(|it| it.index).collect(),
            ..series
        });
    }
    plot.finish()
}

/// Draws quantiles of the latency of the operations that began in each window.
pub(super) fn quantiles(timings: &Timings<'_>, faults: &[FaultInterval]) -> String {
    let window = window_seconds(timings, MAX_WINDOW_SECONDS);
    let title = format!("Latency: quantiles over {window} s");
    let (end, scale) = (timings.end, timings.scale);
    let mut plot = Plot::over_time(&title, "latency (ms)", end, scale, faults);
    for (mark, (f, of_function)) in timings.by_f.iter().enumerate() {
        let windows = windows(of_function, window);
        for (share, colour) in QUANTILES {
            let points = windows
                .iter()
                .filter_map(|(middle, sorted)| Some((*middle, quantile(sorted, share)?)))
                .collect();
            let series = Series {
                name: format!("{f} {share}"),
                colour,
                mark,
                points,
                ..Series::default()
            };
            plot.connected_points(&series, 1.5 * window);
        }
    }
    plot.finish()
}

/// Returns the midpoint and the sorted latencies of each window in which an operation began.
fn windows(timings: &[Timing], window: f64) -> Vec<(f64, Vec<f64>)> {
    let window_index = |timing: &Timing| (timing.start_secs / window) as u64;
    let windows = timings
        .chunk_by(|a, b| window_index(a) == window_index(b))
        .map(|in_window| {
            let mut latencies: Vec<f64> =
                in_window.iter().map(|timing| timing.latency_ms).collect();
            latencies.sort_unstable_by(f64::total_cmp);
            (
                (window_index(&in_window[0]) as f64 + 0.5) * window,
                latencies,
            )
        });
    windows.collect()
}

/// Returns the window length in seconds. It equals Maelstrom's unless that would give a run too few or too many
/// windows.
pub(super) fn window_seconds(timings: &Timings<'_>, seconds_max: f64) -> f64 {
    let operations: usize = timings.by_f.values().map(Vec::len).sum();
    window_length(timings.end.as_secs_f64(), operations, seconds_max)
}

fn window_length(seconds: f64, operations: usize, seconds_max: f64) -> f64 {
    let (lower_bound, upper_bound) = MIN_WINDOWS;
    let windows_min =
        (operations as f64 / MIN_OPERATIONS_PER_WINDOW).clamp(lower_bound, upper_bound);
    let lengths = [30.0, 10.0, 5.0, 2.0, 1.0, 0.5, 0.2, 0.1];
    let fits = |length: &f64| *length <= seconds_max && seconds / length >= windows_min;
    let length = lengths.into_iter().find(fits).unwrap_or(0.1);
    if seconds / length > MAX_WINDOWS {
        (seconds / MAX_WINDOWS).ceil()
    } else {
        length
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_match_maelstrom_in_long_runs_and_shrink_in_short_runs() {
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
            let found = window_length(seconds, operations, MAX_WINDOW_SECONDS);
            assert_eq!(found, length, "{seconds} s, {operations} operations");
        }
        assert_eq!(window_length(3600.0, 9999, 10.0), 10.0);
    }
}

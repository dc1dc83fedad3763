//! Plots the throughput, in completed operations per second. There is one line for each combination of function (such
//! as `read`) and outcome (such as `ok`).

use std::time::Duration;

use eddy_harness::cluster::trace::{FaultInterval, Timing};

use super::latency::{Timings, window_seconds};
use super::plot::{Layer, Plot, Scale, Series};

/// The usual length of the time windows over which throughput is averaged. Maelstrom always uses this length. Eddy uses
/// shorter windows for short runs, and longer windows for very long runs.
const USUAL_WINDOW_SECONDS: f64 = 10.0;

/// Plots the throughput over time.
pub(super) fn plot_rate<'a>(timings: &Timings<'_>, faults: &'a [FaultInterval]) -> Plot<'a> {
    let window_secs = window_seconds(timings, USUAL_WINDOW_SECONDS);
    let series = timings
        .by_function_and_outcome()
        .map(|(series, series_timings)| Series {
            points: rates(&series_timings, window_secs, timings.end),
            ..series
        });
    let all_series: Vec<Series> = series.collect();
    let points = all_series.iter().flat_map(|series| &series.points);
    let max_value = points.map(|(_, rate)| *rate).fold(0.0, f64::max);
    let title = format!("Completions, over {window_secs} s");
    let scale = Scale::linear_from_zero(max_value);
    let label = "operations per second";
    let mut plot = Plot::over_time(&title, label, timings.end, scale, faults);
    for series in all_series {
        let mut nonzero = series.clone();
        nonzero.points.retain(|(_, rate)| *rate > 0.0);
        let line = Layer::Line {
            series,
            max_gap: f64::INFINITY,
        };
        plot.layers.extend([line, Layer::Points(nonzero)]);
    }
    plot
}

/// Returns one point per window, including empty windows. A point's x value is the middle of the window, in seconds.
/// Its y value is the number of completions per second.
fn rates(timings: &[&Timing], window_secs: f64, end: Duration) -> Vec<(f64, f64)> {
    let last_window = (end.as_secs_f64() / window_secs) as usize;
    let mut counts = vec![0u64; last_window + 1];
    for timing in timings {
        let completion_secs = timing.start_secs + timing.latency_ms / 1000.0;
        let window = (completion_secs / window_secs) as usize;
        counts[window.min(last_window)] += 1;
    }
    let midpoint = |index: usize| ((index as f64 + 0.5) * window_secs).min(end.as_secs_f64());
    counts
        .into_iter()
        .enumerate()
        .map(|(index, count)| (midpoint(index), count as f64 / window_secs))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::history;

    #[test]
    fn operations_are_counted_by_completion_time() {
        let history = history(
            "0 invoke read nil :time 0
             0 ok read 1 :time 2500000000
             1 invoke read nil :time 2600000000
             1 ok read 1 :time 2700000000
             1 invoke read nil :time 2800000000
             1 fail read nil :time 2900000000",
        );
        let timings = Timings::from_history(&history);
        let (_, ok_timings) = timings.by_function_and_outcome().next().unwrap();
        let rates = rates(&ok_timings, 1.0, timings.end);
        assert_eq!(rates, [(0.5, 0.0), (1.5, 0.0), (2.5, 2.0)]);
    }
}

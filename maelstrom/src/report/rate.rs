//! A plot of completions per second, by function and outcome.

use std::time::Duration;

use eddy_bench::trace::{FaultInterval, Timing};

use super::latency::{Timings, window_seconds};
use super::plot::{Plot, Scale, Series};

/// The rate window that Maelstrom uses. Eddy uses the same window for long runs.
const MAX_WINDOW_SECONDS: f64 = 10.0;

/// Draws the completions per second in each window.
pub(super) fn rate(timings: &Timings<'_>, faults: &[FaultInterval]) -> String {
    let window = window_seconds(timings, MAX_WINDOW_SECONDS);
    let series = timings.by_outcome().map(|(series, of_series)| Series {
        points: rates(&of_series, window, timings.end),
        ..series
    });
    let all: Vec<Series> = series.collect();
    let points = all.iter().flat_map(|series| &series.points);
    let greatest = points.map(|(_, rate)| *rate).fold(0.0, f64::max);
    let title = format!("Completions, over {window} s");
    let scale = Scale::linear_above(greatest);
    let label = "operations per second";
    let mut plot = Plot::over_time(&title, label, timings.end, scale, faults);
    for series in &all {
        plot.counts(series);
    }
    plot.finish()
}

/// Returns the midpoint and the completions per second of each window, including empty windows.
fn rates(timings: &[&Timing], window: f64, end: Duration) -> Vec<(f64, f64)> {
    let last = (end.as_secs_f64() / window) as usize;
    let mut counts = vec![0u64; last + 1];
    for timing in timings {
        counts[last.min(((timing.start_secs + timing.latency_ms / 1000.0) / window) as usize)] += 1;
    }
    let middle = |number: usize| ((number as f64 + 0.5) * window).min(end.as_secs_f64());
    let counts = counts.into_iter().enumerate();
    counts
        .map(|(number, count)| (middle(number), count as f64 / window))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_judge::notation::history;

    #[test]
    fn every_completion_counts_in_the_window_of_its_end() {
        let history = history(
            "0 invoke read nil :time 0
             0 ok read 1 :time 2500000000
             1 invoke read nil :time 2600000000
             1 ok read 1 :time 2700000000
             1 invoke read nil :time 2800000000
             1 fail read nil :time 2900000000",
        );
        let timings = Timings::of(&history);
        let (_, ok) = timings.by_outcome().next().unwrap();
        let rates = rates(&ok, 1.0, timings.end);
        assert_eq!(rates, [(0.5, 0.0), (1.5, 0.0), (2.5, 2.0)]);
    }
}

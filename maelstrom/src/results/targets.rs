//! Compares the metrics of runs with their targets, and formats both.

use std::collections::BTreeMap;

use eddy_bench::names::similar;
use eddy_bench::text::rounded;
use serde::Serialize;

use super::{Metric, Metrics, RunResult};
use crate::history::quantile;
use crate::suite::Suite;

/// The values of one metric over several runs.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Spread {
    pub min: f64,
    pub median: f64,
    pub max: f64,
}

impl Spread {
    /// Returns the spread of a metric over the runs that measured it, or `None` if none did.
    pub fn of(runs: &[RunResult], metric: &Metric) -> Option<Spread> {
        let mut values: Vec<f64> = runs
            .iter()
            .filter_map(|run| run.metrics()?.values.get(metric).copied())
            .collect();
        values.sort_unstable_by(f64::total_cmp);
        Some(Spread {
            min: *values.first()?,
            median: quantile(&values, 0.5)?,
            max: *values.last()?,
        })
    }
}

/// Returns the worst value of a metric in any run.
pub(super) fn worst(runs: &[RunResult], metric: &Metric) -> Option<f64> {
    let spread = Spread::of(runs, metric)?;
    Some(if metric.is_least() {
        spread.min
    } else {
        spread.max
    })
}

/// Returns a message for each target that a run misses. `kind` describes the targets, such as `our goal`.
///
/// A missing metric counts as a miss, unless the run reports that there was nothing to measure.
pub(super) fn missed(
    runs: &[RunResult],
    targets: &BTreeMap<Metric, f64>,
    kind: &str,
) -> Vec<String> {
    let miss = |(metric, &target): (&Metric, &f64)| {
        let without_metric = runs.iter().filter_map(RunResult::metrics).find(|metrics| {
            !metrics.values.contains_key(metric) && !metrics.unmeasured.contains(metric)
        });
        if let Some(metrics) = without_metric {
            return Some(no_such_metric(metric, metrics));
        }
        let value = worst(runs, metric).filter(|&v| !metric.is_within(v, target))?;
        let mut value_text = number(metric, value);
        // Print more digits if the rounded value would appear to meet the target.
        if value_text
            .parse()
            .is_ok_and(|v| metric.is_within(v, target))
        {
            value_text = rounded(value, 7);
        }
        let side = if metric.is_least() { "below" } else { "above" };
        let (name, unit) = in_words(metric);
        Some(format!(
            "{name} is {value_text}{unit}, {side} {kind} of {target}{unit}"
        ))
    };
    targets.iter().filter_map(miss).collect()
}

/// Returns a metric as the subject of a sentence, and its unit.
fn in_words(metric: &Metric) -> (&str, &str) {
    match metric {
        Metric::Ok => ("the fraction of successful operations", ""),
        Metric::Median => ("the median latency", " ms"),
        Metric::P95 => ("the 95th percentile latency", " ms"),
        Metric::P99 => ("the 99th percentile latency", " ms"),
        Metric::Max => ("the maximum latency", " ms"),
        Metric::Lag => ("the lag", " ms"),
        Metric::MsgsPerOp | Metric::Workload(_) => (metric.name(), ""),
    }
}

fn no_such_metric(metric: &Metric, metrics: &Metrics) -> String {
    let name = metric.name();
    let similar = similar(name, metrics.values.keys().map(Metric::name));
    match (metric, similar.first()) {
        (Metric::Workload(_), Some(nearest)) => {
            format!("the run has no metric {name}; did you mean {nearest}?")
        }
        _ => format!("the run has no metric {name}"),
    }
}

/// Formats the metrics of a run next to Fly.io's limits for a suite. Returns `None` if there are no limits.
pub fn format_against_limits(suite: &Suite, metrics: &Metrics) -> Option<String> {
    let beside = |(metric, &limit): (&Metric, &f64)| {
        let value = metrics.values.get(metric).copied();
        let is_met = value.is_some_and(|value| metric.is_within(value, limit));
        let mark = if is_met { "✓" } else { "✗ MISSED" };
        format!(
            "{} {} {} {mark}",
            metric.name(),
            number_or_dash(metric, value),
            bound(metric, limit)
        )
    };
    let metrics: Vec<String> = suite.limits.iter().map(beside).collect();
    let name = &suite.name;
    (!metrics.is_empty()).then(|| format!("official targets of {name}: {}", metrics.join(", ")))
}

/// Formats the value of a metric with a suitable number of decimals.
pub fn number(metric: &Metric, value: f64) -> String {
    match metric {
        // Use more decimals, so that a fraction just below 1 is not rounded to 1.
        Metric::Ok if value > 0.999 => rounded(value, 5),
        Metric::Ok => rounded(value, 3),
        Metric::MsgsPerOp if value < 1000.0 => format!("{value:.2}"),
        _ if value < 10.0 => rounded(value, 2),
        _ if value < 100.0 => rounded(value, 1),
        _ => rounded(value, 0),
    }
}

/// Returns the value of a metric as [`number`] does, or a dash if it was not measured.
pub fn number_or_dash(metric: &Metric, value: Option<f64>) -> String {
    value.map_or("–".to_owned(), |value| number(metric, value))
}

/// Returns a target, such as `≤ 30`.
pub fn bound(metric: &Metric, target: f64) -> String {
    let sign = if metric.is_least() { "≥" } else { "≤" };
    format!("{sign} {target}")
}

#[cfg(test)]
mod tests {
    use eddy_judge::notation::history;

    use super::*;
    use crate::edn;

    fn beside_3d(workload: &str) -> String {
        let results = format!(
            "{{:valid? true, :net {{:servers {{:msgs-per-op 24.0}}}}, :workload {workload}}}"
        );
        let history = history("0 invoke read nil\n0 ok read []");
        let metrics = Metrics::read(&edn::parse(&results).unwrap(), &history);
        format_against_limits(&Suite::named("3d").unwrap()[0], &metrics).unwrap()
    }

    #[test]
    fn metrics_appear_beside_the_limits() {
        assert_eq!(
            beside_3d("{:stable-latencies {0.5 412, 1 590}}"),
            "official targets of broadcast-3d: msgs/op 24.00 ≤ 30 ✓, median ms 412 ≤ 400 ✗ \
             MISSED, max ms 590 ≤ 600 ✓"
        );
    }

    #[test]
    fn run_without_stable_values_has_no_latency() {
        let line = beside_3d("{:stable-count 0}");
        assert!(
            line.ends_with("median ms – ≤ 400 ✗ MISSED, max ms – ≤ 600 ✗ MISSED"),
            "{line}"
        );
    }
}

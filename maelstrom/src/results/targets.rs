//! Compares the metrics of runs with their targets, and formats metrics and targets for display.
//!
//! A target is a bound on a metric. There are two kinds of targets. A *limit* is an official requirement of a Fly.io
//! challenge. A *goal* is set by the author of a test suite.
//!
//! A metric that a run had no occasion to measure counts as met. For example, `failover-median-ms` is `nil` if no
//! leader failed. A metric that the workload does not have at all counts as missed. So does the stable latency of a run
//! in which no value became stable.

use eddy_harness::tools::names::similar;
use eddy_harness::tools::text::{counted, rounded};
use eddy_inspect::metrics::{depends_on_values, without_misleading_latencies};
use serde::Serialize;

use super::{Metric, Metrics, RunResult, format_metric_value, lost_value_count, never_seen_count};
use crate::suite::{Bound, Suite};

/// A difference in messages or bytes matters only above this share of them, by convention.
pub(crate) const MESSAGES_THRESHOLD_SHARE: f64 = 0.03;

/// The minimum, median and maximum of one metric over several runs.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Spread {
    pub min: f64,
    pub median: f64,
    pub max: f64,
}

impl Spread {
    /// Returns the spread of a metric over the runs that measured it. Returns `None` if no run measured it. A latency
    /// has no spread either if any run lost values or never saw a write, because that run would be the worst.
    pub(crate) fn from_runs(runs: &[RunResult], metric: &Metric) -> Option<Spread> {
        let is_unbounded = |metrics: &Metrics| {
            let has_lost_values = lost_value_count(metrics) > 0;
            let has_never_seen_writes = metrics.values.contains_key(&never_seen_count());
            (has_lost_values && depends_on_values(metric))
                || (has_never_seen_writes && metric.is_connected())
        };
        if runs.iter().filter_map(RunResult::metrics).any(is_unbounded) {
            return None;
        }
        let mut values: Vec<f64> = runs
            .iter()
            .filter_map(|run| run.metrics()?.values.get(metric).copied())
            .collect();
        values.sort_unstable_by(f64::total_cmp);
        Some(Spread {
            min: *values.first()?,
            median: f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2]),
            max: *values.last()?,
        })
    }
}

/// Returns the worst value of a metric across the runs, or `None` if no run measured it.
pub(super) fn worst_value(runs: &[RunResult], metric: &Metric) -> Option<f64> {
    let spread = Spread::from_runs(runs, metric)?;
    Some(if metric.has_lower_bound_target() {
        spread.min
    } else {
        spread.max
    })
}

/// Returns one message for each limit that was missed in at least one run.
pub(super) fn missed_limits(runs: &[RunResult], suite: &Suite) -> Vec<String> {
    let describe = |metric| describe_miss(runs, metric, suite.limit(metric)?, "Fly.io's limit");
    suite.limits.keys().filter_map(describe).collect()
}

/// Returns one message for each goal that was missed in at least one run, whether or not the goals are enforced.
pub(super) fn missed_goals(runs: &[RunResult], suite: &Suite) -> Vec<String> {
    let describe = |metric| describe_miss(runs, metric, suite.goal(metric)?, "our goal");
    suite.goals.keys().filter_map(describe).collect()
}

/// Returns the message for one target, or `None` if every run meets it. `target_label` is the phrase that the message
/// uses for the target, such as `our goal`.
///
/// If a run lacks a metric, the target counts as missed. The exception is a metric for which the run had nothing to
/// measure. For example, there is no failover time if no leader failed. `Metrics::unmeasured` lists such metrics.
fn describe_miss(
    runs: &[RunResult],
    metric: &Metric,
    target: Bound,
    target_label: &str,
) -> Option<String> {
    let tested_runs = runs.iter().filter(|run| !run.is_untested());
    let incomplete_metrics = tested_runs.filter_map(RunResult::metrics).find(|metrics| {
        !metrics.values.contains_key(metric) && !metrics.unmeasured.contains(metric)
    });
    if let Some(metrics) = incomplete_metrics {
        return Some(missing_metric_message(metric, metrics));
    }
    let value = worst_value(runs, metric)?;
    if target.allows(value) {
        return None;
    }
    let value_text = format_beside_targets(metric, value, &[target]);
    let direction = match target {
        Bound::AtLeast(_) => "below",
        Bound::Below(limit) if value_text.parse() == Ok(limit) => "not below",
        Bound::Below(_) | Bound::AtMost(_) => "above",
    };
    let target = target.value();
    let plain_metric = metric.plain();
    let (name, unit) = description_and_unit(&plain_metric);
    let name = if *metric == Metric::healed_max() {
        name.replace("latency", "healed latency")
    } else if metric.is_connected() {
        name.replace("latency", "connected latency")
    } else if metric.is_reply_of_set() {
        name.replace("latency", "reply latency")
    } else {
        name.to_owned()
    };
    Some(format!(
        "{name} is {value_text}{unit}, {direction} {target_label} of {target}{unit}"
    ))
}

/// Returns a noun phrase that describes the metric, and the metric's unit.
fn description_and_unit(metric: &Metric) -> (&str, &str) {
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

fn missing_metric_message(metric: &Metric, metrics: &Metrics) -> String {
    let name = metric.name();
    if metric.is_connected() {
        return match metrics.values.get(&never_seen_count()) {
            Some(&count) => format!(
                "{name} has no value, because {} never became visible",
                counted(count as usize, "write")
            ),
            None if *metric == Metric::healed_max() => {
                format!(
                    "{name} is unknown: it needs a run of g-counter or kafka that has a partition and a connected latency"
                )
            }
            None => format!(
                "{name} is unknown: it needs a run of broadcast, g-set, g-counter, kafka or txn-rw-register, in which \
                 a read could have missed a write, and whose history says which links were down"
            ),
        };
    }
    let similar_names = similar(name, metrics.values.keys().map(Metric::name));
    match (metric, similar_names.first()) {
        (Metric::Workload(_), Some(suggestion)) => {
            format!("the run has no metric {name}; did you mean {suggestion}?")
        }
        _ => format!("the run has no metric {name}"),
    }
}

/// Formats each of a run's metrics next to Fly.io's limit for that metric. Returns `None` if the suite has no limits.
pub(crate) fn format_against_limits(suite: &Suite, metrics: &Metrics) -> Option<String> {
    let metrics = without_misleading_latencies(metrics.clone());
    let format_metric = |metric: &Metric| {
        let limit = suite.limit(metric)?;
        let value = metrics.values.get(metric).copied();
        let is_met = value.is_some_and(|value| limit.allows(value));
        let mark = if is_met { "✓" } else { "✗ MISSED" };
        let text = value.map_or("–".to_owned(), |value| {
            format_beside_targets(metric, value, &[limit])
        });
        Some(format!("{} {text} {limit} {mark}", metric.name()))
    };
    let metrics: Vec<String> = suite.limits.keys().filter_map(format_metric).collect();
    let name = &suite.name;
    (!metrics.is_empty()).then(|| format!("Fly.io's limits for {name}: {}", metrics.join(", ")))
}

/// Formats the value of a metric. If rounding would move the value to the other side of a target, it gets more decimals.
pub(super) fn format_beside_targets(metric: &Metric, value: f64, targets: &[Bound]) -> String {
    let is_on_same_side = |text: &String| {
        text.parse().is_ok_and(|shown| {
            targets
                .iter()
                .all(|target| target.allows(shown) == target.allows(value))
        })
    };
    let longer_texts = (1..=f64::DIGITS as usize).map(|decimals| rounded(value, decimals));
    std::iter::once(format_metric_value(metric, value))
        .chain(longer_texts)
        .find(is_on_same_side)
        .unwrap_or_else(|| value.to_string())
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;

    use super::*;
    use crate::edn;

    fn format_against_3d_limits(workload_results: &str) -> String {
        let results = format!(
            "{{:valid? true, :net {{:servers {{:msgs-per-op 24.0}}}}, :workload {workload_results}}}"
        );
        let history = history("0 invoke read nil\n0 ok read []");
        let metrics = Metrics::read(&edn::parse(&results).unwrap(), &history);
        format_against_limits(&Suite::named("3d").unwrap()[0], &metrics).unwrap()
    }

    #[test]
    fn metrics_are_shown_next_to_limits() {
        assert_eq!(
            format_against_3d_limits("{:stable-latencies {0.5 412, 1 590}}"),
            "Fly.io's limits for broadcast-3d: msgs/op 24.00 < 30 ✓, median ms 412 < 400 ✗ \
             MISSED, max ms 590 < 600 ✓"
        );
    }

    #[test]
    fn metric_that_equals_fly_ios_limit_misses_it() {
        let misses = |median: f64| {
            let metrics = [("msgs_per_op", 2.0), ("median", median), ("max", 500.0)];
            let result = crate::results::SuiteResult::example("3d", &[&metrics]);
            missed_limits(&result.runs, &result.suite)
        };
        assert_eq!(misses(399.0), [""; 0]);
        assert_eq!(
            misses(400.0),
            ["the median latency is 400 ms, not below Fly.io's limit of 400 ms"]
        );
        assert_eq!(
            misses(401.0),
            ["the median latency is 401 ms, above Fly.io's limit of 400 ms"]
        );
    }

    #[test]
    fn rounding_never_crosses_a_target() {
        for (metric, value, target, expected) in [
            (Metric::MsgsPerOp, 29.9961, Bound::Below(30.0), "29.996"),
            (Metric::MsgsPerOp, 30.004, Bound::Below(30.0), "30.00"),
            (Metric::MsgsPerOp, 30.004, Bound::AtMost(30.0), "30.004"),
            (Metric::Median, 399.5, Bound::Below(400.0), "399.5"),
            (Metric::Median, 398.6, Bound::Below(400.0), "399"),
            (Metric::Ok, 0.999999, Bound::AtLeast(1.0), "0.999999"),
        ] {
            assert_eq!(format_beside_targets(&metric, value, &[target]), expected);
        }
    }

    /// Broadcast latencies are measured only for *stable* values. A value is stable if, from some point on, every read
    /// returns it.
    #[test]
    fn run_with_lost_values_or_without_stable_values_has_no_latency() {
        for results in [
            "{:stable-count 0}",
            "{:lost-count 1, :stable-latencies {0.5 0, 1 0}}",
        ] {
            let line = format_against_3d_limits(results);
            assert!(
                line.ends_with("median ms – < 400 ✗ MISSED, max ms – < 600 ✗ MISSED"),
                "{line}"
            );
        }
    }

    #[test]
    fn median_of_two_runs_is_their_mean() {
        let result =
            crate::results::SuiteResult::example("5c", &[&[("max", 1.0)], &[("max", 4.0)]]);
        let spread = Spread::from_runs(&result.runs, &Metric::Max).unwrap();
        assert_eq!(spread.median, 2.5);
    }

    #[test]
    fn one_run_with_lost_values_hides_the_latency_of_all_runs() {
        let runs =
            [0.0, 1.0].map(|lost| [("lost-count", lost), ("max", 0.0), ("msgs_per_op", 2.0)]);
        let result = crate::results::SuiteResult::example("3c", &[&runs[0], &runs[1]]);
        assert_eq!(result.worst(&Metric::Max), None);
        assert_eq!(result.worst(&Metric::MsgsPerOp), Some(2.0));
    }
}

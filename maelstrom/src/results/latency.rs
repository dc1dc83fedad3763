//! The latencies of a suite's results, and which differences between latencies matter.

use eddy_inspect::metrics::format_metric_or_never;

use super::targets::format_beside_targets;
use super::{Latencies, Latency, Metric, RunResult, SuiteResult, never_seen_count};
use crate::suite::Suite;
use crate::workload::Workloads;

/// A difference between two latencies matters only above this share of them, and above [`LATENCY_THRESHOLD_MS`].
const LATENCY_THRESHOLD_SHARE: f64 = 0.05;
const LATENCY_THRESHOLD_MS: f64 = 1.0;

/// Returns the largest difference from a latency that does not matter, by convention.
pub(crate) fn latency_threshold(latency_ms: f64) -> f64 {
    (LATENCY_THRESHOLD_SHARE * latency_ms).max(LATENCY_THRESHOLD_MS)
}

/// Returns whether a program's reads may be fresher than another's by `gain_ms` only because it replies later. The pair has
/// the slowest reply of that program and of the other one.
///
/// Staleness is counted from the acknowledgement of a write to the start of a read, so a node shortens it by as much as it
/// delays each of the two replies.
pub(crate) fn late_replies_can_explain(gain_ms: f64, [slowest_reply, other]: [f64; 2]) -> bool {
    let delay = slowest_reply - other;
    delay > latency_threshold(other) && gain_ms <= 2.0 * delay
}

/// Returns the latencies that the runs of a suite will have, so that a table's header can be printed before them.
fn latencies_of_suite(suite: &Suite) -> Option<Latencies> {
    let workload = Workloads::default().find(suite.workload_name()?).ok()?;
    let may_use_store = workload
        .stale_data()
        .is_some_and(|data| data.may_use_store());
    Some(if may_use_store && suite.has_partitions() {
        Latencies::ReplyConnectedAndHealed
    } else {
        Latencies::of_workload(&*workload, suite.has_faults())
    })
}

impl SuiteResult {
    /// Returns the latencies for a table of several results of one workload.
    pub(crate) fn common_latencies<'a>(
        results: impl IntoIterator<Item = &'a SuiteResult>,
    ) -> Latencies {
        let latencies = results.into_iter().map(SuiteResult::latencies);
        latencies.max().unwrap_or_default()
    }

    /// Returns whether a table of `results` has the stable latency of some tests and the connected latency of others in
    /// the same columns. It does not if a test with faults asks for columns with its stable latency too.
    pub(crate) fn share_latency_columns(results: &[&SuiteResult]) -> bool {
        let with_latencies = |latencies| {
            results
                .iter()
                .filter(move |result| result.latencies() == latencies)
        };
        let shows_stable = |result: &&SuiteResult| {
            let suite = &result.suite;
            suite
                .limits
                .keys()
                .chain(suite.goals.keys())
                .chain(&suite.shown_metrics)
                .any(|metric| Latencies::Connected.latency_of(metric) == Some(Latency::Stable))
        };
        with_latencies(Latencies::Stable).next().is_some()
            && with_latencies(Latencies::Connected).next().is_some()
            && !with_latencies(Latencies::Connected).any(shows_stable)
    }

    /// Returns the latencies by which programs are compared in this test.
    pub(crate) fn latencies(&self) -> Latencies {
        self.runs
            .iter()
            .filter_map(RunResult::metrics)
            .map(|metrics| Latencies::of_run(|metric| metrics.values.get(metric).copied()))
            .chain(latencies_of_suite(&self.suite))
            .max()
            .unwrap_or_default()
    }

    /// Returns the metric to show in `column`. A set without faults shows its stable latency in the column of the
    /// connected one, because the two are equal, and Fly.io's limits are on the stable one.
    pub(crate) fn shown(&self, column: &Metric) -> Metric {
        let has_target = self.suite.targeted_metrics().contains(column);
        if self.latencies() == Latencies::Stable && column.is_connected() && !has_target {
            column.plain()
        } else {
            column.clone()
        }
    }

    /// Reverses [`shown`](SuiteResult::shown) for a table that has `latencies`.
    pub(crate) fn column_of(&self, metric: &Metric, latencies: Latencies) -> Metric {
        metric
            .connected()
            .filter(|column| latencies == Latencies::Connected && self.shown(column) == *metric)
            .unwrap_or_else(|| metric.clone())
    }

    /// Returns whether some write of some run never became visible.
    pub(crate) fn has_never_seen_writes(&self) -> bool {
        self.worst(&never_seen_count()).is_some()
    }

    /// Formats a value of `metric` that was computed from these runs.
    pub(crate) fn format(&self, metric: &Metric, value: Option<f64>) -> String {
        let is_never = metric.is_connected() && self.has_never_seen_writes();
        match value {
            Some(value) if !is_never => {
                format_beside_targets(metric, value, &Vec::from_iter(self.suite.targets(metric)))
            }
            _ => format_metric_or_never(metric, value, is_never),
        }
    }

    /// Formats the worst value of a metric.
    pub(crate) fn format_worst(&self, metric: &Metric) -> String {
        self.format(metric, self.worst(metric))
    }
}

#[cfg(test)]
mod tests {
    use eddy_harness::check::staleness::NEVER_SEEN_COUNT;

    use super::*;
    use crate::results::NEVER;

    const STABLE: (&str, f64) = ("max", 9000.0);
    const CONNECTED: (&str, f64) = ("connected-max-ms", 700.0);

    #[test]
    fn every_latency_of_a_test_has_its_own_label() {
        let labels = |suite: &str| {
            let latencies = SuiteResult::example(suite, &[]).latencies();
            Vec::from_iter(
                latencies
                    .essential_metrics()
                    .iter()
                    .map(|m| latencies.label(m)),
            )
            .join(", ")
        };
        assert_eq!(labels("3d"), "stable median ms, stable max ms");
        assert_eq!(labels("3c"), "connected median ms, connected max ms");
        for suite in ["4", "5c", "6c"] {
            assert_eq!(labels(suite), "reply median ms, connected max ms");
        }
        assert_eq!(labels("lin-kv"), "reply median ms, reply max ms");
    }

    #[test]
    fn every_test_of_stale_reads_shows_the_slowest_reply() {
        for suite in ["3c", "3d", "g-set", "4", "5c", "6c"] {
            let latencies = SuiteResult::example(suite, &[]).latencies();
            let labels = Vec::from_iter(latencies.key_metrics().iter().map(|m| latencies.label(m)));
            assert!(labels.contains(&"reply max ms".to_owned()), "{labels:?}");
        }
    }

    #[test]
    fn healed_latency_has_its_column_before_the_first_run() {
        for (suite, expected) in [("4", true), ("5c", false), ("6c", false)] {
            let metrics = SuiteResult::example(suite, &[]).latencies().metrics();
            assert_eq!(metrics.contains(&Metric::healed_max()), expected, "{suite}");
        }
    }

    #[test]
    fn only_a_set_without_faults_shows_another_latency_as_the_connected_one() {
        let column = Metric::Max.connected().unwrap();
        for (suite, expected) in [("3d", "9000"), ("3c", "–"), ("4", "–")] {
            let result = SuiteResult::example(suite, &[&[STABLE]]);
            assert_eq!(result.format_worst(&result.shown(&column)), expected);
        }
    }

    #[test]
    fn one_run_with_a_write_that_was_never_seen_leaves_no_number() {
        let mut result = SuiteResult::example("6c", &[&[CONNECTED], &[(NEVER_SEEN_COUNT, 3.0)]]);
        let metric = Metric::Max.connected().unwrap();
        assert_eq!(result.worst(&metric), None);
        assert_eq!(result.format_worst(&metric), NEVER);
        result.suite.goals = [(metric, 900.0)].into();
        assert_eq!(
            result.missed_goals(),
            ["connected-max-ms has no value, because 3 writes never became visible"]
        );
    }

    #[test]
    fn goal_is_missed_if_the_connected_latency_is_higher_or_unknown() {
        let missed_goals = |metrics: &[(&str, f64)]| {
            let mut result = SuiteResult::example("4", &[metrics]);
            result.suite.goals = [(Metric::Max.connected().unwrap(), 600.0)].into();
            result.missed_goals().join("\n")
        };
        assert_eq!(
            missed_goals(&[STABLE, CONNECTED]),
            "the maximum connected latency is 700 ms, above our goal of 600 ms"
        );
        assert!(missed_goals(&[STABLE]).starts_with("connected-max-ms is unknown"));
        assert_eq!(missed_goals(&[STABLE, ("connected-max-ms", 600.0)]), "");
    }
}

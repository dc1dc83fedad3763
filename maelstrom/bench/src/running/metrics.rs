//! Extracts the metrics of an Eddy or Maelstrom run from its results and its history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Deserialize;

use crate::check::Verdict;
use crate::edn::Value;
use crate::history::History;
use crate::store::{stable_latency, value_at};

/// A metric of a run. A test suite may set a target for each metric.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub enum Metric {
    /// The fraction of operations that succeeded.
    Ok,
    /// Messages between servers per operation.
    MsgsPerOp,
    /// The median latency, in ms. If the workload reports stable latencies (the time until a value appears in all later
    /// reads), this and the next three metrics use those. Otherwise they use the latencies of successful requests.
    Median,
    /// The 95th percentile of the latencies, in ms.
    P95,
    /// The 99th percentile of the latencies, in ms.
    P99,
    /// The maximum latency, in ms.
    Max,
    /// The worst real-time lag in the Kafka workload, in ms: how far a poll was behind the end of its log.
    Lag,
    /// A workload-specific metric, such as `failover-median-ms`. The string is its key in the `:workload` section of
    /// the results. Its targets are upper bounds.
    Workload(String),
}

impl Metric {
    /// The metrics that any workload may have, in the order in which tables list them.
    pub const COMMON: [Metric; 7] = [
        Metric::Ok,
        Metric::MsgsPerOp,
        Metric::Median,
        Metric::P95,
        Metric::P99,
        Metric::Max,
        Metric::Lag,
    ];

    /// The metrics that the Fly.io challenges use to compare solutions, in order of importance.
    pub const MAIN: [Metric; 3] = [Metric::MsgsPerOp, Metric::Median, Metric::Max];

    /// Returns the metric's name as it appears in tables and in JSON.
    pub fn name(&self) -> &str {
        match self {
            Metric::Ok => "ok-fraction",
            Metric::MsgsPerOp => "msgs/op",
            Metric::Median => "median ms",
            Metric::P95 => "95th ms",
            Metric::P99 => "99th ms",
            Metric::Max => "max ms",
            Metric::Lag => "lag ms",
            Metric::Workload(name) => name,
        }
    }

    /// Returns whether a value meets a target.
    pub fn is_within(&self, value: f64, target: f64) -> bool {
        if self.has_lower_bound_target() {
            value >= target
        } else {
            value <= target
        }
    }

    /// Returns whether a target for this metric is a lower bound rather than an upper bound.
    pub fn has_lower_bound_target(&self) -> bool {
        *self == Metric::Ok
    }
}

impl TryFrom<String> for Metric {
    type Error = String;

    /// Parses a metric name from a test suite's targets. Any name with a hyphen is a workload-specific metric.
    fn try_from(name: String) -> Result<Metric, String> {
        Ok(match &*name {
            "ok" => Metric::Ok,
            "msgs_per_op" => Metric::MsgsPerOp,
            "median" => Metric::Median,
            "p95" => Metric::P95,
            "p99" => Metric::P99,
            "max" => Metric::Max,
            "lag" => Metric::Lag,
            _ if name.contains('-') => Metric::Workload(name),
            _ => return Err(format!("there is no metric {name}")),
        })
    }
}

/// The metrics of one run.
#[derive(Clone, Debug)]
pub struct Metrics {
    /// The verdict.
    pub verdict: Verdict,
    /// The time from the start of the history to its last entry; zero if it is not known.
    pub length: Duration,
    /// The number of operations that clients invoked.
    pub operations: usize,
    /// The value of each metric that applies to the workload.
    pub values: BTreeMap<Metric, f64>,
    /// The workload-specific metrics that this run could not measure, such as the failover time if no leader failed.
    pub unmeasured: BTreeSet<Metric>,
}

impl Metrics {
    /// Reads the metrics from a results map with Maelstrom's keys, and from the corresponding history.
    pub fn read(results: &Value, history: &History) -> Metrics {
        let mut values = BTreeMap::new();
        let number_at = |path: &str| value_at(results, path).and_then(Value::as_number);
        let mut set_metric = |metric, value: Option<f64>| {
            values.extend(value.map(|value| (metric, value)));
        };
        set_metric(Metric::Ok, number_at("availability ok-fraction"));
        set_metric(Metric::MsgsPerOp, number_at("net servers msgs-per-op"));
        let lag_secs = number_at("workload worst-realtime-lag lag");
        set_metric(Metric::Lag, lag_secs.map(|secs| secs * 1000.0));
        // A run in which no value became stable has no stable latency. Do not fall back to request latencies in that
        // case, because the run would look better than it was.
        let reports_stable_latency = ["workload stable-count", "workload stable-latencies"]
            .iter()
            .any(|path| value_at(results, path).is_some());
        let latencies = history.ok_latencies(None);
        let quantile = |quantile| {
            if reports_stable_latency {
                stable_latency(results, quantile)
            } else {
                latencies.quantile_ms(quantile)
            }
        };
        set_metric(Metric::Median, quantile(0.5));
        set_metric(Metric::P95, quantile(0.95));
        set_metric(Metric::P99, quantile(0.99));
        set_metric(Metric::Max, quantile(1.0));
        let mut unmeasured = BTreeSet::new();
        let workload_results = results.get("workload").and_then(Value::as_map);
        for (key, value) in workload_results.into_iter().flatten() {
            let name = key.as_keyword().filter(|name| name.contains('-'));
            let Some(metric) = name.map(|name| Metric::Workload(name.to_owned())) else {
                continue;
            };
            if let Some(value) = value.as_number() {
                values.insert(metric, value);
            } else if value.is_nil() {
                unmeasured.insert(metric);
            }
        }
        Metrics {
            verdict: Verdict::of_results(results),
            operations: history.pairs().count(),
            length: history.end(),
            values,
            unmeasured,
        }
    }
}

//! Extracts the metrics from the results and the history of a run. The run may come from Eddy or from Maelstrom.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Deserialize;

use crate::edn::Value;
use crate::history::History;
use crate::run::check::Verdict;
use crate::run::check::lookup::{connected_latency, stable_latency, value_at};
use crate::run::check::staleness::HEALED_MAX;

/// A metric of a run. A test suite may set a target for each metric.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub enum Metric {
    /// The fraction of operations that succeeded.
    Ok,
    /// The number of server-to-server messages per operation.
    MsgsPerOp,
    /// The median latency, in ms.
    ///
    /// Some workloads report *stable latency*: the time until a value appears in all later reads. For those workloads,
    /// `Median`, `P95`, `P99` and `Max` measure stable latency. For the other workloads, they measure the latency of
    /// successful requests.
    Median,
    /// The 95th percentile of the latencies, in ms.
    P95,
    /// The 99th percentile of the latencies, in ms.
    P99,
    /// The maximum latency, in ms.
    Max,
    /// The worst lag of any poll in the Kafka workload, in ms. A poll's *lag* is how long the polling client had been
    /// missing a message that was already in the log.
    Lag,
    /// A workload-specific metric, such as `failover-median-ms`. The string is the metric's key in the `:workload`
    /// section of the results, or the name of a [connected](Metric::connected) or a [reply](Metric::reply) latency. A target
    /// for such a metric is always an upper bound.
    Workload(String),
}

/// Each latency, its quantile, and the names of the same quantile of the connected latencies and of a set's replies.
const LATENCIES: [(Metric, f64, &str, &str); 4] = [
    (
        Metric::Median,
        0.5,
        "connected-median-ms",
        "reply-median-ms",
    ),
    (Metric::P95, 0.95, "connected-p95-ms", "reply-p95-ms"),
    (Metric::P99, 0.99, "connected-p99-ms", "reply-p99-ms"),
    (Metric::Max, 1.0, "connected-max-ms", "reply-max-ms"),
];

impl Metric {
    /// All variants except `Workload`, in the order in which tables list them.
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

    /// Returns the same quantile of the [connected latencies](crate::run::check::set_full::SetAnalysis::connected_latency), such as
    /// `connected-max-ms` for `Max`. Returns `None` unless this is `Median`, `P95`, `P99` or `Max`.
    pub fn connected(&self) -> Option<Metric> {
        let (_, _, name, _) = LATENCIES.into_iter().find(|(metric, ..)| metric == self)?;
        Some(Metric::Workload(name.to_owned()))
    }

    /// Returns the same quantile of the latencies of successful requests, such as `reply-max-ms` for `Max`. Only a workload
    /// that reports stable latency has that metric. Returns `None` unless this is `Median`, `P95`, `P99` or `Max`.
    pub fn reply(&self) -> Option<Metric> {
        let (.., name) = LATENCIES.into_iter().find(|(metric, ..)| metric == self)?;
        Some(Metric::Workload(name.to_owned()))
    }

    /// Returns the maximum connected latency without the time in partitions. Only a counter or a log under partitions has
    /// that metric.
    pub fn healed_max() -> Metric {
        Metric::Workload(HEALED_MAX.to_owned())
    }

    /// Reverses [`connected`](Metric::connected), [`reply`](Metric::reply) and [`healed_max`](Metric::healed_max), and
    /// returns any other metric as it is.
    pub fn plain(&self) -> Metric {
        if self.name() == HEALED_MAX {
            return Metric::Max;
        }
        let latency = LATENCIES
            .into_iter()
            .find(|(.., connected, reply)| [*connected, *reply].contains(&self.name()));
        latency.map_or_else(|| self.clone(), |(metric, ..)| metric)
    }

    /// Returns whether this is a quantile of the connected latencies, with or without the time in partitions.
    pub fn is_connected(&self) -> bool {
        self.name() == HEALED_MAX || self.plain().connected().as_ref() == Some(self)
    }

    /// Returns whether this is a result of [`reply`](Metric::reply).
    pub fn is_reply_of_set(&self) -> bool {
        self.plain().reply().as_ref() == Some(self)
    }

    /// Returns whether a target for this metric is a lower bound rather than an upper bound.
    pub fn has_lower_bound_target(&self) -> bool {
        *self == Metric::Ok
    }
}

impl TryFrom<String> for Metric {
    type Error = String;

    /// Parses a metric name as it is written in a test suite's targets. A name that contains a hyphen is parsed as a
    /// workload-specific metric.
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
    /// The checker's verdict on the run.
    pub verdict: Verdict,
    /// The duration of the history, up to its last entry. It is zero if the duration is unknown.
    pub length: Duration,
    /// The number of operations that clients invoked.
    pub operations: usize,
    /// The value of each metric that applies to the workload.
    pub values: BTreeMap<Metric, f64>,
    /// The workload-specific metrics that this run could not measure. For example, there is no failover time if no
    /// leader failed.
    pub unmeasured: BTreeSet<Metric>,
}

impl Metrics {
    /// Reads the metrics from a run's results and history. `results` is a map in the format of Maelstrom's
    /// `results.edn`.
    pub fn read(results: &Value, history: &History) -> Metrics {
        let mut values = BTreeMap::new();
        let number_at = |path: &str| value_at(results, path).and_then(Value::as_number);
        let mut set_metric = |metric, value: Option<f64>| {
            if let Some(value) = value {
                values.insert(metric, value);
            }
        };
        set_metric(Metric::Ok, number_at("availability ok-fraction"));
        set_metric(Metric::MsgsPerOp, number_at("net servers msgs-per-op"));
        let lag_secs = number_at("workload worst-realtime-lag lag");
        set_metric(Metric::Lag, lag_secs.map(|secs| secs * 1000.0));
        // If the workload reports stable latency but no value became stable, leave the latency metrics unset. Falling
        // back to request latencies would make the run look better than it was.
        let reports_stable_latency = ["workload stable-count", "workload stable-latencies"]
            .iter()
            .any(|path| value_at(results, path).is_some());
        let latencies = history.ok_latencies(None);
        for (metric, quantile, connected_name, reply_name) in LATENCIES {
            let reply_latency = latencies.quantile_ms(quantile);
            if reports_stable_latency {
                set_metric(metric, stable_latency(results, quantile));
                set_metric(Metric::Workload(reply_name.to_owned()), reply_latency);
            } else {
                set_metric(metric, reply_latency);
            }
            let connected = Metric::Workload(connected_name.to_owned());
            set_metric(connected, connected_latency(results, quantile));
        }
        let mut unmeasured = BTreeSet::new();
        let workload_results = results.get("workload").and_then(Value::as_map);
        for (key, value) in workload_results.into_iter().flatten() {
            // Only keys that contain a hyphen can be workload-specific metrics; see `Metric::try_from`.
            let Some(name) = key.as_keyword().filter(|name| name.contains('-')) else {
                continue;
            };
            let metric = Metric::Workload(name.to_owned());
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

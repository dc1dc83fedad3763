//! The figures of a run, read from its results and its history, whichever bench wrote them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Deserialize;

use crate::check::Verdict;
use crate::edn::Value;
use crate::history::History;
use crate::store::{stable_latency, value_at};

/// A figure of a run, for which a suite may set a target.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub enum Figure {
    /// The fraction of operations that ended ok.
    Ok,
    /// Messages between servers for each operation.
    MsgsPerOp,
    /// The median latency, in ms.
    Median,
    /// The 95th percentile of the latencies, in ms.
    P95,
    /// The 99th percentile of the latencies, in ms.
    P99,
    /// The greatest latency, in ms.
    Max,
    /// Kafka's worst realtime lag, in ms.
    Lag,
    /// A figure of the workload's own analysis, by its key under `:workload` in the results, such
    /// as `failover-median-ms`. Targets are upper bounds.
    Workload(String),
}

impl Figure {
    /// The figures that any workload may have, in the order of the table.
    pub const COMMON: [Figure; 7] = [
        Figure::Ok,
        Figure::MsgsPerOp,
        Figure::Median,
        Figure::P95,
        Figure::P99,
        Figure::Max,
        Figure::Lag,
    ];

    /// Returns the name in tables and in JSON.
    pub fn name(&self) -> &str {
        match self {
            Figure::Ok => "ok-fraction",
            Figure::MsgsPerOp => "msgs/op",
            Figure::Median => "median ms",
            Figure::P95 => "95th ms",
            Figure::P99 => "99th ms",
            Figure::Max => "max ms",
            Figure::Lag => "lag ms",
            Figure::Workload(name) => name,
        }
    }

    /// Returns whether a value reaches a target.
    pub fn is_within(&self, value: f64, target: f64) -> bool {
        match self.is_least() {
            true => value >= target,
            false => value <= target,
        }
    }

    /// Returns whether targets are lower bounds.
    pub fn is_least(&self) -> bool {
        *self == Figure::Ok
    }
}

impl TryFrom<String> for Figure {
    type Error = String;

    /// Parses the name under which a suite sets a target. Names with a hyphen are the workload's.
    fn try_from(name: String) -> Result<Figure, String> {
        Ok(match &*name {
            "ok" => Figure::Ok,
            "msgs_per_op" => Figure::MsgsPerOp,
            "median" => Figure::Median,
            "p95" => Figure::P95,
            "p99" => Figure::P99,
            "max" => Figure::Max,
            "lag" => Figure::Lag,
            _ if name.contains('-') => Figure::Workload(name),
            _ => return Err(format!("there is no metric {name}")),
        })
    }
}

/// The figures of one run.
#[derive(Clone, Debug)]
pub struct Metrics {
    /// The verdict.
    pub verdict: Verdict,
    /// The time from the first operation to the last; zero if it is not known.
    pub length: Duration,
    /// The number of operations that clients began.
    pub operations: usize,
    /// The figures; those that the workload does not have are missing.
    pub figures: BTreeMap<Figure, f64>,
    /// The figures of the workload that this run could not measure, such as the time of a failover
    /// if no leader failed.
    pub unmeasured: BTreeSet<Figure>,
}

impl Metrics {
    /// Reads the figures from a results map with upstream's keys and the history that it is about.
    pub fn read(results: &Value, history: &History) -> Metrics {
        let mut figures = BTreeMap::new();
        let number = |path: &str| value_at(results, path).and_then(Value::as_number);
        let mut note = |figure, value: Option<f64>| {
            figures.extend(value.map(|value| (figure, value)));
        };
        note(Figure::Ok, number("availability ok-fraction"));
        note(Figure::MsgsPerOp, number("net servers msgs-per-op"));
        let seconds = number("workload worst-realtime-lag lag");
        note(Figure::Lag, seconds.map(|seconds| seconds * 1000.0));
        // A run in which no value became stable has no stable latency. That of its requests would flatter it.
        let has_stable = ["workload stable-count", "workload stable-latencies"]
            .iter()
            .any(|path| value_at(results, path).is_some());
        let latencies = history.ok_latencies(None);
        let quantile = |quantile| match has_stable {
            true => stable_latency(results, quantile),
            false => latencies.quantile_ms(quantile),
        };
        note(Figure::Median, quantile(0.5));
        note(Figure::P95, quantile(0.95));
        note(Figure::P99, quantile(0.99));
        note(Figure::Max, quantile(1.0));
        let mut unmeasured = BTreeSet::new();
        let own = results.get("workload").and_then(Value::as_map);
        for (key, value) in own.into_iter().flatten() {
            let name = key.as_keyword().filter(|name| name.contains('-'));
            let Some(figure) = name.map(|name| Figure::Workload(name.to_owned())) else {
                continue;
            };
            if let Some(value) = value.as_number() {
                figures.insert(figure, value);
            } else if value.is_nil() {
                unmeasured.insert(figure);
            }
        }
        Metrics {
            verdict: Verdict::of_results(results),
            operations: history.pairs().count(),
            length: history.end(),
            figures,
            unmeasured,
        }
    }
}

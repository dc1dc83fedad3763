//! Formats rankings as JSON and CSV, for scripts and spreadsheets.

use eddy_harness::tools::text::rounded;
use serde_json::{Map, Value as Json, json};

use super::{Entry, Ranking, Row};
use crate::results::{
    Harness, Latency, Metric, Spread, SuiteResult, bytes_per_op, never_seen_count,
};
use crate::suite::HARDENED_STRATEGY;
use crate::table::Table;

impl Ranking {
    /// Returns an array of the measured programs.
    pub(crate) fn programs_to_json(&self) -> Json {
        let to_json = |entry: &Entry| {
            let mut json = json!({
                "program": self.program_key(entry),
                "name": entry.name,
                "yours": entry.is_yours(),
                "bench": entry.result.bench.name(),
                "caveat": entry.result.joined_caveats(),
                "correct": entry.result.is_correct(),
            });
            json["metrics"] = metrics_to_json(&entry.result);
            for suite in &self.suites {
                json["status"][suite.short_name()] = json!(entry.assessment(suite).name());
            }
            if entry.is_yours() {
                json["standing"] = json!(self.standing(entry));
            }
            json
        };
        self.entries.iter().map(to_json).collect()
    }

    /// Returns the value of the key `program`, in which the manual promises the alias of `hardened`.
    fn program_key(&self, entry: &Entry) -> String {
        let Some(step) = &entry.step else {
            return entry.name.clone();
        };
        let alias = match &*self.suites[0].bin {
            "g-counter" => "versions",
            "kafka" => "in-sync",
            "lin-kv" | "txn-list-append" => "raft",
            _ => "rounds",
        };
        step.name.replace(HARDENED_STRATEGY, alias)
    }

    pub(crate) fn to_json(&self) -> Json {
        let published = self.published.iter().map(|(name, result)| {
            let values = result.values.iter();
            let metrics = values.map(|(metric, figure)| (metric.name().to_owned(), json!(figure)));
            json!({
                "name": name,
                "source": result.url(),
                "design": result.design,
                "metrics": Map::from_iter(metrics),
            })
        });
        json!({
            "challenges": Vec::from_iter(self.suites.iter().map(|suite| suite.short_name())),
            "programs": self.programs_to_json(),
            "published": Vec::from_iter(published),
        })
    }
}

/// Returns a line for each challenge and program. All rankings have the same columns, and a value that does not exist is empty.
pub(crate) fn to_csv(rankings: &[Ranking]) -> String {
    let latencies = [Latency::Reply, Latency::Stable, Latency::Connected]
        .map(|latency| [Metric::Median, Metric::Max].map(|quantile| (latency, quantile)))
        .concat();
    let others = [
        Metric::healed_max(),
        Metric::Lag,
        bytes_per_op(),
        Metric::Ok,
    ];
    let mut header = [
        "challenge",
        "program",
        "source",
        "bench",
        "runs",
        "result",
        "msgs/op",
    ]
    .map(str::to_owned)
    .to_vec();
    header.extend(
        latencies
            .iter()
            .map(|(latency, quantile)| format!("{} {}", latency.name(), quantile.name())),
    );
    header.extend(others.iter().map(|metric| metric.name().to_owned()));
    let mut table = Table::new(header);
    for ranking in rankings {
        let mut metrics = vec![Some(Metric::MsgsPerOp)];
        metrics.extend(
            latencies
                .iter()
                .map(|(latency, quantile)| ranking.latencies().metric_of(*latency, quantile)),
        );
        metrics.extend(others.clone().map(Some));
        for suite in &ranking.suites {
            for row in ranking.rows() {
                let description = match row {
                    Row::Measured(entry) => [
                        entry.name.clone(),
                        if entry.is_yours() { "yours" } else { "Glomers" }.to_owned(),
                        entry.result.bench.name().to_owned(),
                        entry.result.runs.len().to_string(),
                        entry.assessment(suite).name().to_owned(),
                    ],
                    Row::Published(_, result) if !result.belongs_to(suite) => continue,
                    Row::Published(_, result) => [
                        result.author().to_owned(),
                        result.url(),
                        Harness::Maelstrom.name().to_owned(),
                        String::new(),
                        String::new(),
                    ],
                };
                let cell = |metric: &Option<Metric>| {
                    let value = metric.as_ref().and_then(|metric| row.value(metric));
                    value.map_or_default(|value| rounded(value, 5))
                };
                let challenge = [suite.short_name().to_owned()].into_iter();
                table.push(challenge.chain(description).chain(metrics.iter().map(cell)));
            }
        }
    }
    table.to_csv()
}

/// Returns the spread of the main metrics and of the bytes, and that of any other price of fewer messages, by name.
pub(in crate::views) fn metrics_to_json(result: &SuiteResult) -> Json {
    let others: Vec<Metric> = Metric::MAIN
        .iter()
        .flat_map(|metric| [metric.connected(), metric.reply()])
        .flatten()
        .chain([
            Metric::healed_max(),
            never_seen_count(),
            Metric::Lag,
            Metric::Ok,
        ])
        .filter(|metric| result.worst(metric).is_some())
        .collect();
    Metric::MAIN
        .iter()
        .chain([&bytes_per_op()])
        .chain(&others)
        .map(|metric| {
            (
                metric.name(),
                json!(Spread::from_runs(&result.runs, metric)),
            )
        })
        .collect()
}

//! Renders the scorecard as text, Markdown or JSON.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::challenge::unquoted_warnings;
use super::json::of_runs;
use super::note_assessment;
use crate::results::{Assessment, Bench, Metric, Reference, SuiteResult, bound, number_or_dash};
use crate::suite::Suite;
use crate::table::{Table, wrapped};

const METHOD: &str = "Each metric is that of the worst run. Ours are those of the hardened solutions, in simulation.";

/// The scorecard.
pub struct Card {
    pub lines: Vec<Line>,
}

/// A challenge on the scorecard.
pub struct Line {
    /// The built-in suite, with the arguments of our solution.
    pub suite: Suite,
    /// `None` if there is no program for the challenge.
    pub attempt: Option<Attempt>,
}

/// The runs of a program for a challenge.
pub struct Attempt {
    pub program: String,
    pub result: SuiteResult,
}

/// A metric of the program, compared with the limit and with our solution.
pub(super) struct Comparison {
    metric: Metric,
    own: Option<f64>,
    limit: Option<f64>,
    ours: Option<f64>,
}

impl Comparison {
    pub(super) fn has_limit(&self) -> bool {
        self.limit.is_some()
    }

    /// Returns the name, the program's value, the limit and our value.
    pub(super) fn cells(&self) -> [String; 4] {
        let metric = &self.metric;
        [
            metric.name().to_owned(),
            number_or_dash(metric, self.own),
            self.limit
                .map(|limit| bound(metric, limit))
                .unwrap_or_default(),
            number_or_dash(metric, self.ours),
        ]
    }
}

impl Line {
    pub(super) fn title(&self) -> String {
        match &self.suite.challenge {
            Some(challenge) => format!("{challenge} {}", self.suite.bin),
            None => self.suite.name.clone(),
        }
    }

    fn result(&self) -> Option<&SuiteResult> {
        Some(&self.attempt.as_ref()?.result)
    }

    fn assessment(&self) -> Option<Assessment> {
        self.result().map(SuiteResult::assessment)
    }

    fn status(&self) -> &'static str {
        self.assessment()
            .map_or("not attempted", |assessment| assessment.name())
    }

    fn reason(&self) -> Option<String> {
        self.assessment()?.reason().map(str::to_owned)
    }

    /// Compares the worst value in any run, for `metrics` and for every metric that has a limit.
    pub(super) fn comparisons(&self, metrics: &[Metric]) -> Vec<Comparison> {
        let Some(result) = self.result() else {
            return Vec::new();
        };
        let solution = Reference::for_suite(&self.suite)
            .into_iter()
            .find(|reference| reference.args == self.suite.args)
            .map(|reference| reference.to_result(&self.suite, result.runs.len()));
        let limits = &self.suite.limits;
        let others = metrics.iter().filter(|metric| !limits.contains_key(metric));
        let comparison = |metric: &Metric| Comparison {
            metric: metric.clone(),
            own: result.worst(metric),
            limit: limits.get(metric).copied(),
            ours: solution.as_ref().and_then(|ours| ours.worst(metric)),
        };
        limits.keys().chain(others).map(comparison).collect()
    }

    /// Returns whether the test has several nodes, so that its messages and latencies are worth comparing.
    pub(super) fn has_peers(&self) -> bool {
        let settings = self.result().and_then(|result| result.settings.as_ref());
        settings.is_some_and(|settings| settings.nodes.len() > 1)
    }

    /// Returns the metrics of a row. The success rate appears only if some requests did not succeed.
    fn metrics(&self) -> Vec<Comparison> {
        let ok = self.result().and_then(|result| result.worst(&Metric::Ok));
        let mut metrics = Vec::from_iter(self.has_peers().then_some(Metric::MsgsPerOp));
        metrics.extend(ok.filter(|ok| *ok < 1.0).map(|_| Metric::Ok));
        self.comparisons(&metrics)
    }

    /// Returns the columns of the metrics, each with a line for each metric.
    fn metric_cells(&self) -> [String; 4] {
        let metrics: Vec<[String; 4]> = self.metrics().iter().map(Comparison::cells).collect();
        std::array::from_fn(|column| {
            let lines: Vec<&str> = metrics.iter().map(|cells| &*cells[column]).collect();
            lines.join("\n")
        })
    }

    fn to_json(&self) -> Json {
        let metrics: BTreeMap<String, Json> = self
            .metrics()
            .iter()
            .map(|it| {
                let values = json!({ "worst": it.own, "limit": it.limit, "ours": it.ours });
                (it.metric.name().to_owned(), values)
            })
            .collect();
        json!({
            "challenge": self.suite.challenge,
            "suite": self.suite.name,
            "status": self.status(),
            "reason": self.reason(),
            "caveat": self.result().and_then(SuiteResult::caveat),
            "program": self.attempt.as_ref().map(|attempt| &attempt.program),
            "metrics": metrics,
            "runs": of_runs(self.result().map_or(&[], |result| &result.runs)),
        })
    }
}

impl Card {
    fn bench(&self) -> Bench {
        let attempted = self.lines.iter().find_map(Line::result);
        attempted.map_or(Bench::Simulated, |result| result.bench)
    }

    fn summary(&self) -> String {
        let count = |status: &str| self.lines.iter().filter(|l| l.status() == status).count();
        let (solved, total) = (count("solved"), self.lines.len());
        let mut summary = format!("{solved} of {total} solved {}", self.bench().phrase());
        for status in ["not solved", "inconclusive", "not attempted"] {
            if count(status) > 0 {
                summary += &format!(", {} {status}", count(status));
            }
        }
        summary + "."
    }

    pub fn to_text(&self) -> String {
        let mut table = Table::new([
            "challenge",
            "status",
            "runs",
            "metric",
            "yours",
            "limit",
            "ours",
            // This column is last because it can be wide. Paths are not shortened, since any part may distinguish two
            // programs.
            "program",
        ]);
        for line in &self.lines {
            let start = [line.title(), line.status().to_owned()];
            let Some(Attempt { program, result }) = &line.attempt else {
                table.push(start);
                continue;
            };
            let mut cells = start.to_vec();
            cells.push(result.runs.len().to_string());
            cells.extend(line.metric_cells());
            cells.push(program.clone());
            table.push(cells);
            note_assessment(&mut table, result);
            // A mistake in the format of a message is often the cause of the anomaly.
            if let Some(warning) = unquoted_warnings(result).find(|it| it.kind.is_violation()) {
                table.note(&format!("warning: {warning}"));
            }
        }
        let mut notes = vec![METHOD.to_owned()];
        notes.extend(SuiteResult::load_caveat(
            self.lines.iter().filter_map(Line::result),
        ));
        notes.push(self.summary());
        format!("{}\n{}", table.to_text(), wrapped(&notes.join("\n"), ""))
    }

    pub fn to_markdown(&self) -> String {
        let header = [
            "challenge",
            "status",
            "metric",
            "result",
            "Fly.io's limit",
            "Glomers",
            "notes",
        ];
        let mut table = Table::new(header).with_numbers_in(3..6);
        for line in &self.lines {
            let mark = match line.assessment() {
                Some(Assessment::Solved) => "✅ ",
                Some(Assessment::NotSolved(_)) => "❌ ",
                Some(Assessment::Inconclusive(_)) | None => "",
            };
            let caveat = line.result().and_then(SuiteResult::caveat);
            let notes: Vec<String> = line.reason().into_iter().chain(caveat).collect();
            let start = [line.title(), format!("{mark}{}", line.status())];
            table.push([&start[..], &line.metric_cells(), &[notes.join("\n")]].concat());
        }
        format!(
            "**Gossip Glomers: {}**\n\n{}\n{METHOD}",
            self.summary(),
            table.to_markdown()
        )
    }

    pub fn to_json(&self) -> Json {
        json!({
            "bench": self.bench().name(),
            "challenges": self.lines.iter().map(Line::to_json).collect::<Json>(),
        })
    }
}

//! Programs side by side in one official test: as a table, as a chart and as JSON.

use eddy_bench::drawing::frontier::{Frontier, Kind, Limit, Point, Span};
use eddy_bench::trace::{counted, shortened};
use serde_json::{Value as Json, json};

use crate::suite::{Assessment, Bench, Figure, Row, Suite, aligned, bound, flaw, number, wrapped};

/// The metrics of the table. The chart has the first on its x axis, and a panel for each of the others.
const FIGURES: [Figure; 3] = [Figure::MsgsPerOp, Figure::Median, Figure::Max];

/// The greatest length of a program's name, with which the table fits 100 columns.
const NAME_CHARS_MAX: usize = 22;

/// The results of several programs.
pub(super) struct Ranking {
    /// The challenges that share the test, such as 3d and 3e. There is at least one.
    pub suites: Vec<Suite>,
    /// The options of the test, in words.
    pub conditions: String,
    pub seeds: u64,
    pub entries: Vec<Entry>,
}

/// The runs of one program.
pub(super) struct Entry {
    pub name: String,
    pub kind: Kind,
    pub row: Row,
}

impl Entry {
    fn span(&self, figure: &Figure) -> Option<Span> {
        let values = self.row.values(figure);
        Some(Span {
            low: *values.first()?,
            median: self.row.median(figure)?,
            high: *values.last()?,
        })
    }

    fn cell(&self, figure: &Figure) -> String {
        let Some(span) = self.span(figure) else {
            return "–".to_owned();
        };
        let [low, median, high] = [span.low, span.median, span.high].map(|v| number(figure, v));
        if low == high {
            median
        } else {
            format!("{median} ({low}–{high})")
        }
    }

    fn is_correct(&self) -> bool {
        self.row.runs.iter().all(|run| flaw(run).is_none())
    }

    fn assessment(&self, suite: &Suite) -> Assessment {
        Assessment::of(&Row {
            suite: suite.clone(),
            ..self.row.clone()
        })
    }
}

fn challenge(suite: &Suite) -> &str {
    suite.challenge.as_deref().unwrap_or_default()
}

impl Ranking {
    fn title(&self) -> String {
        let challenges: Vec<&str> = self.suites.iter().map(challenge).collect();
        let plural = if challenges.len() > 1 { "s" } else { "" };
        let (workload, challenges) = (&self.suites[0].bin, challenges.join(" and "));
        format!(
            "Challenge{plural} {challenges} ({workload}): {}",
            self.conditions
        )
    }

    /// Says how the numbers were measured.
    fn method(&self) -> String {
        let bench = |is_own: bool| {
            let mut entries = self.entries.iter();
            let entry = entries.find(|entry| (entry.kind == Kind::Own) == is_own);
            entry.map(|entry| entry.row.bench)
        };
        let ours = bench(false).unwrap_or(Bench::Simulated);
        let place = match bench(true).filter(|&own| own != ours) {
            Some(own) => format!("yours {} and ours {}", own.phrase(), ours.phrase()),
            None => ours.phrase().to_owned(),
        };
        let runs = counted(self.seeds as usize, "run");
        format!("Median and range of {runs} per program, {place}.")
    }

    fn with_limits(&self) -> impl Iterator<Item = &Suite> {
        self.suites.iter().filter(|suite| !suite.limits.is_empty())
    }

    /// Returns the table, with the program that needs the most messages first.
    pub fn to_text(&self) -> String {
        let mut header = vec!["  program".to_owned()];
        header.extend(FIGURES.iter().map(|figure| figure.name().to_owned()));
        header.extend(self.suites.iter().map(|suite| challenge(suite).to_owned()));
        let mut table = vec![header];
        let mut entries: Vec<&Entry> = self.entries.iter().collect();
        let cost = |entry: &Entry| {
            entry
                .row
                .median(&Figure::MsgsPerOp)
                .unwrap_or(f64::INFINITY)
        };
        entries.sort_by(|a, b| cost(b).total_cmp(&cost(a)));
        for entry in entries {
            let marker = if entry.kind == Kind::Own { '→' } else { ' ' };
            let mut cells = vec![format!(
                "{marker} {}",
                shortened(&entry.name, NAME_CHARS_MAX)
            )];
            cells.extend(FIGURES.iter().map(|figure| entry.cell(figure)));
            cells.extend(self.suites.iter().map(|suite| {
                let mark = match entry.assessment(suite) {
                    _ if !entry.is_correct() => "wrong",
                    Assessment::Solved => "✓",
                    Assessment::NotSolved(_) => "✗",
                    Assessment::Inconclusive(_) => "?",
                };
                mark.to_owned()
            }));
            table.push(cells);
        }
        for suite in self.with_limits() {
            let limit = |figure: &Figure| Some(bound(figure, *suite.limits.get(figure)?));
            let mut cells = vec![format!("  Fly.io's limit, {}", challenge(suite))];
            cells.extend(
                FIGURES
                    .iter()
                    .map(|figure| limit(figure).unwrap_or_default()),
            );
            table.push(cells);
        }
        let mut text = format!("{}\n{}\n\n{}", self.title(), self.method(), aligned(&table));
        for reason in self.reasons() {
            text += &format!("\n{}", wrapped(&reason, ""));
        }
        text.trim_end().to_owned()
    }

    /// Returns why the user's programs do not solve a challenge. An incorrect program solves none, for one reason.
    fn reasons(&self) -> Vec<String> {
        let mut reasons = Vec::new();
        for entry in self.entries.iter().filter(|entry| entry.kind == Kind::Own) {
            let count = if entry.is_correct() {
                self.suites.len()
            } else {
                1
            };
            reasons.extend(self.suites[..count].iter().filter_map(|suite| {
                let reason = entry.assessment(suite).reason()?.to_owned();
                Some(format!("{}, {}: {reason}", entry.name, challenge(suite)))
            }));
        }
        reasons
    }

    /// Returns the chart. A program without metrics has no point.
    pub fn to_svg(&self) -> String {
        let [msgs_per_op, latencies @ ..] = &FIGURES;
        let point = |entry: &Entry| {
            Some(Point {
                name: shortened(&entry.name, NAME_CHARS_MAX),
                kind: entry.kind,
                is_correct: entry.is_correct(),
                msgs_per_op: entry.span(msgs_per_op)?,
                latencies: latencies
                    .iter()
                    .map(|it| entry.span(it))
                    .collect::<Option<_>>()?,
            })
        };
        let limit = |suite: &Suite| {
            let of = |figure: &Figure| suite.limits.get(figure).copied();
            Some(Limit {
                name: format!("Fly.io's limit, {}", challenge(suite)),
                msgs_per_op: of(msgs_per_op)?,
                latencies: latencies.iter().map(of).collect::<Option<_>>()?,
            })
        };
        let chart = Frontier {
            title: self.title(),
            subtitle: self.method(),
            panels: ["median latency (ms)", "maximum latency (ms)"]
                .map(str::to_owned)
                .into(),
            points: self.entries.iter().filter_map(point).collect(),
            limits: self.with_limits().filter_map(limit).collect(),
        };
        chart.to_svg()
    }

    pub fn to_json(&self) -> Json {
        let entry = |entry: &Entry| {
            let mut json = json!({
                "program": entry.name,
                "yours": entry.kind == Kind::Own,
                "bench": entry.row.bench.name(),
                "correct": entry.is_correct(),
            });
            for figure in &FIGURES {
                let range = |span: Span| json!({ "min": span.low, "median": span.median, "max": span.high });
                json["metrics"][figure.name()] = json!(entry.span(figure).map(range));
            }
            for suite in &self.suites {
                json["status"][challenge(suite)] = json!(entry.assessment(suite).name());
            }
            json
        };
        self.entries.iter().map(entry).collect()
    }
}

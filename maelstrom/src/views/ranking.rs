//! Formats a *ranking* as a table, a chart or JSON. A ranking compares how several programs perform in one built-in
//! test.
//!
//! The programs are the user's own programs and this project's reference programs. The reference programs come from the
//! challenge's *lesson*, a tutorial that builds a solution in *steps*. Each step is a complete program. The lesson ends
//! with two *solutions*: a short *one-file* solution and a more robust *hardened* solution.

use std::path::{Path, PathBuf};

use eddy_harness::text::{counted, shortened};
use eddy_inspect::drawing::frontier::{Frontier, Kind, Limit, Point, Span};
use serde_json::{Value as Json, json};

use crate::results::{
    Assessment, CONNECTED_NOTE, MISSING_BYTES_NOTE, Metric, Reference, Spread, SuiteResult,
    bytes_per_op, format_bound, format_metric_or_dash, format_metric_value,
};
use crate::suite::Suite;
use crate::table::{Table, wrap_text};

/// The maximum length of a program name, in characters. This limit keeps the table within 100 columns.
const NAME_CHARS_MAX: usize = 22;

/// The results of several programs.
pub struct Ranking {
    /// The test suite of each challenge in the ranking. The list is never empty. It has several suites if the
    /// challenges use the same test and differ only in their performance limits, as challenges 3d and 3e do.
    suites: Vec<Suite>,
    /// A one-line description of the test's options.
    conditions: String,
    entries: Vec<Entry>,
}

/// The runs of one program.
struct Entry {
    /// The name by which scripts know the program.
    id: String,
    /// The program's name in the table.
    name: String,
    /// The program's name in the chart.
    label: String,
    /// Whether this is the user's program (`Kind::Own`), one of our two solutions or an earlier step of the lesson.
    kind: Kind,
    result: SuiteResult,
}

impl Entry {
    /// Creates the entry for a step of the lesson. If the step is one of our two solutions, its label includes the command-line
    /// flags that select that solution.
    fn for_step(step: &Reference, result: SuiteResult) -> Entry {
        let flags = step.args.join(" ");
        let (kind, label) = if step.is_one_file_solution() {
            (Kind::Solution, format!("one file ({flags})"))
        } else if !step.is_hardened_solution() {
            (Kind::Step, step.name.clone())
        } else if flags.is_empty() {
            (Kind::Solution, "hardened (default)".to_owned())
        } else {
            (Kind::Solution, format!("hardened ({flags})"))
        };
        Entry {
            id: step.name.clone(),
            name: step.display_name(),
            label,
            kind,
            result,
        }
    }

    fn metric_range(&self, metric: &Metric) -> Option<Span> {
        metric_range(&self.result, &self.result.shown(metric))
    }

    /// Returns the program's point in the chart, with the latencies of its row.
    fn point(&self) -> Option<Point> {
        Some(Point {
            latencies: vec![
                self.metric_range(&Metric::Median)?,
                self.metric_range(&Metric::Max)?,
            ],
            ..chart_point(self.label.clone(), self.kind, &self.result)?
        })
    }

    fn format_cell(&self, metric: &Metric) -> String {
        let Some(span) = self.metric_range(metric) else {
            return "–".to_owned();
        };
        let [low, median, high] =
            [span.low, span.median, span.high].map(|v| format_metric_value(metric, v));
        if low == high {
            median
        } else {
            format!("{median} ({low}–{high})")
        }
    }

    /// Assesses whether this program's runs meet the requirements of `suite`.
    fn assessment(&self, suite: &Suite) -> Assessment {
        self.result.for_suite(suite).assessment()
    }

    /// Returns this program's row of the table.
    fn cells(&self, suites: &[Suite]) -> Vec<String> {
        let marker = if self.kind == Kind::Own { '→' } else { ' ' };
        let name = shortened(&self.name, NAME_CHARS_MAX);
        let mut cells = vec![format!("{marker} {name}")];
        cells.extend(Metric::MAIN.iter().map(|metric| self.format_cell(metric)));
        // The table has no room for the range of the bytes.
        let bytes = self.metric_range(&bytes_per_op()).map(|span| span.median);
        cells.push(format_metric_or_dash(&bytes_per_op(), bytes));
        cells.extend(
            suites
                .iter()
                .map(|suite| assessment_mark(&self.result, suite).to_owned()),
        );
        cells
    }

    /// Explains why this program does not solve `suite`, or returns `None` if it does.
    fn failure_note(&self, suite: &Suite) -> Option<String> {
        let assessment = self.assessment(suite);
        let reason = assessment.reason()?;
        let misses_limit =
            matches!(assessment, Assessment::NotSolved(_)) && self.result.is_correct();
        let run_count = self.result.runs.len();
        // The table has the median, but every run must be within the limits.
        let scope = if misses_limit && run_count > 1 {
            format!(", worst of {run_count} runs")
        } else {
            String::new()
        };
        Some(format!(
            "{}, {}{scope}: {reason}",
            self.name,
            suite.short_name()
        ))
    }
}

impl Ranking {
    /// Creates a ranking of the user's `programs` and the lesson's `steps`. `results` must hold one result per program,
    /// followed by one result per step.
    pub fn new(
        suites: Vec<Suite>,
        conditions: String,
        programs: &[PathBuf],
        steps: &[Reference],
        results: Vec<SuiteResult>,
    ) -> Ranking {
        let mut results = results.into_iter();
        let mut entries = Vec::new();
        for (program, result) in programs.iter().zip(&mut results) {
            let name = distinct_name(program, programs);
            entries.push(Entry {
                id: name.clone(),
                label: shortened(&name, NAME_CHARS_MAX),
                name,
                kind: Kind::Own,
                result,
            });
        }
        entries.extend(
            steps
                .iter()
                .zip(results)
                .map(|(step, result)| Entry::for_step(step, result)),
        );
        Ranking {
            suites,
            conditions,
            entries,
        }
    }

    fn title(&self) -> String {
        title(&self.suites, &self.conditions)
    }

    /// Describes how the metrics were measured: the number of runs, and the test harness. The type `Bench` identifies a
    /// test harness.
    fn methodology(&self) -> String {
        let (own_entries, our_entries): (Vec<&Entry>, Vec<&Entry>) = self
            .entries
            .iter()
            .partition(|entry| entry.kind == Kind::Own);
        match (describe_runs(&own_entries), describe_runs(&our_entries)) {
            (Some(yours), Some(ours)) if yours != ours => format!("Yours: {yours}\nOurs:  {ours}"),
            (yours, ours) => yours.or(ours).unwrap_or_default(),
        }
    }

    fn needs_connected_note(&self) -> bool {
        let mut results = self.entries.iter().map(|entry| &entry.result);
        results.any(SuiteResult::needs_connected_note)
    }

    fn suites_with_limits(&self) -> impl Iterator<Item = &Suite> {
        self.suites.iter().filter(|suite| !suite.limits.is_empty())
    }

    /// Returns the table. The program with the most messages per operation comes first.
    pub fn to_text(&self) -> String {
        let mut header = vec!["  program".to_owned()];
        header.extend(Metric::MAIN.iter().map(|metric| metric.name().to_owned()));
        header.push(bytes_per_op().name().to_owned());
        header.extend(
            self.suites
                .iter()
                .map(|suite| suite.challenge.as_deref().unwrap_or("result").to_owned()),
        );
        let mut table = Table::new(header);
        let mut entries: Vec<&Entry> = self.entries.iter().collect();
        let median_msgs_per_op = |entry: &Entry| {
            let span = entry.metric_range(&Metric::MsgsPerOp);
            span.map_or(f64::INFINITY, |span| span.median)
        };
        entries.sort_by(|a, b| median_msgs_per_op(b).total_cmp(&median_msgs_per_op(a)));
        for entry in entries {
            table.push(entry.cells(&self.suites));
        }
        for suite in self.suites_with_limits() {
            let mut cells = vec![format!("  Fly.io's limit, {}", suite.short_name())];
            cells.extend(limit_cells(suite));
            table.push(cells);
        }
        let mut text = format!(
            "{}\n{}\n\n{}",
            self.title(),
            self.methodology(),
            table.to_text()
        );
        for footnote in self.footnotes() {
            text += &format!("\n{}", wrap_text(&footnote, ""));
        }
        text.trim_end().to_owned()
    }

    /// Returns the notes to print below the table. Each time one of the user's programs fails a challenge, a note
    /// explains why. Further notes list the caveats about each program's results.
    fn footnotes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.needs_connected_note() {
            notes.push(CONNECTED_NOTE.to_owned());
        }
        for entry in self.entries.iter().filter(|entry| entry.kind == Kind::Own) {
            // A program with a bug fails every challenge for the same reason, so report only the first challenge.
            let reported_suite_count = if entry.result.is_correct() {
                self.suites.len()
            } else {
                1
            };
            let reported_suites = &self.suites[..reported_suite_count];
            notes.extend(
                reported_suites
                    .iter()
                    .filter_map(|suite| entry.failure_note(suite)),
            );
            if let Some(aside) = entry.result.aside() {
                notes.push(format!("{}: {aside}", entry.name));
            }
        }
        for entry in &self.entries {
            if let Some(caveats) = entry.result.joined_caveats() {
                notes.push(format!("{}: {caveats}", entry.name));
            }
        }
        let lacks_bytes = self.entries.iter().any(|entry| {
            entry.metric_range(&Metric::MsgsPerOp).is_some()
                && entry.metric_range(&bytes_per_op()).is_none()
        });
        if lacks_bytes {
            notes.push(MISSING_BYTES_NOTE.to_owned());
        }
        // Without faults and latency, even a step with stale reads passes.
        if self.suites[0].challenge.is_none() {
            let lesson = self.suites[0].lesson();
            notes.push(format!(
                "✓ covers only this test. {lesson} explains the limits of each step."
            ));
        }
        notes
    }

    /// Returns the chart. It has one panel for each latency metric, and each panel plots that latency against messages
    /// per operation. A program without metrics is omitted.
    pub fn to_svg(&self) -> String {
        let mut frontier = Frontier {
            points: self.entries.iter().filter_map(Entry::point).collect(),
            ..chart(self.title(), self.methodology(), &self.suites)
        };
        if self.needs_connected_note() {
            for panel in &mut frontier.panels {
                *panel = panel.replace("latency", "connected latency");
            }
        }
        frontier.to_svg()
    }

    pub fn to_json(&self) -> Json {
        let entry = |entry: &Entry| {
            let mut json = json!({
                "program": entry.id,
                "name": entry.name,
                "yours": entry.kind == Kind::Own,
                "bench": entry.result.bench.name(),
                "caveat": entry.result.joined_caveats(),
                "correct": entry.result.is_correct(),
            });
            json["metrics"] = metrics_to_json(&entry.result);
            for suite in &self.suites {
                json["status"][suite.short_name()] = json!(entry.assessment(suite).name());
            }
            json
        };
        self.entries.iter().map(entry).collect()
    }
}

/// Names the suites that share a test, followed by the test's `conditions`.
pub(super) fn title(suites: &[Suite], conditions: &str) -> String {
    if suites[0].challenge.is_none() {
        return format!("{}: {conditions}", suites[0].name);
    }
    let challenges: Vec<&str> = suites.iter().map(Suite::short_name).collect();
    let plural = if challenges.len() > 1 { "s" } else { "" };
    let workload = &suites[0].bin;
    let challenges = challenges.join(" and ");
    format!("Challenge{plural} {challenges} ({workload}): {conditions}")
}

/// Returns the table cell that says whether the runs of `result` solve `suite`.
pub(super) fn assessment_mark(result: &SuiteResult, suite: &Suite) -> &'static str {
    if !result.is_correct() {
        return "wrong";
    }
    match result.for_suite(suite).assessment() {
        Assessment::Solved => "✓",
        Assessment::NotSolved(_) => "✗",
        Assessment::Inconclusive(_) => "?",
    }
}

/// Returns a table cell with the limit of each main metric.
pub(super) fn limit_cells(suite: &Suite) -> [String; 3] {
    Metric::MAIN.map(|metric| match suite.limits.get(&metric) {
        Some(&limit) => format_bound(&metric, limit),
        None => String::new(),
    })
}

/// Returns the spread of the main metrics, the bytes and any connected latencies, by name.
pub(super) fn metrics_to_json(result: &SuiteResult) -> Json {
    let connected: Vec<Metric> = Metric::MAIN
        .iter()
        .filter_map(Metric::connected)
        .filter(|metric| result.worst(metric).is_some())
        .collect();
    Metric::MAIN
        .iter()
        .chain([&bytes_per_op()])
        .chain(&connected)
        .map(|metric| {
            (
                metric.name(),
                json!(Spread::from_runs(&result.runs, metric)),
            )
        })
        .collect()
}

/// Returns the minimum, median and maximum of a metric, or `None` if no run measured it.
fn metric_range(result: &SuiteResult, metric: &Metric) -> Option<Span> {
    let Spread { min, median, max } = Spread::from_runs(&result.runs, metric)?;
    Some(Span {
        low: min,
        median,
        high: max,
    })
}

/// Returns the point of a result in a [`chart`], or `None` if the result lacks a metric.
pub(super) fn chart_point(name: String, kind: Kind, result: &SuiteResult) -> Option<Point> {
    let [msgs_per_op, median, max] = Metric::MAIN.map(|metric| metric_range(result, &metric));
    Some(Point {
        name,
        kind,
        is_correct: result.is_correct(),
        msgs_per_op: msgs_per_op?,
        latencies: vec![median?, max?],
    })
}

/// Returns a chart of latency against messages that has the limits of `suites`, but no points yet.
pub(super) fn chart(title: String, subtitle: String, suites: &[Suite]) -> Frontier {
    let limit = |suite: &Suite| {
        let [msgs_per_op, median, max] =
            Metric::MAIN.map(|metric| suite.limits.get(&metric).copied());
        Some(Limit {
            name: format!("Fly.io's limit, {}", suite.short_name()),
            msgs_per_op: msgs_per_op?,
            latencies: vec![median?, max?],
        })
    };
    Frontier {
        title,
        subtitle,
        panels: ["median latency (ms)", "maximum latency (ms)"]
            .map(str::to_owned)
            .into(),
        points: Vec::new(),
        limits: suites.iter().filter_map(limit).collect(),
    }
}

/// Describes the number of runs and the harness of the entry that has the most runs.
fn describe_runs(entries: &[&Entry]) -> Option<String> {
    let result = entries
        .iter()
        .map(|entry| &entry.result)
        .max_by_key(|result| result.runs.len())?;
    let runs = match result.runs.len() {
        1 => "One run".to_owned(),
        count => format!("Median and range of {}", counted(count, "run")),
    };
    Some(format!("{runs} per program, {}.", result.bench.phrase()))
}

/// Returns the file name of a program, or its whole path if another program has the same file name.
fn distinct_name(program: &Path, all_programs: &[PathBuf]) -> String {
    let programs_with_same_name = all_programs
        .iter()
        .filter(|other| other.file_name() == program.file_name());
    match program.file_name() {
        Some(name) if programs_with_same_name.count() == 1 => name.to_string_lossy().into_owned(),
        _ => program.display().to_string(),
    }
}

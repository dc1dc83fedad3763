//! Formats a *ranking* as a table, a chart or JSON. A ranking compares how several programs perform in one built-in
//! test.
//!
//! The programs are the user's own programs and this project's reference programs. The reference programs come from the
//! challenge's *lesson*, a tutorial that builds a solution in *steps*. Each step is a complete program. The lesson ends
//! with two *solutions*: a short *one-file* solution and a more robust *hardened* solution.

use std::path::{Path, PathBuf};

use eddy_harness::tools::text::{counted, shortened};
use eddy_inspect::drawing::frontier::{Frontier, Kind, Limit, Point, Span};
use serde_json::{Value as Json, json};

use crate::results::{
    Assessment, Latencies, MISSING_BYTES_NOTE, Metric, NEVER_NOTE, Reference, Spread, SuiteResult,
    bytes_per_op, format_bound, format_metric_value, never_seen_count,
};
use crate::suite::Suite;
use crate::table::{Table, line_width, wrap_text};

/// The maximum length of a program name, in characters.
const NAME_CHARS_MAX: usize = 22;

/// A narrow table cuts the names down to no less than this, which is enough for those of our steps.
const NAME_CHARS_MIN: usize = 15;

/// The results of several programs.
pub(crate) struct Ranking {
    /// The test suite of each challenge in the ranking. The list is never empty. It has several suites if the
    /// challenges use the same test and differ only in their performance limits, as challenges 3d and 3e do.
    suites: Vec<Suite>,
    /// A one-line description of the test's options.
    conditions: String,
    entries: Vec<Entry>,
}

/// How much a table says.
#[derive(Clone, Copy)]
struct Layout {
    has_ranges: bool,
    name_chars: usize,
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
        metric_range(&self.result, metric)
    }

    fn format_cell(&self, metric: &Metric, has_range: bool) -> String {
        let span = self.metric_range(metric);
        let median = self.result.format(metric, span.map(|span| span.median));
        let range = span
            .filter(|_| has_range)
            .map(|span| [span.low, span.high].map(|value| format_metric_value(metric, value)));
        match range {
            Some([low, high]) if low != high => format!("{median} ({low}–{high})"),
            _ => median,
        }
    }

    /// Assesses whether this program's runs meet the requirements of `suite`.
    fn assessment(&self, suite: &Suite) -> Assessment {
        self.result.for_suite(suite).assessment()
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
    pub(crate) fn new(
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
    fn methodology(&self, has_ranges: bool) -> String {
        let (own_entries, our_entries): (Vec<&Entry>, Vec<&Entry>) = self
            .entries
            .iter()
            .partition(|entry| entry.kind == Kind::Own);
        match [own_entries, our_entries].map(|entries| describe_runs(&entries, has_ranges)) {
            [Some(yours), Some(ours)] if yours != ours => format!("Yours: {yours}\nOurs:  {ours}"),
            [yours, ours] => yours.or(ours).unwrap_or_default(),
        }
    }

    fn latencies(&self) -> Latencies {
        Latencies::of_results(self.entries.iter().map(|entry| &entry.result))
    }

    fn suites_with_limits(&self) -> impl Iterator<Item = &Suite> {
        self.suites.iter().filter(|suite| !suite.limits.is_empty())
    }

    /// Returns the table. The program with the most messages per operation comes first.
    fn table(&self, layout: Layout) -> Table {
        let latencies = self.latencies();
        let metrics = [latencies.main_metrics(), vec![bytes_per_op()]].concat();
        let mut header = vec!["  program".to_owned()];
        header.extend(metrics.iter().map(|metric| latencies.heading(metric)));
        header.extend(
            self.suites
                .iter()
                .map(|suite| suite.challenge.as_deref().unwrap_or("result").to_owned()),
        );
        let titles = metrics.iter().map(|metric| latencies.title(metric));
        let mut table = Table::new(header).with_titles([String::new()].into_iter().chain(titles));
        let mut entries: Vec<&Entry> = self.entries.iter().collect();
        let median_msgs_per_op = |entry: &Entry| {
            let span = entry.metric_range(&Metric::MsgsPerOp);
            span.map_or(f64::INFINITY, |span| span.median)
        };
        entries.sort_by(|a, b| median_msgs_per_op(b).total_cmp(&median_msgs_per_op(a)));
        for entry in entries {
            let marker = if entry.kind == Kind::Own { '→' } else { ' ' };
            let mut cells = vec![format!(
                "{marker} {}",
                shortened(&entry.name, layout.name_chars)
            )];
            // The table has no room for the range of the bytes.
            cells.extend(metrics.iter().map(|metric| {
                entry.format_cell(metric, layout.has_ranges && *metric != bytes_per_op())
            }));
            cells.extend(
                self.suites
                    .iter()
                    .map(|suite| assessment_mark(&entry.result, suite).to_owned()),
            );
            table.push(cells);
        }
        for suite in self.suites_with_limits() {
            let mut cells = vec![format!("  Fly.io's limit, {}", suite.short_name())];
            cells.extend(limit_cells(suite, &metrics));
            table.push(cells);
        }
        table
    }

    /// Returns the fullest layout that fits on a line. Four latencies are easier to read without their ranges.
    fn layout(&self) -> Layout {
        let full = Layout {
            has_ranges: self.latencies() != Latencies::ReplyAndConnected,
            name_chars: NAME_CHARS_MAX,
        };
        let narrow = |name_chars| Layout {
            has_ranges: false,
            name_chars,
        };
        [full]
            .into_iter()
            .chain((NAME_CHARS_MIN..=NAME_CHARS_MAX).rev().map(narrow))
            .find(|&layout| self.table(layout).width() <= line_width())
            .unwrap_or(narrow(NAME_CHARS_MIN))
    }

    /// Returns the table with its title and its notes.
    pub(crate) fn to_text(&self) -> String {
        let layout = self.layout();
        let mut text = format!(
            "{}\n{}\n\n{}",
            wrap_text(&self.title(), ""),
            self.methodology(layout.has_ranges),
            self.table(layout).to_text()
        );
        for footnote in self.footnotes() {
            text += &format!("\n{}", wrap_text(&footnote, ""));
        }
        text.trim_end().to_owned()
    }

    /// Returns the notes to print below the table. Each time one of the user's programs fails a challenge, a note
    /// explains why. Further notes list the caveats about each program's results.
    fn footnotes(&self) -> Vec<String> {
        let mut notes = self.latencies().legend();
        let mut results = self.entries.iter().map(|entry| &entry.result);
        if results.any(SuiteResult::has_never_seen_writes) {
            notes.push(NEVER_NOTE.to_owned());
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
    pub(crate) fn to_svg(&self) -> String {
        let latencies = self.latencies();
        let point =
            |entry: &Entry| chart_point(entry.label.clone(), entry.kind, &entry.result, latencies);
        let frontier = Frontier {
            points: self.entries.iter().filter_map(point).collect(),
            ..chart(
                self.title(),
                self.methodology(true),
                &self.suites,
                latencies,
            )
        };
        frontier.to_svg()
    }

    pub(crate) fn to_json(&self) -> Json {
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

/// Returns a table cell with the limit of each metric.
pub(super) fn limit_cells(suite: &Suite, metrics: &[Metric]) -> Vec<String> {
    let cell = |metric| Some(format_bound(metric, *suite.limits.get(metric)?));
    metrics
        .iter()
        .map(|metric| cell(metric).unwrap_or_default())
        .collect()
}

/// Returns the spread of the main metrics, the bytes and any connected latencies, by name.
pub(super) fn metrics_to_json(result: &SuiteResult) -> Json {
    let connected: Vec<Metric> = Metric::MAIN
        .iter()
        .filter_map(Metric::connected)
        .chain([never_seen_count()])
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

/// Returns the latency in each panel of a [`chart`].
fn panel_metrics(latencies: Latencies) -> Vec<Metric> {
    let mut metrics = latencies.key_metrics();
    // The connected latency is the price of fewer messages, so it comes first.
    metrics.sort_by_key(|metric| !metric.is_connected());
    metrics
}

/// Returns the point of a result in a [`chart`], or `None` if the result lacks a metric.
pub(super) fn chart_point(
    name: String,
    kind: Kind,
    result: &SuiteResult,
    latencies: Latencies,
) -> Option<Point> {
    Some(Point {
        name,
        kind,
        is_correct: result.is_correct(),
        msgs_per_op: metric_range(result, &Metric::MsgsPerOp)?,
        latencies: panel_metrics(latencies)
            .iter()
            .map(|metric| metric_range(result, metric))
            .collect::<Option<_>>()?,
    })
}

/// Returns a chart of latency against messages that has the limits of `suites`, but no points yet.
pub(super) fn chart(
    title: String,
    subtitle: String,
    suites: &[Suite],
    latencies: Latencies,
) -> Frontier {
    let metrics = panel_metrics(latencies);
    let limit = |suite: &Suite| {
        let limit_on = |metric| suite.limits.get(metric).copied();
        Some(Limit {
            name: format!("Fly.io's limit, {}", suite.short_name()),
            msgs_per_op: limit_on(&Metric::MsgsPerOp)?,
            latencies: metrics.iter().map(limit_on).collect::<Option<_>>()?,
        })
    };
    Frontier {
        title,
        subtitle,
        panels: metrics
            .iter()
            .map(|metric| format!("{} (ms)", latencies.phrase(metric)))
            .collect(),
        points: Vec::new(),
        curves: Vec::new(),
        limits: suites.iter().filter_map(limit).collect(),
    }
}

/// Describes the number of runs and the harness of the entry that has the most runs.
fn describe_runs(entries: &[&Entry], has_ranges: bool) -> Option<String> {
    let result = entries
        .iter()
        .map(|entry| &entry.result)
        .max_by_key(|result| result.runs.len())?;
    let runs = match result.runs.len() {
        1 => "One run".to_owned(),
        count if has_ranges => format!("Median and range of {}", counted(count, "run")),
        count => format!("Median of {}", counted(count, "run")),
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

//! A *ranking* compares how several programs perform in one built-in test. This module formats it as a [table], a
//! [chart], a [page] or [data](export), and finds each user's program its [standing].
//!
//! The programs are the user's own, this project's, and those whose results others have published. Ours come from the
//! challenge's *lesson*, a tutorial that builds a solution in *steps*. Each step is a complete program. The lesson ends
//! with two *solutions*: a short *simple* solution and a more robust *hardened* solution.

pub(crate) mod chart;
pub(crate) mod export;
mod names;
pub(crate) mod page;
mod standing;
pub(crate) mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use eddy_harness::tools::text::counted;

use crate::results::{
    Assessment, Figure, Latencies, MISSING_BYTES_NOTE, Metric, NEVER_NOTE, Published, Reference,
    Spread, SuiteResult, bytes_per_op, latency_threshold,
};
use crate::suite::Suite;

/// The length to which the name of a user's program is cut in a chart or on the console, in characters.
const NAME_CHARS_MAX: usize = 22;

/// A table has the fraction of successful operations if some program's is below this. Maelstrom's kafka client fails a few
/// operations on purpose.
const OK_FRACTION_MIN: f64 = 0.99;

/// Explains the names and the marks to a reader who did not run the command.
const KEY: &str = "Glomers is a suite of solutions to these challenges, and its test harness Eddy made this comparison. \
    The rows named \"simple\" and \"hardened\" are its solutions, and any others of its rows are steps of its lessons. \
    ✓ means that a program solves the challenge, ✗ that it misses a limit, and ? that its runs are inconclusive.";

/// The results of several programs.
#[derive(Clone)]
pub(crate) struct Ranking {
    /// The test suite of each challenge in the ranking. The list is never empty. It has several suites if the
    /// challenges use the same test and differ only in their performance limits, as challenges 3d and 3e do.
    suites: Vec<Suite>,
    /// A one-line description of the test's options.
    conditions: String,
    entries: Vec<Entry>,
    /// Each published result, with its name in the table.
    published: Vec<(String, Published)>,
}

/// The runs of one program.
#[derive(Clone)]
pub(crate) struct Entry {
    /// The program's name in the table.
    name: String,
    /// The step of the lesson, or `None` for a program of the user.
    step: Option<Reference>,
    result: SuiteResult,
}

/// A row of the table.
#[derive(Clone, Copy)]
enum Row<'a> {
    Measured(&'a Entry),
    Published(&'a str, &'a Published),
}

impl Entry {
    pub(crate) fn yours(name: String, result: SuiteResult) -> Entry {
        Entry {
            name,
            step: None,
            result,
        }
    }

    pub(crate) fn ours(step: &Reference, result: SuiteResult) -> Entry {
        Entry {
            name: step.name.clone(),
            step: Some(step.clone()),
            result,
        }
    }

    fn is_yours(&self) -> bool {
        self.step.is_none()
    }

    fn is_our_solution(&self) -> bool {
        let step = self.step.as_ref();
        step.is_some_and(|step| step.is_simple_solution() || step.is_hardened_solution())
    }

    /// Returns whether this is our hardened solution with a `--profile`.
    fn has_profile(&self) -> bool {
        let step = self.step.as_ref();
        step.is_some_and(|step| step.is_hardened_solution() && !step.args.is_empty())
    }

    /// Returns the median of a metric over the runs.
    fn median(&self, metric: &Metric) -> Option<f64> {
        Spread::from_runs(&self.result.runs, metric).map(|spread| spread.median)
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

impl Row<'_> {
    /// Returns the median of a measured metric, or the published figure.
    fn value(self, metric: &Metric) -> Option<f64> {
        match self {
            Row::Measured(entry) => entry.median(metric),
            Row::Published(_, result) => result.values.get(metric).copied().map(Figure::number),
        }
    }
}

impl Ranking {
    pub(crate) fn new(suites: Vec<Suite>, conditions: String, entries: Vec<Entry>) -> Ranking {
        let named_results = |suite: &Suite| {
            let name = |result: &Published| format!("{}, {}", result.author(), suite.short_name());
            Vec::from_iter(
                Published::for_suite(suite)
                    .into_iter()
                    .map(|result| (name(&result), result)),
            )
        };
        Ranking {
            published: suites.iter().flat_map(named_results).collect(),
            suites,
            conditions,
            entries,
        }
    }

    /// Returns the ranking without the steps of our lesson, except for those that a standing names.
    fn without_steps(&self) -> Ranking {
        let named = Vec::from_iter(self.standings().filter_map(|standing| standing.better));
        let mut ranking = self.clone();
        ranking.entries.retain(|entry| {
            entry.is_yours() || entry.is_our_solution() || named.contains(&&*entry.name)
        });
        ranking
    }

    /// Returns the name of the workload's program, such as `broadcast`.
    fn workload(&self) -> &str {
        &self.suites[0].bin
    }

    /// Returns the name of a program in at most `max_chars` characters, if that tells it from the user's others.
    fn short_name(&self, entry: &Entry, max_chars: usize) -> String {
        if !entry.is_yours() {
            return entry.name.clone();
        }
        let yours = self.entries.iter().filter(|entry| entry.is_yours());
        let all = Vec::from_iter(yours.map(|entry| entry.name.as_str()));
        names::short_name(&entry.name, &all, max_chars)
    }

    fn title(&self) -> String {
        title(&self.suites, &self.conditions)
    }

    /// Describes how the metrics were measured: the number of runs, and the test harness. The type `Harness` identifies a
    /// test harness.
    fn methodology(&self, has_ranges: bool) -> String {
        let (own_entries, our_entries): (Vec<&Entry>, Vec<&Entry>) =
            self.entries.iter().partition(|entry| entry.is_yours());
        match [own_entries, our_entries].map(|entries| describe_runs(&entries, has_ranges)) {
            [Some(yours), Some(ours)] if yours != ours => format!("Yours: {yours}\nOurs:  {ours}"),
            [yours, ours] => yours.or(ours).unwrap_or_default(),
        }
    }

    fn latencies(&self) -> Latencies {
        SuiteResult::common_latencies(self.entries.iter().map(|entry| &entry.result))
    }

    /// Returns the metrics of the table: the messages, and every price at which a program can save them.
    fn metrics(&self) -> Vec<Metric> {
        let values = |metric| {
            self.entries
                .iter()
                .filter_map(move |entry| entry.median(metric))
        };
        let mut metrics = self.latencies().main_metrics();
        // Only the lag shows a node that returns few messages per poll.
        metrics.extend(values(&Metric::Lag).next().map(|_| Metric::Lag));
        metrics.push(bytes_per_op());
        if values(&Metric::Ok).any(|fraction| fraction < OK_FRACTION_MIN) {
            metrics.push(Metric::Ok);
        }
        metrics
    }

    /// Returns how long a program's slowest failed request took, if that is longer than its slowest reply. A node that hangs
    /// during a partition fails only a few requests, because its clients wait, so no column shows that price.
    fn slow_failure_ms(&self, entry: &Entry) -> Option<f64> {
        let runs = entry.result.runs.iter();
        let failure = runs.map(|run| run.counts.slowest_failure).max()?;
        let failure_ms = 1e3 * failure.as_secs_f64();
        let reply_ms = entry.result.worst(&self.latencies().slowest_reply())?;
        (failure_ms - reply_ms > latency_threshold(reply_ms)).then_some(failure_ms)
    }

    /// Returns the rows. The program with the most messages per operation comes first.
    fn rows(&self) -> Vec<Row<'_>> {
        let published = self.published.iter();
        let mut rows = Vec::from_iter(self.entries.iter().map(Row::Measured));
        rows.extend(published.map(|(name, result)| Row::Published(name, result)));
        let messages = |row: &Row<'_>| row.value(&Metric::MsgsPerOp).unwrap_or(f64::INFINITY);
        rows.sort_by(|a, b| messages(b).total_cmp(&messages(a)));
        rows
    }

    fn suites_with_limits(&self) -> impl Iterator<Item = &Suite> {
        self.suites.iter().filter(|suite| !suite.limits.is_empty())
    }

    /// Returns the notes to print below the table. Each time one of the user's programs fails a challenge, a note
    /// explains why. Further notes list the caveats about each program's results.
    fn footnotes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for entry in self.entries.iter().filter(|entry| entry.is_yours()) {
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
            if let Some(ms) = self.slow_failure_ms(entry) {
                notes.push(format!(
                    "{}: Some requests failed, after up to {ms:.0} ms. The latencies leave them out.",
                    entry.name
                ));
            }
            if let Some(aside) = entry.result.aside() {
                notes.push(format!("{}: {aside}", entry.name));
            }
        }
        for entry in &self.entries {
            if let Some(caveats) = entry.result.joined_caveats() {
                notes.push(format!("{}: {caveats}", entry.name));
            }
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

    /// Returns a sentence about each column or mark that needs one.
    fn legend(&self) -> Vec<String> {
        let has_entry = |has_it: fn(&Entry) -> bool| self.entries.iter().any(has_it);
        let lacks_bytes = |entry: &Entry| {
            entry.median(&Metric::MsgsPerOp).is_some() && entry.median(&bytes_per_op()).is_none()
        };
        let sentences = [
            (
                has_entry(Entry::has_profile),
                "swift, frugal: profiles of the hardened solution, for the lowest latency and the fewest messages.",
            ),
            (
                has_entry(|entry| !entry.result.is_correct()),
                "wrong: a run of the program did not pass, so its metrics do not count.",
            ),
            (
                self.metrics().contains(&Metric::Lag),
                "lag: the age of the oldest message that a polling client had not read yet. Short polls raise it.",
            ),
            (
                has_entry(|entry| entry.result.has_never_seen_writes()),
                NEVER_NOTE,
            ),
            (has_entry(lacks_bytes), MISSING_BYTES_NOTE),
            (
                !self.published.is_empty(),
                "*: as its author has published it, from Maelstrom on another machine.",
            ),
        ];
        let mut legend = self.latencies().legend();
        let needed = sentences.into_iter().filter(|(is_needed, _)| *is_needed);
        legend.extend(needed.map(|(_, sentence)| sentence.to_owned()));
        legend
    }
}

/// Returns each ranking with the sentences of its legend that no earlier ranking has.
fn with_legends(rankings: &[Ranking]) -> impl Iterator<Item = (&Ranking, Vec<String>)> {
    let mut known = BTreeSet::new();
    rankings.iter().map(move |ranking| {
        let mut legend = ranking.legend();
        legend.retain(|sentence| known.insert(sentence.clone()));
        (ranking, legend)
    })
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

//! The table that has the results of one program's two solutions side by side.

use eddy_harness::tools::text::counted;

use super::{Row, format_percent, shows_workload_metrics, solution_name};
use crate::results::{Latencies, Metric, SuiteResult, SuiteStatus};
use crate::suite::Bound;
use crate::table::Table;
use crate::views::describe_network;
use crate::views::suites::{CONNECTED_MARK, abort_cause, add_notes, title_metric};

/// Marks a row that ran on another harness than the first row.
const OTHER_HARNESS_MARK: char = '‡';

/// Marks a row whose two solutions met different faults.
const OTHER_FAULTS_MARK: char = '†';

/// Returns the fullest table that fits into `width` columns, and its metrics. The messages, the essential latencies and every
/// metric with a limit are always shown.
pub(super) fn fit_to_line(rows: &[&Row<'_>], width: usize) -> (Table, Vec<Metric>) {
    let results = || rows.iter().map(|row| row.hardened);
    let latencies = SuiteResult::common_latencies(results());
    let mut required = vec![Metric::MsgsPerOp];
    for result in results() {
        let suite = &result.suite;
        let metrics = suite.limits.keys().chain(&suite.shown_metrics);
        required.extend(metrics.map(|metric| result.column_of(metric, latencies)));
    }
    let has_latencies = !results().any(|result| shows_workload_metrics(&result.suite));
    let all_results = Vec::from_iter(rows.iter().flat_map(|row| row.results()));
    let layout = |shown_latencies: Vec<Metric>, density| {
        let shown_latencies = shown_latencies.into_iter().filter(|_| has_latencies);
        Layout {
            rows,
            latencies,
            shares_latency_columns: SuiteResult::share_latency_columns(&all_results),
            metrics: latencies.columns(required.iter().cloned().chain(shown_latencies)),
            density,
        }
    };
    let chosen = [
        layout(latencies.metrics(), Density::Roomy),
        layout(latencies.key_metrics(), Density::Roomy),
        layout(latencies.essential_metrics(), Density::Roomy),
        layout(latencies.essential_metrics(), Density::Compact),
    ]
    .into_iter()
    .find(|layout| layout.table().width() <= width)
    .unwrap_or_else(|| layout(latencies.essential_metrics(), Density::Tight));
    (chosen.table(), chosen.metrics)
}

/// Explains the marks for other faults and another harness in the tables of `rows`, if there are any.
pub(super) fn footnotes(rows: &[Row<'_>]) -> Option<String> {
    let other_harness = rows
        .iter()
        .filter(|row| row.job.bench != rows[0].job.bench)
        // With `--bench both`, the second row of a suite names its harness.
        .find(|row| {
            rows.iter()
                .filter(|other| other.job.suite.name == row.job.suite.name)
                .count()
                == 1
        })
        .map(|row| format!("{OTHER_HARNESS_MARK} Ran {}.", row.job.bench.phrase()));
    let other_faults = rows
        .iter()
        .any(has_other_faults)
        .then(|| format!("{OTHER_FAULTS_MARK} Not comparable: the two met different faults."));
    [other_faults, other_harness]
        .into_iter()
        .flatten()
        .reduce(|first, second| format!("{first}  {second}"))
}

fn has_other_faults(row: &Row<'_>) -> bool {
    row.simple.is_some() && !row.is_comparable() && !row.is_skipped()
}

/// What a table gives up to be narrower.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Density {
    Roomy,
    /// It lacks the gap between the solutions, and the results, which the notes and the conclusion repeat.
    Compact,
    /// It lacks the results too, has single spaces, and leaves the unit to the legend.
    Tight,
}

struct Layout<'a> {
    rows: &'a [&'a Row<'a>],
    latencies: Latencies,
    /// Whether the stable and the connected latency [share their columns](SuiteResult::share_latency_columns).
    shares_latency_columns: bool,
    metrics: Vec<Metric>,
    density: Density,
}

impl Layout<'_> {
    fn empty_table(&self) -> Table {
        let titles = |solution: &str| {
            let title = |column| {
                let metric = title_metric(column, self.shares_latency_columns);
                match self.latencies.latency_of(&metric) {
                    Some(latency) if self.density == Density::Tight => latency.name().to_owned(),
                    _ => self.latencies.title(&metric),
                }
            };
            let mut cells: Vec<String> = self.metrics.iter().map(title).collect();
            cells[0] = solution.to_owned();
            cells
        };
        let harness = self.rows[0].job.bench.phrase().to_owned();
        let titles = self.line(harness, titles("simple"), titles("hardened"), "");
        let headings: Vec<String> = self
            .metrics
            .iter()
            .map(|metric| self.heading(metric))
            .collect();
        let table = Table::new(self.line("test".to_owned(), headings.clone(), headings, "result"))
            .with_numeric_columns(1..titles.len() - 1)
            .with_titles(titles);
        if self.density == Density::Tight {
            table.tight()
        } else {
            table
        }
    }

    /// Returns a narrow heading, because each metric has two columns.
    fn heading(&self, metric: &Metric) -> String {
        match metric {
            Metric::Ok => "ok %".to_owned(),
            _ => self.latencies.heading(metric).replace('-', "-\n"),
        }
    }

    fn table(&self) -> Table {
        let mut table = self.empty_table();
        // With `--bench both`, each suite has two rows.
        for suite_rows in self
            .rows
            .chunk_by(|a, b| a.job.suite.name == b.job.suite.name)
        {
            let first = suite_rows[0];
            self.add_row(&mut table, first, self.label(first));
            for row in &suite_rows[1..] {
                self.add_row(&mut table, row, format!("    {}", row.job.bench.phrase()));
            }
            self.add_limits(&mut table, first.hardened);
            for row in suite_rows {
                match &row.hardened.skip_reason {
                    Some(reason) if row.is_skipped() => {
                        table.push_note(&format!("skipped: {reason}"))
                    }
                    _ => row
                        .results()
                        .for_each(|result| self.add_notes(&mut table, result)),
                }
            }
        }
        table
    }

    fn line(
        &self,
        label: String,
        simple: Vec<String>,
        hardened: Vec<String>,
        status: &str,
    ) -> Vec<String> {
        let is_roomy = self.density == Density::Roomy;
        let mut cells = vec![label];
        if self.rows.iter().any(|row| row.simple.is_some()) {
            cells.extend(simple);
            if self.density != Density::Compact {
                // An empty column sets the solutions apart.
                cells.push(String::new());
            }
        }
        cells.extend(hardened);
        cells.push(if is_roomy { status } else { "" }.to_owned());
        cells
    }

    /// Returns the number and the conditions of a challenge, or the name of a harder test.
    fn label(&self, row: &Row<'_>) -> String {
        let suite = &row.job.suite;
        let mut words = Vec::new();
        if row.is_part() {
            words.push(counted(row.job.spec.settings.nodes.len(), "node"));
            words.extend(describe_network(&row.job.spec));
        } else {
            words.push(suite.name.clone());
        }
        let mut label = match &suite.challenge {
            Some(number) => format!("{number:<3} {}", words.join(", ")),
            None => words.join(", "),
        };
        let is_connected = |result: &SuiteResult| result.latencies() == Latencies::Connected;
        if self.shares_latency_columns && row.results().any(is_connected) {
            label.push(CONNECTED_MARK);
        }
        if row.job.bench != self.rows[0].job.bench {
            label.push(OTHER_HARNESS_MARK);
        }
        label
    }

    fn add_row(&self, table: &mut Table, row: &Row<'_>, mut label: String) {
        if has_other_faults(row) {
            label.push(OTHER_FAULTS_MARK);
        }
        let cells = |result: Option<&SuiteResult>| {
            self.metrics
                .iter()
                .map(|metric| match result {
                    None => String::new(),
                    Some(result) => value_cell(result, &result.shown(metric)),
                })
                .collect()
        };
        let status = row
            .results()
            .map(SuiteStatus::of)
            .fold(SuiteStatus::Solved, Ord::max);
        table.push(self.line(
            label,
            cells(row.simple),
            cells(Some(row.hardened)),
            status.label(),
        ));
    }

    fn add_notes(&self, table: &mut Table, result: &SuiteResult) {
        if !result.is_passing() {
            let solution = solution_name(result);
            table.push([format!(
                "  The {solution} solution, {}:",
                result.bench.phrase()
            )]);
            match self.earlier_abort(result) {
                Some(earlier) => table.push_note(&format!(
                    "Aborted with the same error as {}.",
                    earlier.suite.label()
                )),
                None => add_notes(table, result),
            }
        }
    }

    /// Returns the first result that aborted with the same error, unless that is `result` itself.
    fn earlier_abort(&self, result: &SuiteResult) -> Option<&SuiteResult> {
        let cause = abort_cause(result)?;
        self.rows
            .iter()
            .flat_map(|row| row.results())
            .find(|other| abort_cause(other).as_ref() == Some(&cause))
            .filter(|other| !std::ptr::eq(*other, result))
    }

    fn add_limits(&self, table: &mut Table, result: &SuiteResult) {
        if result.suite.limits.is_empty() {
            return;
        }
        let cells: Vec<String> = self
            .metrics
            .iter()
            .map(|metric| match result.suite.limit(&result.shown(metric)) {
                Some(Bound::AtLeast(fraction)) => Bound::AtLeast(100.0 * fraction).to_string(),
                Some(limit) => limit.to_string(),
                None => String::new(),
            })
            .collect();
        let label = "    Fly.io's limit".to_owned();
        table.push(self.line(label, cells.clone(), cells, ""));
    }
}

/// Formats the worst value of a metric. A `✗` marks a value that misses a limit or an enforced goal.
fn value_cell(result: &SuiteResult, metric: &Metric) -> String {
    let value = result.worst(metric);
    let text = match value {
        Some(fraction) if *metric == Metric::Ok => format_percent(fraction),
        _ => result.format(metric, value),
    };
    match value.zip(result.suite.target(metric)) {
        Some((value, target)) if !target.allows(value) => format!("✗ {text}"),
        _ => text,
    }
}

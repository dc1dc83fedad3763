//! The table that has the results of one program's two solutions side by side.

use eddy_harness::text::counted;

use super::{Row, SuiteStatus, format_percent, shows_workload_metrics, solution_name};
use crate::results::{Metric, SuiteResult, format_bound, format_metric_or_dash};
use crate::table::Table;
use crate::views::describe_network;
use crate::views::suites::{abort_cause, add_notes};

/// Returns the table with as many metrics as fit into `width` columns, and those metrics.
pub(super) fn fit_to_line(rows: &[&Row<'_>], width: usize) -> (Table, Vec<Metric>) {
    let suites = || rows.iter().map(|row| &row.hardened.suite);
    let mut metrics = vec![Metric::MsgsPerOp];
    let mut wanted: Vec<&Metric> = suites()
        .flat_map(|suite| suite.limits.keys().chain(&suite.shown_metrics))
        .collect();
    if !suites().any(shows_workload_metrics) {
        wanted.extend([&Metric::Median, &Metric::Max]);
    }
    for metric in wanted {
        if !metrics.contains(metric) {
            metrics.push(metric.clone());
        }
    }
    loop {
        let mut layout = Layout::new(rows, &metrics);
        layout.is_compact = layout.table().width() > width;
        let table = layout.table();
        if table.width() <= width || metrics.len() == 1 {
            return (table, metrics);
        }
        metrics.pop();
    }
}

struct Layout<'a> {
    rows: &'a [&'a Row<'a>],
    metrics: &'a [Metric],
    has_one_file_columns: bool,
    /// Whether to leave out the gap and the results, which the notes and the conclusion repeat.
    is_compact: bool,
}

impl<'a> Layout<'a> {
    fn new(rows: &'a [&'a Row<'a>], metrics: &'a [Metric]) -> Layout<'a> {
        Layout {
            rows,
            metrics,
            has_one_file_columns: rows.iter().any(|row| row.one_file.is_some()),
            is_compact: false,
        }
    }

    fn table(&self) -> Table {
        let titles = |solution: &str| {
            let mut cells = vec![String::new(); self.metrics.len()];
            cells[0] = solution.to_owned();
            cells
        };
        let header = self.line(
            self.rows[0].job.bench.phrase().to_owned(),
            titles("one file"),
            titles("hardened"),
            "",
        );
        let metric_columns = 1..header.len() - 1;
        let mut table = Table::new(header).with_numeric_columns(metric_columns);
        let headings: Vec<String> = self.metrics.iter().map(heading).collect();
        table.push(self.line("test".to_owned(), headings.clone(), headings, "result"));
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
        one_file: Vec<String>,
        hardened: Vec<String>,
        status: &str,
    ) -> Vec<String> {
        let mut cells = vec![label];
        if self.has_one_file_columns {
            cells.extend(one_file);
            if !self.is_compact {
                // An empty column sets the solutions apart.
                cells.push(String::new());
            }
        }
        cells.extend(hardened);
        cells.push(if self.is_compact { "" } else { status }.to_owned());
        cells
    }

    /// Returns the number and the conditions of a part, or the name of a harder suite.
    fn label(&self, row: &Row<'_>) -> String {
        let suite = &row.job.suite;
        let mut words = Vec::new();
        if row.is_part() {
            words.push(counted(row.job.spec.settings.nodes.len(), "node"));
            words.extend(describe_network(&row.job.spec));
        } else {
            words.push(suite.name.clone());
        }
        if row.job.bench != self.rows[0].job.bench {
            words.push(row.job.bench.phrase().to_owned());
        }
        match &suite.challenge {
            Some(number) => format!("{number:<3} {}", words.join(", ")),
            None => words.join(", "),
        }
    }

    fn add_row(&self, table: &mut Table, row: &Row<'_>, label: String) {
        let cells = |result: Option<&SuiteResult>| {
            self.metrics
                .iter()
                .map(|metric| match result {
                    None => String::new(),
                    Some(result) => value_cell(result, &row.shown(metric)),
                })
                .collect()
        };
        let status = row
            .results()
            .map(SuiteStatus::of)
            .fold(SuiteStatus::Solved, Ord::max);
        table.push(self.line(
            label,
            cells(row.one_file),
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
        let misses = result.missed_goals();
        if !misses.is_empty() && !result.suite.goal_policy.is_enforced() {
            table.push_note(&format!(
                "hardened: {} (goals count only in simulation)",
                misses.join("; ")
            ));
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
        let limits = &result.suite.limits;
        if limits.is_empty() {
            return;
        }
        let cells: Vec<String> = self
            .metrics
            .iter()
            .map(|metric| match limits.get(metric) {
                Some(&limit) if *metric == Metric::Ok => format_bound(metric, 100.0 * limit),
                Some(&limit) => format_bound(metric, limit),
                None => String::new(),
            })
            .collect();
        let label = "    Fly.io's limit".to_owned();
        table.push(self.line(label, cells.clone(), cells, ""));
    }
}

/// Returns a narrow heading, because each metric has two columns. The legend has the unit.
fn heading(metric: &Metric) -> String {
    match metric {
        Metric::Ok => "ok %".to_owned(),
        Metric::Workload(name) => name.replace('-', "-\n"),
        _ => metric.name().trim_end_matches(" ms").to_owned(),
    }
}

/// Formats the worst value of a metric. A `✗` marks a value that misses a limit or an enforced goal.
fn value_cell(result: &SuiteResult, metric: &Metric) -> String {
    let value = result.worst(metric);
    let text = match value {
        Some(fraction) if *metric == Metric::Ok => format_percent(fraction),
        _ => format_metric_or_dash(metric, value),
    };
    match value.zip(result.suite.target(metric)) {
        Some((value, target)) if !metric.is_within(value, target) => format!("✗ {text}"),
        _ => text,
    }
}

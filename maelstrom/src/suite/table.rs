//! The table of `eddy suite`: for each suite a line of metrics, and below it Fly.io's limits and our goals.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::text::{LINE_WIDTH, bound, number, wrapped};
use super::{Figure, Row, Suite, Trial};
use crate::check::Verdict;

/// The metrics that are shown without a target, the most important first, as far as there is room.
const USUAL: [Figure; 5] = [
    Figure::MsgsPerOp,
    Figure::Median,
    Figure::Max,
    Figure::Ok,
    Figure::P99,
];

/// The space between two columns.
const GAP: &str = "  ";

/// The longest label of a line below a suite, which is the least width of the first column.
const LONGEST_LABEL: &str = "  our goal (not applied)";

/// The greatest width of the first column. A longer name gets a line of its own.
const NAME_WIDTH_MAX: usize = 30;

/// The width of a metric's value, which is enough for 0.99999 and for 115 days in milliseconds.
const VALUE_WIDTH: usize = 7;

/// The lines of a failed run's explanation that are shown: the cause and the anomaly. Its directory has the rest.
const EXPLANATION_LINES: usize = 2;

/// The indentation of notes below a suite.
const NOTE_INDENT: &str = "    ";

/// A table whose columns are known before the first run, so that each row can be printed as soon as its runs are over.
pub struct Table {
    suites: Vec<Suite>,
    name_width: usize,
    verdict_width: usize,
    has_bench_column: bool,
    /// The metric columns of the last header.
    columns: Vec<Column>,
}

#[derive(PartialEq)]
struct Column {
    figure: Figure,
    width: usize,
}

impl Table {
    /// Creates the table of suites that are about to run, each `repeat` times. The harness gets a column if the suites
    /// run on more than one.
    pub fn new(suites: &[Suite], repeat: u64, has_bench_column: bool) -> Table {
        let names = suites.iter().map(|suite| width(&suite.name));
        let name_width = names.max().unwrap_or(0);
        let verdict_width = match repeat {
            1 => width("INVALID"),
            _ => width(&format!("{repeat}/{repeat} valid")),
        };
        Table {
            suites: suites.to_vec(),
            name_width: name_width.clamp(width(LONGEST_LABEL), NAME_WIDTH_MAX),
            verdict_width,
            has_bench_column,
            columns: Vec::new(),
        }
    }

    /// Returns the lines of a suite whose runs are over, after a header if it needs other columns than the last suite.
    pub fn add(&mut self, row: &Row) -> String {
        let mut lines = Vec::new();
        let columns = self.columns_for(&row.suite);
        if columns != self.columns {
            if !self.columns.is_empty() {
                lines.push(String::new());
            }
            self.columns = columns;
            let names = |figure: &Figure| Some(figure.name().to_owned());
            lines.push(self.line(["suite", "bench", "verdict"], names, "result"));
        }
        lines.extend(self.result_lines(row));
        lines.extend(self.target_line(row, "  Fly.io's limit", &row.suite.limits, true));
        let are_applied = !row.suite.are_goals_waived;
        let label = if are_applied {
            "  our goal"
        } else {
            LONGEST_LABEL
        };
        lines.extend(self.target_line(row, label, &row.suite.goals, are_applied));
        lines.extend(self.notes(row));
        lines.join("\n")
    }

    /// Chooses the columns for a suite and the others of the same program: first the metrics that most of them have
    /// targets for, then the usual ones, as long as the line has room.
    fn columns_for(&self, suite: &Suite) -> Vec<Column> {
        let group = || self.suites.iter().filter(|other| other.bin == suite.bin);
        let targets = |figure: &Figure| -> Vec<f64> {
            group()
                .flat_map(|suite| [suite.limits.get(figure), suite.goals.get(figure)])
                .flatten()
                .copied()
                .collect()
        };
        let asked: BTreeSet<&Figure> = group().flat_map(Suite::figures_asked).collect();
        let mut candidates = USUAL.to_vec();
        candidates.extend(asked.into_iter().filter(|f| !USUAL.contains(f)).cloned());
        candidates.sort_by_key(|figure| Reverse(targets(figure).len()));

        let fixed = width(&self.start(["", "", ""])) + width("NOT MET");
        let mut room = LINE_WIDTH.saturating_sub(fixed);
        let mut columns = Vec::new();
        for figure in candidates {
            let width = targets(&figure)
                .into_iter()
                .map(|target| width(&format!("{} ✓", bound(&figure, target))))
                .fold(VALUE_WIDTH.max(width(figure.name())), usize::max);
            if let Some(left) = room.checked_sub(width + GAP.len()) {
                room = left;
                columns.push(Column { figure, width });
            }
        }
        columns.sort_by(|a, b| a.figure.cmp(&b.figure));
        columns
    }

    /// Returns the line with the median of each metric, and one with the worst values if they differ.
    fn result_lines(&self, row: &Row) -> Vec<String> {
        let mut lines = Vec::new();
        let mut name = row.suite.name.as_str();
        if width(name) > self.name_width {
            lines.push(std::mem::take(&mut name).to_owned());
        }
        let outcome = match &row.skipped {
            Some(_) => "skipped",
            None if row.is_met() => "met",
            None => "NOT MET",
        };
        let median = |figure: &Figure| Some(shown(figure, row.median(figure)));
        lines.push(self.line([name, row.bench.name(), &verdict(row)], median, outcome));
        let worst = |figure: &Figure| Some(shown(figure, row.worst(figure)));
        let differs = |column: &Column| worst(&column.figure) != median(&column.figure);
        if self.columns.iter().any(differs) {
            lines.push(self.line(["  worst run", "", ""], worst, ""));
        }
        lines
    }

    /// Returns the line with some targets, followed by notes for those that have no column. Targets that are applied
    /// are marked as met or missed.
    fn target_line(
        &self,
        row: &Row,
        label: &str,
        targets: &BTreeMap<Figure, f64>,
        are_applied: bool,
    ) -> Vec<String> {
        if row.skipped.is_some() {
            return Vec::new();
        }
        let cell = |figure: &Figure| {
            let target = *targets.get(figure)?;
            let mark = match row.worst(figure).filter(|_| are_applied) {
                Some(value) if figure.is_within(value, target) => " ✓",
                Some(_) => " ✗",
                None => "",
            };
            Some(bound(figure, target) + mark)
        };
        let (in_columns, left_over): (Vec<&Figure>, Vec<&Figure>) = targets
            .keys()
            .partition(|&figure| self.columns.iter().any(|column| column.figure == *figure));
        let notes = left_over.into_iter().map(|figure| {
            let value = shown(figure, row.worst(figure));
            let target = cell(figure).unwrap_or_default();
            format!("{label}: {} {value} {target}", figure.name())
        });
        let line = (!in_columns.is_empty()).then(|| self.line([label, "", ""], cell, ""));
        line.into_iter().chain(notes).collect()
    }

    /// Returns why a suite is not met, and what else a reader of its metrics should know.
    fn notes(&self, row: &Row) -> Vec<String> {
        let mut notes: Vec<String> = row.skipped.iter().cloned().collect();
        notes.extend(row.misses());
        if let (Some(reached), Some(settings)) = (row.low_rate(), &row.settings) {
            let rate = settings.rate;
            notes.push(format!("reached only {reached:.0} of {rate} ops/s"));
        }
        let mut kinds = BTreeSet::new();
        let warnings = row.runs.iter().flat_map(|run| &run.warnings);
        notes.extend(
            warnings
                .filter(|warning| kinds.insert(warning.kind))
                .map(|warning| format!("warning: {warning}")),
        );
        let failed = row.runs.iter().find(|run| !run.is_valid());
        if let Some(run) = failed {
            notes.extend(run.result.clone().err());
            let explanation = run.explanation.iter().flat_map(|text| text.lines());
            notes.extend(explanation.take(EXPLANATION_LINES).map(str::to_owned));
        }
        let mut lines: Vec<String> = notes.iter().map(|n| wrapped(n, NOTE_INDENT)).collect();
        let directory = failed.and_then(|run| run.metrics()?.directory.as_ref());
        lines.extend(directory.map(|path| format!("{NOTE_INDENT}see {}", path.display())));
        lines
    }

    /// Returns the columns before the metrics.
    fn start(&self, [name, bench, verdict]: [&str; 3]) -> String {
        let mut text = padded(name, self.name_width);
        if self.has_bench_column {
            text += &padded(bench, width("maelstrom"));
        }
        text + &padded(verdict, self.verdict_width)
    }

    fn line(
        &self,
        start: [&str; 3],
        cell: impl Fn(&Figure) -> Option<String>,
        last: &str,
    ) -> String {
        let mut line = self.start(start);
        for Column { figure, width } in &self.columns {
            line += &padded(&cell(figure).unwrap_or_default(), *width);
        }
        (line + last).trim_end().to_owned()
    }
}

fn verdict(row: &Row) -> String {
    let name = |run: &Trial| match run.metrics().map(|metrics| metrics.verdict) {
        Some(Verdict::Valid) => "valid",
        Some(Verdict::Invalid) => "INVALID",
        Some(Verdict::Unknown) => "UNKNOWN",
        None => "ABORTED",
    };
    match &row.runs[..] {
        [] => "–".to_owned(),
        [run] => name(run).to_owned(),
        runs => {
            let valid = runs.iter().filter(|run| run.is_valid()).count();
            format!("{valid}/{} valid", runs.len())
        }
    }
}

fn shown(figure: &Figure, value: Option<f64>) -> String {
    value.map_or("–".to_owned(), |value| number(figure, value))
}

fn padded(text: &str, width: usize) -> String {
    format!("{text:<width$}{GAP}")
}

fn width(text: &str) -> usize {
    text.chars().count()
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn limits_and_goals_have_lines_of_their_own() {
        let mut waived = Row::example_3d(&[24.0]);
        waived.suite.are_goals_waived = true;
        let mut table = Table::new(&Suite::named("3d").unwrap(), 3, false);
        let rows = [Row::example_3d(&[1.04, 1.06, 53.2]), waived];
        expect![[r#"
            suite                     verdict    ok-fraction  msgs/op  median ms  99th ms  max ms   result
            broadcast-3d              3/3 valid  1            1.06     254        –        488      NOT MET
              worst run                          1            53.20    254        –        488
              Fly.io's limit                                  ≤ 30 ✗   ≤ 400 ✓             ≤ 600 ✓
              our goal                           ≥ 1 ✓        ≤ 1.1 ✗
                msgs/op is 53.20, above Fly.io's limit of 30
                msgs/op is 53.20, above our goal of 1.1
            broadcast-3d              valid      1            24.00    254        –        488      met
              Fly.io's limit                                  ≤ 30 ✓   ≤ 400 ✓             ≤ 600 ✓
              our goal (not applied)             ≥ 1          ≤ 1.1"#]].assert_eq(&rows.map(|row| table.add(&row)).join("\n"));
    }

    #[test]
    fn every_built_in_suite_fits_the_line_and_shows_every_target() {
        let suites = Suite::named("all").unwrap();
        for (repeat, has_bench_column) in [(1, false), (100, true)] {
            let mut table = Table::new(&suites, repeat, has_bench_column);
            for suite in &suites {
                let mut row = Row::example(&suite.name, &[&[]]);
                let figures = USUAL.iter().chain(suite.figures_asked());
                let metrics = row.runs[0].result.as_mut().unwrap();
                metrics.figures = figures.map(|f| (f.clone(), 123_456.789)).collect();
                metrics.figures.insert(Figure::Ok, 0.123_456_789);
                let text = table.add(&row);
                assert!(text.lines().all(|line| width(line) <= LINE_WIDTH), "{text}");
                for (figure, target) in suite.limits.iter().chain(&suite.goals) {
                    assert!(
                        text.contains(&format!("{} ✗", bound(figure, *target))),
                        "{text}"
                    );
                }
            }
        }
    }
}

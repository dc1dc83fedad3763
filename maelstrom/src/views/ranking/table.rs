//! Formats rankings as tables, for the console and in Markdown.

use super::{Entry, KEY, NAME_CHARS_MAX, Ranking, Row, with_legends};
use crate::results::{Assessment, Latencies, Metric, Spread, SuiteResult};
use crate::suite::Suite;
use crate::table::{Table, escape_markdown, line_width, wrap_text};

/// A narrow table cuts the user's names down to no less than this, because those of our steps are as long.
const NAME_CHARS_MIN: usize = 15;

/// How much a table for the console says.
#[derive(Clone, Copy)]
struct Layout {
    has_ranges: bool,
    name_chars: usize,
}

/// Returns each table with its title, its notes and its legend.
pub(crate) fn to_text(rankings: &[Ranking]) -> String {
    let lines = |lines: Vec<String>| {
        Vec::from_iter(lines.iter().map(|line| wrap_text(line, ""))).join("\n")
    };
    let mut paragraphs = Vec::new();
    for (ranking, legend) in with_legends(rankings) {
        let layout = ranking.layout();
        let mut notes = ranking.footnotes();
        for standing in ranking.standings() {
            notes.push(standing.sentence);
            notes.extend(standing.lesson.map(|path| format!("  lesson: {path}")));
        }
        paragraphs.extend([
            lines(vec![
                ranking.title(),
                ranking.methodology(layout.has_ranges),
            ]),
            ranking
                .console_table(layout)
                .to_text()
                .trim_end()
                .to_owned(),
            lines(notes),
            lines(legend),
        ]);
    }
    paragraphs.retain(|paragraph| !paragraph.is_empty());
    paragraphs.join("\n\n")
}

/// Returns the tables for a README, with links to the published results. A README that is about the user's programs
/// has no room for every step of our lessons.
pub(crate) fn to_markdown(rankings: &[Ranking]) -> String {
    let mut entries = rankings.iter().flat_map(|ranking| &ranking.entries);
    let rankings = if entries.any(Entry::is_yours) {
        &Vec::from_iter(rankings.iter().map(Ranking::without_steps))
    } else {
        rankings
    };
    let list = |items: Vec<String>| {
        Vec::from_iter(items.iter().map(|item| format!("- {item}"))).join("\n")
    };
    let escaped =
        |lines: Vec<String>| Vec::from_iter(lines.iter().map(|line| escape_markdown(line)));
    let mut blocks = Vec::new();
    for (ranking, legend) in with_legends(rankings) {
        let mut notes = escaped(ranking.footnotes());
        for standing in ranking.standings() {
            let link = standing
                .lesson
                .map(|path| match super::page::public_url(path) {
                    Some(url) => format!(" [Its lesson]({url}) shows how."),
                    None => format!(" `{path}` in Glomers shows how."),
                });
            notes.push(escape_markdown(&standing.sentence) + &link.unwrap_or_default());
        }
        let sources = Vec::from_iter(
            ranking
                .published
                .iter()
                .map(|(name, result)| format!("[{name}]({}) ({})", result.url(), result.design)),
        );
        if !sources.is_empty() {
            notes.push(format!("Sources: {}.", sources.join("; ")));
        }
        blocks.extend([
            format!("### {}", ranking.title()),
            ranking.methodology(false).replace('\n', " "),
            ranking.document_table().to_markdown().trim_end().to_owned(),
            list([notes, escaped(legend)].concat()),
        ]);
    }
    blocks.push(KEY.to_owned());
    blocks.retain(|block| !block.is_empty());
    blocks.join("\n\n")
}

impl Ranking {
    fn console_table(&self, layout: Layout) -> Table {
        let latencies = self.latencies();
        let name = |row: Row<'_>| match row {
            Row::Measured(entry) => {
                let marker = if entry.is_yours() { '→' } else { ' ' };
                format!("{marker} {}", self.short_name(entry, layout.name_chars))
            }
            Row::Published(name, _) => format!("* {name}"),
        };
        let titles = self
            .metrics()
            .into_iter()
            .map(|metric| latencies.title(&metric));
        self.table(
            "  ",
            name,
            |metric| latencies.heading(metric),
            layout.has_ranges,
        )
        .with_titles([String::new()].into_iter().chain(titles))
    }

    /// Returns the table for a reader who did not run the command, in which each heading and name stands alone.
    pub(super) fn document_table(&self) -> Table {
        let latencies = self.latencies();
        let name = |row: Row<'_>| match row {
            Row::Measured(entry) if entry.is_yours() => format!("→ {}", entry.name),
            Row::Measured(entry) => format!("Glomers: {}", entry.name),
            Row::Published(name, _) => format!("{name} *"),
        };
        let your_rows = self
            .rows()
            .iter()
            .enumerate()
            .filter(|(_, row)| matches!(row, Row::Measured(entry) if entry.is_yours()))
            .map(|(index, _)| index)
            .collect();
        self.table("", name, |metric| latencies.label(metric), false)
            .with_bold_rows(your_rows)
            .with_numeric_columns(1..1 + self.metrics().len())
    }

    /// `indent` precedes the cells of the first column that `name` does not supply.
    fn table(
        &self,
        indent: &str,
        name: impl Fn(Row<'_>) -> String,
        heading: impl Fn(&Metric) -> String,
        has_ranges: bool,
    ) -> Table {
        let metrics = self.metrics();
        let mut header = vec![format!("{indent}program")];
        header.extend(metrics.iter().map(heading));
        // Challenges with the same test and the same limits, such as 5b and 5c, share a column.
        let challenges = Vec::from_iter(self.suites.chunk_by(|a, b| a.limits == b.limits));
        header.extend(challenges.iter().map(|suites| {
            let names = suites
                .iter()
                .map(|suite| suite.challenge.as_deref().unwrap_or("result"));
            Vec::from_iter(names).join("/")
        }));
        let column_count = header.len();
        let mut table = Table::new(header);
        let mut push = |name: String, mut cells: Vec<String>| {
            cells.insert(0, name);
            cells.resize(column_count, String::new());
            table.push(cells);
        };
        for row in self.rows() {
            let cells = match row {
                Row::Measured(entry) => {
                    let cell = |metric| entry.format_cell(metric, has_ranges);
                    let mark = |suite| assessment_mark(&entry.result, suite).to_owned();
                    let marks = challenges.iter().map(|suites| mark(&suites[0]));
                    metrics.iter().map(cell).chain(marks).collect()
                }
                Row::Published(_, result) => metrics
                    .iter()
                    .map(|metric| result.values.get(metric))
                    .map(|figure| figure.map_or_default(ToString::to_string))
                    .collect(),
            };
            push(name(row), cells);
        }
        for suite in self.suites_with_limits() {
            let name = format!("{indent}Fly.io's limit, {}", suite.short_name());
            push(name, limit_cells(suite, &metrics));
        }
        table
    }

    /// Returns the fullest layout that fits on a line. Four latencies are easier to read without their ranges.
    fn layout(&self) -> Layout {
        let full = Layout {
            has_ranges: self.latencies() == Latencies::Reply,
            name_chars: NAME_CHARS_MAX,
        };
        let narrow = |name_chars| Layout {
            has_ranges: false,
            name_chars,
        };
        [full]
            .into_iter()
            .chain((NAME_CHARS_MIN..=NAME_CHARS_MAX).rev().map(narrow))
            .find(|&layout| self.console_table(layout).width() <= line_width())
            .unwrap_or(narrow(NAME_CHARS_MIN))
    }
}

impl Entry {
    fn format_cell(&self, metric: &Metric, has_range: bool) -> String {
        let median = self.result.format(metric, self.median(metric));
        // The table has room only for the ranges of the main metrics.
        let range = Spread::from_runs(&self.result.runs, metric)
            .filter(|_| has_range && Metric::MAIN.contains(metric))
            .map(|spread| {
                [spread.min, spread.max].map(|value| self.result.format(metric, Some(value)))
            });
        match range {
            Some([low, high]) if low != high => format!("{median} ({low}–{high})"),
            _ => median,
        }
    }
}

/// Returns the table cell that says whether the runs of `result` solve `suite`.
pub(in crate::views) fn assessment_mark(result: &SuiteResult, suite: &Suite) -> &'static str {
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
pub(in crate::views) fn limit_cells(suite: &Suite, metrics: &[Metric]) -> Vec<String> {
    let cell = |metric| Some(suite.limit(metric)?.to_string());
    metrics
        .iter()
        .map(|metric| cell(metric).unwrap_or_default())
        .collect()
}

//! Shows the latest stored run of each build below a comparison: its verdict, options, metrics and latencies.

mod rows;
mod run;
#[cfg(test)]
mod tests;

use anyhow::Result;
use eddy_harness::tools::text::shortened;
use maud::{Html, html};
use serde_json::Value as Json;

use self::rows::{MISSING, Row, is_known};
use self::run::DetailedRun;
use super::BuildComparison;
use crate::report::page;
use crate::stored::describe_slowest_value;
use crate::table::{Table, align_columns, wrap_text};

/// The combined width of the values on one line of text, in characters. On the page, each cell may have this width.
const MAX_VALUE_CHARS: usize = 72;

/// A cell is never truncated to fewer characters than this, no matter how many runs share the line.
const MIN_CELL_CHARS: usize = 22;

const QUEUEING_NOTE: &str = "Requests wait behind earlier messages to the same node, as in Maelstrom. So messages \
    between nodes, which have a latency, delay operations, even reads.";

const UNKNOWN_NOTE: &str = "Unknown for saved results, which do not record them.";

const NO_DETAILS_NOTE: &str =
    "There are no details, because a build's stored runs have been deleted.";

const STYLE: &str = include_str!("../../assets/compare.css");

/// A comparison, and the stored runs that illustrate it.
pub(crate) struct Details<'a> {
    comparison: &'a BuildComparison,
    runs: Vec<DetailedRun>,
    overview: Vec<Row>,
    sections: [Section; 3],
}

/// One table of the details.
struct Section {
    heading: &'static str,
    /// The name in JSON.
    key: &'static str,
    rows: Vec<Row>,
    note: Option<&'static str>,
}

impl<'a> Details<'a> {
    /// Reads the runs that illustrate `comparison`.
    ///
    /// # Errors
    ///
    /// Returns an error that names a file that cannot be read.
    pub(crate) fn read(comparison: &'a BuildComparison) -> Result<Details<'a>> {
        let runs: Vec<DetailedRun> = comparison
            .example_runs()
            .iter()
            .map(|path| DetailedRun::read(path))
            .collect::<Result<_>>()?;
        let lacks_record = runs.iter().any(|run| run.record().is_none());
        let options_note = lacks_record.then_some(UNKNOWN_NOTE);
        let latencies = rows::latencies(&runs);
        let latencies_note = if latencies.is_empty() {
            options_note
        } else {
            let mut records = runs.iter().filter_map(DetailedRun::record);
            records
                .any(|record| record.latency_ms > 0.0)
                .then_some(QUEUEING_NOTE)
        };
        let sections = [
            Section::new("options that differ", rows::options(&runs), options_note),
            Section {
                key: "figures",
                ..Section::new("metrics", rows::metrics(&runs), None)
            },
            Section::new("latencies of ok operations (ms)", latencies, latencies_note),
        ];
        Ok(Details {
            comparison,
            overview: rows::overview(&runs),
            sections,
            runs,
        })
    }

    /// Returns a paragraph about the slowest value of each run that has one.
    pub(crate) fn slowest_values(&self) -> impl Iterator<Item = String> {
        self.runs.iter().filter_map(|run| {
            let owner = format!(" of {}", run.path.display());
            describe_slowest_value(run.stored.result.as_ref()?, &owner)
        })
    }

    /// Returns a paragraph for each run, followed by tables with a column for each run.
    pub(crate) fn to_text(&self) -> String {
        if self.runs.is_empty() {
            return NO_DETAILS_NOTE.to_owned();
        }
        let mut lines = Vec::new();
        for index in 0..self.runs.len() {
            let mut label = column_label(index);
            for row in self
                .overview
                .iter()
                .filter(|row| is_known(&row.values[index]))
            {
                let value = fit_cells(&row.values, MAX_VALUE_CHARS).remove(index);
                lines.push(vec![std::mem::take(&mut label), row.label.clone(), value]);
            }
        }
        let max_chars = (MAX_VALUE_CHARS / self.runs.len()).max(MIN_CELL_CHARS);
        let mut text = align_columns(&lines);
        for section in &self.sections {
            text.push('\n');
            if section.rows.is_empty() {
                text += &format!("{}\n", section.heading);
            } else {
                text += &section.table(section.heading, max_chars).to_text();
            }
            text.extend(section.notes().map(|note| wrap_text(note, "  ") + "\n"));
        }
        text
    }

    /// Returns the whole output of `eddy compare --json`.
    pub(crate) fn to_json(&self) -> Json {
        let mut json = self.comparison.to_json();
        json["runs"] = self.overview.iter().map(Row::to_json).collect();
        for section in &self.sections {
            json[section.key] = section.rows.iter().map(Row::to_json).collect();
        }
        let unknown_sections = self.sections.iter().filter(|section| section.is_unknown());
        json["unknown"] = unknown_sections.map(|section| section.key).collect();
        json
    }

    /// Returns the comparison and its details as a page to be saved in a file. It has no links, so it can be shared.
    pub(crate) fn to_page(&self) -> String {
        self.render_page(&[], &html! {})
    }

    /// Returns the page for `eddy serve`, where the runs' pages are at `urls`.
    pub(in crate::report) fn to_served_page(&self, urls: &[String]) -> String {
        self.render_page(urls, &page::nav_with_home_link())
    }

    fn render_page(&self, urls: &[String], nav: &Html) -> String {
        let count = self.runs.len();
        let title = match count {
            1 => "The latest run".to_owned(),
            2 => "Two runs compared".to_owned(),
            _ => format!("{count} runs compared"),
        };
        let content = html! {
            (self.comparison.to_html())
            @if self.runs.is_empty() {
                p.quiet { (NO_DETAILS_NOTE) }
            } @else {
                h2 { (title) }
                div.runs { @for index in 0..count { (self.render_card(index, urls.get(index))) } }
                @for section in &self.sections {
                    h2 { (section.heading) }
                    @if !section.rows.is_empty() {
                        (section.table("", MAX_VALUE_CHARS).with_numeric_columns(1..count + 1).to_html())
                    }
                    @for note in section.notes() { p.quiet { (note) } }
                }
            }
        };
        page::render("Comparison · Eddy", STYLE, nav, &content)
    }

    /// Renders a card with a run's description and outcome.
    fn render_card(&self, index: usize, url: Option<&String>) -> Html {
        let value = |name: &str| {
            let row = self.overview.iter().find(|row| row.name == name);
            row.map_or(MISSING, |row| row.values[index].as_str())
        };
        let other_rows = self.overview.iter().filter(|row| {
            !["run", "workload", "started", "verdict", "why"].contains(&row.name.as_str())
        });
        html! {
            article {
                h2 {
                    b { (column_label(index)) } " "
                    a href=[url] { (value("workload")) " " (value("started")) } " "
                    (page::badge(&value("verdict").to_lowercase()))
                }
                dl { @for row in other_rows { dt { (row.label) } dd { (row.values[index]) } } }
                @if is_known(value("why")) { pre.why { (value("why")) } }
            }
        }
    }
}

impl Section {
    fn new(heading: &'static str, rows: Vec<Row>, note: Option<&'static str>) -> Section {
        Section {
            heading,
            key: heading,
            rows,
            note,
        }
    }

    /// Returns whether the section is empty only because a run lacks the data.
    fn is_unknown(&self) -> bool {
        self.rows.is_empty() && self.note == Some(UNKNOWN_NOTE)
    }

    /// Returns the rows, of which there is at least one, with at most `max_chars` characters in a value.
    fn table(&self, corner: &str, max_chars: usize) -> Table {
        let labels = (0..self.rows[0].values.len()).map(column_label);
        let mut table = Table::new([corner.to_owned()].into_iter().chain(labels));
        for row in &self.rows {
            table.push([vec![row.label.clone()], fit_cells(&row.cells(), max_chars)].concat());
        }
        table
    }

    fn notes(&self) -> impl Iterator<Item = &'static str> {
        let has_nothing = self.rows.is_empty() && !self.is_unknown();
        has_nothing.then_some("none").into_iter().chain(self.note)
    }
}

/// Returns a run's column label: A to Z for the first 26 runs, and a number after that.
fn column_label(index: usize) -> String {
    let letter = ('A'..='Z').nth(index);
    letter.map_or_else(|| (index + 1).to_string(), String::from)
}

/// Shortens the cells of a row to `max_chars` characters each. If a cell is too long, the directory that all cells
/// start with is dropped first, so that their differences remain visible.
fn fit_cells(cells: &[String], max_chars: usize) -> Vec<String> {
    let is_too_long = cells.iter().any(|cell| cell.chars().count() > max_chars);
    let shared_directory = cells[0]
        .rmatch_indices('/')
        .map(|(index, _)| &cells[0][..=index])
        .find(|directory| cells.iter().all(|cell| cell.starts_with(directory)))
        .filter(|directory| is_too_long && directory.starts_with('/') && directory.len() > 1);
    let fit_cell = |cell: &String| match shared_directory {
        Some(directory) => truncate_cell(&format!("…/{}", &cell[directory.len()..]), max_chars),
        None => truncate_cell(cell, max_chars),
    };
    cells.iter().map(fit_cell).collect()
}

/// Returns the first line of a cell, truncated to `max_chars` characters. A line without spaces is assumed to be a
/// path, and is truncated at the front, because the end of a path is more specific.
fn truncate_cell(text: &str, max_chars: usize) -> String {
    let line = text.lines().next().unwrap_or_default();
    let length = line.chars().count();
    if length <= max_chars {
        return line.to_owned();
    }
    if line.contains(' ') {
        shortened(line, max_chars)
    } else {
        let end: String = line.chars().skip(length + 1 - max_chars).collect();
        format!("…{end}")
    }
}

//! Formats rankings for a README. That is about the user's programs, so if there are any, the challenges without one are
//! left out, and the rows that they were not compared with are folded away.

use std::collections::BTreeSet;

use eddy_harness::tools::repository;

use super::document::{KEY, TITLE, describe_source};
use super::{Entry, Ranking, Row};
use crate::check::Verdict;
use crate::comparison::Grid;
use crate::results::{RunResult, SuiteResult};
use crate::table::escape_markdown;

/// Returns the tables, followed by one legend.
pub(crate) fn to_markdown(rankings: &[Ranking]) -> String {
    let mut source = describe_source(rankings);
    let mut rankings = Vec::from_iter(rankings);
    if rankings.iter().any(|ranking| ranking.has_yours()) {
        source += " The programs of this repository are in bold.";
        rankings.retain(|ranking| ranking.has_yours());
    }
    let mut introduction = paragraph(&source);
    if let Some(url) = repository::public_url() {
        introduction = introduction.replacen("Eddy", &format!("[Eddy]({url})"), 1);
    }
    let mut blocks = vec![format!("## {TITLE}"), introduction];
    blocks.extend(rankings.iter().flat_map(|ranking| ranking.to_blocks()));
    let items = Vec::from_iter(
        legend(&rankings)
            .iter()
            .map(|sentence| format!("- {}", paragraph(sentence))),
    );
    blocks.push(folded(
        "How to read these tables",
        &[KEY.to_owned(), items.join("\n")],
    ));
    // Without the blank line, the first heading could join the last paragraph of the README to which it is appended.
    format!("\n{}", blocks.join("\n\n"))
}

impl Ranking {
    fn has_yours(&self) -> bool {
        self.your_entries().next().is_some()
    }

    /// Returns whether a row is folded away: a published result, or a setting of our curve that no sentence is about.
    fn is_folded(&self, row: Row<'_>) -> bool {
        let is_minor = match row {
            Row::Published(_) => true,
            Row::Measured(entry) => {
                let mut sources = self.standings.iter().flat_map(|standing| &standing.sources);
                entry.max_latency_ms().is_some()
                    && entry.reference.is_some_and(|ours| !ours.args.is_empty())
                    && !sources.any(|name| *name == entry.name)
            }
        };
        is_minor && self.has_yours()
    }

    fn to_blocks(&self) -> Vec<String> {
        let grid = self.document_grid();
        let mut blocks = vec![
            format!("### {}", escape_markdown(&self.course.name())),
            paragraph(&self.introduction()),
        ];
        blocks.extend(self.table_blocks(&grid, false));
        let notes = self
            .your_entries()
            .flat_map(|entry| self.conclusion(entry))
            .chain(self.overload_caveat());
        blocks.extend(notes.map(|note| paragraph(&note)));
        if self.rows().into_iter().any(|row| self.is_folded(row)) {
            blocks.push(folded("More results", &self.table_blocks(&grid, true)));
        }
        blocks
    }

    /// Returns the table of the folded rows or of the others, followed by the notes on those rows.
    fn table_blocks(&self, grid: &Grid, is_folded: bool) -> Vec<String> {
        let is_shown =
            |row: Option<Row<'_>>| row.is_some_and(|row| self.is_folded(row)) == is_folded;
        let mut rows = Vec::from_iter(self.rows().into_iter().zip(&grid.series));
        rows.retain(|(row, _)| is_shown(Some(*row)));
        let mut notes = Vec::from_iter(rows.iter().filter_map(|(_, series)| series.mark_note()));
        if rows.iter().any(|(row, _)| matches!(row, Row::Published(_))) {
            notes.extend(self.published_note());
        }
        let table = self.document_table(grid, is_shown).to_markdown();
        let mut blocks = vec![table.trim_end().to_owned()];
        blocks.extend(notes.iter().map(|note| paragraph(note)));
        blocks
    }

    /// Says how one of the user's programs has done. Of an incorrect program, only its worst failure matters.
    fn conclusion(&self, yours: &Entry) -> Vec<String> {
        if let Some(failure) = describe_worst_failure(&yours.result) {
            return vec![format!(
                "{} {failure}. Its metrics do not count.",
                yours.label
            )];
        }
        let standing = self.standing_of(yours).map(|standing| standing.text());
        standing.into_iter().chain(self.notes_on(yours)).collect()
    }
}

/// Returns the text that follows the name of a program with a bug. An anomaly is the worst, and a storm is the mildest.
fn describe_worst_failure(result: &SuiteResult) -> Option<String> {
    let is_valid = |run: &RunResult| run.verdict() == Some(Verdict::Valid);
    let own_runs = result.runs.iter().map(|run| (run, ""));
    let partition_runs = result.partition_runs().iter();
    let (run, condition) = own_runs
        .chain(partition_runs.map(|run| (run, " with partitions")))
        .filter(|(run, _)| run.has_bug())
        .min_by_key(|(run, _)| (run.has_only_storm(), is_valid(run), !run.has_anomaly()))?;
    let finding = run.finding()?;
    Some(if run.has_only_storm() {
        format!(
            "exceeds Eddy's own limit on messages{condition}, with no wrong answer until then. Maelstrom would not \
             have stopped the run. {finding}"
        )
    } else if is_valid(run) {
        format!("meets Maelstrom's checks, but fails one of Eddy's own{condition}: {finding}")
    } else if run.has_anomaly() {
        format!("breaks a rule of the workload itself{condition}: {finding}")
    } else {
        format!("fails{condition}: {finding}")
    })
}

/// Returns each sentence of the legends once.
fn legend(rankings: &[&Ranking]) -> BTreeSet<String> {
    rankings
        .iter()
        .flat_map(|ranking| [ranking.document_grid().legend(), ranking.key()].concat())
        .collect()
}

fn folded(summary: &str, blocks: &[String]) -> String {
    format!(
        "<details><summary>{summary}</summary>\n\n{}\n\n</details>",
        blocks.join("\n\n")
    )
}

/// Escapes text that begins a line, where a program's name such as `# 2` or `1. try` would begin a heading or a list.
fn paragraph(text: &str) -> String {
    let mut escaped = escape_markdown(text.trim_start());
    let rest = escaped.trim_start_matches(|c: char| c.is_ascii_digit());
    if rest.starts_with(['#', '-', '+', '.', ')']) {
        escaped.insert(escaped.len() - rest.len(), '\\');
    }
    escaped
}

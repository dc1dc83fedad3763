//! Writes Eddy's HTML report for a run that Maelstrom executed. The report is needed because the HTML pages that
//! Maelstrom writes do not show the verdict.

use std::fs;

use anyhow::{Context, Result, anyhow};
use eddy_harness::run::store::{RunDirectory, RunState, RunSummary};

use super::write_pages;
use crate::stored::{Analysis, read_record};
use crate::workload::Workload;

/// Both Maelstrom and Eddy write files with these names. To avoid overwriting Maelstrom's files, Eddy first renames
/// them by adding the prefix `maelstrom-`.
const CONFLICTING_FILE_NAMES: [&str; 2] = ["timeline.html", "messages.svg"];

/// Writes the report into the run's directory, and returns a message for each page that could not be written.
///
/// # Errors
///
/// Returns an error if Maelstrom's files cannot be renamed, or if the run's record (its stored options) cannot be read.
/// In either case, no page is written.
pub(crate) fn write_maelstrom_report(
    run: &RunDirectory,
    workload: &dyn Workload,
    mut analysis: Analysis,
) -> Result<Vec<String>> {
    for name in CONFLICTING_FILE_NAMES
        .into_iter()
        .filter(|name| run.file(name).exists())
    {
        let new_path = run.file(&format!("maelstrom-{name}"));
        fs::rename(run.file(name), &new_path).with_context(|| new_path.display().to_string())?;
    }
    let record = read_record(run)?.unwrap_or_default();
    let mut description = record.description.clone();
    if let Some(disagreement) = &analysis.disagreement {
        description += &format!(". This page shows Eddy's check of the history. {disagreement}");
    }
    let failure = match run.state() {
        RunState::Aborted(reason) => Some(anyhow!(reason)),
        _ => None,
    };
    let summary = RunSummary {
        description: &description,
        failure: failure.as_ref(),
        warnings: &analysis.warnings,
        ..RunSummary::of(workload, &record, &analysis.history)
    };
    let results = failure.is_none().then_some(&mut analysis.results);
    let problems = write_pages(run.path(), &summary, &analysis.trace, results, &[]);
    Ok([analysis.problems, problems].concat())
}

//! Writes Eddy's HTML report for a run that Maelstrom executed. The report is needed because the HTML pages that
//! Maelstrom writes do not show the verdict.

use std::fs;

use anyhow::{Context, Result, anyhow};
use eddy_harness::warning::Warning;

use super::{RunDirectory, RunState, RunSummary};
use crate::check::{self, Results, Verdict};
use crate::history::History;
use crate::results::read_record;
use crate::workload::Workload;

/// Both Maelstrom and Eddy write files with these names. To avoid overwriting Maelstrom's files, Eddy first renames
/// them by adding the prefix `maelstrom-`.
const CONFLICTING_FILE_NAMES: [&str; 2] = ["timeline.html", "messages.svg"];

/// Rechecks the history of a Maelstrom run with Eddy's checker, and writes the report into the run's directory.
/// The report includes `warnings`.
///
/// Returns the checker's results and a list of error messages. The results are `None` if the run aborted. The list has
/// one message for each page that could not be written.
///
/// # Errors
///
/// Returns an error if Maelstrom's files cannot be renamed, or if the run's record (its stored options) cannot be read.
/// In either case, no page is written.
pub fn write_maelstrom_report(
    run: &RunDirectory,
    workload: &dyn Workload,
    history: &History,
    warnings: &[Warning],
) -> Result<(Option<Results>, Vec<String>)> {
    for name in CONFLICTING_FILE_NAMES
        .into_iter()
        .filter(|name| run.file(name).exists())
    {
        let new_path = run.file(&format!("maelstrom-{name}"));
        fs::rename(run.file(name), &new_path).with_context(|| new_path.display().to_string())?;
    }
    let record = read_record(run)?.unwrap_or_default();
    let mut description = record.description.clone();
    let mut results = run.results_edn().map(|maelstrom_results| {
        let settings = record.settings(workload);
        let results = check::check(history, workload, &settings, maelstrom_results.get("net").cloned());
        let verdict = Verdict::of_results(&maelstrom_results);
        if verdict != results.verdict() {
            description += &format!(
                ". This page shows Eddy's check of the history; Maelstrom's verdict is {}, see results.edn",
                verdict.name()
            );
        }
        results
    });
    let failure = match run.state() {
        RunState::Aborted(reason) => Some(anyhow!(reason)),
        _ => None,
    };
    let summary = RunSummary {
        description: &description,
        failure: failure.as_ref(),
        warnings,
        ..RunSummary::of(workload, &record, history)
    };
    let problems = super::write(run.path(), &summary, results.as_mut());
    Ok((results, problems))
}

//! Writes Eddy's report for a run that Maelstrom executed, because Maelstrom's own pages do not show the verdict.

use std::fs;

use anyhow::{Context, Result, anyhow};
use eddy_bench::runner::Warning;

use super::{RunDirectory, RunState, RunSummary};
use crate::check::{self, Results, Verdict};
use crate::history::History;
use crate::workload::Workload;

/// The names of the files that both Maelstrom and Eddy write. Maelstrom's versions are renamed with the prefix
/// `maelstrom-`.
const CONFLICTING_FILE_NAMES: [&str; 2] = ["timeline.html", "messages.svg"];

/// Rechecks the history of a Maelstrom run, and writes the report into the run's directory. Returns the results of that
/// check (`None` if the run aborted), and a warning for each page that could not be written.
///
/// # Errors
///
/// Returns an error if Maelstrom's own files cannot be renamed or the run's record cannot be read. No page is written
/// in that case.
pub fn write_for_maelstrom(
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
    let record = run.record()?.unwrap_or_default();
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
        workload: workload.name(),
        description: &description,
        failure: failure.as_ref(),
        warnings,
        ..RunSummary::of(&record, history)
    };
    let problems = super::write(run.path(), &summary, results.as_mut());
    Ok((results, problems))
}

//! The pages of a run that Maelstrom performed, which writes no page with a verdict.

use std::fs;

use anyhow::{Context, Result, anyhow};
use eddy_bench::runner::Warning;

use super::{RunDirectory, RunState, RunSummary};
use crate::check::{self, Results, Verdict};
use crate::history::History;
use crate::workload::Workload;

/// The pictures that Maelstrom and Eddy both draw. Maelstrom's are kept under a name that begins with `maelstrom-`.
const SHARED_NAMES: [&str; 2] = ["timeline.html", "messages.svg"];

/// The pages that were written for a run of Maelstrom.
pub struct MaelstromPages {
    /// Eddy's check of the history, with its explanation; `None` if the run aborted.
    pub results: Option<Results>,
    /// A warning for each page that could not be written.
    pub problems: Vec<String>,
}

/// Checks the history of a run of Maelstrom again, and writes the pages into the run's directory.
///
/// # Errors
///
/// Maelstrom's own pictures cannot be set aside. No page is written then.
pub fn write_for_maelstrom(
    run: &RunDirectory,
    workload: &dyn Workload,
    history: &History,
    warnings: &[Warning],
) -> Result<MaelstromPages> {
    for name in SHARED_NAMES
        .into_iter()
        .filter(|name| run.file(name).exists())
    {
        let kept = run.file(&format!("maelstrom-{name}"));
        fs::rename(run.file(name), &kept).with_context(|| kept.display().to_string())?;
    }
    let record = run.record()?.unwrap_or_default();
    let mut description = record.description.clone();
    let mut results = run.results_edn().map(|stored| {
        let settings = record.settings(workload);
        let results = check::check(history, workload, &settings, stored.get("net").cloned());
        let verdict = Verdict::of_results(&stored);
        if verdict != results.verdict() {
            description += &format!(
                ". This page shows Eddy's check of the history; Maelstrom's verdict is {}, see results.edn",
                verdict.name()
            );
        }
        results
    });
    let failure = match run.state() {
        RunState::BrokeOff(reason) => Some(anyhow!(reason)),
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
    Ok(MaelstromPages { results, problems })
}

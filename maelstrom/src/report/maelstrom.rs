//! Writes Eddy's HTML report for a run that Maelstrom executed. The report is needed because the HTML pages that
//! Maelstrom writes do not show the verdict.

use std::fs;

use anyhow::{Context, Result};
use eddy_harness::run::store::RunDirectory;

use super::write_pages;
use crate::simulation::Run;

/// Both Maelstrom and Eddy write files with these names. To avoid overwriting Maelstrom's files, Eddy first renames
/// them by adding the prefix `maelstrom-`.
const CONFLICTING_FILE_NAMES: [&str; 2] = ["timeline.html", "messages.svg"];

/// Writes the report into the run's directory, and returns a message for each page that could not be written.
///
/// # Errors
///
/// Returns an error if Maelstrom's files cannot be renamed. No page is then written.
pub(crate) fn write_maelstrom_report(
    directory: &RunDirectory,
    mut run: Run,
) -> Result<Vec<String>> {
    for name in CONFLICTING_FILE_NAMES
        .into_iter()
        .filter(|name| directory.file(name).exists())
    {
        let new_path = directory.file(&format!("maelstrom-{name}"));
        fs::rename(directory.file(name), &new_path)
            .with_context(|| new_path.display().to_string())?;
    }
    if let Some(disagreement) = run.disagreement() {
        let description = run.description();
        run.set_description(format!(
            "{description}. This page shows Eddy's check of the history. {disagreement}"
        ));
    }
    run.draw(directory, write_pages, &[]);
    Ok(run.problems)
}

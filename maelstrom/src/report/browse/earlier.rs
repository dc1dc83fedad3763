//! Regenerates report pages that were written by an earlier version of Eddy. The new pages are rendered from the run's
//! stored data.
//!
//! A page is not regenerated if that would require checking the history again, because a check can take minutes.

use std::path::Path;

use anyhow::{Context, Result};
use eddy_harness::cluster::trace::fault_intervals;
use eddy_harness::run::store::{MESSAGES_FILE, RunDirectory};
use eddy_inspect::recording::Recording;

use crate::report::links::Links;
use crate::report::{contradictions, messages, modules, nodes_with_logs, timeline};
use crate::workload::Workloads;
use eddy_harness::analysis::run::read_message_log;

/// Returns the regenerated HTML for a stored page, or `None` if the page is up to date or cannot be regenerated.
pub(super) fn regenerate_page(page: &Path, stored_bytes: &[u8]) -> Option<Result<String>> {
    let name = page.file_name()?.to_str()?;
    let run = RunDirectory::open(page.parent()?);
    let can_regenerate = matches!(name, "messages.html" | "timeline.html");
    // Earlier versions of Eddy did not write an import map (a `<script type="importmap">` element).
    let is_outdated = !String::from_utf8_lossy(stored_bytes).contains(modules::IMPORT_MAP_TAG);
    let has_run_data = run.file(MESSAGES_FILE).is_file() && run.file("test.json").is_file();
    (can_regenerate && is_outdated && has_run_data).then(|| render_page(&run, name))
}

fn render_page(run: &RunDirectory, name: &str) -> Result<String> {
    let record = run.record()?.context("the run has no record")?;
    let workloads = Workloads::default();
    let workload = workloads.decoder(&record.workload);
    let history = run.history()?;
    let table = read_message_log(&run.file(MESSAGES_FILE))?;
    let results = run.results_json().unwrap_or_default();
    // A contradiction describes an anomaly and cites the operations that prove it.
    let stored_contradictions = contradictions::from_json(&results);
    if name == "timeline.html" {
        let cited_operations: Vec<usize> = stored_contradictions
            .iter()
            .flat_map(|contradiction| contradiction.operations.clone())
            .collect();
        return Ok(timeline::render_page(
            workload,
            &history,
            &fault_intervals(&history),
            &cited_operations,
            &Links::new(&history, Some(&table)),
        ));
    }
    let recording = Recording::new(workload, &history, &table, None, &stored_contradictions)
        .with_states(&run.states()?)
        .with_log(&run.node_log()?, nodes_with_logs(run.path()));
    Ok(messages::render_page(&record.workload, &recording))
}

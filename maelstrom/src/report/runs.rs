//! The runs of a store, as a table.

use std::fs;
use std::path::{Path, PathBuf};

use eddy_bench::store::is_copied_link;
use serde_json::{Value as Json, json};

use super::{RunDirectory, RunEntry};
use crate::history::History;
use crate::results::{Metric, StoredRun, shown};
use crate::table::Table;

/// Returns the directories of all runs in a store, the newest first. A run has none in it, although the results of
/// single keys look like runs.
pub fn find_runs(store: &Path) -> Vec<PathBuf> {
    if is_run(store) {
        return Vec::new();
    }
    let mut runs: Vec<PathBuf> = directories(store)
        .iter()
        .flat_map(|workload| directories(workload))
        .filter(|run| is_run(run))
        .collect();
    // Sort by name, which is the time of the run.
    runs.sort_by(|a, b| b.file_name().cmp(&a.file_name()));
    // In a copied store, `latest` is a second copy of some run, and its name would sort as the newest.
    if !runs.iter().all(|run| is_copied_link(run)) {
        runs.retain(|run| !is_copied_link(run));
    }
    runs
}

/// Returns a table of the newest `number` runs of a store: of each its verdict, its metrics, who or what it is, and
/// in a second line why it failed.
pub fn list_runs(store: &Path, number: usize) -> String {
    let runs = find_runs(store);
    if runs.is_empty() {
        return format!("There are no runs in {}.\n", store.display());
    }
    let mut table = Table::new([
        "run",
        "verdict",
        "operations",
        "ok",
        "label",
        "program",
        "what",
    ]);
    for path in runs.iter().take(number) {
        let run = StoredRun::read(&RunDirectory::open(path), &History::default());
        table.push(line(path, &run));
        if let Some(cause) = run.cause() {
            table.literal_note(&cause);
        }
    }
    let more = match runs.len().saturating_sub(number) {
        0 => String::new(),
        hidden => format!("… and {hidden} older runs (--number 0 shows all)\n"),
    };
    table.to_text() + &more
}

/// Returns the newest `number` runs of a store as JSON: an array of objects, each with the path under `run`.
pub fn runs_json(store: &Path, number: usize) -> Json {
    let runs = find_runs(store).into_iter().take(number);
    let entries = runs.map(|path| {
        let mut entry = RunEntry::read(&RunDirectory::open(&path)).to_json();
        entry["run"] = json!(path);
        entry
    });
    entries.collect()
}

/// Returns how a run ended, as tables show it.
pub(super) fn end_of(run: &StoredRun) -> String {
    match run.status() {
        "running" => "still running".to_owned(),
        "valid" => "valid".to_owned(),
        // What needs attention stands out.
        other => other.to_uppercase(),
    }
}

fn line(path: &Path, run: &StoredRun) -> Vec<String> {
    let entry = &run.entry;
    let operations = entry.metric(&["stats", "count"]);
    let record = entry.record.as_ref();
    let label = record.and_then(|record| record.label.clone());
    let description = record.map(|record| record.description.clone());
    vec![
        path.display().to_string(),
        end_of(run),
        operations.map_or("–".to_owned(), |count| count.to_string()),
        shown(&Metric::Ok, entry.metric(&["availability", "ok-fraction"])),
        label.unwrap_or("–".to_owned()),
        entry.program.clone(),
        description.unwrap_or_else(|| entry.workload.clone()),
    ]
}

/// Returns whether a directory is that of a run.
pub(super) fn is_run(path: &Path) -> bool {
    let marks = ["test.json", "eddy.log", "jepsen.log"];
    RunDirectory::open(path).has_history() || marks.iter().any(|name| path.join(name).is_file())
}

/// Returns the directories in a directory, without links.
fn directories(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    let directories = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    directories.map(|entry| entry.path()).collect()
}

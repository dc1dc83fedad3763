//! Finds the runs of a store.

use std::fs;
use std::path::{Path, PathBuf};

use eddy_bench::store::{MAELSTROM_STORE, is_copied_link};

use super::RunDirectory;

/// Returns the directories of all runs in a store, Maelstrom's included, the newest first. A run has none in it,
/// although the results of single keys look like runs.
pub fn find_runs(store: &Path) -> Vec<PathBuf> {
    if is_run(store) {
        return Vec::new();
    }
    let mut runs: Vec<PathBuf> = [store, &store.join(MAELSTROM_STORE)]
        .into_iter()
        .flat_map(directories)
        .flat_map(|workload| directories(&workload))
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

//! Finds the runs in a store, the directory in which Eddy saves runs as `WORKLOAD/TIME`.

use std::path::{Path, PathBuf};

use eddy_bench::store::{MAELSTROM_STORE, is_copied_link};
use walkdir::{DirEntry, WalkDir};

use super::RunDirectory;

/// Returns the directories of all Eddy and Maelstrom runs in a store, newest first. Returns an empty list if `store` is
/// itself a run. Otherwise, that run's per-key result directories would be mistaken for runs.
pub fn find_runs(store: &Path) -> Vec<PathBuf> {
    if is_run(store) {
        return Vec::new();
    }
    let mut runs: Vec<PathBuf> = [store, &store.join(MAELSTROM_STORE)]
        .into_iter()
        .flat_map(|store| WalkDir::new(store).min_depth(2).max_depth(2))
        .flatten()
        .filter(|entry| entry.file_type().is_dir())
        .map(DirEntry::into_path)
        .filter(|run| is_run(run))
        .collect();
    // A directory's name is the run's start time.
    runs.sort_by(|a, b| b.file_name().cmp(&a.file_name()));
    // If a store was copied, the `latest` symlink may have become a duplicate of some run. Its name would then sort as
    // the newest run, so drop such copies. Keep them only if the store has no other runs.
    if !runs.iter().all(|run| is_copied_link(run)) {
        runs.retain(|run| !is_copied_link(run));
    }
    runs
}

/// Returns whether a directory contains a run.
pub(super) fn is_run(path: &Path) -> bool {
    let marker_files = ["test.json", "eddy.log", "jepsen.log"];
    RunDirectory::open(path).has_history()
        || marker_files.iter().any(|name| path.join(name).is_file())
}

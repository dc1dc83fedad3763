//! Finds a stored run by a name that a comparison prints for its build.

use std::path::{Path, PathBuf};

use eddy_harness::run::store::{RunDirectory, RunRecord};

use super::build::{Build, last_word, program_of};
use crate::stored::{find_runs, finished_runs};

/// Returns the newest run in `store` whose time, label or program is `name`. For the time of a
/// build, returns any stored run of that build.
pub(crate) fn find_run_by_name(store: &Path, name: &str) -> Option<PathBuf> {
    let has_name = |run: &PathBuf| {
        let record = RunDirectory::open(run).record().ok().flatten();
        run.file_name().is_some_and(|time| time == name)
            || record.is_some_and(|record| names_of(&record).iter().any(|own| own == name))
    };
    run_of_build_at(store, name).or_else(|| find_runs(store).into_iter().find(has_name))
}

/// A build's time is the start of its latest run. That run may be only in the metrics log, and a
/// stored run of the next build may have started in the same second.
fn run_of_build_at(store: &Path, time: &str) -> Option<PathBuf> {
    let runs = finished_runs(store, &|_, record, _| record.program_stamp.is_some());
    Build::group(runs)
        .into_iter()
        .filter(|build| build.record().started == time)
        .find_map(|build| build.directories.into_iter().next())
}

fn names_of(record: &RunRecord) -> Vec<String> {
    let mut names = vec![record.started.clone(), program_of(record)];
    names.extend(record.label.clone());
    names.extend(last_word(record));
    names.retain(|name| !name.is_empty());
    names
}

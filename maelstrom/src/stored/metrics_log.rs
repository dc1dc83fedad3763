//! The store's *metrics log*, which has one line for each run of a named test. It keeps the metrics of the simulated
//! runs that are not stored, and of the runs that `--watch` deletes.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use eddy_harness::run::store::{RunDirectory, RunRecord, create_in_store};

use super::measurement::{Measurement, Status, bench_of, test_options};
use super::{StoredRun, find_runs};
use crate::results::Harness;
use crate::spec::SuiteTag;

const FILE_NAME: &str = "metrics.jsonl";

/// The runs that belong in a comparison.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    /// The runs of the test with this name.
    Test(String),
    /// The runs of this workload that belong to no test.
    Workload(String),
}

impl Subject {
    pub(crate) fn includes(&self, record: &RunRecord, tags: &[SuiteTag]) -> bool {
        match self {
            Subject::Test(name) => tags.iter().any(|tag| tag.suite.has_name(name)),
            Subject::Workload(name) => tags.is_empty() && record.workload == *name,
        }
    }
}

/// Adds a run to the log of `store`.
///
/// # Errors
///
/// Returns an error if the log cannot be written.
pub(crate) fn append_to_metrics_log(store: &Path, measurement: &Measurement) -> io::Result<()> {
    create_in_store(store, store)?;
    // One write for the whole line keeps the lines of concurrent runs apart.
    let line = serde_json::to_string(measurement)? + "\n";
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(store.join(FILE_NAME))?
        .write_all(line.as_bytes())
}

/// Returns the finished runs that `selects` accepts, newest first: those in the log, and the stored runs that the log
/// lacks. Shrunk runs are left out.
pub(crate) fn finished_runs(
    store: &Path,
    selects: &dyn Fn(Harness, &RunRecord, &[SuiteTag]) -> bool,
) -> Vec<Measurement> {
    let is_wanted = |bench: Harness, record: &RunRecord, tags: &[SuiteTag]| {
        selects(bench, record, tags) && !test_options(record).iter().any(|word| word == "--shrunk")
    };
    let mut runs = read_log(store);
    let logged: BTreeSet<_> = runs
        .iter()
        .filter_map(|run| run.directory.clone())
        .collect();
    runs.retain(|run| is_wanted(run.bench, &run.record, &run.tags));
    for path in find_runs(store) {
        let directory = RunDirectory::open(&path);
        if logged.contains(&path) {
            continue;
        }
        let Ok(Some(record)) = directory.record() else {
            continue;
        };
        let bench = bench_of(&directory, &record);
        let tags = SuiteTag::of_run(&directory, Some(&record));
        if is_wanted(bench, &record, &tags) {
            let run = StoredRun::read(&directory);
            runs.push(Measurement::from_stored(&directory, &run));
        }
    }
    runs.retain(|run| run.status != Status::Unfinished);
    runs.sort_by(|a, b| b.time.cmp(&a.time));
    runs
}

/// Returns the runs in the log of `store`, last line first.
fn read_log(store: &Path) -> Vec<Measurement> {
    let log = fs::read(store.join(FILE_NAME)).unwrap_or_default();
    // A full disk may have cut a line short, which must not hide the others.
    let mut runs: Vec<Measurement> = log
        .rsplit(|byte| *byte == b'\n')
        .filter_map(|line| serde_json::from_slice(line).ok())
        .collect();
    // The log's paths begin with `store`, but the store may be elsewhere or have been renamed.
    for directory in runs.iter_mut().filter_map(|run| run.directory.as_mut()) {
        if let Ok(path_in_store) = directory.strip_prefix("store") {
            *directory = store.join(path_in_store);
        }
    }
    runs
}

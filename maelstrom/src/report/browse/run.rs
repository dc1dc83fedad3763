//! The runs of a store, as the list shows them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use eddy_bench::runner::{Warning, WarningKind};
use jiff::civil::DateTime;

use crate::report::runs::{find_runs, is_run};
use crate::report::{RunDirectory, RunEntry};

/// A run.
#[derive(Clone, Debug)]
pub(super) struct Run {
    /// Its directory in the store, `WORKLOAD/TIME`.
    pub path: String,
    /// How it ended, and why.
    pub entry: RunEntry,
    /// What Eddy noticed, whatever the verdict.
    pub warnings: Vec<Warning>,
}

impl Run {
    /// Reads the run in a directory of the store; `None` if there is none.
    pub fn read(root: &Path, place: &Path) -> Option<Run> {
        let path = place.strip_prefix(root).ok()?;
        if path.iter().count() != 2 || !is_run(place) {
            return None;
        }
        let directory = RunDirectory::open(place);
        let results = directory.results_json().unwrap_or_default();
        let warnings = results["warnings"].as_array().into_iter().flatten();
        Some(Run {
            path: path.to_str()?.to_owned(),
            entry: RunEntry::read(&directory),
            warnings: warnings.filter_map(warning).collect(),
        })
    }

    /// Returns whose run it is, if that was said.
    pub fn label(&self) -> Option<&str> {
        self.entry.record.as_ref()?.label.as_deref()
    }

    /// Returns the description of the run in one line, without the seed.
    pub fn description(&self) -> &str {
        let record = self.entry.record.as_ref();
        let text = record.map_or("", |record| &record.description);
        text.split_once(": ").map_or(text, |(_, rest)| rest)
    }

    /// Returns why the run failed. That the workload's checker found it goes without saying.
    pub fn cause(&self) -> Option<&str> {
        let cause = self.entry.cause.as_deref()?;
        Some(cause.trim_start_matches("workload: "))
    }

    /// Returns the name of the directory, which is the time at which the run began.
    pub fn time(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    /// Returns the start time in the form `2026-11-25 12:55:24`.
    pub fn readable_time(&self) -> String {
        let digits = self.time().get(..15).unwrap_or_default();
        match DateTime::strptime("%Y%m%dT%H%M%S", digits) {
            Ok(time) => time.strftime("%Y-%m-%d %H:%M:%S").to_string(),
            Err(_) => self.time().to_owned(),
        }
    }
}

/// Reads a warning from `results.json`.
fn warning(json: &serde_json::Value) -> Option<Warning> {
    Some(Warning {
        kind: WarningKind::from_name(json["kind"].as_str()?)?,
        node: json["node"].as_str().map(str::to_owned),
        count: json["count"].as_u64()?,
        first: json["first"].as_str()?.to_owned(),
    })
}

fn modified(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).ok()?.modified().ok()
}

/// Reads the runs of a store. A finished run is read only once.
#[derive(Default)]
pub(super) struct Runs {
    known: Mutex<BTreeMap<PathBuf, (SystemTime, Run)>>,
}

impl Runs {
    /// Returns all runs, the newest first.
    pub fn read(&self, root: &Path) -> Vec<Run> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let runs = find_runs(root).into_iter().filter_map(|place| {
            let written = modified(&place.join("results.edn"));
            let cached = known.get(&place).filter(|(at, _)| Some(*at) == written);
            if let Some((_, run)) = cached {
                return Some(run.clone());
            }
            let run = Run::read(root, &place)?;
            if let Some(written) = written {
                known.insert(place, (written, run.clone()));
            }
            Some(run)
        });
        runs.collect()
    }
}

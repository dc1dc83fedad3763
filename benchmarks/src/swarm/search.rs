//! Runs one `eddy test NAME --swarm`, and reads its results.

use std::ffi::OsString;
use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::Value;

use crate::program;

/// Eddy's exit code for a program that fails.
const NOT_SOLVED: i32 = 1;

/// A program under test.
pub struct Subject {
    /// The name in the table.
    pub name: String,
    /// The challenge or workload, as `eddy test` takes it.
    pub challenge: &'static str,
    pub program: PathBuf,
    pub arguments: Vec<OsString>,
}

/// The result of a swarm, as `--json` prints it.
#[derive(Deserialize)]
pub struct Search {
    assessment: String,
    reason: Option<String>,
    runs: u64,
    /// The time until the first failure, or until the search ended without one.
    #[serde(rename = "wall-s")]
    pub seconds: f64,
    pub failure: Option<Failure>,
}

/// The first run that failed.
#[derive(Deserialize)]
pub struct Failure {
    pub seed: u64,
    anomalies: Vec<String>,
    /// The command that replays the run.
    pub replay: String,
}

/// The result of shrinking a failure. If no smaller run fails, this describes the original run.
pub struct Shrunk {
    pub seconds: f64,
    pub operations: u64,
}

impl Subject {
    /// Searches for a bug with the default budget.
    pub fn search(&self) -> Result<Search> {
        self.search_with(&["--json"])
    }

    /// Searches these seeds, and stops at the first failure.
    pub fn search_seeds(&self, seeds: RangeInclusive<u64>) -> Result<Search> {
        let seeds = format!("--seeds={}..{}", seeds.start(), seeds.end());
        self.search_with(&["--json", &seeds])
    }

    /// Reruns a failing seed, and shrinks the failure.
    pub fn shrink(&self, seed: u64) -> Result<Shrunk> {
        let directory = temporary_directory()?;
        let begin = Instant::now();
        let output = self.swarm(&["--shrink", &format!("--seed={seed}")], directory.path())?;
        let seconds = begin.elapsed().as_secs_f64();
        ensure!(
            output.status.code() == Some(NOT_SOLVED),
            "seed {seed} of {} did not fail again: {}",
            self.name,
            describe(&output)
        );
        Ok(Shrunk {
            seconds,
            operations: operations_of_latest_run(directory.path())?,
        })
    }

    /// Runs a swarm. Returns an error if it neither finds a failure nor assesses the program as solved.
    fn search_with(&self, options: &[&str]) -> Result<Search> {
        let output = self.swarm(options, temporary_directory()?.path())?;
        let search: Search = serde_json::from_slice(&output.stdout)
            .with_context(|| format!("no results for {}: {}", self.name, describe(&output)))?;
        ensure!(
            search.failure.is_some() || search.assessment == "solved",
            "the swarm of {} is {}: {}",
            self.name,
            search.assessment,
            search.reason.unwrap_or_default()
        );
        Ok(search)
    }

    fn swarm(&self, options: &[&str], directory: &Path) -> Result<Output> {
        Command::new(program("eddy")?)
            .args(["test", self.challenge, "--bin"])
            .arg(&self.program)
            .args(["--swarm", "-q"])
            .args(options)
            .arg("--")
            .args(&self.arguments)
            .current_dir(directory)
            .output()
            .context("starting eddy")
    }
}

impl Search {
    /// Returns the seed that showed a bug. An aborted run does not count, because a node that cannot start aborts too.
    pub fn seed_of_bug(&self) -> Option<u64> {
        let failure = self.failure.as_ref()?;
        (failure.anomalies != ["aborted"]).then_some(failure.seed)
    }

    /// Returns a short description of the outcome.
    pub fn outcome(&self) -> String {
        match (self.seed_of_bug(), &self.failure) {
            (Some(seed), _) => format!("found by seed {seed}"),
            (None, Some(failure)) => format!("NOT FOUND, seed {} aborted", failure.seed),
            (None, None) => format!("NOT FOUND in {} seeds", self.runs),
        }
    }
}

fn describe(output: &Output) -> String {
    format!(
        "eddy ended with {}\n{}{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}

fn temporary_directory() -> Result<tempfile::TempDir> {
    tempfile::tempdir().context("creating a temporary directory")
}

/// Returns the number of operations in the run that Eddy stored last in a working directory.
fn operations_of_latest_run(directory: &Path) -> Result<u64> {
    let results = fs::read(directory.join("store/latest/results.json"))
        .context("reading the results of the shrunk run")?;
    let results: Value = serde_json::from_slice(&results)?;
    results["stats"]["count"]
        .as_u64()
        .context("the results of the shrunk run have no count of operations")
}

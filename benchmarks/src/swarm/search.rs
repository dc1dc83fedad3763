//! Runs one swarm with `eddy test NAME --swarm`, and parses the results.
//!
//! Eddy is the test harness. A *swarm* searches for a failure by executing many short runs. Each run generates its
//! cluster and its faults from a seed.

use std::ffi::OsString;
use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use serde_json::Value;

use crate::program_path;

/// Eddy's exit code if the program under test fails.
const NOT_SOLVED_EXIT_CODE: i32 = 1;

/// How many further seeds are searched for an anomaly after a program's first failure.
const ANOMALY_SEARCH_SEEDS: u64 = 100;

/// A program under test.
pub(super) struct ProgramUnderTest {
    /// The program's name in the benchmark's output.
    pub name: String,
    /// The name of the challenge or workload, which is passed to `eddy test`.
    pub challenge: &'static str,
    /// Further options of `eddy test`.
    pub options: &'static [&'static str],
    pub program: PathBuf,
    pub arguments: Vec<OsString>,
}

/// The result of a swarm, as `--json` prints it.
#[derive(Deserialize)]
pub(super) struct SearchResult {
    /// Eddy's overall result. It is `solved` if the program passes.
    assessment: String,
    /// Eddy's reason for the assessment, if it gives one.
    reason: Option<String>,
    /// The number of runs, one per seed.
    runs: u64,
    /// How long the search took. The search ends at the first failure, if there is one.
    #[serde(rename = "wall-s")]
    pub seconds: f64,
    pub failure: Option<Failure>,
}

/// The first run that failed.
#[derive(Deserialize)]
pub(super) struct Failure {
    pub seed: u64,
    anomalies: Vec<String>,
    /// The command that replays the run.
    pub replay: String,
}

/// The result of shrinking a failure. *Shrinking* searches for a smaller run that still fails.
pub(super) struct ShrinkResult {
    /// The time that the shrinking took.
    pub seconds: f64,
    /// The number of operations in the smallest failing run, which may be the original run.
    pub operations: u64,
}

impl ProgramUnderTest {
    /// Runs a swarm until it finds a failure or reaches Eddy's default limits.
    pub(super) fn search(&self) -> Result<SearchResult> {
        self.search_with(&["--json"])
    }

    /// Runs a swarm with the given seeds only, and stops at the first failure.
    pub(super) fn search_seeds(&self, seeds: RangeInclusive<u64>) -> Result<SearchResult> {
        let seeds = format!("--seeds={}..{}", seeds.start(), seeds.end());
        self.search_with(&["--json", &seeds])
    }

    /// Returns the first seed, starting at `first_seed`, whose history has an anomaly. Skips runs in which the cluster
    /// is only stuck, so that all shrunk runs are comparable.
    pub(super) fn first_seed_with_anomaly(&self, first_seed: u64) -> Result<u64> {
        let last_seed = first_seed + ANOMALY_SEARCH_SEEDS;
        let mut next_seed = first_seed;
        while next_seed <= last_seed
            && let Some(failure) = self.search_seeds(next_seed..=last_seed)?.failure
        {
            if failure.has_anomaly() {
                return Ok(failure.seed);
            }
            next_seed = failure.seed + 1;
        }
        bail!(
            "{} has no anomaly in seeds {first_seed} to {last_seed}",
            self.name
        )
    }

    /// Reruns a failing seed, and shrinks the failure.
    pub(super) fn shrink(&self, seed: u64) -> Result<ShrinkResult> {
        let directory = temporary_directory()?;
        let start = Instant::now();
        let output = self.run_swarm(&["--shrink", &format!("--seed={seed}")], directory.path())?;
        let seconds = start.elapsed().as_secs_f64();
        ensure!(
            output.status.code() == Some(NOT_SOLVED_EXIT_CODE),
            "seed {seed} of {} did not fail again: {}",
            self.name,
            describe_output(&output)
        );
        Ok(ShrinkResult {
            seconds,
            operations: latest_run_operation_count(directory.path())?,
        })
    }

    /// Runs a swarm with the given command-line options. Returns an error if the swarm is inconclusive: it found no
    /// failure, but Eddy did not report `solved` either.
    fn search_with(&self, options: &[&str]) -> Result<SearchResult> {
        let output = self.run_swarm(options, temporary_directory()?.path())?;
        let result: SearchResult = serde_json::from_slice(&output.stdout).with_context(|| {
            format!("no results for {}: {}", self.name, describe_output(&output))
        })?;
        ensure!(
            result.failure.is_some() || result.assessment == "solved",
            "the swarm of {} is {}: {}",
            self.name,
            result.assessment,
            result.reason.unwrap_or_default()
        );
        Ok(result)
    }

    fn run_swarm(&self, options: &[&str], directory: &Path) -> Result<Output> {
        Command::new(program_path("eddy")?)
            .args(["test", self.challenge, "--bin"])
            .arg(&self.program)
            .args(["--swarm", "-q"])
            .args(self.options)
            .args(options)
            .arg("--")
            .args(&self.arguments)
            .current_dir(directory)
            .output()
            .context("starting eddy")
    }
}

impl Failure {
    /// Returns whether a checker found incorrect behavior. The check `stats` only reports that too few requests
    /// succeeded.
    fn has_anomaly(&self) -> bool {
        self.anomalies.iter().any(|name| name != "stats")
    }
}

impl SearchResult {
    /// Returns the seed that exposed a bug, if any. A run that merely aborted does not count, because an abort can have
    /// other causes. For example, a node may have failed to start.
    pub(super) fn bug_seed(&self) -> Option<u64> {
        let failure = self.failure.as_ref()?;
        (failure.anomalies != ["aborted"]).then_some(failure.seed)
    }

    /// Returns a short description of the outcome.
    pub(super) fn summary(&self) -> String {
        match (self.bug_seed(), &self.failure) {
            (Some(seed), _) => format!("found by seed {seed}"),
            (None, Some(failure)) => format!("NOT FOUND, seed {} aborted", failure.seed),
            (None, None) => format!("NOT FOUND in {} seeds", self.runs),
        }
    }
}

fn describe_output(output: &Output) -> String {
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

/// Returns the number of operations in the most recent run stored under `directory`.
fn latest_run_operation_count(directory: &Path) -> Result<u64> {
    let results = fs::read(directory.join("store/latest/results.json"))
        .context("reading the results of the shrunk run")?;
    let results: Value = serde_json::from_slice(&results)?;
    results["stats"]["count"]
        .as_u64()
        .context("the results of the shrunk run have no count of operations")
}

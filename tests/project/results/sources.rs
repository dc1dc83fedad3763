//! Reads the stored results.

use std::collections::BTreeMap;
use std::fs;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::root;
use crate::suites::{Suite, suites};

/// The arguments that select a one-file solution.
const ONE_FILE: [&str; 2] = ["--strategy", "simple"];

/// The files that `scripts/measure-suites` writes.
pub const SIMULATED: &[&str] = &["simulated"];

/// The files that `scripts/measure-maelstrom` writes.
pub const MAELSTROM: &[&str] = &["maelstrom", "maelstrom-one-file"];

fn read<T: DeserializeOwned>(file: &str) -> T {
    let text = fs::read_to_string(root().join(file)).unwrap();
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// One element of the output of `eddy suite --json`.
#[derive(Deserialize)]
pub struct SuiteResult {
    suite: String,
    #[serde(default)]
    args: Vec<String>,
    pub met: bool,
    skipped: Option<String>,
    caveat: Option<String>,
    /// The day on which `scripts/measure-maelstrom` stored the result.
    #[serde(default)]
    pub date: String,
    /// The version of the programs that it measured.
    #[serde(default)]
    pub release: String,
    runs: Vec<Run>,
}

#[derive(Deserialize)]
struct Run {
    #[serde(rename = "valid?")]
    is_valid: bool,
    figures: BTreeMap<String, f64>,
}

impl SuiteResult {
    /// Returns the results in each `docs/results/NAME.json` in the order of `suites.toml`, the one-file solution first.
    pub fn all_in(names: &[&str]) -> Vec<(Suite, SuiteResult)> {
        let mut results: Vec<SuiteResult> = names
            .iter()
            .flat_map(|name| read::<Vec<SuiteResult>>(&format!("docs/results/{name}.json")))
            .collect();
        results.retain(|result| result.skipped.is_none());
        let position = |result: &SuiteResult| {
            let position = suites().iter().position(|suite| suite.name == result.suite);
            position.unwrap_or_else(|| panic!("there is no suite {}", result.suite))
        };
        results.sort_by_cached_key(|result| (position(result), !result.is_one_file()));
        results
            .into_iter()
            .map(|result| (suites().swap_remove(position(&result)), result))
            .collect()
    }

    pub fn is_one_file(&self) -> bool {
        self.args == ONE_FILE
    }

    /// Returns whether the machine's load has distorted the metrics.
    pub fn is_overloaded(&self) -> bool {
        self.caveat
            .as_ref()
            .is_some_and(|caveat| caveat.contains("overloaded"))
    }

    pub fn metric(&self, name: &str) -> f64 {
        let [run] = &self.runs[..] else {
            panic!("{}: the tables show exactly one run", self.suite);
        };
        assert!(run.is_valid, "{} is not valid", self.suite);
        run.figures[name]
    }
}

/// The simulated runs of one of our programs in one of Fly.io's challenges.
#[derive(Deserialize)]
pub struct Reference {
    challenges: Vec<String>,
    args: Vec<String>,
    runs: Vec<ReferenceRun>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct ReferenceRun {
    correct: bool,
    msgs_per_op: Option<f64>,
    median_ms: Option<f64>,
    max_ms: Option<f64>,
}

impl Reference {
    pub fn one_file(suite: &Suite) -> Option<Reference> {
        Reference::find(suite, &ONE_FILE)
    }

    pub fn hardened(suite: &Suite) -> Option<Reference> {
        let args = suite.args.as_deref().unwrap_or_default();
        Reference::find(suite, &args.split_whitespace().collect::<Vec<_>>())
    }

    fn find(suite: &Suite, args: &[&str]) -> Option<Reference> {
        let number = suite.challenge.as_ref()?;
        let reference = read::<Vec<Reference>>("maelstrom/reference.json")
            .into_iter()
            .find(|reference| reference.args == args && reference.challenges.contains(number))?;
        assert!(reference.runs.iter().all(|run| run.correct), "{number}");
        Some(reference)
    }

    pub fn seeds(&self) -> usize {
        self.runs.len()
    }

    pub fn msgs_per_op(&self) -> f64 {
        self.worst(|run| run.msgs_per_op)
    }

    pub fn median_ms(&self) -> f64 {
        self.worst(|run| run.median_ms)
    }

    pub fn max_ms(&self) -> f64 {
        self.worst(|run| run.max_ms)
    }

    fn worst(&self, metric: impl Fn(&ReferenceRun) -> Option<f64>) -> f64 {
        let values = self.runs.iter().map(|run| metric(run).unwrap());
        values.reduce(f64::max).unwrap()
    }
}

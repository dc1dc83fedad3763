//! The simulated results of our own programs, which ship with Eddy because the programs themselves may not.
//!
//! `make reference` generates `reference.json`, and a test compares it with what the programs produce.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Bench, Figure, Metrics, Row, Suite, Trial, flaw};
use crate::check::Verdict;
use crate::workload::Settings;

const REFERENCE: &str = include_str!("../../reference.json");

/// The number of seeds of a test at 1,000 operations per second: the fewest that give a range.
const LARGE_TEST_SEEDS: u64 = 2;

/// The results of one of our programs in one official test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Reference {
    /// The challenges whose test this is. 3d and 3e have the same test, for example.
    pub challenges: Vec<String>,
    /// The name of the step.
    pub name: String,
    /// The arguments that select the step. The final solution has no `--strategy`.
    pub args: Vec<String>,
    /// One run for each seed that the scorecard and the ranking use.
    pub runs: Vec<ReferenceRun>,
}

/// The results of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ReferenceRun {
    seed: Option<u64>,
    /// Whether the verdict is valid and no warning shows that the program is wrong.
    correct: bool,
    ok_fraction: Option<f64>,
    msgs_per_op: Option<f64>,
    median_ms: Option<f64>,
    max_ms: Option<f64>,
}

impl Reference {
    /// Returns the results of all our programs in the test of a suite, in the order of the lesson.
    pub fn for_suite(suite: &Suite) -> Vec<Reference> {
        let mut all: Vec<Reference> =
            serde_json::from_str(REFERENCE).expect("reference.json is generated from this type");
        all.retain(|reference| {
            reference
                .challenges
                .iter()
                .any(|name| suite.is_called(name))
        });
        all
    }

    /// Returns whether this is our final solution, in any of its configurations.
    pub fn is_solution(&self) -> bool {
        !self.args.iter().any(|word| word == "--strategy")
    }

    /// Returns the runs of the first `seeds` seeds as a row of `suite`.
    pub fn to_row(&self, suite: &Suite, seeds: u64) -> Row {
        let runs = self.runs.iter().take(seeds as usize).map(|run| Trial {
            seed: run.seed,
            ..Trial::of(Ok(run.to_metrics()))
        });
        Row {
            suite: suite.clone(),
            bench: Bench::Simulated,
            skipped: None,
            settings: None,
            runs: runs.collect(),
        }
    }
}

impl ReferenceRun {
    /// Keeps the results of a run that the scorecard and the ranking show.
    pub(crate) fn of(run: &Trial) -> ReferenceRun {
        let value = |figure: Figure| {
            let value = run.metrics()?.figures.get(&figure)?;
            Some((value * 1e5).round() / 1e5)
        };
        ReferenceRun {
            seed: run.seed,
            correct: flaw(run).is_none(),
            ok_fraction: value(Figure::Ok),
            msgs_per_op: value(Figure::MsgsPerOp),
            median_ms: value(Figure::Median),
            max_ms: value(Figure::Max),
        }
    }

    fn to_metrics(&self) -> Metrics {
        let values = [
            (Figure::Ok, self.ok_fraction),
            (Figure::MsgsPerOp, self.msgs_per_op),
            (Figure::Median, self.median_ms),
            (Figure::Max, self.max_ms),
        ];
        Metrics {
            verdict: if self.correct {
                Verdict::Valid
            } else {
                Verdict::Invalid
            },
            length: Duration::ZERO,
            operations: 0,
            figures: values
                .into_iter()
                .filter_map(|(figure, value)| Some((figure, value?)))
                .collect(),
            unmeasured: BTreeSet::new(),
            directory: None,
        }
    }
}

/// Returns the number of seeds with which the scorecard and the ranking simulate an official test.
///
/// Small tests are cheap and depend most on luck. A test with 20,000 operations takes a Go node several seconds.
pub fn default_seeds(settings: &Settings) -> u64 {
    match settings.rate * settings.time_limit.as_secs_f64() {
        ..=500.0 => 10,
        ..=5000.0 => 3,
        _ => LARGE_TEST_SEEDS,
    }
}

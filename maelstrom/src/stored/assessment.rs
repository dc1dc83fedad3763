//! The result of a whole test, as it is stored with each of its runs. A simulated test stores only some of its runs, so
//! the store alone could not tell how it has ended.

use std::fs;

use anyhow::{Context, Result};
use eddy_harness::run::store::{RunDirectory, RunRecord};
use serde::{Deserialize, Serialize};

use crate::results::{
    Assessment, Harness, Metrics, Naming, RunResult, SuiteResult, SuiteStatus, Values, section_for,
};
use crate::spec::SuiteTag;

/// The file in a run's directory. It has one assessment for each suite that the run belongs to.
pub(crate) const ASSESSMENTS_FILE: &str = "assessments.json";

/// How a test has ended, and which part of it one run was.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct StoredAssessment {
    #[serde(rename = "suite")]
    pub tag: SuiteTag,
    pub status: SuiteStatus,
    /// Why the test is not solved, and which enforced goals it has missed.
    pub reasons: Vec<String>,
    /// The notes that qualify the result.
    pub caveats: Vec<String>,
    /// The section of a lesson that teaches how to meet a missed limit, and its idea.
    pub lesson: Option<(String, String)>,
    /// The seed of each of the test's own runs.
    pub seeds: Vec<Option<u64>>,
    /// How many of those runs have a bug. It is 0 in the files of 0.3.0.
    #[serde(default)]
    pub failed_count: usize,
    /// The number of this run among those, from 1. It is `None` for the run with partitions.
    pub position: Option<usize>,
    /// The name of the directory of the run that shows why the test failed, if that run is stored.
    pub failed_run: Option<String>,
    /// The worst value of each metric. It is empty if a run has a bug.
    #[serde(with = "Naming")]
    pub worst: Values,
}

impl StoredAssessment {
    /// Describes `result` for its run at `position`.
    pub(crate) fn new(result: &SuiteResult, position: Option<usize>) -> StoredAssessment {
        let failed_run = result.failing_run();
        let lesson = failed_run
            .filter(|_| result.is_correct())
            .and_then(|run| section_for(result, run));
        let assessment = result.assessment();
        let metrics = result.runs.iter().filter_map(RunResult::metrics);
        StoredAssessment {
            tag: SuiteTag {
                suite: result.suite.clone(),
                has_custom_options: result.has_custom_options,
            },
            status: SuiteStatus::of(result),
            reasons: assessment
                .reason()
                .map(str::to_owned)
                .into_iter()
                .chain(result.missed_enforced_goals(&result.runs))
                .collect(),
            caveats: result.caveats().collect(),
            lesson: lesson.map(|section| (section.link.to_owned(), section.idea.to_owned())),
            seeds: result.seeds(),
            failed_count: result.runs.iter().filter(|run| run.has_bug()).count(),
            position,
            failed_run: failed_run
                .and_then(|run| run.origin.directory.as_ref()?.file_name()?.to_str())
                .map(str::to_owned),
            worst: metrics
                .flat_map(|metrics| metrics.values.keys())
                .filter(|_| result.is_correct())
                .filter_map(|metric| Some((metric.clone(), result.worst(metric)?)))
                .filter(|(_, value)| value.is_finite())
                .collect(),
        }
    }

    /// Returns the assessments that were stored with a run. There are none if its test has not ended, or if the run was not
    /// started as a suite.
    pub(crate) fn read(directory: &RunDirectory) -> Vec<StoredAssessment> {
        let bytes = fs::read(directory.file(ASSESSMENTS_FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    /// Returns the assessments of a run's tests as far as they are known: those that were stored, or else those of the
    /// tests that `run` fails by itself.
    pub(crate) fn of_run(
        directory: &RunDirectory,
        record: Option<&RunRecord>,
        run: Option<&RunResult>,
    ) -> Vec<StoredAssessment> {
        let stored = StoredAssessment::read(directory);
        let Some(run) = run.filter(|_| stored.is_empty()) else {
            return stored;
        };
        SuiteTag::of_run(directory, record)
            .into_iter()
            .map(|tag| tag.result_of(run))
            .filter(|result| matches!(result.assessment(), Assessment::NotSolved(_)))
            .map(|result| StoredAssessment::new(&result, Some(1)))
            .collect()
    }

    /// Writes the assessments to a run's directory.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub(crate) fn store(assessments: &[StoredAssessment], directory: &RunDirectory) -> Result<()> {
        let path = directory.file(ASSESSMENTS_FILE);
        fs::write(&path, serde_json::to_string_pretty(assessments)? + "\n")
            .with_context(|| path.display().to_string())
    }

    /// Returns whether the test has failed for another reason than its limits.
    pub(crate) fn has_found_bug(&self) -> bool {
        self.status == SuiteStatus::NotSolved && self.worst.is_empty()
    }

    /// Returns a run that has the worst value of each metric, so that another suite's limits can be checked. Returns
    /// `None` if there are no such values.
    pub(crate) fn worst_run(&self) -> Option<RunResult> {
        let metrics = Metrics {
            verdict: Default::default(),
            length: Default::default(),
            operations: 0,
            values: self.worst.clone(),
            unmeasured: Default::default(),
        };
        (!self.worst.is_empty()).then(|| RunResult::from_metrics(metrics))
    }

    /// Returns a line that says how the test has ended, unless it is solved or `run`, which is the stored run, has a bug.
    pub(crate) fn note_beside(&self, run: Option<&RunResult>) -> Option<String> {
        let reasons = self.reasons.join("; ");
        let name = self.tag.suite.short_name();
        let is_new = run.is_none_or(|run| !run.has_bug() && self.reasons != [run.reason()]);
        (self.status != SuiteStatus::Solved && is_new)
            .then(|| format!("{name}: {}: {reasons}", self.status.label()))
    }
}

impl SuiteTag {
    /// Returns the result of a test that has only this run.
    pub(crate) fn result_of(self, run: &RunResult) -> SuiteResult {
        SuiteResult {
            has_custom_options: self.has_custom_options,
            // The harness plays no part in an assessment.
            ..SuiteResult::new(self.suite, Harness::Eddy, vec![run.clone()])
        }
    }
}

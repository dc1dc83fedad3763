//! The metrics of one run, together with the build and the test that produced them.

use std::collections::BTreeMap;
use std::path::PathBuf;

use eddy_harness::ending::Ending;
use eddy_harness::store::{MaelstromFailure, RunDirectory, RunRecord};
use jiff::ZonedDateTime;
use serde::{Deserialize, Serialize};

use super::{StoredRun, read_messages};
use crate::results::{
    Bench, MachineLoad, Metric, RunResult, bytes_per_op, lost_value_count, measure_bytes_per_op,
};
use crate::spec::SuiteTag;

/// A run's files round its metrics, so they can differ from those in the metrics log by up to this much.
const ROUNDING_ERROR: f64 = 0.01;

/// Whether a run counts in a comparison, and if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    Counted,
    /// The run is in progress, the harness has failed, or the run's test was canceled.
    Unfinished,
    LostValues,
    /// The run failed in another way, or aborted.
    Failed,
}

/// What a comparison needs to know about a run.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Measurement {
    /// The time of the run, in the format of the name of a run's directory.
    pub time: String,
    /// An ID that the runs of one test in one command share. Only the metrics log has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series: Option<String>,
    pub bench: Bench,
    pub status: Status,
    /// The value of each metric, by its name.
    pub metrics: BTreeMap<String, f64>,
    /// Why the run failed, in the words of its own result.
    pub reason: Option<String>,
    /// What else went wrong; see [`RunResult::aside`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aside: Option<String>,
    pub operations: usize,
    pub load: Option<MachineLoad>,
    /// The directory of the run, if it was stored. It may have been deleted since.
    pub directory: Option<PathBuf>,
    pub tags: Vec<SuiteTag>,
    pub record: RunRecord,
}

impl Measurement {
    /// Describes a run that has just ended.
    pub fn new(
        result: &RunResult,
        bench: Bench,
        record: RunRecord,
        tags: Vec<SuiteTag>,
    ) -> Measurement {
        let status = match result.metrics() {
            Some(metrics) if lost_value_count(metrics) > 0 => Status::LostValues,
            _ if result.has_bug() => Status::Failed,
            Some(_) => Status::Counted,
            None => Status::Unfinished,
        };
        let values = result
            .metrics()
            .into_iter()
            .flat_map(|metrics| &metrics.values);
        Measurement {
            time: ZonedDateTime::now()
                .strftime("%Y%m%dT%H%M%S.%3f%z")
                .to_string(),
            series: None,
            bench,
            status,
            metrics: values
                .filter(|(_, value)| value.is_finite())
                .map(|(metric, value)| (metric.name().to_owned(), *value))
                .collect(),
            reason: result.bug_reason(),
            aside: result.aside.clone(),
            operations: result.operations,
            load: result.load,
            directory: result.directory.clone(),
            tags,
            record,
        }
    }

    /// Marks the run as a part of a canceled test, which no comparison uses.
    pub fn cancel(&mut self) {
        self.status = Status::Unfinished;
    }

    /// Describes a stored run, except for its [bytes](Measurement::read_stored_messages).
    pub fn from_stored(directory: &RunDirectory, run: &StoredRun) -> Measurement {
        let path = directory.path();
        let record = run.record.clone().unwrap_or_default();
        let bench = bench_of(directory, &record);
        let is_unfinished = run.is_interrupted
            || matches!(
                directory.maelstrom_failure(),
                Some(MaelstromFailure::Harness(_))
            );
        let result = match &run.result {
            Some(result) if !is_unfinished => result.clone(),
            _ => RunResult::default().excuse(Ending::HarnessError),
        };
        let name = path.file_name().unwrap_or_default();
        Measurement {
            time: name.to_string_lossy().into_owned(),
            operations: run.operations.unwrap_or_default() as usize,
            load: MachineLoad::read_from_run(path),
            directory: Some(path.to_owned()),
            ..Measurement::new(&result, bench, record, run.tags.clone())
        }
    }

    /// Adds the bytes per operation, if they are missing. This reads every stored message.
    pub fn read_stored_messages(&mut self) {
        if self.status == Status::Counted
            && self.value(&bytes_per_op()).is_none()
            && let Some(directory) = &self.directory
            && let Ok(history) = RunDirectory::open(directory).history()
            && let Ok(Some(messages)) = read_messages(directory, &history)
        {
            let bytes = measure_bytes_per_op(&messages, self.operations);
            self.metrics
                .extend(bytes.map(|bytes| (bytes_per_op().name().to_owned(), bytes)));
        }
    }

    /// Returns whether one command performed both runs, in one test of one program.
    pub fn is_in_series_of(&self, other: &Measurement) -> bool {
        self.series.is_some()
            && self.series == other.series
            && self.record.program_stamp == other.record.program_stamp
    }

    /// Returns whether both runs simulate the same seed.
    pub fn has_seed_of(&self, other: &Measurement) -> bool {
        [self.bench, other.bench] == [Bench::Simulated; 2] && self.record.seed == other.record.seed
    }

    /// Returns whether the same seed gave different results, which it does not for one deterministic program.
    pub fn contradicts(&self, other: &Measurement) -> bool {
        let differs = |(name, value): (&String, &f64)| {
            let other_value = other.metrics.get(name);
            other_value.is_some_and(|other| (other - value).abs() > ROUNDING_ERROR)
        };
        // Whether a run fails also depends on its command, for example on `--deny-warnings`.
        let has_same_rules = self.series.is_some()
            && other.series.is_some()
            && self.record.command == other.record.command;
        self.has_seed_of(other)
            && ![self.status, other.status].contains(&Status::Unfinished)
            && (self.metrics.iter().any(differs) || has_same_rules && self.status != other.status)
    }

    pub fn has_failed(&self) -> bool {
        matches!(self.status, Status::Failed | Status::LostValues)
    }

    pub fn overload(&self) -> Option<MachineLoad> {
        self.load.filter(|load| load.is_overloaded())
    }

    pub fn value(&self, metric: &Metric) -> Option<f64> {
        self.metrics.get(metric.name()).copied()
    }
}

/// Returns the harness that performed a stored run.
pub(super) fn bench_of(directory: &RunDirectory, record: &RunRecord) -> Bench {
    // A node without a program ran in the in-process simulator.
    if directory.is_maelstrom_run() {
        Bench::Maelstrom
    } else if record.program.is_empty()
        || test_options(record)
            .iter()
            .any(|option| option == "--simulate")
    {
        Bench::Simulated
    } else {
        Bench::Eddy
    }
}

/// Returns the words of a run's command between `test` and the arguments of the node.
pub fn test_options(record: &RunRecord) -> Vec<String> {
    shlex::split(record.command.as_deref().unwrap_or_default())
        .unwrap_or_default()
        .into_iter()
        .skip_while(|word| word != "test")
        .skip(1)
        .take_while(|word| word != "--")
        .collect()
}

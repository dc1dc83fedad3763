//! The results of runs in a store, of Eddy or of Maelstrom.

use eddy_bench::store::{RunDirectory, RunEntry, RunRecord, RunState};

use super::{Metrics, RunResult};
use crate::history::History;

/// A stored run.
#[derive(Clone, Debug)]
pub struct StoredRun {
    /// What was run, and how far it got.
    pub entry: RunEntry,
    /// `None` if the run is still going on, or was killed.
    pub result: Option<RunResult>,
}

impl StoredRun {
    /// Reads a run. With an empty `history` that is much faster, but the result lacks the latencies of requests, on
    /// which Fly.io sets no limits.
    pub fn read(directory: &RunDirectory, history: &History) -> StoredRun {
        let entry = RunEntry::read(directory);
        let json = directory.results_json().unwrap_or_default();
        let explanation = json["explanation"]["text"].as_str().map(str::to_owned);
        let result = match (&entry.results, &entry.state) {
            (Some(results), _) => Some(RunResult {
                explanation: explanation.or_else(|| entry.cause.clone()),
                warnings: directory.warnings(),
                ..RunResult::checked(Metrics::read(results, history))
            }),
            (None, RunState::BrokeOff(reason)) => Some(RunResult::aborted(reason.clone())),
            (None, _) => None,
        };
        let record = entry.record.as_ref();
        StoredRun {
            result: result.map(|result| RunResult {
                seed: record.and_then(RunRecord::known_seed),
                replay: record.and_then(|record| record.command.clone()),
                directory: Some(directory.path().to_owned()),
                ..result
            }),
            entry,
        }
    }

    /// Returns the parameters of the run, if they are known.
    pub fn record(&self) -> Option<&RunRecord> {
        self.entry.record.as_ref()
    }

    /// Returns how the run ended, for people: its verdict, `aborted`, `running` or `died`.
    pub fn status(&self) -> &'static str {
        self.result
            .as_ref()
            .map_or(self.entry.status(), RunResult::outcome)
    }

    /// Returns why the verdict is not valid, or the bug that a valid verdict misses, in one line.
    pub fn cause(&self) -> Option<String> {
        match &self.entry.cause {
            Some(cause) => Some(cause.trim_start_matches("workload: ").to_owned()),
            None => {
                let result = self.result.as_ref()?;
                result.bug().and(result.flaw())
            }
        }
    }
}

//! Creates a [`RunResult`]. Its ending is always what its observations and warnings decide.

use std::mem;

use eddy_harness::analysis::ending::{Doubt, Ending, Excuse, Observations};
use eddy_harness::run::store::RunRecord;
use eddy_harness::run::warning::{Warning, WarningKind};
use eddy_inspect::metrics::without_misleading_latencies;

use super::evidence::shown_warnings;
use super::{Counts, Evidence, Origin, RunResult};
use crate::check::AbortCause;
use crate::history::History;
use crate::results::{Metrics, SlowestValue};
use crate::simulation::Run;

impl RunResult {
    /// Returns the result of a run according to Eddy's check.
    pub(crate) fn of(run: &Run) -> RunResult {
        let results = run.results();
        let edn = results.to_edn();
        let metrics = Metrics::read(&edn, run.history());
        let has_verdict = run.abort_cause().is_none();
        RunResult {
            origin: Origin {
                seed: run.record().and_then(RunRecord::known_seed),
                replay_command: run.command().map(str::to_owned),
                directory: run.directory().map(Into::into),
                ..Origin::default()
            },
            recovery: run.try_recovery().cloned(),
            counts: Counts {
                virtual_time: run.virtual_time(),
                ..Counts::of(run.history(), metrics.operations)
            },
            evidence: Evidence::of(run, SlowestValue::read(&edn)),
            ..RunResult::new(
                Observations::of(results),
                shown_warnings(results, run.warnings()),
                has_verdict.then_some(metrics),
            )
        }
    }

    /// Creates a result from what was stored of a run. If there are `metrics`, the verdict is theirs.
    pub(crate) fn new(
        mut observations: Observations,
        warnings: Vec<Warning>,
        metrics: Option<Metrics>,
    ) -> RunResult {
        if let Some(metrics) = &metrics {
            observations.verdict = metrics.verdict;
        }
        let operations = metrics.as_ref().map_or(0, |metrics| metrics.operations);
        RunResult {
            origin: Origin::default(),
            ending: observations.ending(&warnings),
            observations,
            metrics: metrics.map(without_misleading_latencies),
            warnings,
            recovery: None,
            counts: Counts::of(&History::default(), operations),
            evidence: Evidence::default(),
        }
    }

    /// Creates the result of a run of which only the verdict and the metrics are known.
    pub(crate) fn from_metrics(metrics: Metrics) -> RunResult {
        RunResult::new(Observations::default(), Vec::new(), Some(metrics))
    }

    /// Creates the result of a run that could not be performed.
    pub(crate) fn of_error(cause: AbortCause, error: &anyhow::Error) -> RunResult {
        let observations = Observations {
            breach: error.downcast_ref().cloned(),
            ..Observations::of_abort(cause, format!("{error:#}"))
        };
        RunResult::new(observations, Vec::new(), None)
    }

    /// Adds what only the run's test knows to the observations and warnings, and decides the ending again.
    pub(crate) fn revise(&mut self, change: impl FnOnce(&mut Observations, &mut Vec<Warning>)) {
        change(&mut self.observations, &mut self.warnings);
        self.ending = self.observations.ending(&self.warnings);
        if let Ending::NotCounted(Excuse::Overloaded)
        | Ending::Inconclusive(Doubt::OnlyInSimulation(_)) = self.ending
        {
            self.metrics = None;
        }
        if let Some(metrics) = &mut self.metrics {
            metrics.verdict = self.observations.verdict;
        }
    }

    /// Takes the explanation and the directory from a stored replay, which has the same verdict. Whether the run passed
    /// does not change, even if the replay has other warnings.
    pub(crate) fn adopt_report(&mut self, replay: RunResult) {
        if self.warning(WarningKind::ReplayDiffers).is_none() {
            let difference = replay.warning(WarningKind::ReplayDiffers);
            self.warnings.extend(difference.cloned());
        }
        if self.conclusion() == replay.conclusion() {
            self.ending = replay.ending;
            self.observations.statement = replay.observations.statement;
        }
        self.observations.breach = replay.observations.breach;
        self.origin.directory = replay.origin.directory;
        self.evidence = Evidence {
            // These describe the metrics and the crashes of the run that counts.
            timeouts: self.evidence.timeouts.take(),
            slowest_value: self.evidence.slowest_value.take(),
            file_crashes: mem::take(&mut self.evidence.file_crashes),
            ..replay.evidence
        };
    }
}

#[cfg(test)]
impl RunResult {
    /// Creates the result of a run in which a node crashed.
    pub(crate) fn crashed(reason: &str) -> RunResult {
        RunResult::of_error(AbortCause::Node, &anyhow::anyhow!("{reason}"))
    }
}

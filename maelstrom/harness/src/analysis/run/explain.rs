//! Finds out how the failure of a run came about.

use serde_json::Value as Json;

use super::{Run, RunTrace};
use crate::analysis::explanation::{Replayer, WholeRun, has_problem, paths};
use crate::run::check::Results;
use crate::run::store::RunSummary;
use crate::run::warning::WarningKind;
use crate::run::workload::Decoder;

#[doc(hidden)]
impl Run {
    /// Returns whether the run may have a failure or a warning to explain. The report of a crash explains itself, and so
    /// does a failure of the harness.
    pub fn needs_explanation(&self) -> bool {
        if self.results.is_explained || self.is_spoiled() {
            false
        } else if self.abort_cause().is_some() {
            !self.results.workload_failures().is_empty()
        } else {
            self.outcome.recovery_record.stall.is_some()
                || has_problem(&self.results, &self.warnings)
        }
    }

    /// Returns whether a warning blames the harness, so that whatever the nodes got wrong may follow from that.
    pub(super) fn is_spoiled(&self) -> bool {
        let mut kinds = self.warnings.iter().map(|warning| warning.kind);
        kinds.any(WarningKind::blames_harness)
    }

    /// Adds an explanation to the results, if the run needs one. It explains the first anomaly, or else a stall, a
    /// conflict between state reports, a lost commit or a request that hung.
    ///
    /// With a `replayer`, a cause that blames a fault counts only if a replay confirms it.
    pub fn explain(&mut self, replayer: Option<Replayer<'_>>) {
        if self.needs_explanation() {
            self.diagnose(replayer);
            self.describe_paths();
        }
    }

    /// Returns the results with their [explanation](Run::explain).
    pub fn explained_results(&self) -> Results {
        let mut run = self.clone();
        run.explain(None);
        run.results
    }

    /// Explains a stored run, which cannot be replayed, without going beyond what the replays showed at the time. `story`
    /// is the entry of that name in its `results.json`.
    pub(in crate::analysis) fn explain_again(&mut self, story: &Json) {
        let replay = story["replay"].as_str();
        let has_no_confirmed_cause = replay.is_some() && story["cause"].is_null();
        self.diagnose(has_no_confirmed_cause.then_some(Replayer::Whole(&|_| None)));
        let is_same_cause = self.results.diagnosis().is_some_and(|diagnosis| {
            diagnosis.replay_summary().is_none() && story["headline"] == diagnosis.headline()
        });
        if is_same_cause {
            self.results.explain_further(replay.map(str::to_owned));
        }
        self.describe_paths();
    }

    /// Calls `explain` with the parts of the run that an explanation reads, and with the results that it adds to.
    pub(crate) fn with_parts(
        &mut self,
        explain: impl FnOnce(&RunSummary<'_>, &RunTrace, &mut Results),
    ) {
        let trace = self.load_trace();
        let summary = RunSummary {
            workload: Decoder::of(&*self.start.workload),
            history: &self.outcome.history,
            warnings: &self.warnings,
        };
        explain(&summary, &trace, &mut self.results);
    }

    /// Finds the diagnosis, and the states and the exchange of the nodes involved.
    pub(crate) fn diagnose(&mut self, replayer: Option<Replayer<'_>>) {
        self.with_parts(|run, trace, results| trace.diagnose(run, results, replayer));
    }

    /// Describes the path that each lost value took through the cluster.
    fn describe_paths(&mut self) {
        self.with_parts(|run, trace, results| {
            // Without a cause, either the values could not be traced or a replay disproved the suspected cause. In both
            // cases, the paths would not help.
            if results.cause_name().is_some()
                && let Some(table) = trace.complete_messages()
            {
                let values = results.workload().values_to_trace();
                for path in paths(run.workload, run.history, table, &values) {
                    results.explain_further(Some(path));
                }
            }
        });
    }
}

impl RunTrace {
    pub(in crate::analysis) fn diagnose(
        &self,
        run: &RunSummary<'_>,
        results: &mut Results,
        replayer: Option<Replayer<'_>>,
    ) {
        let messages = self.complete_messages();
        if let Some(table) = messages
            && results.abort_cause().is_none()
        {
            results.find_missing_handlers(run.history, table);
        }
        if !results.is_explained_by_breach() {
            let replayer = replayer.filter(|_| messages.is_some());
            results.explain_anomaly(run.workload, run.history, messages, replayer);
        }
        if self.recovery.stall.is_some() || has_problem(results, run.warnings) {
            self.diagnose_all_phases(run, results);
        }
        results.show_states(&self.states);
        results.is_explained = true;
    }

    /// Completes the explanation with the phases after the history, in which a reply or a retry may still have come.
    fn diagnose_all_phases(&self, run: &RunSummary<'_>, results: &mut Results) {
        let history =
            (!self.recovery.is_empty()).then(|| self.recovery.continue_history(run.history));
        let all_messages = if self.recovery.is_truncated {
            None
        } else {
            self.all_messages()
        };
        let whole = WholeRun {
            history: history.as_ref().unwrap_or(run.history),
            messages: if self.recovery.is_empty() {
                self.complete_messages()
            } else {
                all_messages.as_ref()
            },
            states: &self.states,
            stall: self.recovery.stall.as_ref(),
            refuted_keys: &self.recovery.refuted_keys,
        };
        let lacks_progress = results.has_only_missing_values();
        let is_cause_unsettled =
            lacks_progress || results.cause_name().is_none() || results.has_open_ended_cause();
        if is_cause_unsettled && !results.is_interrupted() && !results.is_explained_by_breach() {
            if let Some(messages) = &all_messages
                && !results.has_spent_budget()
            {
                results.revise_anomaly(run, messages);
            }
            if lacks_progress && !results.has_spent_budget() {
                results.explain_other_failure(run, &whole);
            }
            results.find_facts(run.workload, &whole);
        }
        let (history, messages) = match whole.messages {
            Some(messages) => (whole.history, Some(messages)),
            None => (run.history, self.messages.as_ref()),
        };
        let run = RunSummary { history, ..*run };
        results.find_exchange(&run, messages, &self.log_without_startup());
    }
}

//! Explains why a run failed, and stores the `Explanation` in the `diagnosis` field of the run's results.
//!
//! If a node breaks the protocol, Eddy quotes that output and omits the failures that follow from it. Likewise, if a
//! node answers every request of one type with error 10 (`not-supported`), Eddy reports just the missing handler.

use super::attribution::Cause;
use super::onset::warning_with_operation;
use super::records::Records;
use super::{
    Explanation, Picture, Replayer, Support, commit, conflict, crash, dirty_write, exchange, stall,
};
use crate::analysis::ending::MISSING_VALUE_ANOMALIES;
use crate::cluster::trace::{Log, MessageTable, Stall, StateLog, Symptom};
use crate::history::History;
use crate::run::check::set_full::SetAnalysis;
use crate::run::check::{Results, Verdict};
use crate::run::store::RunSummary;
use crate::run::warning::{Warning, WarningKind};
use crate::run::workload::Decoder;

/// The warnings that can have an explanation, even in a valid run without a stall.
const EXPLAINED_WARNINGS: [WarningKind; 5] = [
    WarningKind::TwoLeaders,
    WarningKind::CommittedEntryChanged,
    WarningKind::CommittedOffsetLost,
    WarningKind::UncommittedOffset,
    WarningKind::UnansweredRequest,
];

/// Returns whether the verdict or a warning may have an explanation or an exchange.
pub(crate) fn has_problem(results: &Results, warnings: &[Warning]) -> bool {
    results.verdict() != Verdict::Valid
        || results.timeouts().is_some()
        || warnings
            .iter()
            .any(|warning| EXPLAINED_WARNINGS.contains(&warning.kind))
        || warning_with_operation(warnings).is_some()
}

fn has_cause_among(story: &Explanation, causes: &[Cause]) -> bool {
    causes
        .iter()
        .any(|cause| story.cause_name == Some(cause.name()))
}

/// The record of a run through all its phases.
pub(crate) struct WholeRun<'a> {
    pub history: &'a History,
    /// `None` if some messages were not recorded.
    pub messages: Option<&'a MessageTable>,
    pub states: &'a StateLog,
    pub stall: Option<&'a Stall>,
    /// The keys whose final values contradict the history.
    pub refuted_keys: &'a [i64],
}

impl Results {
    /// Derives an explanation of the failure from the history and the messages. An interrupted run gets an explanation
    /// only if its history proves an anomaly.
    ///
    /// A cause that blames a fault is confirmed with `replay`, if there is one. Also records the client name
    /// (such as `c3`) of each process in the history.
    #[doc(hidden)]
    pub fn explain_anomaly(
        &mut self,
        workload: Decoder<'_>,
        history: &History,
        messages: Option<&MessageTable>,
        replay: Option<Replayer<'_>>,
    ) {
        let replay = if self.is_interrupted() { None } else { replay };
        // `uses_workload_findings` is false if the run was interrupted and the checker proved no anomaly.
        self.diagnosis = if self.uses_workload_findings() {
            Explanation::explain(workload, self, history, messages, replay)
        } else {
            None
        };
        self.is_stall_diagnosis = false;
        let clients = messages
            .map(|messages| messages.endpoints_by_process(history))
            .into_iter()
            .flat_map(|[client_by_process, _node_by_process]| client_by_process)
            .map(|(process, name)| (process, name.to_owned()));
        self.set_client_names(clients.collect());
    }

    /// Returns whether the checker found nothing worse than missing values, which a lack of progress can explain.
    pub(crate) fn has_only_missing_values(&self) -> bool {
        self.workload_failures()
            .iter()
            .all(|name| MISSING_VALUE_ANOMALIES.contains(&name.as_str()))
    }

    /// Returns whether the search for a cause has given up.
    pub(crate) fn has_spent_budget(&self) -> bool {
        self.diagnosis()
            .is_some_and(|story| story.evidence == Some(Support::SearchTooLong))
    }

    /// Returns whether the anomaly's cause says that some messages were never sent, or never stopped.
    pub(crate) fn has_open_ended_cause(&self) -> bool {
        [
            Cause::NoMessages,
            Cause::OwnAdditionsOnly,
            Cause::SilentLink,
            Cause::RepeatsWithoutProgress,
        ]
        .iter()
        .any(|cause| self.cause_name() == Some(cause.name()))
    }

    /// Revises the explanation of an anomaly with the `messages` of all phases. Those of the history cannot tell what
    /// never happened from what happened after the final reads.
    pub(crate) fn revise_anomaly(&mut self, run: &RunSummary<'_>, messages: &MessageTable) {
        let explain =
            |replay| Explanation::explain(run.workload, self, run.history, Some(messages), replay);
        if self.workload_as::<SetAnalysis>().is_some()
            && let Some(diagnosis) = explain(None)
            && diagnosis.cause_name == Some(Cause::ArrivedLate.name())
        {
            self.diagnosis = Some(diagnosis);
        } else if self.has_open_ended_cause() {
            // No fault was confirmed the first time, so none is blamed now.
            self.diagnosis = explain(Some(Replayer::Whole(&|_| None)));
        }
        // For these anomalies of a log, the claim is that no poll returned a message.
        if let Some(diagnosis) = &mut self.diagnosis
            && ["unseen", "lost-write"].contains(&&*diagnosis.anomaly)
            && run
                .warnings
                .iter()
                .any(|warning| warning.kind == WarningKind::LateValues)
        {
            diagnosis.claim += " in time";
        }
    }

    /// Explains the most serious failure besides an anomaly: a stall, a conflict between state
    /// reports, a dirty write, a wrong offset or a request that hung. The result replaces the current diagnosis
    /// only if it explains more.
    pub(crate) fn explain_other_failure(&mut self, run: &RunSummary<'_>, whole: &WholeRun<'_>) {
        let records = Records::new(run.workload, self, whole.history, whole.messages);
        let diagnosis = self
            .find_other_failure(&records, whole, run.warnings)
            .or_else(|| stall::explain_timeouts(&records, run.warnings));
        if let Some(diagnosis) = diagnosis
            && self.is_improved_by(&diagnosis)
        {
            self.diagnosis = Some(diagnosis);
            self.is_stall_diagnosis = whole.stall.is_some();
        }
    }

    fn find_other_failure(
        &self,
        records: &Records<'_>,
        whole: &WholeRun<'_>,
        warnings: &[Warning],
    ) -> Option<Explanation> {
        if self.has_final_cause() {
            return None;
        }
        if let Some(stall) = whole.stall {
            let is_refuted = self
                .diagnosis
                .as_ref()
                .is_some_and(|story| story.evidence == Some(Support::NoCause));
            if is_refuted && stall.symptom == Symptom::MissingValues {
                return None;
            }
            return Some(stall::explain_stall(records, stall, warnings));
        }
        if !records.has_linked_messages() {
            return None;
        }
        if self.has_workload_anomaly() {
            return stall::explain_hang(records, warnings);
        }

        let has_warning = |kind| warnings.iter().any(|warning| warning.kind == kind);
        let has_conflict =
            has_warning(WarningKind::TwoLeaders) || has_warning(WarningKind::CommittedEntryChanged);
        if has_conflict && let Some(diagnosis) = conflict::explain(records, whole.states) {
            return Some(diagnosis);
        }
        let diagnosis = crash::explain_denial(records, warnings)
            .or_else(|| dirty_write::explain(records, warnings, whole.refuted_keys))
            .or_else(|| commit::explain_lost(records, warnings))
            .or_else(|| commit::explain_uncommitted(records, warnings));
        let may_hang =
            self.verdict() != Verdict::Valid || has_warning(WarningKind::UnansweredRequest);
        if diagnosis.is_none() && may_hang {
            return stall::explain_hang(records, warnings);
        }
        diagnosis
    }

    /// Returns whether `story` explains more than the current diagnosis. An anomaly without a cause
    /// yields to any cause. One with a cause yields only if one of its nodes had stopped.
    fn is_improved_by(&self, story: &Explanation) -> bool {
        let Some(known) = self.diagnosis_with_cause() else {
            return !self.has_workload_anomaly() || story.cause_name.is_some();
        };
        let is_known_place = |place: &str| known.events.iter().any(|event| event.place == place);
        has_cause_among(story, &Cause::OF_STOPPED_NODE)
            && story
                .events
                .iter()
                .any(|event| is_known_place(&event.place))
    }

    /// Returns whether the diagnosis has a cause that leaves no further question.
    pub(super) fn has_final_cause(&self) -> bool {
        self.diagnosis_with_cause()
            .is_some_and(|story| !has_cause_among(story, &Cause::OF_UNSENT_VALUES))
    }

    fn diagnosis_with_cause(&self) -> Option<&Explanation> {
        self.diagnosis
            .as_ref()
            .filter(|story| story.cause_name.is_some())
    }

    /// Finds the [exchange](Results::exchange) behind the diagnosis, or else behind the failing request.
    pub(crate) fn find_exchange(
        &mut self,
        run: &RunSummary<'_>,
        messages: Option<&MessageTable>,
        log: &Log,
    ) {
        let records = Records::new(run.workload, self, run.history, messages);
        self.exchange = exchange::find(&records, log, run.warnings);
    }

    /// Returns the lines below the headline. Those are the exchange, or the events of the diagnosis if their messages are
    /// unknown. The events of a cycle come first, because they are its proof.
    #[doc(hidden)]
    pub fn event_lines(&self) -> Vec<String> {
        let mut lines = self.diagnosis().map_or_else(Vec::new, Explanation::lines);
        if !self.exchange.is_empty() {
            match self.diagnosis().map(|story| &story.picture) {
                Some(Picture::Cycle(transactions)) => lines.truncate(transactions.len()),
                _ => lines.clear(),
            }
        }
        lines.extend(self.exchange.unwrapped_lines());
        lines
    }

    /// Returns the diagnosis if it explains why the cluster made no progress.
    #[doc(hidden)]
    pub fn stall_diagnosis(&self) -> Option<&Explanation> {
        if self.is_stall_diagnosis {
            self.diagnosis.as_ref()
        } else {
            None
        }
    }

    /// Annotates the explanation's diagram with the states that the nodes reported. `states` must be sorted by time.
    pub(crate) fn show_states(&mut self, states: &StateLog) {
        self.diagnosis = self
            .diagnosis
            .take()
            .map(|explanation| explanation.with_states(states));
    }
}

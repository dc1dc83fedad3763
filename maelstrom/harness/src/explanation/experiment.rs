//! Tests the suspected cause of an anomaly by replaying the run with an *intervention*. An intervention removes one
//! fault, or delivers one message that was dropped. The run must be deterministic. Nothing is replayed unless the
//! records already show a cause that blames that fault or message.
//!
//! A cause is confirmed if the replay passes. But if a run has several independent anomalies, one intervention cannot
//! make the run pass. A cause is therefore also confirmed if the anomaly in question is gone from the replay, provided
//! that a second replay without any faults passes.
//!
//! The second replay is a safeguard. An intervention changes the timing of later events, so the anomaly might merely
//! have moved to another place in the run. The second replay shows that the anomaly at least depends on faults.

use std::time::Duration;

use super::Evidence;
use super::anomaly::{Anomaly, Symptom};
use super::records::Records;
use crate::check::counter::CounterAnalysis;
use crate::check::{Results, Verdict};
use crate::history::{History, Kind, Operation};
use crate::net::Intervention;

/// The maximum number of replays per run, not counting the replay without faults. The limit is low because the user is
/// waiting, and one replay takes about a second if the nodes are written in Python.
const REPLAYS_MAX: usize = 4;

const NO_FAULTS: Intervention = Intervention::SuspendFaults(Duration::ZERO, Duration::MAX);

/// A function that replays a run with one intervention. It returns the replay's results and history, or `None` if the
/// replay aborted.
pub type Replay<'a> = &'a dyn Fn(Intervention) -> Option<(Results, History)>;

/// Performs the replays of one run, and caches their outcomes.
pub(super) struct Experiments<'a> {
    records: &'a Records<'a>,
    replay: Replay<'a>,
    outcomes: Vec<(Intervention, Option<(Results, History)>)>,
}

impl<'a> Experiments<'a> {
    pub fn new(records: &'a Records<'_>, replay: Replay<'a>) -> Self {
        Experiments {
            records,
            replay,
            outcomes: Vec::new(),
        }
    }

    /// Returns the evidence that `intervention` prevents the anomaly. Returns `None` if the replay refutes that or aborts,
    /// or if `REPLAYS_MAX` replays have already run.
    pub fn confirm(
        &mut self,
        anomaly: &Anomaly<'_>,
        intervention: Intervention,
    ) -> Option<Evidence> {
        let records = self.records;
        let (results, history) = self.replay_cached(intervention)?;
        if is_valid(results) {
            return Some(Evidence::ReplayPasses(intervention));
        }
        let replay = Records::new(records.workload, results, history, None);
        if anomaly_recurs(&replay, records, anomaly) {
            return None;
        }
        is_valid(&self.replay_cached(NO_FAULTS)?.0).then_some(Evidence::ReplayCures(intervention))
    }

    /// Returns the outcome of the replay with `intervention`, and runs that replay unless it is cached. Returns `None`
    /// if the replay aborted, or if running it would exceed `REPLAYS_MAX`.
    fn replay_cached(&mut self, intervention: Intervention) -> Option<&(Results, History)> {
        // Once the run is known to fail without any fault, no fault can be its cause.
        if self.outcomes.iter().any(|(past, outcome)| {
            *past == NO_FAULTS && outcome.as_ref().is_none_or(|it| !is_valid(&it.0))
        }) {
            return None;
        }
        let is_new = self
            .outcomes
            .iter()
            .all(|(past_intervention, _)| *past_intervention != intervention);
        let replays_used = self
            .outcomes
            .iter()
            .filter(|(past_intervention, _)| *past_intervention != NO_FAULTS)
            .count();
        if is_new && (replays_used < REPLAYS_MAX || intervention == NO_FAULTS) {
            self.outcomes
                .push((intervention, (self.replay)(intervention)));
        }
        self.outcomes
            .iter()
            .find(|(past_intervention, _)| *past_intervention == intervention)?
            .1
            .as_ref()
    }
}

fn is_valid(results: &Results) -> bool {
    results.workload().verdict() == Verdict::Valid
}

/// Returns whether a replay shows the same anomaly as the original run.
fn anomaly_recurs(replay: &Records<'_>, original: &Records<'_>, anomaly: &Anomaly<'_>) -> bool {
    match anomaly.symptoms.first() {
        Some(Symptom::MissingElement(missing)) => {
            let node = original.node(missing.read);
            let mut completions = replay
                .history
                .clients()
                .rev()
                .filter(|op| op.kind == Kind::Ok);
            let last_read = completions.find(|op| op.f == "read" && replay.node(op) == node);
            last_read.is_none_or(|read| {
                !read
                    .value
                    .as_seq()
                    .unwrap_or_default()
                    .contains(missing.element)
            })
        }
        Some(Symptom::WrongSum { read }) => {
            // A counter read returned the wrong sum. Several causes may contribute to the error, and the intervention
            // removes only one of them. The anomaly therefore counts as gone if the size of the error changes.
            let node = original.node(read);
            let sum_error = |records: &Records<'_>| {
                let analysis = records.results.workload_as::<CounterAnalysis>()?;
                let read = analysis
                    .errors
                    .iter()
                    .find(|read| records.node(read) == node)?;
                // `certain` is the sum of the acknowledged additions.
                Some(i128::from(read.value.as_int()?) - analysis.certain)
            };
            sum_error(replay) == sum_error(original)
        }
        _ => {
            // `anomaly.draft` is the unfinished explanation of the anomaly, and lists the operations involved. The
            // anomaly recurs if the checker rejects one of those operations in the replay.
            let involved_indices = anomaly.draft.operation_indices();
            let is_same = |a: &Operation, b: &Operation| {
                (a.process, a.time, &a.value) == (b.process, b.time, &b.value)
            };
            let rejected_operations = replay
                .contradictions
                .iter()
                .filter_map(|contradiction| replay.history.get(*contradiction.operations.last()?));
            rejected_operations.into_iter().any(|rejected_operation| {
                original
                    .operations(&involved_indices)
                    .iter()
                    .any(|involved_operation| is_same(involved_operation, rejected_operation))
            })
        }
    }
}

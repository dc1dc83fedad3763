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
use super::replayer::{Replayed, Replayer, Unconfirmed};
use crate::check::counter::CounterAnalysis;
use crate::check::{Results, Verdict};
use crate::history::{Kind, Operation};
use crate::net::Intervention;

/// The maximum number of replays per run, not counting the replay without faults. The limit is low because the user is
/// waiting, and one replay takes about a second if the nodes are written in Python.
const REPLAYS_MAX: usize = 4;

const NO_FAULTS: Intervention = Intervention::SuspendFaults(Duration::ZERO, Duration::MAX);

/// How long a replay continues after the time of the anomaly's last operation. An intervention shifts later events, and
/// a checker may need later reads to order the writes. A second costs a twentieth of a challenge's run.
const HORIZON_MARGIN: Duration = Duration::from_secs(1);

/// Performs the replays of one run, and caches their outcomes.
pub(super) struct Experiments<'a> {
    records: &'a Records<'a>,
    replayer: Replayer<'a>,
    outcomes: Vec<(Intervention, Result<Replayed, Unconfirmed>)>,
    /// Whether the replay without faults passed, once it has run.
    without_faults: Option<Result<(), Unconfirmed>>,
}

impl<'a> Experiments<'a> {
    pub fn new(records: &'a Records<'_>, replayer: Replayer<'a>) -> Self {
        Experiments {
            records,
            replayer,
            outcomes: Vec::new(),
            without_faults: None,
        }
    }

    /// Returns the evidence that `intervention` prevents the anomaly.
    pub fn confirm(
        &mut self,
        anomaly: &Anomaly<'_>,
        intervention: Intervention,
    ) -> Result<Evidence, Unconfirmed> {
        // Once the run is known to fail without any fault, no fault can be its cause.
        if let Some(Err(reason)) = self.without_faults {
            return Err(reason);
        }
        let records = self.records;
        let Replayed {
            results, history, ..
        } = self.replay_cached(intervention, horizon(anomaly))?;
        if is_valid(results) {
            return Ok(Evidence::ReplayPasses(intervention));
        }
        let replay = Records::new(records.workload, results, history, None);
        if anomaly_recurs(&replay, records, anomaly) {
            return Err(Unconfirmed::Rejected);
        }
        let without_faults = self.without_faults.get_or_insert_with(|| {
            let replay = self.replayer.replay(records, NO_FAULTS, Duration::ZERO)?;
            is_valid(&replay.results)
                .then_some(())
                .ok_or(Unconfirmed::Rejected)
        });
        without_faults.map(|()| Evidence::ReplayCures(intervention))
    }

    /// Returns a replay with `intervention` that reaches `horizon`. Runs it unless it is cached or would exceed
    /// `REPLAYS_MAX`.
    fn replay_cached(
        &mut self,
        intervention: Intervention,
        horizon: Duration,
    ) -> Result<&Replayed, Unconfirmed> {
        let cached = self.outcomes.iter().position(|(past, outcome)| {
            *past == intervention
                && !outcome
                    .as_ref()
                    .is_ok_and(|replay| replay.horizon < horizon)
        });
        let index = cached.unwrap_or(self.outcomes.len());
        if index == REPLAYS_MAX {
            return Err(Unconfirmed::Rejected);
        }
        if cached.is_none() {
            let outcome = self.replayer.replay(self.records, intervention, horizon);
            self.outcomes.push((intervention, outcome));
        }
        self.outcomes[index].1.as_ref().map_err(|reason| *reason)
    }
}

/// Returns the time until which `anomaly_recurs` needs the history of a replay.
fn horizon(anomaly: &Anomaly<'_>) -> Duration {
    match anomaly.symptoms.first() {
        // Only the final reads decide these.
        Some(Symptom::MissingElement(_) | Symptom::WrongSum { .. }) => Duration::MAX,
        _ => anomaly
            .draft
            .records
            .operations(&anomaly.draft.operation_indices())
            .iter()
            .map(|operation| operation.time + HORIZON_MARGIN)
            .max()
            .unwrap_or(Duration::MAX),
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

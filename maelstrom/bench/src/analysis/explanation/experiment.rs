//! Tests a suspected cause by replaying a deterministic run without the suspected fault or message drop.
//!
//! A run may fail in several places, so removing one fault or drop (an intervention) does not always make the run pass.
//! A cause is therefore confirmed in either of two cases. In the first, the replay passes. In the second, the anomaly
//! that the cause explains disappears, and another replay without any faults passes. That extra replay guards against
//! an anomaly that merely moved, because every intervention changes the timing of later events.

use std::time::Duration;

use super::Evidence;
use super::anomaly::{Anomaly, Symptom};
use super::cause::Cause;
use super::records::Records;
use crate::check::counter::CounterAnalysis;
use crate::check::{Results, Verdict};
use crate::history::{History, Kind, Operation};
use crate::net::Intervention;

/// The maximum number of replays that test causes, not counting the replay without faults. A replay of a Python node
/// takes about a second, and the user is waiting.
const REPLAYS_MAX: usize = 4;

const NO_FAULTS: Intervention = Intervention::SuspendFaults(Duration::ZERO, Duration::MAX);

/// Replays a run with one intervention. Returns its results and history, or `None` if the replay aborted.
pub type Replay<'a> = &'a dyn Fn(Intervention) -> Option<(Results, History)>;

/// Runs and caches the replays of one run.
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

    /// Returns the evidence for a cause. A cause that involves no fault or drop is not replayed, and rests on the run's
    /// records alone. Returns `None` if the replay refutes the cause, aborts, or would exceed `REPLAYS_MAX`.
    pub fn test_cause(&mut self, anomaly: &Anomaly<'_>, cause: &Cause) -> Option<Evidence> {
        let records = self.records;
        let Some(intervention) = cause.intervention(records) else {
            return (!cause.needs_replay()).then_some(Evidence::Records);
        };
        let (results, history) = self.replay_cached(intervention)?;
        if is_valid(results) {
            return Some(Evidence::ReplayPasses(intervention));
        }
        let is_anomaly_gone = !cause.needs_replay()
            && !anomaly_recurs(&Records::new(results, history, None), records, anomaly);
        (is_anomaly_gone && self.test_without_faults() == Some(Evidence::NeedsFaults))
            .then_some(Evidence::ReplayCures(intervention))
    }

    /// Tests whether the failure depends on faults. Returns `None` if the run had no faults or the replay is
    /// inconclusive.
    pub fn test_without_faults(&mut self) -> Option<Evidence> {
        if self.records.faults.is_empty() {
            return None;
        }
        match self.replay_cached(NO_FAULTS)?.0.workload().verdict() {
            Verdict::Valid => Some(Evidence::NeedsFaults),
            Verdict::Invalid => Some(Evidence::NeedsNoFaults),
            Verdict::Unknown => None,
        }
    }

    /// Returns the outcome of the replay with `intervention`. Each replay runs only once. Returns `None` if the replay
    /// aborted or would exceed `REPLAYS_MAX`.
    fn replay_cached(&mut self, intervention: Intervention) -> Option<&(Results, History)> {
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
            // Other additions may still be wrong, so the anomaly counts as gone as soon as the size of the error
            // changes.
            let node = original.node(read);
            let sum_error = |records: &Records<'_>| {
                let analysis = records.results.workload_as::<CounterAnalysis>()?;
                let read = analysis
                    .errors
                    .iter()
                    .find(|read| records.node(read) == node)?;
                Some(i128::from(read.value.as_int()?) - analysis.certain)
            };
            sum_error(replay) == sum_error(original)
        }
        _ => {
            let shown_indices = anomaly.draft.operation_indices();
            let is_same = |a: &Operation, b: &Operation| {
                (a.process, a.time, &a.value) == (b.process, b.time, &b.value)
            };
            let wrong_operations = replay
                .contradictions
                .iter()
                .filter_map(|contradiction| replay.history.get(*contradiction.operations.last()?));
            wrong_operations.into_iter().any(|wrong_operation| {
                original
                    .operations(&shown_indices)
                    .iter()
                    .any(|shown_operation| is_same(shown_operation, wrong_operation))
            })
        }
    }
}

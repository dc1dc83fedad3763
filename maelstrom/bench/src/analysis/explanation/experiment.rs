//! Tests a cause by replaying a deterministic run without the fault or message drop that the cause blames.
//!
//! A run may fail in several places, so a single intervention does not always make it pass. A cause is therefore also
//! confirmed if its own anomaly disappears and a second replay without any faults passes. The second replay guards
//! against an anomaly that merely moved, because every intervention changes the timing of later events.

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

/// The replays of one run.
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

    /// Returns the evidence for a cause, or `None` if a replay refutes it, aborts, or would exceed the budget.
    pub fn test(&mut self, anomaly: &Anomaly<'_>, cause: &Cause) -> Option<Evidence> {
        let records = self.records;
        let Some(intervention) = cause.intervention(records) else {
            return (!cause.needs_replay()).then_some(Evidence::Records);
        };
        let (results, history) = self.outcome(intervention)?;
        if passes(results) {
            return Some(Evidence::ReplayPasses(intervention));
        }
        let is_anomaly_gone = !cause.needs_replay()
            && !recurs(&Records::new(results, history, None), records, anomaly);
        (is_anomaly_gone && self.without_faults() == Some(Evidence::NeedsFaults))
            .then_some(Evidence::ReplayCures(intervention))
    }

    /// Tests whether the failure depends on faults. Returns `None` if the run had no faults or the replay is
    /// inconclusive.
    pub fn without_faults(&mut self) -> Option<Evidence> {
        if self.records.faults.is_empty() {
            return None;
        }
        match self.outcome(NO_FAULTS)?.0.workload().verdict() {
            Verdict::Valid => Some(Evidence::NeedsFaults),
            Verdict::Invalid => Some(Evidence::NeedsNoFaults),
            Verdict::Unknown => None,
        }
    }

    fn outcome(&mut self, intervention: Intervention) -> Option<&(Results, History)> {
        let is_new = self
            .outcomes
            .iter()
            .all(|(tried, _)| *tried != intervention);
        let replays_used = self
            .outcomes
            .iter()
            .filter(|(tried, _)| *tried != NO_FAULTS)
            .count();
        if is_new && (replays_used < REPLAYS_MAX || intervention == NO_FAULTS) {
            self.outcomes
                .push((intervention, (self.replay)(intervention)));
        }
        self.outcomes
            .iter()
            .find(|(tried, _)| *tried == intervention)?
            .1
            .as_ref()
    }
}

fn passes(results: &Results) -> bool {
    results.workload().verdict() == Verdict::Valid
}

/// Returns whether a replay shows the same anomaly as the original run.
fn recurs(replay: &Records<'_>, original: &Records<'_>, anomaly: &Anomaly<'_>) -> bool {
    match anomaly.symptoms.first() {
        Some(Symptom::Missing(missing)) => {
            let node = original.node(missing.read);
            let mut completions = replay
                .history
                .clients()
                .rev()
                .filter(|op| op.kind == Kind::Ok);
            let last = completions.find(|op| op.f == "read" && replay.node(op) == node);
            last.is_none_or(|read| {
                !read
                    .value
                    .as_seq()
                    .unwrap_or_default()
                    .contains(missing.element)
            })
        }
        Some(Symptom::WrongSum { read }) => {
            // Other additions may still be wrong, so the error only has to change.
            let node = original.node(read);
            let error = |records: &Records<'_>| {
                let analysis = records.results.workload_as::<CounterAnalysis>()?;
                let read = analysis
                    .errors
                    .iter()
                    .find(|read| records.node(read) == node)?;
                Some(i128::from(read.value.as_int()?) - analysis.certain)
            };
            error(replay) == error(original)
        }
        _ => {
            let shown_indices = anomaly.draft.operations();
            let is_same = |a: &Operation, b: &Operation| {
                (a.process, a.time, &a.value) == (b.process, b.time, &b.value)
            };
            let wrong_operations = replay
                .contradictions
                .iter()
                .filter_map(|found| replay.history.get(*found.operations.last()?));
            wrong_operations.into_iter().any(|wrong| {
                original
                    .operations(&shown_indices)
                    .iter()
                    .any(|shown_operation| is_same(shown_operation, wrong))
            })
        }
    }
}

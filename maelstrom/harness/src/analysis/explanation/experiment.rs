//! Tests the suspected cause of an anomaly by replaying the run with an *intervention*. An intervention removes one
//! fault, or delivers one message that was dropped. The run must be deterministic. Nothing is replayed unless the
//! records already show a cause that blames that fault or message.
//!
//! A cause is *confirmed* only if the anomaly is gone: the replay passes, the node returns the missing element, or its
//! sum is right. But a run may have several independent anomalies, and one intervention removes only one of them. A
//! cause therefore also stands if a sum's error shrinks, or if the contradicting operations do not recur. The evidence
//! then says only that.
//!
//! Unless the replay passes, a second replay without any faults must pass. An intervention changes the timing of later
//! events, so the anomaly might merely have moved. The second replay shows that the anomaly at least depends on faults.
//!
//! Nothing is confirmed if the unchanged run does not replay exactly, for example because the program was edited.

use std::time::Duration;

use super::Support;
use super::anomaly::{Anomaly, Symptom};
use super::records::{Records, amount};
use super::replayer::{Replayed, Replayer, Unconfirmed};
use crate::cluster::net::Intervention;
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::counter::CounterAnalysis;
use crate::run::check::{Results, Verdict};

/// The maximum number of replays per run, not counting the replay without faults. The limit is low because the user is
/// waiting, and one replay takes about a second if the nodes are written in Python.
const REPLAYS_MAX: usize = 4;

const NO_FAULTS: Intervention = Intervention::SuspendFaults(Duration::ZERO, Duration::MAX);

/// How long a replay continues after the time of the anomaly's last operation. An intervention shifts later events, and
/// a checker may need later reads to order the writes. A second costs a twentieth of a challenge's run.
const HORIZON_MARGIN: Duration = Duration::from_secs(1);

/// An operation of a replay is the same as one of the original run if it has the same client and result, and is at most
/// this much earlier or later. With much more, a client's earlier read of the same value would match too.
const SHIFT_MAX: Duration = Duration::from_millis(50);

/// Performs the replays of one run, and caches their outcomes.
pub(super) struct Experiments<'a> {
    records: &'a Records<'a>,
    replayer: Replayer<'a>,
    outcomes: Vec<(Intervention, Result<Replayed, Unconfirmed>)>,
    /// Whether the replay without faults passed, once it has run.
    without_faults: Option<Result<(), Unconfirmed>>,
}

impl<'a> Experiments<'a> {
    pub(super) fn new(records: &'a Records<'_>, replayer: Replayer<'a>) -> Self {
        Experiments {
            records,
            replayer,
            outcomes: Vec::new(),
            without_faults: None,
        }
    }

    /// Returns the evidence that `intervention` prevents or reduces the anomaly.
    pub(super) fn confirm(
        &mut self,
        anomaly: &Anomaly<'_>,
        intervention: Intervention,
    ) -> Result<Support, Unconfirmed> {
        // Once the run is known to fail without any fault, no fault can be its cause.
        if let Some(Err(reason)) = self.without_faults {
            return Err(reason);
        }
        let records = self.records;
        let Replayed {
            results, history, ..
        } = self.replay_cached(intervention, horizon(anomaly))?;
        if is_valid(results) {
            return Ok(Support::ReplayPasses(intervention));
        }
        let replay = Records::new(records.workload, results, history, None);
        let evidence = compare(anomaly, &replay, intervention).ok_or(Unconfirmed::Rejected)?;
        let without_faults = self.without_faults.get_or_insert_with(|| {
            let replay = self.replayer.replay(records, NO_FAULTS, Duration::ZERO)?;
            if is_valid(&replay.results) {
                Ok(())
            } else {
                Err(Unconfirmed::Rejected)
            }
        });
        without_faults.map(|()| evidence)
    }

    /// Returns a replay with `intervention` that reaches `horizon`. Runs it unless it is cached or would exceed
    /// `REPLAYS_MAX`.
    fn replay_cached(
        &mut self,
        intervention: Intervention,
        horizon: Duration,
    ) -> Result<&Replayed, Unconfirmed> {
        let cached = self.outcomes.iter().position(|(past, outcome)| {
            let is_too_short = outcome
                .as_ref()
                .is_ok_and(|replay| replay.horizon < horizon);
            *past == intervention && !is_too_short
        });
        let index = cached.unwrap_or(self.outcomes.len());
        if index == REPLAYS_MAX {
            return Err(Unconfirmed::Rejected);
        }
        if cached.is_none() {
            let outcome = self.replayer.replay(self.records, intervention, horizon);
            self.outcomes.push((intervention, outcome));
        }
        let (_, outcome) = &self.outcomes[index];
        outcome.as_ref().map_err(|reason| *reason)
    }
}

/// Returns the time until which `compare` needs the history of a replay.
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

/// Returns what `intervention` changed about the anomaly in a replay that still fails, or `None` if it did not help.
fn compare(
    anomaly: &Anomaly<'_>,
    replay: &Records<'_>,
    intervention: Intervention,
) -> Option<Support> {
    let original = anomaly.draft.records;
    match anomaly.symptoms.first() {
        Some(Symptom::MissingElement(missing)) => {
            is_element_returned(replay, &original.node(missing.read), missing.element)
                .then_some(Support::ReplayCures(intervention))
        }
        Some(Symptom::WrongSum { read }) => compare_sums(original, read, replay, intervention),
        _ => {
            let involved = original.operations(&anomaly.draft.operation_indices());
            (!has_recurred(replay, &involved)).then_some(Support::ReplayDiffers(intervention))
        }
    }
}

/// Returns whether the last read on `node` returned `element`.
fn is_element_returned(replay: &Records<'_>, node: &str, element: &Value) -> bool {
    replay
        .history
        .clients()
        .rfind(|op| op.kind == Kind::Ok && op.f == "read" && replay.node(op) == node)
        .and_then(|last_read| last_read.value.as_seq())
        .is_some_and(|elements| elements.contains(element))
}

/// Returns the evidence that, in the replay, the node of the wrong `read` has the right sum or a
/// smaller error.
fn compare_sums(
    original: &Records<'_>,
    read: &Operation,
    replay: &Records<'_>,
    intervention: Intervention,
) -> Option<Support> {
    let analysis = replay.results.workload_as::<CounterAnalysis>()?;
    let node = original.node(read);
    let is_on_node = |read: &Operation| replay.node(read) == node;
    let Some(new_read) = analysis.errors.iter().find(|error| is_on_node(error)) else {
        let has_final_read = analysis.final_reads.iter().any(is_on_node);
        return has_final_read.then_some(Support::ReplayCures(intervention));
    };
    // `certain` is the sum of the acknowledged additions.
    let original_sum = original.results.workload_as::<CounterAnalysis>()?.certain;
    let error_before = (amount(read) - original_sum).unsigned_abs();
    let error_after = (amount(new_read) - analysis.certain).unsigned_abs();
    (error_after < error_before).then_some(Support::ReplayShrinks(
        intervention,
        [error_before, error_after],
    ))
}

/// Returns whether the replay has all the `involved` operations, or its checker rejects one.
fn has_recurred(replay: &Records<'_>, involved: &[&Operation]) -> bool {
    let is_same = |a: &Operation, b: &Operation| {
        (a.process, a.kind, &a.value) == (b.process, b.kind, &b.value)
            && a.time.abs_diff(b.time) <= SHIFT_MAX
    };
    // The checker reports only some examples, so it may not mention operations that did recur.
    let have_all_recurred = involved.iter().all(|op| {
        replay
            .history
            .clients()
            .any(|replayed| is_same(op, replayed))
    });
    let is_still_rejected = replay
        .contradictions
        .iter()
        .filter_map(|contradiction| replay.history.get(*contradiction.operations.last()?))
        .any(|rejected| involved.iter().any(|op| is_same(op, rejected)));
    have_all_recurred || is_still_rejected
}

//! Detects the causes of anomalies. A *symptom* is something that went wrong in a history, such as a missing set
//! element. A *detector* searches a run's records (its history, messages and faults) for a [`Cause`] that could explain
//! a symptom.

mod counter;
mod counts;
mod handling;
mod ids;
mod merge;
mod polls;
mod replication;
mod service;
mod set;

use super::anomaly::{Anomaly, Symptom};
use super::cause::Cause;
use super::records::Records;
use crate::net::Fate;
use crate::values::{ValueFields, ValueKind, element};

/// A *replay candidate* is a dropped message or a fault that may have caused the anomaly. To test a candidate, Eddy
/// replays the run without that drop or fault. Eddy tests at most this many drops, and at most this many faults. That
/// is typically enough for a failing run that has been minimized.
const REPLAY_CANDIDATES_MAX: usize = 2;

/// Returns the possible causes of an anomaly, most specific first. `examples` lists instances of the anomaly, and must
/// not be empty. Each cause is paired with the index of the example that it explains.
pub(super) fn causes(records: &Records<'_>, examples: &[Anomaly<'_>]) -> Vec<(Cause, usize)> {
    let symptoms = examples.iter().flat_map(|example| &example.symptoms);
    let missing_elements = symptoms.filter_map(|symptom| match symptom {
        Symptom::MissingElement(missing) => element(missing.element),
        _ => None,
    });
    let missing_elements: Vec<String> = missing_elements.collect();
    // For a set, `fields` identifies the message fields that carry elements. For a counter, `merge` is the first
    // incorrect merge of two counter states. Both are found by scanning all messages, so they are computed once and
    // shared by all examples.
    let find_fields = || {
        ValueFields::learn(
            records.history,
            records.table,
            ValueKind::Elements,
            &missing_elements,
        )
    };
    let fields = (!missing_elements.is_empty())
        .then(find_fields)
        .flatten()
        // Discard the fields if they do not show how the elements in a node's last read reached that node.
        .filter(|fields| set::explains_reads(records, fields));
    let is_counter = matches!(
        examples
            .first()
            .and_then(|first_example| first_example.symptoms.first()),
        Some(Symptom::WrongSum { .. })
    );
    let merge = is_counter
        .then(|| merge::find_first_wrong_merge(records))
        .flatten();

    let mut causes = Vec::from_iter(merge.map(|merge| (Cause::WrongMerge(merge), 0)));
    for (example_index, example) in examples.iter().enumerate() {
        for symptom in &example.symptoms {
            let symptom_causes = run_detectors(records, symptom, fields.as_ref());
            causes.extend(
                symptom_causes
                    .into_iter()
                    .flatten()
                    .map(|cause| (cause, example_index)),
            );
        }
    }
    causes.extend(replay_candidates(records, &examples[0]).map(|cause| (cause, 0)));
    causes.sort();
    causes
}

/// Runs the detectors for one symptom. A detector that finds no cause contributes `None`.
fn run_detectors(
    records: &Records<'_>,
    symptom: &Symptom<'_>,
    fields: Option<&ValueFields<'_>>,
) -> Vec<Option<Cause>> {
    match *symptom {
        Symptom::MissingElement(missing) => vec![
            service::detect_lost_update(records, |overwrite| {
                overwrite.removes_element(records, missing.add, missing.element)
            }),
            service::detect_ignored_service_error(records, missing.add),
            service::detect_stale_read(records, missing.read, Some(missing.element)),
            fields.and_then(|fields| set::find_cause(records, fields, missing)),
        ],
        Symptom::WrongSum { read } => counter::causes(records, read),
        Symptom::MissedWrite(missed_write) => {
            let operations = [missed_write.first, missed_write.second];
            let mut causes = replication::causes(records, missed_write);
            causes.extend([
                service::detect_stale_read(records, missed_write.second, None),
                service::detect_lost_update(records, |overwrite| {
                    overwrite.involves_both(records, operations)
                        || overwrite.removes_element(
                            records,
                            missed_write.first,
                            missed_write.expected_value,
                        )
                }),
            ]);
            causes.extend(
                operations
                    .map(|operation| service::detect_ignored_service_error(records, operation)),
            );
            causes
        }
        Symptom::CompareAndSet {
            operation,
            key,
            from,
            to,
        } => vec![service::detect_unchecked_write(
            records,
            operation,
            [key, from, to],
        )],
        Symptom::ConflictingOrder {
            key,
            reads,
            elements,
        } => vec![replication::detect_crossed_updates(
            records, key, reads, elements,
        )],
        Symptom::FailedWriteWasRead { operation, value } => {
            vec![handling::detect_premature_error(records, operation, value)]
        }
        Symptom::DuplicateId(operations) => {
            let mut causes = vec![
                service::detect_lost_update(records, |overwrite| {
                    overwrite.involves_both(records, operations)
                }),
                ids::detect_restart(records, operations),
                ids::detect_timestamp_ids(records),
                ids::detect_rounded_ids(records, operations[0]),
                ids::detect_same_sequence(records, operations),
            ];
            causes.extend(
                operations
                    .map(|operation| service::detect_ignored_service_error(records, operation)),
            );
            causes
        }
        Symptom::LostState(operations) => vec![replication::detect_kill(records, operations)],
        Symptom::Oversold(operations) => vec![replication::detect_split_brain(records, operations)],
        Symptom::MissingFromPoll(missed_write) => {
            replication::unpolled_message_causes(records, missed_write)
        }
        Symptom::BadPolls { key, proof } => polls::causes(records, key, proof),
    }
}

/// Returns the dropped messages and the faults that are worth testing by replay.
///
/// If the run has more than `REPLAY_CANDIDATES_MAX` faults, only the faults that were active during the anomaly are
/// considered. If those still exceed the limit, no faults are returned. Likewise, no dropped messages are returned if
/// their number exceeds the limit.
fn replay_candidates(
    records: &Records<'_>,
    anomaly: &Anomaly<'_>,
) -> impl Iterator<Item = Cause> + use<> {
    let rows = records.table.rows.iter().enumerate();
    let dropped_rows =
        rows.filter(|(_, row)| matches!(row.fate, Some(Fate::Partitioned | Fate::Lost)));
    let drops: Vec<Cause> = dropped_rows
        .map(|(message, _)| Cause::DependsOnDroppedMessage { message })
        .take(REPLAY_CANDIDATES_MAX + 1)
        .collect();
    let times = || anomaly.draft.events.iter().map(|event| event.at);
    let (from, to) = (
        times().min().unwrap_or_default(),
        times().max().unwrap_or_default(),
    );
    let faults: Vec<Cause> = (0..records.faults.len())
        .filter(|&fault| {
            records.faults.len() <= REPLAY_CANDIDATES_MAX
                || records.faults[fault].overlaps(from, to)
        })
        .map(|fault| Cause::DependsOnFault { fault })
        .collect();
    [drops, faults]
        .into_iter()
        .filter(|candidates| candidates.len() <= REPLAY_CANDIDATES_MAX)
        .flatten()
}

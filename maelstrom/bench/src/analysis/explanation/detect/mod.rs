//! Detectors of causes. Each examines the records of a run, and returns a [`Cause`] that can produce a symptom.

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

/// If a run has at most this many dropped messages or faults, as a shrunk run does, each is tested by a replay.
const SUSPECTS_MAX: usize = 2;

/// Returns the possible causes, most specific first, each with the index of the example that it explains.
pub(super) fn causes(records: &Records<'_>, examples: &[Anomaly<'_>]) -> Vec<(Cause, usize)> {
    let symptoms = examples.iter().flat_map(|example| &example.symptoms);
    let missing = symptoms.filter_map(|symptom| match symptom {
        Symptom::Missing(missing) => element(missing.element),
        _ => None,
    });
    let missing: Vec<String> = missing.collect();
    // `fields` and `merge` each take a pass over all messages, so they are computed once for all examples.
    let find_fields = || {
        ValueFields::learn(
            records.history,
            records.table,
            ValueKind::Elements,
            &missing,
        )
    };
    let fields = (!missing.is_empty())
        .then(find_fields)
        .flatten()
        .filter(|fields| set::explains_reads(records, fields));
    let is_counter = matches!(
        examples
            .first()
            .and_then(|first_example| first_example.symptoms.first()),
        Some(Symptom::WrongSum { .. })
    );
    let merge = is_counter.then(|| merge::find(records)).flatten();

    let mut causes = Vec::from_iter(merge.map(|merge| (Cause::WrongMerge(merge), 0)));
    for (position, example) in examples.iter().enumerate() {
        for symptom in &example.symptoms {
            let found = explain(records, symptom, fields.as_ref());
            causes.extend(found.into_iter().flatten().map(|cause| (cause, position)));
        }
    }
    causes.extend(suspects(records, &examples[0]).map(|cause| (cause, 0)));
    causes.sort();
    causes
}

/// Runs the detectors for one symptom.
fn explain(
    records: &Records<'_>,
    symptom: &Symptom<'_>,
    fields: Option<&ValueFields<'_>>,
) -> Vec<Option<Cause>> {
    match *symptom {
        Symptom::Missing(missing) => vec![
            service::lost_update(records, |found| {
                found.drops(records, missing.add, missing.element)
            }),
            service::ignored_refusal(records, missing.add),
            service::stale_read(records, missing.read, Some(missing.element)),
            fields.and_then(|fields| set::fate(records, fields, missing)),
        ],
        Symptom::WrongSum { read } => counter::causes(records, read),
        Symptom::MissedWrite(missed_write) => {
            let operations = [missed_write.first, missed_write.second];
            let mut causes = replication::causes(records, missed_write);
            causes.extend([
                service::stale_read(records, missed_write.second, None),
                service::lost_update(records, |found| {
                    found.is_between(records, operations)
                        || found.drops(records, missed_write.first, missed_write.new)
                }),
            ]);
            causes.extend(operations.map(|operation| service::ignored_refusal(records, operation)));
            causes
        }
        Symptom::Swap {
            operation,
            key,
            from,
            to,
        } => vec![service::unchecked_write(
            records,
            operation,
            [key, from, to],
        )],
        Symptom::Disordered {
            key,
            reads,
            elements,
        } => vec![replication::crossed_updates(records, key, reads, elements)],
        Symptom::Refused { operation, value } => {
            vec![handling::premature_error(records, operation, value)]
        }
        Symptom::SameId(operations) => {
            let mut causes = vec![
                service::lost_update(records, |found| found.is_between(records, operations)),
                ids::restarted(records, operations),
                ids::clock(records),
                ids::rounded(records, operations[0]),
                ids::same_sequence(records, operations),
            ];
            causes.extend(operations.map(|operation| service::ignored_refusal(records, operation)));
            causes
        }
        Symptom::Forgot(operations) => vec![replication::killed(records, operations)],
        Symptom::Oversold(operations) => vec![replication::split_brain(records, operations)],
        Symptom::Unpolled(missed_write) => replication::unpolled(records, missed_write),
        Symptom::BadPolls { key, proof } => polls::causes(records, key, proof),
    }
}

/// Returns the dropped messages and faults that are worth testing by replay. If the run has many faults, only those
/// during the anomaly are considered.
fn suspects(records: &Records<'_>, anomaly: &Anomaly<'_>) -> impl Iterator<Item = Cause> + use<> {
    let rows = records.table.rows.iter().enumerate();
    let dropped = rows.filter(|(_, row)| matches!(row.fate, Some(Fate::Partitioned | Fate::Lost)));
    let drops: Vec<Cause> = dropped
        .map(|(message, _)| Cause::NeededDrop { message })
        .take(SUSPECTS_MAX + 1)
        .collect();
    let times = || anomaly.draft.events.iter().map(|event| event.at);
    let (from, to) = (
        times().min().unwrap_or_default(),
        times().max().unwrap_or_default(),
    );
    let faults: Vec<Cause> = (0..records.faults.len())
        .filter(|&fault| {
            records.faults.len() <= SUSPECTS_MAX || records.faults[fault].is_between(from, to)
        })
        .map(|fault| Cause::NeededFault { fault })
        .collect();
    [drops, faults]
        .into_iter()
        .filter(|suspects| suspects.len() <= SUSPECTS_MAX)
        .flatten()
}

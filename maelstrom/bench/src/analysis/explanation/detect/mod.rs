//! Detectors: each reads the records of a run, and returns a [`Cause`] that can produce a symptom.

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
use super::case::Case;
use super::cause::Cause;
use crate::net::Fate;
use crate::sort::Sort;
use crate::values::{Facts, ValueFields, element};

/// With up to this many dropped messages or faults, as in a shrunk run, each is a suspect that a replay can test.
const SUSPECTS_MAX: usize = 2;

/// Returns the possible causes, the most specific first, each with the position of the example that it explains.
pub(super) fn causes(case: &Case<'_>, examples: &[Anomaly<'_>]) -> Vec<(Cause, usize)> {
    let symptoms = examples.iter().flat_map(|example| &example.symptoms);
    let missing = symptoms.filter_map(|symptom| match symptom {
        Symptom::Missing(missing) => element(missing.element),
        _ => None,
    });
    let missing: Vec<String> = missing.collect();
    // Both of these read every message, so all examples share them.
    let learn = || ValueFields::learn(case.history, case.table, Facts::Elements, &missing);
    let fields = (!missing.is_empty())
        .then(learn)
        .flatten()
        .filter(|fields| set::explains_reads(case, fields));
    let is_counter = matches!(
        examples.first().and_then(|it| it.symptoms.first()),
        Some(Symptom::WrongSum { .. })
    );
    let merge = is_counter.then(|| merge::find(case)).flatten();

    let mut causes = Vec::from_iter(merge.map(|merge| (Cause::WrongMerge(merge), 0)));
    for (position, example) in examples.iter().enumerate() {
        for symptom in &example.symptoms {
            let found = explain(case, symptom, fields.as_ref());
            causes.extend(found.into_iter().flatten().map(|cause| (cause, position)));
        }
    }
    causes.extend(suspects(case, &examples[0]).map(|cause| (cause, 0)));
    causes.order();
    causes
}

/// Runs the detectors for one symptom.
fn explain(
    case: &Case<'_>,
    symptom: &Symptom<'_>,
    fields: Option<&ValueFields<'_>>,
) -> Vec<Option<Cause>> {
    match *symptom {
        Symptom::Missing(missing) => vec![
            service::lost_update(case, |found| {
                found.drops(case, missing.add, missing.element)
            }),
            service::ignored_refusal(case, missing.add),
            service::stale_read(case, missing.read, Some(missing.element)),
            fields.and_then(|fields| set::fate(case, fields, missing)),
        ],
        Symptom::WrongSum { read } => counter::causes(case, read),
        Symptom::Unaware(unaware) => {
            let both = [unaware.first, unaware.second];
            let mut causes = replication::causes(case, unaware);
            causes.extend([
                service::stale_read(case, unaware.second, None),
                service::lost_update(case, |found| {
                    found.is_between(case, both) || found.drops(case, unaware.first, unaware.new)
                }),
            ]);
            causes.extend(both.map(|operation| service::ignored_refusal(case, operation)));
            causes
        }
        Symptom::Swap {
            operation,
            key,
            from,
            to,
        } => vec![service::unchecked_write(case, operation, [key, from, to])],
        Symptom::Disordered {
            key,
            reads,
            elements,
        } => vec![replication::crossed_updates(case, key, reads, elements)],
        Symptom::Refused { operation, value } => {
            vec![handling::premature_error(case, operation, value)]
        }
        Symptom::SameId(both) => {
            let mut causes = vec![
                service::lost_update(case, |found| found.is_between(case, both)),
                ids::restarted(case, both),
                ids::clock(case),
                ids::same_sequence(case, both),
            ];
            causes.extend(both.map(|operation| service::ignored_refusal(case, operation)));
            causes
        }
        Symptom::Forgot(both) => vec![replication::killed(case, both)],
        Symptom::Oversold(both) => vec![replication::split_brain(case, both)],
        Symptom::Unpolled(unaware) => replication::unpolled(case, unaware),
        Symptom::BadPolls { key, proof } => polls::causes(case, key, proof),
    }
}

/// Returns the few dropped messages or faults of a small run. Of many faults, those during the anomaly are suspects.
fn suspects(case: &Case<'_>, anomaly: &Anomaly<'_>) -> impl Iterator<Item = Cause> + use<> {
    let rows = case.table.rows.iter().enumerate();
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
    let faults: Vec<Cause> = (0..case.faults.len())
        .filter(|&fault| {
            case.faults.len() <= SUSPECTS_MAX || case.faults[fault].is_between(from, to)
        })
        .map(|fault| Cause::NeededFault { fault })
        .collect();
    [drops, faults]
        .into_iter()
        .filter(|suspects| suspects.len() <= SUSPECTS_MAX)
        .flatten()
}

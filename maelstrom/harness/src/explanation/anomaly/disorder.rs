//! Finds examples of two anomalies, for use in the explanation of a failed run. In the first anomaly, two reads
//! disagree about the order of a list. In the second, several transactions overwrite the same version of a key.
//!
//! A `Contradiction` is a finding of the checker. Each example is an `Anomaly`, whose `Draft` collects the events to
//! show to the user.

use std::collections::BTreeSet;

use super::register::double_overwrite_claim;
use super::{Anomaly, MissedWrite, Symptom};
use crate::check::{Contradiction, Flaw};
use crate::edn::Value;
use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::explanation::phrases::{KeyAccess, excerpt};
use crate::explanation::records::Records;
use crate::history::{Kind, Operation};

/// The maximum number of keys to examine when looking for reads that disagree.
const KEYS_MAX: usize = 8;
/// The maximum number of reads to compare for each key. The reads with the shortest lists are kept.
const READS_MAX: usize = 60;

/// When several transactions overwrote the same version, an example shows at most this many of them.
const OVERWRITES_MAX: usize = 3;

/// Returns examples of reads that disagree about the order of a list, at most one per key. If there are no such
/// examples, looks for transactions that overwrote the same version, and returns at most one example of that anomaly.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let contradictions = &records.contradictions;
    let with_flaw = |flaw: Flaw| {
        contradictions
            .iter()
            .filter(move |contradiction| contradiction.flaw == flaw)
    };
    let mut seen_keys = BTreeSet::new();
    let disordered_keys = with_flaw(Flaw::Disordered)
        .filter(|contradiction| seen_keys.insert(contradiction.key.clone()));
    let disordered_keys = disordered_keys.take(KEYS_MAX);
    let mut examples: Vec<Anomaly<'a>> = disordered_keys
        .filter_map(|contradiction| describe_order_conflict(records, contradiction))
        .collect();
    if examples.is_empty() {
        examples.extend(
            with_flaw(Flaw::Overwritten)
                .find_map(|contradiction| describe_overwrites(records, contradiction)),
        );
    }
    examples
}

/// A transaction and the list that it read.
type Read<'a> = (&'a Operation, &'a Value);

fn elements(list: &Value) -> &[Value] {
    list.as_seq().unwrap_or_default()
}

/// Finds and describes two reads that disagree about the order of the list at `contradiction.key`.
fn describe_order_conflict<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let key = contradiction.key.as_ref()?;
    let completions = records.history.clients().filter(|op| op.kind == Kind::Ok);
    let reads = completions.flat_map(|read| {
        records
            .workload
            .reads(read)
            .filter(move |effect| effect.key == key && effect.value.as_seq().is_some())
            .map(move |effect| (read, effect.value))
    });
    let all_reads: Vec<Read<'_>> = reads.collect();
    let mut reads = all_reads.clone();
    reads.sort_by_key(|(_, list)| (elements(list).len(), *list));
    reads.dedup_by(|(a, list), (b, other)| list == other && records.node(a) == records.node(b));
    reads.truncate(READS_MAX);
    let pairs = reads.iter().enumerate();
    let pairs = pairs.flat_map(|(index, a)| reads[index + 1..].iter().map(move |b| [*a, *b]));
    let conflicts = pairs.filter_map(|mut pair| {
        pair.sort_by_key(|(read, _)| read.index);
        let [a, b] = pair.map(|(_, list)| elements(list));
        // Find the first position at which the lists differ. The elements at that position, one from each list, are
        // called the *diverging elements*.
        let index = a.iter().zip(b).position(|(a, b)| a != b)?;
        // The conflict is easiest to see if both lists contain both diverging elements, in opposite orders. Prefer such
        // a pair of reads, and break ties in favor of short lists.
        let is_reversed = a.contains(&b[index]) && b.contains(&a[index]);
        Some((
            (!is_reversed, a.len() + b.len()),
            pair,
            [&a[index], &b[index]],
        ))
    });
    let (_, [(first, first_list), (second, second_list)], diverging_elements) =
        conflicts.min_by_key(|(rank, ..)| *rank)?;
    // Check whether the first read's diverging element was lost. It counts as lost if neither the second read nor any
    // later read contains it.
    let mut later_reads = all_reads
        .iter()
        .filter(|(read, _)| read.index >= second.index);
    let is_lost = !later_reads.any(|(_, list)| elements(list).contains(diverging_elements[0]));

    let (mut draft, key_name) = (Draft::new(records), key.to_prose());
    let appends = diverging_elements.map(|element| find_append(records, key, element));
    for (append, element) in appends.iter().zip(diverging_elements) {
        if let Some(append) = append {
            let label = format!("append {}", element.to_prose());
            let action = format!("appended {} to key {key_name}", element.to_prose());
            let text = records.describe_action(append, &action, " on ") + ".";
            draft.add_labeled_operation(append, append.time, Tone::Plain, [label, text]);
        }
    }
    let missed_write = appends[0].zip(appends[1]).map(|(write, missed_by)| {
        Symptom::MissedWrite(MissedWrite {
            write,
            missed_by,
            key,
            seen_value: None,
            expected_value: diverging_elements[0],
        })
    });
    let lost_write = appends[0]
        .filter(|_| is_lost)
        .map(|write| Symptom::LostWrite {
            write,
            read: records.request_row(second),
            key,
            value: diverging_elements[0],
        });
    let order_symptom = (!is_lost).then_some(Symptom::ConflictingOrder {
        key,
        reads: [first, second],
        elements: diverging_elements,
    });
    let [first_list, second_list] = [
        (first_list, diverging_elements[0]),
        (second_list, diverging_elements[1]),
    ]
    .map(|(list, element)| excerpt(list, Some(element)));
    let events = [
        (first, &first_list, Tone::Established),
        (second, &second_list, Tone::Wrong),
    ]
    .map(|(read, list, tone)| {
        let action =
            records.describe_action(read, &format!("read [{list}] from key {key_name}"), " on ");
        draft.add_labeled_operation(
            read,
            read.time,
            tone,
            [format!("read {list}"), action + "."],
        )
    });
    draft.set_contradiction(events[0], events[1]);
    let are_nodes_known = records.are_nodes_known(&[first, second]);
    let [a, b] = [first, second].map(|read| records.node(read));
    let lost_element = diverging_elements[0].to_prose();
    let claim = match (is_lost, are_nodes_known) {
        (false, true) => format!(
            "{a} returned [{first_list}] for key {key_name}, but {b} returned [{second_list}]"
        ),
        (false, false) => {
            format!("{a} read [{first_list}] from key {key_name}, but {b} read [{second_list}]")
        }
        (true, true) => {
            format!(
                "key {key_name} lost element {lost_element} ({a} returned [{first_list}], and later {b} returned [{second_list}])"
            )
        }
        (true, false) => {
            format!(
                "key {key_name} lost element {lost_element} ({a} read [{first_list}], and later {b} read [{second_list}])"
            )
        }
    };
    Some(Anomaly {
        symptoms: [missed_write, lost_write, order_symptom]
            .into_iter()
            .flatten()
            .collect(),
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

/// Returns the transaction that appended or wrote `element` to `key`.
fn find_append<'a>(records: &Records<'a>, key: &Value, element: &Value) -> Option<&'a Operation> {
    let mut invocations = records
        .history
        .clients()
        .filter(|op| op.kind == Kind::Invoke);
    invocations.find(|op| {
        records
            .workload
            .writes(op)
            .any(|write| write.key == key && write.value == element)
    })
}

/// Describes transactions that read the same version of a key and then overwrote it.
fn describe_overwrites<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let (key, version) = (contradiction.key.as_ref()?, contradiction.values.first()?);
    let mut operations = records.operations(&contradiction.operations);
    operations.truncate(OVERWRITES_MAX);
    let first_two: [&Operation; 2] = *operations.first_chunk()?;
    let mut draft = Draft::new(records);
    draft.subject.key = Some(key);
    let missed_write = MissedWrite {
        write: first_two[0],
        missed_by: first_two[1],
        key,
        seen_value: None,
        expected_value: KeyAccess::from_operation(records, first_two[0], key)?.written?,
    };
    let events = first_two.map(|operation| draft.add_operation(operation, Tone::Wrong));
    for operation in &operations[2..] {
        draft.add_operation(operation, Tone::Wrong);
    }
    draft.set_contradiction(events[0], events[1]);
    let claim = double_overwrite_claim(records, key, version, &operations);
    Some(Anomaly {
        symptoms: vec![Symptom::MissedWrite(missed_write)],
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

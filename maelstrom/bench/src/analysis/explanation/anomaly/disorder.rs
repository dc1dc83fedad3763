//! Finds lists whose order differs between reads, and transactions that overwrote the same version.

use std::collections::BTreeSet;

use super::register::replaced;
use super::{Anomaly, MissedWrite, Symptom};
use crate::check::{Contradiction, Flaw};
use crate::edn::Value;
use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::explanation::phrases::{KeyAccess, excerpt};
use crate::explanation::records::Records;
use crate::history::{Kind, Operation};

/// The maximum number of keys, and of lists per key, that are searched for the clearest example.
const KEYS_MAX: usize = 8;
const LISTS_MAX: usize = 60;

/// The maximum number of transactions that are shown overwriting the same version.
const UPDATES_MAX: usize = 3;

pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let contradictions = &records.contradictions;
    let with_flaw = |flaw: Flaw| {
        contradictions
            .iter()
            .filter(move |contradiction| contradiction.flaw == flaw)
    };
    let mut keys = BTreeSet::new();
    let disordered_keys =
        with_flaw(Flaw::Disordered).filter(|contradiction| keys.insert(contradiction.key.clone()));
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

/// Describes the two shortest reads of a key whose lists contradict each other.
fn describe_order_conflict<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let key = contradiction.key.as_ref()?;
    let completions = records.history.clients().filter(|op| op.kind == Kind::Ok);
    let reads = completions.flat_map(|read| {
        let steps = read.value.as_seq().unwrap_or_default().iter();
        steps.filter_map(move |step| match step.as_seq()? {
            [_, step_key, list @ Value::Vector(_)] if step_key == key => Some((read, list)),
            _ => None,
        })
    });
    let all: Vec<Read<'_>> = reads.collect();
    let mut reads = all.clone();
    reads.sort_by_key(|(_, list)| (elements(list).len(), *list));
    reads.dedup_by(|(a, list), (b, other)| list == other && records.node(a) == records.node(b));
    reads.truncate(LISTS_MAX);
    let pairs = reads.iter().enumerate();
    let pairs = pairs.flat_map(|(at, a)| reads[at + 1..].iter().map(move |b| [*a, *b]));
    let conflicts = pairs.filter_map(|mut pair| {
        pair.sort_by_key(|(read, _)| read.index);
        let [a, b] = pair.map(|(_, list)| elements(list));
        // Find where the lists diverge. Prefer pairs in which both lists have both elements, and then short lists.
        let at = a.iter().zip(b).position(|(a, b)| a != b)?;
        let is_reversed = a.contains(&b[at]) && b.contains(&a[at]);
        Some(((!is_reversed, a.len() + b.len()), pair, [&a[at], &b[at]]))
    });
    let (_, [(first, x), (second, y)], diverging) = conflicts.min_by_key(|(length, ..)| *length)?;
    let mut later = all.iter().filter(|(read, _)| read.index >= second.index);
    let is_lost = !later.any(|(_, list)| elements(list).contains(diverging[0]));

    let (mut draft, name) = (Draft::new(records), key.words());
    let appends = diverging.map(|element| find_append(records, key, element));
    for (append, element) in appends.iter().zip(diverging) {
        if let Some(append) = append {
            let (label, at) = (format!("append {}", element.words()), append.time);
            let action = format!("appended {} to key {name}", element.words());
            let text = records.describe_action(append, &action, " on ") + ".";
            draft.operation(append, at, Tone::Plain, [label, text]);
        }
    }
    let missed_write = appends[0].zip(appends[1]).map(|(first, second)| {
        Symptom::MissedWrite(MissedWrite {
            first,
            second,
            key,
            old: None,
            new: diverging[0],
        })
    });
    let order_symptom = (!is_lost).then_some(Symptom::Disordered {
        key,
        reads: [first, second],
        elements: diverging,
    });
    let [x, y] = [(x, diverging[0]), (y, diverging[1])].map(|(list, at)| excerpt(list, Some(at)));
    let events =
        [(first, &x, Tone::Established), (second, &y, Tone::Wrong)].map(|(read, list, tone)| {
            let action =
                records.describe_action(read, &format!("read [{list}] from key {name}"), " on ");
            draft.operation(
                read,
                read.time,
                tone,
                [format!("read {list}"), action + "."],
            )
        });
    draft.clash(events[0], events[1]);
    let are_nodes_known = records.knows_nodes(&[first, second]);
    let [a, b] = [first, second].map(|read| records.node(read));
    let lost = diverging[0].words();
    let claim = match (is_lost, are_nodes_known) {
        (false, true) => format!("{a} returned [{x}] for key {name}, but {b} returned [{y}]"),
        (false, false) => format!("{a} read [{x}] from key {name}, but {b} read [{y}]"),
        (true, true) => {
            format!(
                "key {name} lost element {lost} ({a} returned [{x}], and later {b} returned [{y}])"
            )
        }
        (true, false) => {
            format!("key {name} lost element {lost} ({a} read [{x}], and later {b} read [{y}])")
        }
    };
    Some(Anomaly {
        symptoms: missed_write.into_iter().chain(order_symptom).collect(),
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
        let mut steps = op.value.as_seq().unwrap_or_default().iter();
        steps.any(|step| {
            matches!(step.as_seq(), Some([name, step_key, value]) if name.as_keyword() != Some("r") && step_key == key && value == element)
        })
    })
}

/// Describes transactions that read the same version of a key and then overwrote it.
fn describe_overwrites<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let (key, version) = (contradiction.key.as_ref()?, contradiction.values.first()?);
    let mut operations = records.operations(&contradiction.operations);
    operations.truncate(UPDATES_MAX);
    let both: [&Operation; 2] = *operations.first_chunk()?;
    let mut draft = Draft::new(records);
    draft.subject.key = Some(key);
    let missed_write = MissedWrite {
        first: both[0],
        second: both[1],
        key,
        old: None,
        new: KeyAccess::of(records, both[0], key)?.set?,
    };
    let events = both.map(|operation| draft.add_operation(operation, Tone::Wrong));
    for operation in &operations[2..] {
        draft.add_operation(operation, Tone::Wrong);
    }
    draft.clash(events[0], events[1]);
    let claim = replaced(records, key, version, &operations);
    Some(Anomaly {
        detail: Some("neither transaction saw what the other wrote".to_owned()),
        symptoms: vec![Symptom::MissedWrite(missed_write)],
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

//! Finds examples of two anomalies, for use in the explanation of a failed run. In the first anomaly, two reads
//! disagree about the order of a list. In the second, two transactions read the same version of a key and then change it.
//!
//! A `Contradiction` is a finding of the checker. Each example is an `Anomaly`, whose `Draft` collects the events to
//! show to the user.

use std::collections::BTreeSet;

use super::cycle::describe_transactions;
use super::{Anomaly, MissedWrite, Symptom};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::phrases::{KeyAccess, excerpt, list};
use crate::analysis::explanation::records::Records;
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::{Contradiction, Flaw};
use crate::run::workload::DataModel;

/// The maximum number of keys to examine when looking for reads that disagree.
const KEYS_MAX: usize = 8;
/// The maximum number of reads to compare for each key. The reads with the shortest lists are kept.
const READS_MAX: usize = 60;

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
    let mut examples: Vec<Anomaly<'a>> = with_flaw(Flaw::Disordered)
        .filter(|contradiction| seen_keys.insert(contradiction.key.clone()))
        .take(KEYS_MAX)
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
#[derive(Clone, Copy)]
struct Read<'a> {
    operation: &'a Operation,
    list: &'a Value,
}

impl<'a> Read<'a> {
    /// Returns the successful reads of the list at `key`, in completion order.
    fn all_for_key(records: &Records<'a>, key: &Value) -> Vec<Read<'a>> {
        let mut reads = Vec::new();
        for operation in records.successes() {
            for effect in records.workload.reads(operation) {
                if effect.key == key && effect.value.as_seq().is_some() {
                    reads.push(Read {
                        operation,
                        list: effect.value,
                    });
                }
            }
        }
        reads
    }

    fn elements(&self) -> &'a [Value] {
        self.list.as_seq().unwrap_or_default()
    }
}

/// Two reads of one list, neither of which is a prefix of the other.
struct OrderConflict<'a> {
    /// The reads, in completion order.
    reads: [Read<'a>; 2],
    /// The element of each read at the first position where the two differ.
    diverging_elements: [&'a Value; 2],
}

impl<'a> OrderConflict<'a> {
    /// Returns the conflict between two reads, or `None` if they agree.
    fn between(mut reads: [Read<'a>; 2]) -> Option<Self> {
        reads.sort_by_key(|read| read.operation.index);
        let [first, second] = reads.map(|read| read.elements());
        let (ours, theirs) = first.iter().zip(second).find(|(a, b)| a != b)?;
        Some(OrderConflict {
            reads,
            diverging_elements: [ours, theirs],
        })
    }

    /// Returns the conflict that is easiest to see among the shortest of `reads`.
    fn clearest(records: &Records<'_>, reads: &[Read<'a>]) -> Option<Self> {
        let mut reads = reads.to_vec();
        reads.sort_by_key(|read| (read.elements().len(), read.list));
        reads.dedup_by(|a, b| {
            a.list == b.list && records.node(a.operation) == records.node(b.operation)
        });
        reads.truncate(READS_MAX);
        reads
            .iter()
            .enumerate()
            .flat_map(|(index, a)| reads[index + 1..].iter().map(move |b| [*a, *b]))
            .filter_map(OrderConflict::between)
            .min_by_key(|conflict| (!conflict.is_reversal(), conflict.total_len()))
    }

    /// Returns whether both lists contain both diverging elements, in opposite orders.
    fn is_reversal(&self) -> bool {
        let [first, second] = self.reads;
        first.elements().contains(self.diverging_elements[1])
            && second.elements().contains(self.diverging_elements[0])
    }

    fn total_len(&self) -> usize {
        self.reads.iter().map(|read| read.elements().len()).sum()
    }

    /// Returns whether the first read's diverging element is missing from the second read, and
    /// from all later ones in `all_reads`.
    fn is_element_lost(&self, all_reads: &[Read<'_>]) -> bool {
        !all_reads
            .iter()
            .filter(|read| read.operation.index >= self.reads[1].operation.index)
            .any(|read| read.elements().contains(self.diverging_elements[0]))
    }

    /// Returns the part of each list around its diverging element.
    fn excerpts(&self) -> [String; 2] {
        [0, 1].map(|side| excerpt(self.reads[side].list, Some(self.diverging_elements[side])))
    }

    /// Returns a draft that shows the appends of the diverging elements, and then the two reads.
    fn draft(
        &self,
        records: &'a Records<'a>,
        key: &Value,
        appends: [Option<&'a Operation>; 2],
    ) -> Draft<'a> {
        let mut draft = Draft::new(records);
        let key_name = key.to_prose();
        for (append, element) in appends.iter().zip(self.diverging_elements) {
            if let Some(append) = append {
                let label = format!("append {}", element.to_prose());
                let action = format!("appended {} to key {key_name}", element.to_prose());
                let text = records.describe_action(append, &action, " on ") + ".";
                draft.add_labeled_operation(append, append.time, Tone::Plain, [label, text]);
            }
        }
        let mut add_read = |read: &Operation, list: &str, tone| {
            let action = format!("read [{list}] from key {key_name}");
            let text = records.describe_action(read, &action, " on ") + ".";
            draft.add_labeled_operation(read, read.time, tone, [format!("read {list}"), text])
        };
        let [first_list, second_list] = self.excerpts();
        let first_event = add_read(self.reads[0].operation, &first_list, Tone::Established);
        let second_event = add_read(self.reads[1].operation, &second_list, Tone::Wrong);
        draft.set_contradiction(first_event, second_event);
        draft.subject.key = Some(key.clone());
        draft
    }
}

/// Finds and describes two reads that disagree about the order of the list at `contradiction.key`.
fn describe_order_conflict<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let key = contradiction.key.as_ref()?;
    let all_reads = Read::all_for_key(records, key);
    let conflict = OrderConflict::clearest(records, &all_reads)?;
    let elements = conflict.diverging_elements;
    let reads = conflict.reads.map(|read| read.operation);
    let appends = elements.map(|element| find_append(records, key, element));
    let draft = conflict.draft(records, key, appends);

    let mut symptoms = Vec::new();
    if let [Some(write), Some(missed_by)] = appends {
        symptoms.push(Symptom::MissedWrite(MissedWrite {
            write,
            missed_by,
            key,
            expected_value: elements[0],
        }));
    }
    let key_name = key.to_prose();
    let [first_list, second_list] = conflict.excerpts();
    let [a, b] = reads.map(|read| records.subject_and_verb(&[read], ["returned", "read"]));
    let claim = if conflict.is_element_lost(&all_reads) {
        if let Some(write) = appends[0] {
            symptoms.push(Symptom::LostWrite {
                write,
                read: records.request_row(reads[1]),
                key,
                value: elements[0],
            });
        }
        format!(
            "key {key_name} lost element {} ({a} [{first_list}], and later {b} [{second_list}])",
            elements[0].to_prose()
        )
    } else {
        symptoms.push(Symptom::ConflictingOrder {
            key,
            reads,
            elements,
        });
        format!("{a} [{first_list}] for key {key_name}, but {b} [{second_list}]")
    };
    Some(Anomaly {
        symptoms,
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

/// Returns the transaction that appended or wrote `element` to `key`.
pub(super) fn find_append<'a>(
    records: &Records<'a>,
    key: &Value,
    element: &Value,
) -> Option<&'a Operation> {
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

/// Describes two transactions that read the same version of a key and then changed it.
fn describe_overwrites<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let key = contradiction.key.as_ref()?;
    let version = contradiction.values.first()?;
    let pair: [&Operation; 2] = *records
        .operations(&contradiction.operations)
        .first_chunk()?;
    let is_list = records.workload.data_model() == Some(DataModel::Lists);
    let describe_read = |value: &Value| match value.as_seq() {
        Some([_, ..]) => format!("read [{}]", excerpt(value, None)),
        _ if is_list => "read []".to_owned(),
        _ => format!("read {}", value.to_plain_json()),
    };
    let verb = if is_list { "appended" } else { "wrote" };
    let mut draft = Draft::new(records);
    let key_name = key.to_prose();
    let events = pair.map(|operation| {
        let effects = records.workload.effects(operation);
        let steps = effects.iter().filter(|step| step.key == key).map(|step| {
            if step.is_write() {
                format!("{verb} {}", step.value.to_prose())
            } else {
                describe_read(step.value)
            }
        });
        let text = format!(
            "{}. In key {key_name}, it {}.",
            records.describe_action(operation, "ran a transaction", " on "),
            list(steps)
        );
        let label = describe_read(version);
        draft.add_labeled_operation(operation, operation.time, Tone::Wrong, [label, text])
    });
    draft.set_contradiction(events[0], events[1]);
    draft.subject.key = Some(key.clone());
    let claim = format!(
        "{} both {} from key {key_name} and then {verb} to it",
        describe_transactions(records, &pair),
        describe_read(version)
    );
    let missed_write = MissedWrite {
        write: pair[0],
        missed_by: pair[1],
        key,
        expected_value: KeyAccess::from_operation(records, pair[0], key)?.written?,
    };
    Some(Anomaly {
        symptoms: vec![Symptom::MissedWrite(missed_write)],
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

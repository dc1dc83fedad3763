//! Finds an operation on a register that cannot be linearized, which is usually a stale read.

use super::{Anomaly, MissedWrite, Symptom};
use crate::check::{Contradiction, Flaw};
use crate::edn::Value;
use crate::explanation::draft::Draft;
use crate::explanation::phrases::{KeyAccess, excerpt};
use crate::explanation::records::{Records, interval};
use crate::explanation::{Shape, Tone};
use crate::history::{Kind, Operation};

/// The maximum number of writes that are checked for a cause. It also limits the writes that are shown if no pattern
/// matches.
const OPERATIONS_MAX: usize = 6;

/// The maximum number of keys that are searched for the clearest explanation.
const KEYS_MAX: usize = 6;

pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let found = &records.contradictions;
    let stale = found.iter().filter(|found| found.flaw == Flaw::Stale);
    let registers = stale.take(KEYS_MAX);
    let registers = registers.filter_map(|found| Register::new(records, found));
    let mut examples: Vec<Anomaly<'a>> = registers.map(|register| register.describe()).collect();
    examples.sort_by_key(|example| example.draft.events.len());
    examples
}

/// An operation on a register.
struct Call<'a> {
    invocation: &'a Operation,
    /// The completion, if the operation succeeded.
    answer: Option<&'a Operation>,
    is_refused: bool,
    access: KeyAccess<'a>,
}

impl<'a> Call<'a> {
    /// Returns the history index of the successful completion.
    fn completion_index(&self) -> Option<usize> {
        self.answer.map(|answer| answer.index)
    }

    /// Returns the value of the register just after the operation took effect.
    fn value_after(&self) -> Option<&'a Value> {
        self.access.set.or(self.access.found)
    }
}

/// The operations on one key. `offender` is the operation that cannot be linearized.
struct Register<'a> {
    records: &'a Records<'a>,
    key: &'a Value,
    offender: Call<'a>,
    /// The other operations that began before `offender` completed.
    others: Vec<Call<'a>>,
    /// The history indices of the operations that prove the violation.
    proof: &'a [usize],
}

/// A recognized kind of violation, with the operations that the offending operation contradicts.
#[derive(Default)]
struct Pattern<'r, 'a> {
    claim: String,
    /// The earlier writes that led to the value in question.
    before: Vec<&'r Call<'a>>,
    /// The operation that shows the actual value of the register.
    witness: Option<&'r Call<'a>>,
    /// The operation whose effect the node should have seen.
    newer: Option<&'r Call<'a>>,
    /// Details of the contradiction.
    detail: Option<&'static str>,
}

impl<'a> Register<'a> {
    fn new(records: &'a Records<'_>, found: &'a Contradiction) -> Option<Register<'a>> {
        let (key, proof) = (found.key.as_ref()?, &found.operations[..]);
        let end = *proof.last()?;
        let pairs = records.history.pairs();
        let pairs = pairs.take_while(|(invocation, _)| invocation.index < end);
        let calls = pairs.filter_map(|(invocation, completion)| {
            let access = KeyAccess::of(records, invocation, key)?;
            let is_refused = completion.is_some_and(|entry| entry.kind == Kind::Fail);
            let answer = completion.filter(|entry| entry.kind == Kind::Ok);
            Some(Call {
                invocation,
                answer,
                is_refused,
                access,
            })
        });
        let mut others: Vec<Call<'_>> = calls.collect();
        let mut calls = others.iter();
        let offender = calls.position(|call| call.completion_index() == Some(end))?;
        let offender = others.remove(offender);
        Some(Register {
            records,
            key,
            offender,
            others,
            proof,
        })
    }

    /// Returns the operations that may have written `value` before the offending operation completed.
    fn writers(&self, value: &Value) -> impl Iterator<Item = &Call<'a>> {
        let others = self.others.iter();
        others.filter(move |call| call.access.set == Some(value) && !call.is_refused)
    }

    fn describe(&self) -> Anomaly<'a> {
        let (records, offender) = (self.records, &self.offender);
        let patterns = [
            Self::unwritten_value,
            Self::replaced_twice,
            Self::stale,
            Self::two_values,
        ];
        let pattern = patterns
            .iter()
            .find_map(|pattern| pattern(self))
            .unwrap_or_else(|| self.unexplained());
        let mut draft = Draft::new(records);
        draft.subject.key = Some(self.key);
        for call in &pattern.before {
            draft.add_operation(call.invocation, Tone::Past);
        }
        let missed_write = pattern.newer.and_then(|newer| {
            Some(Symptom::MissedWrite(MissedWrite {
                first: newer.invocation,
                second: offender.invocation,
                key: self.key,
                old: offender.access.found,
                new: newer.value_after()?,
            }))
        });
        let calls = self.others.iter().chain([offender]).rev();
        let changes = calls.filter(|call| call.answer.and(call.access.set).is_some());
        let swaps = changes.take(OPERATIONS_MAX).filter_map(|call| {
            Some(Symptom::Swap {
                operation: call.invocation,
                key: self.key,
                from: call.access.found?,
                to: call.access.set?,
            })
        });
        let refused = pattern
            .witness
            .filter(|call| call.is_refused)
            .and_then(|call| {
                Some(Symptom::Refused {
                    operation: call.invocation,
                    value: call.access.set?,
                })
            });
        let witness = pattern.witness.map(|witness| {
            let event = draft.add_operation(witness.invocation, Tone::Established);
            let value = witness.value_after().unwrap_or(&Value::Nil).words();
            let label = format!("has {value}");
            let node = records.node(witness.invocation);
            draft.mark_on_lane(event, Shape::Span, Tone::Established, &label, &node);
            event
        });
        let wrong = draft.add_operation(offender.invocation, Tone::Wrong);
        if let Some(witness) = witness {
            draft.clash(witness, wrong);
        }
        Anomaly {
            detail: pattern.detail.map(str::to_owned),
            symptoms: missed_write
                .into_iter()
                .chain(refused)
                .chain(swaps)
                .collect(),
            ..Anomaly::new("not-linearizable", pattern.claim, draft)
        }
    }

    /// Matches a read of a value that no operation wrote.
    fn unwritten_value(&self) -> Option<Pattern<'_, 'a>> {
        let value = self.offender.access.found.filter(|value| !value.is_nil())?;
        let mut others = self.others.iter();
        let refused = others.rfind(|call| call.access.set == Some(value));
        self.writers(value).next().is_none().then(|| Pattern {
            claim: self.describe_observation("had", "found"),
            witness: refused,
            detail: Some(match refused {
                Some(_) => "the only operation that wrote it had failed",
                None => "no client had written it",
            }),
            ..Pattern::default()
        })
    }

    /// Matches two operations that both replaced a value that had been written only once.
    fn replaced_twice(&self) -> Option<Pattern<'_, 'a>> {
        let value = self.offender.access.found;
        let value = value.filter(|_| self.offender.access.set.is_some())?;
        let first = self.others.iter().find(|call| {
            let replaces = call.access.set.is_some_and(|set| set != value);
            replaces && call.access.found == Some(value) && call.answer.is_some()
        });
        let before: Vec<&Call<'_>> = self.writers(value).collect();
        let overwriters = [first?.invocation, self.offender.invocation];
        (before.len() == 1).then(|| Pattern {
            claim: replaced(self.records, self.key, value, &overwriters),
            before,
            witness: first,
            newer: first,
            detail: None,
        })
    }

    /// Matches a stale read: the value had definitely been replaced before the operation began.
    fn stale(&self) -> Option<Pattern<'_, 'a>> {
        let (value, offending_invocation) = (self.offender.access.found?, self.offender.invocation);
        let completion_indices: Option<Vec<usize>> =
            self.writers(value).map(Call::completion_index).collect();
        let last_set = completion_indices?.into_iter().max();
        // Only the initial value, `nil`, can be read without having been written.
        if last_set.is_none() && !value.is_nil() {
            return None;
        }
        let newer = self.others.iter().filter(|call| {
            let is_after = Some(call.invocation.index) > last_set;
            let is_before = call
                .completion_index()
                .is_some_and(|at| at < offending_invocation.index);
            is_after && is_before && call.value_after().is_some_and(|other| other != value)
        });
        // The write of the newest value is more informative than a read of that value.
        let newest = newer
            .clone()
            .max_by_key(|call| call.completion_index())?
            .value_after();
        let newer =
            newer.max_by_key(|call| (call.access.set == newest, call.completion_index()))?;
        let after = interval(offending_invocation.time.saturating_sub(newer.answer?.time));
        let participle = newer.access.set.map_or("read", |_| "written");
        let (observation, new) = (
            self.describe_observation("still had", "still found"),
            newer.value_after()?.words(),
        );
        Some(Pattern {
            claim: format!("{observation}, {after} after value {new} had been {participle}"),
            before: Vec::from_iter(
                self.writers(value)
                    .max_by_key(|call| call.completion_index()),
            ),
            witness: Some(newer),
            newer: Some(newer),
            detail: None,
        })
    }

    /// Matches two concurrent reads that returned different values although no write intervened. The checker's proof
    /// consists of only these two reads.
    fn two_values(&self) -> Option<Pattern<'_, 'a>> {
        let is_proof = |call: &&Call<'_>| {
            call.completion_index()
                .is_some_and(|at| self.proof.contains(&at))
        };
        let other = self.others.iter().find(is_proof)?;
        let are_reads = self.offender.access.set.or(other.access.set).is_none();
        // Find the last write of the other value. Prefer a write on the same node, because then a message must have
        // restored the old value.
        let node = |call: &Call<'_>| self.records.node(call.invocation);
        let current = other.access.found?;
        let writers = self.writers(current).filter(|call| call.answer.is_some());
        let writer = writers
            .max_by_key(|call| (node(call) == node(&self.offender), call.completion_index()));
        let (observation, at, current) = (
            self.describe_observation("had", "found"),
            node(other),
            current.words(),
        );
        (are_reads && self.proof.len() == 2).then(|| Pattern {
            claim: format!("{observation}, while {at} had value {current}"),
            before: Vec::from_iter(writer),
            witness: Some(other),
            newer: writer,
            detail: Some("no operation at that time explains both"),
        })
    }

    /// Lists the last writes before the offending operation. This is the fallback if no pattern matches.
    fn unexplained(&self) -> Pattern<'_, 'a> {
        let others = self.others.iter();
        let writers = others.filter(|call| call.access.set.is_some() && !call.is_refused);
        let mut before: Vec<&Call<'_>> = writers.collect();
        before.drain(..before.len().saturating_sub(OPERATIONS_MAX));
        Pattern {
            claim: self.describe_observation("had", "found"),
            before,
            detail: Some("no order of the operations on that key explains it"),
            ..Pattern::default()
        }
    }

    /// Describes what the offending operation observed, such as `n1 still had value 4 for key 0`.
    fn describe_observation(&self, node_verb: &str, client_verb: &str) -> String {
        let found = excerpt(self.offender.access.found.unwrap_or(&Value::Nil), None);
        let offender = self.offender.invocation;
        let observation = self.records.who(&[offender], [node_verb, client_verb]);
        let found = if found == "nothing" {
            "no value".to_owned()
        } else {
            format!("value {found}")
        };
        format!("{observation} {found} for key {}", self.key.words())
    }
}

/// Returns the claim that several operations replaced the same value.
pub(super) fn replaced(
    records: &Records<'_>,
    key: &Value,
    value: &Value,
    overwriters: &[&Operation],
) -> String {
    let (key, old) = (key.words(), excerpt(value, None));
    let is_same_node = overwriters
        .iter()
        .all(|op| records.node(op) == records.node(overwriters[0]));
    let phrase = |verb: &str| records.who(overwriters, [verb; 2]);
    let was_empty = "which was empty for each of them";
    match (old == "nothing", is_same_node) {
        (true, _) => format!("{} key {key}, {was_empty}", phrase("both set")),
        (false, true) => format!("{} value {old} of key {key} twice", phrase("overwrote")),
        (false, false) => format!("{} value {old} of key {key}", phrase("both overwrote")),
    }
}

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
    used: KeyAccess<'a>,
}

impl<'a> Call<'a> {
    /// Returns the history index of the successful completion.
    fn answered(&self) -> Option<usize> {
        self.answer.map(|answer| answer.index)
    }

    /// Returns the value of the register just after the operation took effect.
    fn shows(&self) -> Option<&'a Value> {
        self.used.set.or(self.used.found)
    }
}

/// The operations on one key. `offender` is the operation that cannot be linearized.
struct Register<'a> {
    records: &'a Records<'a>,
    key: &'a Value,
    stuck: Call<'a>,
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
    holds: Option<&'r Call<'a>>,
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
            let used = KeyAccess::of(records, invocation, key)?;
            let is_refused = completion.is_some_and(|done| done.kind == Kind::Fail);
            let answer = completion.filter(|done| done.kind == Kind::Ok);
            Some(Call {
                invocation,
                answer,
                is_refused,
                used,
            })
        });
        let mut others: Vec<Call<'_>> = calls.collect();
        let mut calls = others.iter();
        let stuck = calls.position(|call| call.answered() == Some(end))?;
        let stuck = others.remove(stuck);
        Some(Register {
            records,
            key,
            stuck,
            others,
            proof,
        })
    }

    /// Returns the operations that may have written `value` before the offending operation completed.
    fn setters(&self, value: &Value) -> impl Iterator<Item = &Call<'a>> {
        let others = self.others.iter();
        others.filter(move |call| call.used.set == Some(value) && !call.is_refused)
    }

    fn describe(&self) -> Anomaly<'a> {
        let (records, stuck) = (self.records, &self.stuck);
        let patterns = [
            Self::invented,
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
                second: stuck.invocation,
                key: self.key,
                old: stuck.used.found,
                new: newer.shows()?,
            }))
        });
        let calls = self.others.iter().chain([stuck]).rev();
        let changes = calls.filter(|call| call.answer.and(call.used.set).is_some());
        let swaps = changes.take(OPERATIONS_MAX).filter_map(|call| {
            Some(Symptom::Swap {
                operation: call.invocation,
                key: self.key,
                from: call.used.found?,
                to: call.used.set?,
            })
        });
        let refused = pattern
            .holds
            .filter(|call| call.is_refused)
            .and_then(|call| {
                Some(Symptom::Refused {
                    operation: call.invocation,
                    value: call.used.set?,
                })
            });
        let holds = pattern.holds.map(|holds| {
            let event = draft.add_operation(holds.invocation, Tone::Holds);
            let value = holds.shows().unwrap_or(&Value::Nil).words();
            let has = format!("has {value}");
            let node = records.node(holds.invocation);
            draft.note(event, Shape::Span, Tone::Holds, &has, &node);
            event
        });
        let wrong = draft.add_operation(stuck.invocation, Tone::Wrong);
        if let Some(holds) = holds {
            draft.clash(holds, wrong);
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
    fn invented(&self) -> Option<Pattern<'_, 'a>> {
        let value = self.stuck.used.found.filter(|value| !value.is_nil())?;
        let mut others = self.others.iter();
        let refused = others.rfind(|call| call.used.set == Some(value));
        self.setters(value).next().is_none().then(|| Pattern {
            claim: self.describe_observation("had", "found"),
            holds: refused,
            detail: Some(match refused {
                Some(_) => "the only operation that wrote it had failed",
                None => "no client had written it",
            }),
            ..Pattern::default()
        })
    }

    /// Matches two operations that both replaced a value that had been written only once.
    fn replaced_twice(&self) -> Option<Pattern<'_, 'a>> {
        let value = self.stuck.used.found;
        let value = value.filter(|_| self.stuck.used.set.is_some())?;
        let first = self.others.iter().find(|call| {
            let replaces = call.used.set.is_some_and(|set| set != value);
            replaces && call.used.found == Some(value) && call.answer.is_some()
        });
        let before: Vec<&Call<'_>> = self.setters(value).collect();
        let by = [first?.invocation, self.stuck.invocation];
        (before.len() == 1).then(|| Pattern {
            claim: replaced(self.records, self.key, value, &by),
            before,
            holds: first,
            newer: first,
            detail: None,
        })
    }

    /// Matches a stale read: the value had definitely been replaced before the operation began.
    fn stale(&self) -> Option<Pattern<'_, 'a>> {
        let (value, asked) = (self.stuck.used.found?, self.stuck.invocation);
        let answers: Option<Vec<usize>> = self.setters(value).map(Call::answered).collect();
        let last_set = answers?.into_iter().max();
        // Only the initial value, `nil`, can be read without having been written.
        if last_set.is_none() && !value.is_nil() {
            return None;
        }
        let newer = self.others.iter().filter(|call| {
            let is_after = Some(call.invocation.index) > last_set;
            let is_before = call.answered().is_some_and(|at| at < asked.index);
            is_after && is_before && call.shows().is_some_and(|shown| shown != value)
        });
        // The write of the newest value is more informative than a read of that value.
        let newest = newer.clone().max_by_key(|call| call.answered())?.shows();
        let newer = newer.max_by_key(|call| (call.used.set == newest, call.answered()))?;
        let after = interval(asked.time.saturating_sub(newer.answer?.time));
        let was = newer.used.set.map_or("read", |_| "written");
        let (still_had, new) = (
            self.describe_observation("still had", "still found"),
            newer.shows()?.words(),
        );
        Some(Pattern {
            claim: format!("{still_had}, {after} after value {new} had been {was}"),
            before: Vec::from_iter(self.setters(value).max_by_key(|call| call.answered())),
            holds: Some(newer),
            newer: Some(newer),
            detail: None,
        })
    }

    /// Matches two concurrent reads that returned different values although no write intervened. The checker's proof
    /// consists of only these two reads.
    fn two_values(&self) -> Option<Pattern<'_, 'a>> {
        let is_proof =
            |call: &&Call<'_>| call.answered().is_some_and(|at| self.proof.contains(&at));
        let other = self.others.iter().find(is_proof)?;
        let are_reads = self.stuck.used.set.or(other.used.set).is_none();
        // Find the last write of the other value. Prefer a write on the same node, because then a message must have
        // restored the old value.
        let node = |call: &Call<'_>| self.records.node(call.invocation);
        let current = other.used.found?;
        let setters = self.setters(current).filter(|call| call.answer.is_some());
        let writer = setters.max_by_key(|call| (node(call) == node(&self.stuck), call.answered()));
        let (had, at, current) = (
            self.describe_observation("had", "found"),
            node(other),
            current.words(),
        );
        (are_reads && self.proof.len() == 2).then(|| Pattern {
            claim: format!("{had}, while {at} had value {current}"),
            before: Vec::from_iter(writer),
            holds: Some(other),
            newer: writer,
            detail: Some("no operation at that time explains both"),
        })
    }

    /// Lists the last writes before the offending operation. This is the fallback if no pattern matches.
    fn unexplained(&self) -> Pattern<'_, 'a> {
        let others = self.others.iter();
        let setters = others.filter(|call| call.used.set.is_some() && !call.is_refused);
        let mut before: Vec<&Call<'_>> = setters.collect();
        before.drain(..before.len().saturating_sub(OPERATIONS_MAX));
        Pattern {
            claim: self.describe_observation("had", "found"),
            before,
            detail: Some("no order of the operations on that key explains it"),
            ..Pattern::default()
        }
    }

    /// Describes what the offending operation observed, such as `n1 still had value 4 for key 0`.
    fn describe_observation(&self, of_node: &str, of_client: &str) -> String {
        let found = excerpt(self.stuck.used.found.unwrap_or(&Value::Nil), None);
        let stuck = self.stuck.invocation;
        let had = self.records.who(&[stuck], [of_node, of_client]);
        let found = if found == "nothing" {
            "no value".to_owned()
        } else {
            format!("value {found}")
        };
        format!("{had} {found} for key {}", self.key.words())
    }
}

/// Returns the claim that several operations replaced the same value.
pub(super) fn replaced(
    records: &Records<'_>,
    key: &Value,
    value: &Value,
    by: &[&Operation],
) -> String {
    let (key, old) = (key.words(), excerpt(value, None));
    let is_one = by.iter().all(|op| records.node(op) == records.node(by[0]));
    let did = |did: &str| records.who(by, [did; 2]);
    let was_empty = "which was empty for each of them";
    match (old == "nothing", is_one) {
        (true, _) => format!("{} key {key}, {was_empty}", did("both set")),
        (false, true) => format!("{} value {old} of key {key} twice", did("overwrote")),
        (false, false) => format!("{} value {old} of key {key}", did("both overwrote")),
    }
}

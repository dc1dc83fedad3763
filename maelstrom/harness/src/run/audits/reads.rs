//! Detects two kinds of impossible reads that Maelstrom's checkers do not report.
//!
//! `unwritten-value` has one rule for sets, logs, counters and transactions: a read may return only what the writes
//! that began before its end can explain. It may miss any of them. A write that definitely failed explains nothing,
//! except in a transaction, where the consistency model decides whether aborted reads are allowed. Plain registers need
//! no audit, because linearizability implies the rule.
//!
//! `own-write-missed` is a read that does not see an earlier write of its own transaction. The read may return the
//! write of a concurrent transaction or of another node, as read uncommitted allows.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::cluster::steering::MANUAL_REQUEST_FUNCTION;
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::counter::PossibleSums;
use crate::run::observer::Observer;
use crate::run::warning::{Subject, Warning, WarningKind, json_excerpt};
use crate::run::workload::{Audit, CompletedRun, DataModel, Effect, normalize};

pub(super) struct ImpossibleReads;

impl Observer for ImpossibleReads {}

impl Audit for ImpossibleReads {
    /// Returns one warning for each kind of impossible read in the history.
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let Some(model) = run.workload.data_model() else {
            return Vec::new();
        };
        let mut check = ReadCheck {
            run,
            model,
            findings: BTreeMap::new(),
        };
        match model {
            DataModel::Set | DataModel::Logs => check.check_element_reads(),
            DataModel::Counter => check.check_counter_reads(),
            _ if model.is_transactional() => check.check_transactions(),
            _ => {}
        }
        check.findings.into_values().collect()
    }
}

/// The elements that clients may have added to a set or a log.
#[derive(Default)]
struct AddedElements<'a> {
    all: foldhash::HashSet<Cow<'a, Value>>,
    /// Every integer from 0 to just below this one has been added. A run reads millions of elements of a set, and nearly
    /// all of them are in that range, so they need no lookup.
    first_missing_integer: i64,
}

impl<'a> AddedElements<'a> {
    fn insert(&mut self, element: &'a Value) {
        self.all.insert(normalize(element));
        while self.all.contains(&Value::from(self.first_missing_integer)) {
            self.first_missing_integer += 1;
        }
    }

    fn contains(&self, element: &Value) -> bool {
        matches!(element.as_int(), Some(n) if 0 <= n && n < self.first_missing_integer)
            || self.all.contains(&*normalize(element))
    }
}

/// A read or a write within a transaction.
#[derive(Clone, Copy)]
struct Step<'a> {
    invocation: &'a Operation,
    /// The number of earlier steps in the transaction.
    position: usize,
}

impl Step<'_> {
    fn follows_in_same_transaction(self, other: Step<'_>) -> bool {
        self.invocation.index == other.invocation.index && self.position > other.position
    }
}

/// The steps that have written each pair of key and value. Only manual requests write a pair twice.
type Writers<'a> = BTreeMap<(&'a Value, Cow<'a, Value>), Vec<Step<'a>>>;

struct ReadCheck<'a> {
    run: &'a CompletedRun<'a>,
    model: DataModel,
    findings: BTreeMap<WarningKind, Warning>,
}

impl<'a> ReadCheck<'a> {
    /// Returns the clients' entries up to the first manual request that is not an operation of the workload. Such a
    /// request may write anything, so no later read is impossible.
    fn entries(&self) -> impl Iterator<Item = &'a Operation> + use<'a> {
        self.run
            .history
            .iter()
            .take_while(|entry| entry.is_client() || entry.f != MANUAL_REQUEST_FUNCTION)
            .filter(|entry| entry.is_client())
    }

    /// Returns each write when it is invoked, unless it is going to fail, and each read when it succeeds.
    fn possible_writes_and_successful_reads(
        &self,
    ) -> impl Iterator<Item = (&'a Operation, Effect<'a>)> + use<'a> {
        let run = self.run;
        self.entries()
            .flat_map(|entry| std::iter::repeat(entry).zip(run.workload.effects(entry)))
            .filter(|(entry, effect)| match entry.kind {
                Kind::Invoke => effect.is_write() && failure_of(run, entry).is_none(),
                Kind::Ok => effect.is_read(),
                Kind::Fail | Kind::Info => false,
            })
    }

    /// A read of a set or a log may return only elements that were added to it.
    fn check_element_reads(&mut self) {
        let run = self.run;
        let mut added_by_key: foldhash::HashMap<&Value, AddedElements<'_>> = Default::default();
        let mut last_reported = None;
        for (entry, effect) in self.possible_writes_and_successful_reads() {
            let added = added_by_key.entry(effect.key).or_default();
            if effect.is_write() {
                added.insert(effect.value);
                continue;
            }
            let elements = self.model.values_in(effect.value);
            // A poll has an effect for each message, but counts as one read.
            if let Some(element) = elements.iter().find(|element| !added.contains(element))
                && last_reported.replace(entry.index) != Some(entry.index)
            {
                self.count(WarningKind::UnwrittenValue, || {
                    unwritten_element_warning(run, entry, effect, element)
                });
            }
        }
    }

    /// A read of a counter must return the sum of some of the adds. The workload's checker has a stricter rule for the
    /// final reads.
    fn check_counter_reads(&mut self) {
        let mut sums = PossibleSums::default();
        for (entry, effect) in self.possible_writes_and_successful_reads() {
            if effect.is_write() {
                // No sum is known after a delta that is not a 64-bit integer. Only a manual request has one.
                let Some(delta) = effect.value.as_int() else {
                    return;
                };
                sums.add(delta);
            } else if !entry.is_final()
                && !effect.value.is_nil()
                && !sums.contains(&normalize(effect.value))
            {
                self.report(WarningKind::UnwrittenValue, entry, effect.key, || {
                    format!(
                        "returned {}, but the adds that had begun explain only {sums}",
                        json_excerpt(effect.value)
                    )
                });
            }
        }
    }

    fn check_transactions(&mut self) {
        let mut writers = Writers::new();
        for txn in self.entries() {
            match txn.kind {
                Kind::Invoke => {
                    for (step, effect) in self.steps(txn) {
                        if effect.is_write() {
                            let pair = (effect.key, normalize(effect.value));
                            writers.entry(pair).or_default().push(step);
                        }
                    }
                }
                Kind::Ok => self.check_transaction(txn, &writers),
                Kind::Fail | Kind::Info => {}
            }
        }
    }

    /// Returns the steps in the invocation or the completion of a transaction.
    fn steps(&self, txn: &'a Operation) -> impl Iterator<Item = (Step<'a>, Effect<'a>)> + use<'a> {
        let invocation = self.run.history.invocation(txn).unwrap_or(txn);
        let steps = (0..).map(move |position| Step {
            invocation,
            position,
        });
        steps.zip(self.run.workload.effects(txn))
    }

    /// Checks the reads of one successful transaction.
    ///
    /// A read of a list must contain the transaction's latest append to that list. A read of a register must return the
    /// transaction's latest write, unless another transaction may have overwritten that write.
    fn check_transaction(&mut self, txn: &'a Operation, writers: &Writers<'a>) {
        let mut own_writes: BTreeMap<&Value, &Value> = BTreeMap::new();
        for (read, effect @ Effect { key, value, .. }) in self.steps(txn) {
            if effect.is_write() {
                own_writes.insert(key, value);
                continue;
            }
            let values = self.model.values_in(value);
            let writes_of = |value: &'a Value| {
                let writes = writers.get(&(key, normalize(value)));
                writes.map_or_default(Vec::as_slice)
            };
            let is_later = |write: &Step<'_>| write.follows_in_same_transaction(read);
            if let Some(unwritten) = values
                .iter()
                .find(|value| writes_of(value).iter().all(is_later))
            {
                let reason = if writes_of(unwritten).is_empty() {
                    "which no transaction had written"
                } else {
                    "which only a later step of the same transaction writes"
                };
                self.report(WarningKind::UnwrittenValue, txn, key, || {
                    format!(
                        "read value {} from key {}, {reason}",
                        json_excerpt(unwritten),
                        json_excerpt(key)
                    )
                });
                continue;
            }
            let Some(own_value) = own_writes.get(key) else {
                continue;
            };
            if values
                .iter()
                .any(|value| normalize(value) == normalize(own_value))
            {
                continue;
            }
            let is_register = value.as_seq().is_none();
            let may_be_overwritten = is_register
                && writes_of(value)
                    .iter()
                    .any(|write| self.may_interleave(write.invocation, read.invocation));
            if !may_be_overwritten {
                self.report(WarningKind::OwnWriteMissed, txn, key, || {
                    format!(
                        "wrote value {} to key {}, and then read {} from that key",
                        json_excerpt(own_value),
                        json_excerpt(key),
                        json_excerpt(value)
                    )
                });
            }
        }
    }

    /// Returns whether a write by transaction `other` may have been applied between two micro-operations of `txn`, as
    /// the read-uncommitted isolation level allows. Both are invocations.
    ///
    /// Returns `false` in only two cases: `other` is `txn` itself, or `other` completed on the same node before `txn`
    /// began. A write from a different node can arrive at any time.
    fn may_interleave(&self, other: &Operation, txn: &Operation) -> bool {
        let other_completed_first = self
            .run
            .history
            .completion(other)
            .is_some_and(|completion| completion.kind == Kind::Ok && completion.index < txn.index);
        other.index != txn.index
            && !(other_completed_first && self.run.node_of(other) == self.run.node_of(txn))
    }

    /// Counts an impossible read of `key`. The finding describes only the first such read, so `describe` is called only
    /// for that read.
    fn report(
        &mut self,
        kind: WarningKind,
        read: &Operation,
        key: &Value,
        describe: impl FnOnce() -> String,
    ) {
        let run = self.run;
        self.count(kind, || {
            Warning::of_cluster(kind, 1, format!("{} {}", run.cite(read), describe()))
                .about(Subject::of_operations([read]).with_key(&normalize(key)))
        });
    }

    fn count(&mut self, kind: WarningKind, first_warning: impl FnOnce() -> Warning) {
        self.findings
            .entry(kind)
            .and_modify(|warning| warning.count += 1)
            .or_insert_with(first_warning);
    }
}

/// Returns the completion of an operation if the operation definitely had no effect.
fn failure_of<'a>(run: &CompletedRun<'a>, invocation: &Operation) -> Option<&'a Operation> {
    run.history
        .completion(invocation)
        .filter(|completion| completion.kind == Kind::Fail)
}

/// Says why no write explains that `effect`, a part of `read`, returned `element` of a set or a log.
fn unwritten_element_warning(
    run: &CompletedRun<'_>,
    read: &Operation,
    effect: Effect<'_>,
    element: &Value,
) -> Warning {
    let key = effect.key;
    let writes: Vec<(&Operation, Effect<'_>)> = run
        .history
        .clients()
        .take_while(|entry| entry.index < read.index)
        .flat_map(|entry| std::iter::repeat(entry).zip(run.workload.effects(entry)))
        .filter(|(_, write)| write.is_write() && write.key == key)
        .collect();
    let failure = writes
        .iter()
        .filter(|(_, write)| normalize(write.value) == normalize(element))
        .find_map(|(entry, _)| failure_of(run, entry));
    let is_reversed_write = effect.offset.zip(element.as_int()).is_some_and(|pair| {
        writes
            .iter()
            .any(|(_, write)| write.value.as_int().zip(write.offset) == Some(pair))
    });
    let place = if key == Effect::NO_KEY {
        String::new()
    } else {
        format!(" for key {}", json_excerpt(key))
    };
    let reason = match failure {
        Some(failure) => format!(
            "although its write, {}, failed with a definite error",
            run.cite(failure)
        ),
        None if is_reversed_write => {
            "which no client had added. The poll may list [message, offset] instead of [offset, message]".to_owned()
        }
        None => "which no client had added".to_owned(),
    };
    let text = format!(
        "{} returned value {}{place}, {reason}",
        run.cite(read),
        json_excerpt(element)
    );
    let operations = std::iter::once(read).chain(failure);
    Warning::of_cluster(WarningKind::UnwrittenValue, 1, text)
        .about(Subject::of_operations(operations).with_key(&normalize(key)))
}

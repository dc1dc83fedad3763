//! Detects two kinds of impossible reads that Maelstrom's checkers do not report. One is a read of a value that nobody
//! wrote. The other is a read that does not see an earlier write of its own transaction.
//!
//! A counter only has to converge, so its reads before the final ones may miss additions or count them twice.
//! `unwritten-value` reports a read outside the range of such sums.
//!
//! `own-write-missed` allows the read to return the write of a concurrent transaction or of another node, as read
//! uncommitted does.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::observer::Observer;
use crate::run::warning::{Subject, Warning, WarningKind, json_excerpt};
use crate::run::workload::{Audit, CompletedRun, DataModel, Effect, as_integer, normalize};

/// How many times a read of a counter may count an addition. A counter only has to converge, and a correct node can
/// briefly count an addition both in its buffer and in the stored sum.
const MAX_TIMES_COUNTED: i128 = 2;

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
            DataModel::Set => check.check_set_reads(),
            DataModel::Counter => check.check_counter_reads(),
            _ if model.is_transactional() => check.check_transactions(),
            _ => {}
        }
        check.findings.into_values().collect()
    }
}

/// The elements that clients have tried to add to a set.
#[derive(Default)]
struct AddedElements<'a> {
    all: BTreeSet<Cow<'a, Value>>,
    /// Every integer from 0 to just below this one has been added. A run reads millions of elements, and nearly all of
    /// them are in that range, so they need no lookup.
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

struct ReadCheck<'a> {
    run: &'a CompletedRun<'a>,
    model: DataModel,
    findings: BTreeMap<WarningKind, Warning>,
}

impl<'a> ReadCheck<'a> {
    /// Returns each write when it is invoked and each read when it succeeds, with its history entry.
    fn attempted_writes_and_successful_reads(
        &self,
    ) -> impl Iterator<Item = (&'a Operation, Effect<'a>)> + use<'a> {
        let run = self.run;
        let entries = run.history.clients();
        entries
            .flat_map(|entry| std::iter::repeat(entry).zip(run.workload.effects(entry)))
            .filter(|(entry, effect)| match entry.kind {
                Kind::Invoke => effect.is_write(),
                Kind::Ok => effect.is_read(),
                Kind::Fail | Kind::Info => false,
            })
    }

    /// A read of a set may return only elements that some client has tried to add by then.
    fn check_set_reads(&mut self) {
        let mut added = AddedElements::default();
        for (entry, effect) in self.attempted_writes_and_successful_reads() {
            if effect.is_write() {
                added.insert(effect.value);
                continue;
            }
            let elements = self.model.values_in(effect.value);
            if let Some(element) = elements.iter().find(|element| !added.contains(element)) {
                self.report(WarningKind::UnwrittenValue, entry, effect.key, || {
                    format!(
                        "returned value {}, which no client had added",
                        json_excerpt(element)
                    )
                });
            }
        }
    }

    /// A read of a counter must be within reach of the additions that clients have tried by then. The workload's checker
    /// checks the final reads.
    fn check_counter_reads(&mut self) {
        let mut lowest = 0_i128;
        let mut highest = 0_i128;
        for (entry, effect) in self.attempted_writes_and_successful_reads() {
            if effect.is_write() {
                // No range is known after a delta beyond 64 bits. Only a manual request has one.
                let Some(delta) = as_integer(effect.value).map(i128::from) else {
                    return;
                };
                lowest += delta.min(0);
                highest += delta.max(0);
                continue;
            }
            let tolerated =
                (lowest * MAX_TIMES_COUNTED) as f64..=(highest * MAX_TIMES_COUNTED) as f64;
            let sum = effect.value.as_number();
            if !entry.is_final() && sum.is_some_and(|sum| !tolerated.contains(&sum)) {
                self.report(WarningKind::UnwrittenValue, entry, effect.key, || {
                    format!(
                        "returned {}, but the additions until then allow only sums from {lowest} to {highest}",
                        json_excerpt(effect.value)
                    )
                });
            }
        }
    }

    fn check_transactions(&mut self) {
        // Maps each `(key, value)` pair to the invocation of the transaction that wrote it.
        let mut writers: BTreeMap<(&Value, Cow<'_, Value>), &Operation> = BTreeMap::new();
        for txn in self.run.history.clients() {
            match txn.kind {
                Kind::Invoke => {
                    let writes = self
                        .run
                        .workload
                        .effects(txn)
                        .into_iter()
                        .filter(Effect::is_write);
                    writers.extend(writes.map(|write| ((write.key, normalize(write.value)), txn)));
                }
                Kind::Ok => self.check_transaction(txn, &writers),
                _ => {}
            }
        }
    }

    /// Checks the reads of one successful transaction.
    ///
    /// A read of a list must contain the transaction's latest append to that list. A read of a register must return the
    /// transaction's latest write, unless another transaction may have overwritten that write.
    fn check_transaction(
        &mut self,
        txn: &'a Operation,
        writers: &BTreeMap<(&'a Value, Cow<'a, Value>), &'a Operation>,
    ) {
        let mut own_writes: BTreeMap<&Value, &Value> = BTreeMap::new();
        for effect @ Effect { key, value, .. } in self.run.workload.effects(txn) {
            if effect.is_write() {
                own_writes.insert(key, value);
                continue;
            }
            let values = self.model.values_in(value);
            let writer_of = |value: &'a Value| writers.get(&(key, normalize(value))).copied();
            if let Some(unwritten_value) = values.iter().find(|value| writer_of(value).is_none()) {
                self.report(WarningKind::UnwrittenValue, txn, key, || {
                    format!(
                        "read value {} from key {}, which no transaction had written",
                        json_excerpt(unwritten_value),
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
                && writer_of(value).is_some_and(|other| self.may_interleave(other, txn));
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
    /// the read-uncommitted isolation level allows.
    ///
    /// Returns `false` in only two cases: `other` is `txn` itself, or `other` completed on the same node before `txn`
    /// began. A write from a different node can arrive at any time.
    fn may_interleave(&self, other: &Operation, txn: &Operation) -> bool {
        let invocation_index = self.run.history.invocation(txn).unwrap_or(txn).index;
        let other_completed_first = self
            .run
            .history
            .completion(other)
            .is_some_and(|completion| {
                completion.kind == Kind::Ok && completion.index < invocation_index
            });
        other.index != invocation_index
            && !(other_completed_first && self.run.node_of(other) == self.run.node_of(txn))
    }

    /// Counts an impossible read in the finding for `kind`. The finding describes only the first such read, so
    /// `describe` is called only for that read.
    fn report(
        &mut self,
        kind: WarningKind,
        operation: &Operation,
        key: &Value,
        describe: impl FnOnce() -> String,
    ) {
        let run = self.run;
        let new_finding = || {
            Warning::of_cluster(kind, 0, format!("{} {}", run.cite(operation), describe()))
                .about(Subject::of_operations([operation]).with_key(key))
        };
        self.findings.entry(kind).or_insert_with(new_finding).count += 1;
    }
}

//! Detects two kinds of impossible reads that Maelstrom's checkers do not report. One is a read of a value that nobody
//! wrote. The other is a read that does not see an earlier write of its own transaction.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process};
use crate::observer::Observer;
use crate::warning::{Warning, WarningKind, format_seconds, short_excerpt};
use crate::workload::{Audit, CompletedRun, DataModel, Effect, Settings, Workload};

pub(super) struct ImpossibleReads;

impl Observer for ImpossibleReads {}

impl Audit for ImpossibleReads {
    /// Returns one warning for each kind of impossible read in the history.
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let Some(model) = run.workload.data_model() else {
            return Vec::new();
        };
        let mut check = ReadCheck {
            workload: run.workload,
            model,
            history: run.history,
            settings: run.settings,
            findings: BTreeMap::new(),
        };
        if model == DataModel::Set {
            check.check_set_reads();
        } else if model.is_transactional() {
            check.check_transactions();
        }
        check.findings.into_values().collect()
    }
}

struct ReadCheck<'a> {
    workload: &'a dyn Workload,
    model: DataModel,
    history: &'a History,
    settings: &'a Settings,
    findings: BTreeMap<WarningKind, Warning>,
}

impl<'a> ReadCheck<'a> {
    /// Checks the history of a set workload. A read may return only elements that some client added.
    ///
    /// Only the last read of each client is checked, because checking every read would take quadratic time. Sets only
    /// grow, so a wrong element in an earlier read is also in the last read.
    fn check_set_reads(&mut self) {
        let (history, workload) = (self.history, self.workload);
        let added_elements: BTreeSet<Cow<'_, Value>> = history
            .clients()
            .filter(|op| op.kind == Kind::Invoke)
            .flat_map(|op| workload.effects(op))
            .filter(Effect::is_write)
            .map(|write| normalize(write.value))
            .collect();
        let mut seen_processes = BTreeSet::new();
        let last_reads = history
            .clients()
            .rev()
            .filter(|op| op.kind == Kind::Ok)
            .filter_map(|op| Some((op, workload.effects(op).into_iter().find(Effect::is_read)?)))
            .filter(|(op, _)| seen_processes.insert(op.process));
        for (read, result) in last_reads {
            let elements = self.model.values_in(result.value);
            if let Some(element) = elements
                .iter()
                .find(|element| !added_elements.contains(&normalize(element)))
            {
                self.report(WarningKind::UnwrittenValue, read, || {
                    format!(
                        "returned value {}, which no client had added",
                        json_excerpt(element)
                    )
                });
            }
        }
    }

    fn check_transactions(&mut self) {
        // Maps each `(key, value)` pair to the invocation of the transaction that wrote it.
        let mut writers: BTreeMap<(&Value, Cow<'_, Value>), &Operation> = BTreeMap::new();
        for txn in self.history.clients() {
            match txn.kind {
                Kind::Invoke => {
                    let writes = self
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
        for effect @ Effect { key, value, .. } in self.workload.effects(txn) {
            if effect.is_write() {
                own_writes.insert(key, value);
                continue;
            }
            let values = self.model.values_in(value);
            let writer_of = |value: &'a Value| writers.get(&(key, normalize(value))).copied();
            if let Some(unwritten_value) = values.iter().find(|value| writer_of(value).is_none()) {
                self.report(WarningKind::UnwrittenValue, txn, || {
                    format!(
                        "read value {} from key {}, which no transaction had written",
                        json_excerpt(unwritten_value),
                        json_excerpt(key)
                    )
                });
            } else if let Some(own_value) = own_writes.get(key)
                && values
                    .iter()
                    .all(|value| normalize(value) != normalize(own_value))
                && (value.as_seq().is_some()
                    || !writer_of(value).is_some_and(|other| self.may_interleave(other, txn)))
            {
                self.report(WarningKind::OwnWriteMissed, txn, || {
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
        let invocation_index = self.history.invocation(txn).unwrap_or(txn).index;
        let other_completed_first = self.history.completion(other).is_some_and(|completion| {
            completion.kind == Kind::Ok && completion.index < invocation_index
        });
        other.index != invocation_index
            && !(other_completed_first && self.node_of(other) == self.node_of(txn))
    }

    fn node_of(&self, operation: &Operation) -> Option<&'a str> {
        match operation.process {
            Process::Client(process) => self.settings.node_of(process),
            Process::Nemesis => None,
        }
    }

    /// Counts an impossible read in the finding for `kind`. The finding describes only the first such read, so
    /// `describe` is called only for that read.
    fn report(
        &mut self,
        kind: WarningKind,
        operation: &Operation,
        describe: impl FnOnce() -> String,
    ) {
        let node = self.node_of(operation);
        let new_finding = || Warning {
            kind,
            node: None,
            count: 0,
            first: format!(
                "operation {}{} at {} {}",
                operation.index,
                node.map_or_else(String::new, |node| format!(" on {node}")),
                format_seconds(operation.time),
                describe()
            ),
        };
        self.findings.entry(kind).or_insert_with(new_finding).count += 1;
    }
}

/// Converts a float without a fractional part to an integer, because some JSON libraries turn `7` into `7.0`.
fn normalize(value: &Value) -> Cow<'_, Value> {
    match (value, value.as_number()) {
        (Value::Float(_), Some(number)) if number.fract() == 0.0 => {
            Cow::Owned((number as i64).into())
        }
        _ => Cow::Borrowed(value),
    }
}

/// Formats a value as JSON, and truncates the text if it is long. JSON shows the difference between `"7"` and `7`.
fn json_excerpt(value: &Value) -> String {
    short_excerpt(&value.to_plain_json().to_string())
}

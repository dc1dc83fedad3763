//! Finds the list anomalies that need no cycle search, because a single read or the versions of a
//! single key reveal them.

use std::collections::BTreeMap;

use super::versions::{ListKey, Versions, list};
use crate::check::txn::analysis::Found;
use crate::check::txn::anomaly::Anomaly;
use crate::check::txn::explain::Finding;
use crate::check::txn::graph::Access;
use crate::check::txn::transaction::{Key, Mop, Transaction, Transactions};
use crate::check::txn::words::{in_words, list_in_words};
use crate::edn::Value;

/// Adds all non-cycle anomalies to `found`.
pub fn find(txns: &Transactions<'_>, versions: &Versions<'_>, found: &mut Found) {
    for (number, key) in versions.keys() {
        incompatible_orders(txns, number, key, found);
        dirty_updates(txns, number, key, found);
    }
    for (node, txn) in txns.ok() {
        internal(txns, txn, found);
        let reads = || {
            txn.reads().map(|(step, mop)| Read {
                txns,
                txn,
                access: Access::new(node, step),
                mop,
                elements: list(mop.value).expect("every read is a list"),
            })
        };
        // Report at most one future read per transaction.
        let _ = reads().any(|read| read.check_future_read(found));
        for read in reads() {
            read.check_duplicates(versions.key(read.mop.key), found);
            read.check_aborted_read(versions.key(read.mop.key), found);
            read.check_intermediate_read(versions, found);
        }
    }
}

/// A read of a committed transaction.
struct Read<'a, 'h> {
    txns: &'a Transactions<'h>,
    txn: &'a Transaction<'h>,
    access: Access,
    mop: &'a Mop<'h>,
    elements: &'h [Value],
}

impl Read<'_, '_> {
    /// Creates a finding about this read.
    fn finding(
        &self,
        extra_fields: Vec<(&str, Value)>,
        reason: std::fmt::Arguments<'_>,
    ) -> Finding {
        let read = (self.mop, list_in_words(self.mop.value));
        Finding::of_read(self.txns, self.txn, read, extra_fields, reason)
    }

    fn check_future_read(&self, found: &mut Found) -> bool {
        let mut later = self.txn.writes().filter(|(step, mop)| {
            *step > self.access.step()
                && mop.key == self.mop.key
                && self.elements.contains(mop.value)
        });
        let Some((_, append)) = later.next() else {
            return false;
        };
        found.add(Anomaly::FutureRead, || {
            let element = append.value;
            let reason = format_args!("it appends {element} only later");
            self.finding(vec![("element", element.clone())], reason)
        });
        true
    }

    fn check_duplicates(&self, key: &ListKey<'_>, found: &mut Found) {
        // If all reads agree, a read can have duplicates only if the longest list has some.
        if !key.is_disputed && !key.has_duplicates {
            return;
        }
        let mut counts: BTreeMap<&Value, usize> = BTreeMap::new();
        for element in self.elements {
            *counts.entry(element).or_default() += 1;
        }
        counts.retain(|_, count| *count > 1);
        if let Some((element, count)) = counts.first_key_value() {
            found.add(Anomaly::DuplicateElements, || {
                let all = counts
                    .iter()
                    .map(|(&element, &count)| (element.clone(), count.into()));
                let reason = format_args!("{element} is in it {count} times");
                self.finding(vec![("duplicates", Value::Map(all.collect()))], reason)
            });
        }
    }

    fn check_aborted_read(&self, key: &ListKey<'_>, found: &mut Found) {
        if !key.has_failed_appends {
            return;
        }
        for element in self.elements {
            let writer = key.writer(element);
            let writer = writer.map(|append| &self.txns.all[append.node()]);
            let Some(writer) = writer.filter(|writer| writer.is_failed()) else {
                continue;
            };
            found.add(Anomaly::G1a, || {
                let (op, index) = (writer.operation.to_edn(), writer.operation.index);
                let reason =
                    format_args!("{element} was appended by operation {index}, which failed");
                let extra_fields = vec![("writer", op), ("element", element.clone())];
                self.finding(extra_fields, reason).also_proven_by(index)
            });
        }
    }

    fn check_intermediate_read(&self, versions: &Versions<'_>, found: &mut Found) {
        let Some(last) = self.elements.last() else {
            return;
        };
        let writer = versions.writer_of_last(self.access, self.mop.key, last);
        let Some(append) = writer.filter(|append| append.node() != self.access.node()) else {
            return;
        };
        let writer = &self.txns.all[append.node()];
        if !writer.is_failed() && !writer.mops[append.step()].is_external {
            found.add(Anomaly::G1b, || {
                let (op, index) = (writer.operation.to_edn(), writer.operation.index);
                let reason = format_args!(
                    "operation {index} appended {last}, and appended more to the key: {}",
                    in_words(&writer.operation.value),
                );
                let extra_fields = vec![("writer", op), ("element", last.clone())];
                self.finding(extra_fields, reason).also_proven_by(index)
            });
        }
    }
}

/// The expected contents of a list, given a transaction's own reads and appends.
#[derive(Default)]
struct ExpectedList<'h> {
    /// Whether the transaction has read the list. If not, unknown elements may precede `elements`.
    is_read: bool,
    elements: Vec<&'h Value>,
}

impl ExpectedList<'_> {
    /// Returns whether `list` matches the expected contents, or ends with them if the prefix is
    /// unknown.
    fn permits(&self, list: &[Value]) -> bool {
        let before = list.len().checked_sub(self.elements.len());
        before.is_some_and(|before| {
            let end = list[before..].iter();
            (before == 0 || !self.is_read) && end.eq(self.elements.iter().copied())
        })
    }

    /// Returns the expected list, with an ellipsis for an unknown prefix.
    fn expected(&self) -> Value {
        let start = (!self.is_read).then(ellipsis);
        let elements = self.elements.iter().map(|element| (*element).clone());
        Value::vector(start.into_iter().chain(elements))
    }
}

/// Finds a read that is inconsistent with the transaction's own earlier reads and appends. A key
/// that was read as `nil` must be empty, as Elle has required since 0.2.7. Maelstrom 0.2.4 uses an
/// older Elle, which permits any list after `nil`.
fn internal<'h>(txns: &Transactions<'h>, txn: &Transaction<'h>, found: &mut Found) {
    if txn.reads().all(|(_, read)| read.is_external) {
        return;
    }
    let mut expected_lists: BTreeMap<Key, ExpectedList<'h>> = BTreeMap::new();
    for mop in &txn.mops {
        let key = expected_lists.entry(mop.key).or_default();
        if !mop.is_read {
            key.elements.push(mop.value);
            continue;
        }
        let read = list(mop.value).unwrap_or_default();
        if !key.permits(read) {
            found.add(Anomaly::Internal, || {
                let expected = key.expected();
                let words = list_in_words(&expected);
                let reason = format_args!("its own earlier steps require {words}");
                let read = (mop, list_in_words(mop.value));
                Finding::of_read(txns, txn, read, vec![("expected", expected)], reason)
            });
            // Stop at the first contradiction, because later reads prove nothing. The exception is
            // a contradiction after a read of `nil`. The older Elle accepts that and continues, so
            // continue too in order to report everything that it reports.
            if !key.is_read || !key.elements.is_empty() {
                return;
            }
        }
        *key = ExpectedList {
            is_read: true,
            elements: read.iter().collect(),
        };
    }
}

fn ellipsis() -> Value {
    Value::Symbol("...".into())
}

fn incompatible_orders(txns: &Transactions<'_>, key: Key, list: &ListKey<'_>, found: &mut Found) {
    if let Some(lists) = list.disagreement {
        found.add(Anomaly::IncompatibleOrder, || {
            let key = txns.keys[key as usize];
            let readers = lists.map(|(_, reader)| reader);
            let [shorter, longer] = lists.map(|(list, _)| Value::vector(list.to_vec()));
            let [a, b] = [&shorter, &longer].map(list_in_words);
            let words = format!("key {key} was read as {a} and as {b}");
            let lists = vec![shorter, longer];
            let values = Value::vector(lists.clone());
            let edn = Value::map([("key", key.clone()), ("values", values)]);
            let readers = readers.map(|node| txns.all[node].operation.index);
            Finding::new(edn, words, readers.into()).about(key, lists)
        });
    }
}

/// Finds dirty updates: committed appends that follow a failed append in a list.
fn dirty_updates(txns: &Transactions<'_>, key: Key, list: &ListKey<'_>, found: &mut Found) {
    if !list.has_failed_appends {
        return;
    }
    let mut failed = None;
    for (place, element) in list.elements.iter().enumerate() {
        let Some(append) = list.last_writer(place + 1) else {
            continue;
        };
        let txn = &txns.all[append.node()];
        if txn.is_failed() {
            failed.get_or_insert((place, txn));
        } else if txn.is_ok()
            && let Some((from, failed)) = failed.take()
        {
            found.add(Anomaly::DirtyUpdate, || {
                let key = txns.keys[key as usize];
                let (failed, ok) = (failed.operation, txn.operation);
                let words = format!(
                    "in key {key}, operation {} appended {} and failed: {}\n\
                     operation {} appended {element} after it: {}",
                    failed.index,
                    list.elements[from],
                    in_words(&failed.value),
                    ok.index,
                    in_words(&ok.value),
                );
                let values = list.elements[from..=place].to_vec();
                let ends = [failed.to_edn(), ellipsis(), ok.to_edn()];
                let edn = Value::map([
                    ("key", key.clone()),
                    ("values", Value::vector(values)),
                    ("txns", Value::vector(ends)),
                ]);
                Finding::new(edn, words, vec![failed.index, ok.index])
            });
        }
    }
}

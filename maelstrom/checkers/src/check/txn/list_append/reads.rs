//! Finds the list-append anomalies that need no cycle search. Each of them is evident from a single
//! read, or from the order of the appends to a single key.
//!
//! A *step* is the index of a micro-operation within its transaction. A *node* is the index of a
//! transaction, which also identifies the transaction in the dependency graph.

use std::collections::BTreeMap;

use super::versions::{ListVersions, Versions, as_list};
use crate::check::txn::analysis::Anomalies;
use crate::check::txn::anomaly::Anomaly;
use crate::check::txn::explain::Example;
use crate::check::txn::graph::Access;
use crate::check::txn::transaction::{Key, MicroOp, Transaction, Transactions};
use crate::check::txn::words::{format_list, format_transaction};
use crate::edn::Value;

/// Adds all non-cycle anomalies to `anomalies`.
pub(super) fn find(txns: &Transactions<'_>, versions: &Versions<'_>, anomalies: &mut Anomalies) {
    for (key, key_versions) in versions.keys() {
        find_incompatible_orders(txns, key, key_versions, anomalies);
        find_dirty_updates(txns, key, key_versions, anomalies);
    }
    for (node, txn) in txns.committed() {
        check_internal_consistency(txns, txn, anomalies);
        let reads = || {
            txn.reads().map(|(step, micro_op)| Read {
                txns,
                txn,
                access: Access::new(node, step),
                micro_op,
                elements: as_list(micro_op.value).expect("every read is a list"),
            })
        };
        // Each transaction reports at most one future read.
        for read in reads() {
            if read.check_future_read(anomalies) {
                break;
            }
        }
        for read in reads() {
            read.check_duplicates(versions.key(read.micro_op.key), anomalies);
            read.check_aborted_read(versions.key(read.micro_op.key), anomalies);
            read.check_intermediate_read(versions, anomalies);
        }
    }
}

/// A read in a committed transaction.
struct Read<'a, 'h> {
    txns: &'a Transactions<'h>,
    txn: &'a Transaction<'h>,
    /// The position of the read in the history: its transaction and its step.
    access: Access,
    micro_op: &'a MicroOp<'h>,
    /// The list that was read.
    elements: &'h [Value],
}

impl Read<'_, '_> {
    /// Describes this read as an example of an anomaly, for the checker's report.
    fn build_example(&self, extra_fields: Vec<(&str, Value)>, reason: String) -> Example {
        let read = (self.micro_op, format_list(self.micro_op.value));
        Example::for_read(self.txns, self.txn, read, extra_fields, reason)
    }

    /// Reports a *future read*: a read that returns an element before its own transaction appends
    /// that element. Returns `true` if this read is a future read.
    fn check_future_read(&self, anomalies: &mut Anomalies) -> bool {
        let mut later_appends = self.txn.writes().filter(|(step, micro_op)| {
            *step > self.access.step()
                && micro_op.key == self.micro_op.key
                && self.elements.contains(micro_op.value)
        });
        let Some((_, append)) = later_appends.next() else {
            return false;
        };
        anomalies.add(Anomaly::FutureRead, || {
            let element = append.value;
            let reason = format!("it appends {element} only later");
            self.build_example(vec![("element", element.clone())], reason)
        });
        true
    }

    fn check_duplicates(&self, key_versions: &ListVersions<'_>, anomalies: &mut Anomalies) {
        // `has_duplicates` describes the longest read of the key. If the longest read has no
        // duplicates, and every other read is a prefix of it, then no read has duplicates.
        if !key_versions.has_non_prefix_read && !key_versions.has_duplicates {
            return;
        }
        let mut counts: BTreeMap<&Value, usize> = BTreeMap::new();
        for element in self.elements {
            *counts.entry(element).or_default() += 1;
        }
        counts.retain(|_, count| *count > 1);
        if let Some((element, count)) = counts.first_key_value() {
            anomalies.add(Anomaly::DuplicateElements, || {
                let duplicates = counts
                    .iter()
                    .map(|(&element, &count)| (element.clone(), count.into()));
                let reason = format!("{element} is in it {count} times");
                self.build_example(
                    vec![("duplicates", Value::Map(duplicates.collect()))],
                    reason,
                )
            });
        }
    }

    /// Reports each element of this read that was appended by a failed transaction (G1a).
    fn check_aborted_read(&self, key_versions: &ListVersions<'_>, anomalies: &mut Anomalies) {
        if !key_versions.has_failed_appends {
            return;
        }
        for element in self.elements {
            let append = key_versions.writer(element);
            let writer = append.map(|append| &self.txns.all[append.node()]);
            let Some(writer) = writer.filter(|writer| writer.is_failed()) else {
                continue;
            };
            anomalies.add(Anomaly::G1a, || {
                let op = writer.operation.to_edn();
                let index = writer.operation.index;
                let reason = format!("{element} was appended by operation {index}, which failed");
                let extra_fields = vec![("writer", op), ("element", element.clone())];
                self.build_example(extra_fields, reason)
                    .with_evidence(index)
            });
        }
    }

    /// Reports this read if it observed an intermediate state of another transaction (G1b). That is
    /// the case if the read's last element came from another transaction, which then appended
    /// further elements to the same key.
    fn check_intermediate_read(&self, versions: &Versions<'_>, anomalies: &mut Anomalies) {
        let Some(last) = self.elements.last() else {
            return;
        };
        let last_append = versions.writer_of_last_element(self.access, self.micro_op.key, last);
        let Some(append) = last_append.filter(|append| append.node() != self.access.node()) else {
            return;
        };
        let writer = &self.txns.all[append.node()];
        // An append is *external* if it is the transaction's last append to the key.
        if !writer.is_failed() && !writer.micro_ops[append.step()].is_external {
            anomalies.add(Anomaly::G1b, || {
                let op = writer.operation.to_edn();
                let index = writer.operation.index;
                let reason = format!(
                    "operation {index} appended {last}, and appended more to the key: {}",
                    format_transaction(&writer.operation.value),
                );
                let extra_fields = vec![("writer", op), ("element", last.clone())];
                self.build_example(extra_fields, reason)
                    .with_evidence(index)
            });
        }
    }
}

/// The expected contents of a list, given a transaction's own reads and appends.
#[derive(Default)]
struct ExpectedList<'h> {
    /// Whether the transaction has read the list. If not, unknown elements may precede `elements`.
    was_read: bool,
    elements: Vec<&'h Value>,
}

impl ExpectedList<'_> {
    /// Returns whether `list` equals the expected elements. If the transaction has not read the
    /// list yet, `list` only has to end with those elements.
    fn matches(&self, list: &[Value]) -> bool {
        let Some(prefix_len) = list.len().checked_sub(self.elements.len()) else {
            return false;
        };
        if self.was_read && prefix_len > 0 {
            return false;
        }
        list[prefix_len..].iter().eq(self.elements.iter().copied())
    }

    /// Returns the expected list, with an ellipsis for an unknown prefix.
    fn to_edn(&self) -> Value {
        let unknown_prefix = (!self.was_read).then(ellipsis);
        let elements = self.elements.iter().map(|element| (*element).clone());
        Value::vector(unknown_prefix.into_iter().chain(elements))
    }
}

/// Finds a read that is inconsistent with the transaction's own earlier reads and appends.
///
/// A read of `nil` counts as a read of the empty list. Elle, Jepsen's transaction checker, has used
/// this rule since Elle 0.2.7. Maelstrom 0.2.4 bundles an older Elle, in which a read of `nil` puts
/// no constraint on the next read.
fn check_internal_consistency<'h>(
    txns: &Transactions<'h>,
    txn: &Transaction<'h>,
    anomalies: &mut Anomalies,
) {
    // A read is *external* if it is the transaction's first access to the key. Such a read has
    // nothing earlier to contradict.
    if txn.reads().all(|(_, read)| read.is_external) {
        return;
    }
    let mut expected_lists: BTreeMap<Key, ExpectedList<'h>> = BTreeMap::new();
    for micro_op in &txn.micro_ops {
        let expected_list = expected_lists.entry(micro_op.key).or_default();
        if !micro_op.is_read {
            expected_list.elements.push(micro_op.value);
            continue;
        }
        let read = as_list(micro_op.value).unwrap_or_default();
        if !expected_list.matches(read) {
            anomalies.add(Anomaly::Internal, || {
                let expected = expected_list.to_edn();
                let text = format_list(&expected);
                let reason = format!("its own earlier steps require {text}");
                let read = (micro_op, format_list(micro_op.value));
                Example::for_read(txns, txn, read, vec![("expected", expected)], reason)
            });
            // Stop at the first contradiction, because later reads then prove nothing. However,
            // continue if the contradiction is only with an earlier read of `nil`. The older Elle
            // accepts that case and may report a later read instead, and this checker should report
            // the later read too.
            if !expected_list.was_read || !expected_list.elements.is_empty() {
                return;
            }
        }
        *expected_list = ExpectedList {
            was_read: true,
            elements: read.iter().collect(),
        };
    }
}

fn ellipsis() -> Value {
    Value::Symbol("...".into())
}

/// Reports a pair of divergent reads of `key`, if there is one. Two reads diverge if neither list
/// is a prefix of the other.
fn find_incompatible_orders(
    txns: &Transactions<'_>,
    key: Key,
    key_versions: &ListVersions<'_>,
    anomalies: &mut Anomalies,
) {
    if let Some(lists) = key_versions.incompatible_reads {
        anomalies.add(Anomaly::IncompatibleOrder, || {
            let key = txns.keys[key as usize];
            let readers = lists.map(|(_, reader)| reader);
            let [shorter, longer] = lists.map(|(list, _)| Value::vector(list.to_vec()));
            let [a, b] = [&shorter, &longer].map(format_list);
            let text = format!("key {key} was read as {a} and as {b}");
            let lists = vec![shorter, longer];
            let values = Value::vector(lists.clone());
            let edn = Value::map([("key", key.clone()), ("values", values)]);
            let readers = readers.map(|node| txns.all[node].operation.index);
            Example::new(edn, text, readers.into()).with_subject(key, lists)
        });
    }
}

/// Finds dirty updates. In a *dirty update*, a committed transaction appends to a list that
/// contains an element from a failed transaction.
fn find_dirty_updates(
    txns: &Transactions<'_>,
    key: Key,
    key_versions: &ListVersions<'_>,
    anomalies: &mut Anomalies,
) {
    if !key_versions.has_failed_appends {
        return;
    }
    let mut first_failed_append = None;
    for (position, element) in key_versions.elements.iter().enumerate() {
        // Version `n` of a list is the version with `n` elements.
        let Some(append) = key_versions.writer_of_version(position + 1) else {
            continue;
        };
        let txn = &txns.all[append.node()];
        if txn.is_failed() {
            first_failed_append.get_or_insert((position, txn));
        } else if txn.is_ok()
            && let Some((failed_position, failed)) = first_failed_append.take()
        {
            anomalies.add(Anomaly::DirtyUpdate, || {
                let key = txns.keys[key as usize];
                let failed = failed.operation;
                let ok = txn.operation;
                let text = format!(
                    "in key {key}, operation {} appended {} and failed: {}\n\
                     operation {} appended {element} after it: {}",
                    failed.index,
                    key_versions.elements[failed_position],
                    format_transaction(&failed.value),
                    ok.index,
                    format_transaction(&ok.value),
                );
                let values = key_versions.elements[failed_position..=position].to_vec();
                let txns_edn = [failed.to_edn(), ellipsis(), ok.to_edn()];
                let edn = Value::map([
                    ("key", key.clone()),
                    ("values", Value::vector(values)),
                    ("txns", Value::vector(txns_edn)),
                ]);
                Example::new(edn, text, vec![failed.index, ok.index])
            });
        }
    }
}

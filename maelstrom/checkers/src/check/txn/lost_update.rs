//! Finds lost updates. A lost update occurs when several transactions read the same version of a
//! key, and each of them then writes that key. A *version* is one of the values that the key holds
//! over time.

use super::analysis::Anomalies;
use super::anomaly::Anomaly;
use super::explain::Example;
use super::graph::Node;
use super::transaction::{Key, Transactions};
use super::words::{format_list, format_transaction};
use crate::edn::Value;
use crate::history::{Operation, describe_key};

/// A transaction that read a version of a key before it wrote the key.
#[derive(Clone, Copy)]
struct Update<'h> {
    key: Key,
    /// The length of `version` if it is a list, or 0 otherwise. Most versions of a list differ in
    /// length, and lengths are cheaper to compare than whole lists.
    length: u32,
    version: &'h Value,
    /// The transaction's index, which is also its node in the dependency graph.
    node: Node,
}

/// A transaction's first read of a key.
#[derive(Clone, Copy)]
struct FirstRead<'h> {
    reader: Node,
    /// The version that was read. It becomes `None` when `reader` writes the key, so that a second
    /// write is not counted as another update.
    version: Option<&'h Value>,
}

/// Finds the versions that more than one transaction read and then overwrote.
///
/// If a transaction reads a key several times, only its first read is considered. That read counts
/// only if the transaction later wrote the key.
pub(super) fn find(txns: &Transactions<'_>, anomalies: &mut Anomalies) {
    let mut updates = collect_updates(txns);
    updates.sort_unstable_by_key(|update| (update.key, update.length, update.node));
    for updates in updates.chunk_by_mut(|a, b| (a.key, a.length) == (b.key, b.length)) {
        // These versions have the same key and length, so they must be compared in full.
        if updates.len() > 1 {
            updates.sort_by_key(|update| normalize(update.version));
            let by_version = updates.chunk_by(|a, b| normalize(a.version) == normalize(b.version));
            for updates in by_version.filter(|updates| updates.len() > 1) {
                anomalies.add(Anomaly::LostUpdate, || build_example(txns, updates));
            }
        }
    }
}

/// Returns the updates of all committed transactions.
fn collect_updates<'h>(txns: &Transactions<'h>) -> Vec<Update<'h>> {
    let mut updates = Vec::new();
    // For each key, the first read by the latest transaction that read the key.
    let mut first_reads: Vec<Option<FirstRead<'h>>> = vec![None; txns.keys.len()];
    for (node, txn) in txns.committed() {
        for micro_op in &txn.micro_ops {
            let first_read = &mut first_reads[micro_op.key as usize];
            let own_read = first_read.as_mut().filter(|read| read.reader == node);
            if micro_op.is_read {
                if own_read.is_none() {
                    *first_read = Some(FirstRead {
                        reader: node,
                        version: Some(micro_op.value),
                    });
                }
            } else if let Some(own_read) = own_read
                && let Some(version) = own_read.version.take()
            {
                updates.push(Update {
                    key: micro_op.key,
                    length: version.as_seq().map_or(0, |list| list.len() as u32),
                    version,
                    node,
                });
            }
        }
    }
    updates
}

/// Maps an empty list to `nil`, because both represent the initial version.
fn normalize(value: &Value) -> &Value {
    static NIL: Value = Value::Nil;
    match value.as_seq() {
        Some([]) => &NIL,
        _ => value,
    }
}

fn build_example(txns: &Transactions<'_>, updates: &[Update<'_>]) -> Example {
    let Update { key, version, .. } = updates[0];
    let key = txns.keys[key as usize];
    let operations = updates.iter().map(|update| txns.all[update.node].operation);
    let version_text = format_list(version);
    let mut text = format!(
        "each of these read {} as {version_text} and then wrote it:",
        describe_key(key)
    );
    for op in operations.clone() {
        text += &format!(
            "\n{} (operation {})",
            format_transaction(&op.value),
            op.index
        );
    }
    let txns_edn = operations.clone().map(Operation::to_edn);
    let edn = Value::map([
        ("key", key.clone()),
        ("value", version.clone()),
        ("txns", Value::vector(txns_edn)),
    ]);
    let operations = operations.map(|op| op.index).collect();
    Example::new(edn, text, operations).with_subject(key, vec![version.clone()])
}

//! Finds lost updates: several transactions that read the same version of a key and then each wrote
//! the key.

use super::analysis::Found;
use super::anomaly::Anomaly;
use super::explain::Finding;
use super::graph::Node;
use super::transaction::{Key, Transactions};
use super::words::{in_words, list_in_words};
use crate::edn::Value;
use crate::history::Operation;

/// A transaction that read a version of a key before it wrote the key.
#[derive(Clone, Copy)]
struct Update<'h> {
    key: Key,
    /// The length of a list, or 0 for other values. Comparing lengths distinguishes most versions
    /// cheaply.
    length: u32,
    version: &'h Value,
    node: Node,
}

/// Finds the versions that more than one transaction read and then overwrote.
///
/// Only a transaction's first read of a key counts, and only if the transaction wrote the key
/// later.
pub fn find(txns: &Transactions<'_>, found: &mut Found) {
    let mut updates: Vec<Update<'_>> = Vec::new();
    // For each key, the latest transaction that read it and the version of its first read. The
    // version is cleared when that transaction writes the key.
    let mut first_reads: Vec<Option<(Node, Option<&Value>)>> = vec![None; txns.keys.len()];
    for (node, txn) in txns.ok() {
        for mop in &txn.mops {
            let first_read = &mut first_reads[mop.key as usize];
            let own_read = first_read.as_mut().filter(|(reader, _)| *reader == node);
            match (mop.is_read, own_read) {
                (true, None) => *first_read = Some((node, Some(mop.value))),
                (true, Some(_)) | (false, None) => {}
                (false, Some((_, read))) => updates.extend(read.take().map(|version| Update {
                    key: mop.key,
                    length: version.as_seq().map_or(0, |list| list.len() as u32),
                    version,
                    node,
                })),
            }
        }
    }
    updates.sort_unstable_by_key(|update| (update.key, update.length, update.node));
    for updates in updates.chunk_by_mut(|a, b| (a.key, a.length) == (b.key, b.length)) {
        // Whole lists are compared only where their lengths are equal.
        if updates.len() > 1 {
            updates.sort_by_key(|update| comparable(update.version));
            let of_one_version =
                updates.chunk_by(|a, b| comparable(a.version) == comparable(b.version));
            for updates in of_one_version.filter(|updates| updates.len() > 1) {
                found.add(Anomaly::LostUpdate, || finding(txns, updates));
            }
        }
    }
}

/// Normalizes an empty list to `nil`, which is the same version.
fn comparable(value: &Value) -> &Value {
    static NOTHING: Value = Value::Nil;
    match value.as_seq() {
        Some([]) => &NOTHING,
        _ => value,
    }
}

fn finding(txns: &Transactions<'_>, updates: &[Update<'_>]) -> Finding {
    let Update { key, version, .. } = updates[0];
    let key = txns.keys[key as usize];
    let operations = updates.iter();
    let operations = operations.map(|update| txns.all[update.node].operation);
    let version_text = list_in_words(version);
    let mut words = format!("each of these read key {key} as {version_text} and then wrote it:");
    for op in operations.clone() {
        words += &format!("\n{} (operation {})", in_words(&op.value), op.index);
    }
    let txns_edn = operations.clone().map(Operation::to_edn);
    let edn = Value::map([
        ("key", key.clone()),
        ("value", version.clone()),
        ("txns", Value::vector(txns_edn)),
    ]);
    let operations = operations.map(|op| op.index).collect();
    Finding::new(edn, words, operations).about(key, vec![version.clone()])
}

//! Finds the register anomalies that need no cycle search, because a single read reveals them.

use std::collections::BTreeMap;

use crate::check::txn::analysis::Found;
use crate::check::txn::anomaly::Anomaly;
use crate::check::txn::explain::Finding;
use crate::check::txn::graph::Access;
use crate::check::txn::transaction::{Key, Mop, Transaction, Transactions};
use crate::check::txn::words::in_words;
use crate::edn::Value;

/// Adds all non-cycle anomalies to `found`. Returns a remark if transactions read a value that no
/// transaction wrote. Maelstrom does not treat that as an anomaly, because the value may predate
/// the history.
pub fn find(txns: &Transactions<'_>, found: &mut Found) -> Option<String> {
    // If several transactions wrote a value, prefer one that did not fail.
    let mut writes: BTreeMap<(Key, &Value), Access> = BTreeMap::new();
    for (node, txn) in txns.all.iter().enumerate() {
        for (step, mop) in txn.writes() {
            let write = Access::new(node, step);
            let writer = writes.entry((mop.key, mop.value)).or_insert(write);
            if txns.all[writer.node()].is_failed() {
                *writer = write;
            }
        }
    }
    let (mut reads, mut unwritten) = (0, Vec::new());
    for (node, txn) in txns.ok() {
        internal(txns, txn, found);
        for (_, mop) in txn.reads().filter(|(_, mop)| !mop.value.is_nil()) {
            reads += 1;
            match writes.get(&(mop.key, mop.value)) {
                Some(write) if write.node() == node => {}
                Some(write) => aborted_or_intermediate(txns, txn, mop, *write, found),
                None => unwritten.push((txn, mop)),
            }
        }
    }
    let (txn, mop) = unwritten.first()?;
    let (key, index) = (txns.keys[mop.key as usize], txn.operation.index);
    Some(format!(
        "{} of {reads} reads returned a value that no transaction wrote, such as value {} from key {key} in \
         operation {index}; the isolation checker ignores these reads",
        unwritten.len(),
        mop.value,
    ))
}

/// Checks whether a read of another transaction's write is an aborted or intermediate read.
fn aborted_or_intermediate(
    txns: &Transactions<'_>,
    txn: &Transaction<'_>,
    mop: &Mop<'_>,
    write: Access,
    found: &mut Found,
) {
    let writer = &txns.all[write.node()];
    let (anomaly, reason) = if writer.is_failed() {
        (Anomaly::G1a, "wrote that value and failed")
    } else if !writer.mops[write.step()].is_external {
        (Anomaly::G1b, "wrote that value and then overwrote it")
    } else {
        return;
    };
    found.add(anomaly, || {
        let (index, value) = (writer.operation.index, in_words(&writer.operation.value));
        let reason = format_args!("operation {index} {reason}: {value}");
        let extra_fields = vec![("writer", writer.operation.to_edn())];
        let read = (mop, mop.value.words());
        Finding::of_read(txns, txn, read, extra_fields, reason).also_proven_by(index)
    });
}

/// Finds a read that differs from the transaction's own last read or write of the key. A key that
/// was read as `nil` must stay `nil`, as Elle has required since 0.2.7. Maelstrom 0.2.4 uses an
/// older Elle, which permits any value after `nil`.
fn internal(txns: &Transactions<'_>, txn: &Transaction<'_>, found: &mut Found) {
    let mut last_values: BTreeMap<Key, &Value> = BTreeMap::new();
    for mop in &txn.mops {
        let expected = last_values.insert(mop.key, mop.value);
        if let Some(expected) = expected.filter(|value| mop.is_read && *value != mop.value) {
            found.add(Anomaly::Internal, || {
                let reason = format_args!("its own earlier steps require {expected}");
                let extra_fields = vec![("expected", expected.clone())];
                Finding::of_read(txns, txn, (mop, mop.value.words()), extra_fields, reason)
            });
            // Stop at the first contradiction, because later reads prove nothing. The exception is
            // a contradiction after a read of `nil`. The older Elle accepts that and continues, so
            // continue too in order to report everything that it reports.
            if !expected.is_nil() {
                return;
            }
        }
    }
}

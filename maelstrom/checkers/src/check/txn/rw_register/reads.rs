//! Checks each read in a history of register transactions. This finds the anomalies that do not
//! involve a dependency cycle.

use std::collections::BTreeMap;

use crate::check::txn::analysis::Anomalies;
use crate::check::txn::anomaly::Anomaly;
use crate::check::txn::explain::Example;
use crate::check::txn::graph::Access;
use crate::check::txn::transaction::{Key, MicroOp, Transaction, Transactions};
use crate::check::txn::words::format_transaction;
use crate::edn::Value;
use crate::history::describe_key;

/// Adds all non-cycle anomalies to `anomalies`.
///
/// Returns a note for the user if some read returned a value that no transaction wrote. Maelstrom
/// does not treat such a read as an anomaly, because the value may predate the history.
pub(super) fn find(txns: &Transactions<'_>, anomalies: &mut Anomalies) -> Option<String> {
    let writes = index_writes(txns);
    let mut read_count = 0;
    let mut unwritten_reads = Vec::new();
    for (node, txn) in txns.committed() {
        check_internal_consistency(txns, txn, anomalies);
        for (_, micro_op) in txn.reads().filter(|(_, micro_op)| !micro_op.value.is_nil()) {
            read_count += 1;
            match writes.get(&(micro_op.key, micro_op.value)) {
                Some(write) if write.node() == node => {}
                Some(write) => {
                    check_aborted_or_intermediate_read(txns, txn, micro_op, *write, anomalies)
                }
                None => unwritten_reads.push((txn, micro_op)),
            }
        }
    }
    let (txn, micro_op) = unwritten_reads.first()?;
    let key = describe_key(txns.keys[micro_op.key as usize]);
    let index = txn.operation.index;
    Some(format!(
        "{} of {read_count} reads returned a value that no transaction wrote, such as value {} from {key} in \
         operation {index}; the isolation checker ignores these reads",
        unwritten_reads.len(),
        micro_op.value,
    ))
}

/// Maps each `(key, value)` pair to the write that produced it. If there are several such writes,
/// prefers a write whose transaction did not fail.
///
/// An `Access` identifies a write by two indexes. `node` is the index of the transaction, which is
/// a node of the dependency graph. `step` is the write's position in the transaction.
fn index_writes<'h>(txns: &Transactions<'h>) -> BTreeMap<(Key, &'h Value), Access> {
    let mut writes = BTreeMap::new();
    for (node, txn) in txns.all.iter().enumerate() {
        for (step, micro_op) in txn.writes() {
            let write = Access::new(node, step);
            let chosen_write = writes
                .entry((micro_op.key, micro_op.value))
                .or_insert(write);
            if txns.all[chosen_write.node()].is_failed() {
                *chosen_write = write;
            }
        }
    }
    writes
}

/// Checks a read that observed another transaction's write. Reports an aborted read (G1a) if the
/// writer failed. Reports an intermediate read (G1b) if the writer later overwrote the value.
fn check_aborted_or_intermediate_read(
    txns: &Transactions<'_>,
    txn: &Transaction<'_>,
    micro_op: &MicroOp<'_>,
    write: Access,
    anomalies: &mut Anomalies,
) {
    let writer = &txns.all[write.node()];
    // A write is *external* if it is its transaction's last write to the key.
    let (anomaly, reason) = if writer.is_failed() {
        (Anomaly::G1a, "wrote that value and failed")
    } else if !writer.micro_ops[write.step()].is_external {
        (Anomaly::G1b, "wrote that value and then overwrote it")
    } else {
        return;
    };
    anomalies.add(anomaly, || {
        let index = writer.operation.index;
        let value = format_transaction(&writer.operation.value);
        let reason = format!("operation {index} {reason}: {value}");
        let extra_fields = vec![("writer", writer.operation.to_edn())];
        let read = (micro_op, micro_op.value.to_prose());
        Example::for_read(txns, txn, read, extra_fields, reason).with_evidence(index)
    });
}

/// Reports a read that contradicts its own transaction. A read must return the value that the
/// transaction most recently read or wrote for that key.
///
/// This rule applies even if the previous value was `nil`. Elle, Jepsen's transaction checker,
/// reports that case in version 0.2.7 and later. Maelstrom 0.2.4 uses an older Elle, which permits
/// any value after `nil`.
fn check_internal_consistency(
    txns: &Transactions<'_>,
    txn: &Transaction<'_>,
    anomalies: &mut Anomalies,
) {
    let mut last_values: BTreeMap<Key, &Value> = BTreeMap::new();
    for micro_op in &txn.micro_ops {
        if let Some(expected) = last_values.insert(micro_op.key, micro_op.value)
            && micro_op.is_read
            && expected != micro_op.value
        {
            anomalies.add(Anomaly::Internal, || {
                let reason = format!("its own earlier steps require {expected}");
                let extra_fields = vec![("expected", expected.clone())];
                Example::for_read(
                    txns,
                    txn,
                    (micro_op, micro_op.value.to_prose()),
                    extra_fields,
                    reason,
                )
            });
            // One contradiction per transaction is normally enough. But if `expected` is `nil`,
            // Maelstrom's older Elle accepts this read and may report a later one. Keep going in
            // that case, so as to find every read that Maelstrom would report.
            if !expected.is_nil() {
                return;
            }
        }
    }
}

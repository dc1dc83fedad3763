//! Finds the register anomalies that need no cycle search, because a single read reveals them.

use std::collections::BTreeMap;

use crate::check::txn::analysis::Anomalies;
use crate::check::txn::anomaly::Anomaly;
use crate::check::txn::explain::Example;
use crate::check::txn::graph::Access;
use crate::check::txn::transaction::{Key, MicroOp, Transaction, Transactions};
use crate::check::txn::words::format_transaction;
use crate::edn::Value;

/// Adds all non-cycle anomalies to `anomalies`. Returns a remark if transactions read a value that
/// no transaction wrote. Maelstrom does not treat such a read as an anomaly, because the value may
/// predate the history.
pub fn find(txns: &Transactions<'_>, anomalies: &mut Anomalies) -> Option<String> {
    // If several transactions wrote a value, prefer a transaction that did not fail.
    let mut writes: BTreeMap<(Key, &Value), Access> = BTreeMap::new();
    for (node, txn) in txns.all.iter().enumerate() {
        for (step, micro_op) in txn.writes() {
            let write = Access::new(node, step);
            let writer = writes
                .entry((micro_op.key, micro_op.value))
                .or_insert(write);
            if txns.all[writer.node()].is_failed() {
                *writer = write;
            }
        }
    }
    let (mut read_count, mut unwritten_reads) = (0, Vec::new());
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
    let (key, index) = (txns.keys[micro_op.key as usize], txn.operation.index);
    Some(format!(
        "{} of {read_count} reads returned a value that no transaction wrote, such as value {} from key {key} in \
         operation {index}; the isolation checker ignores these reads",
        unwritten_reads.len(),
        micro_op.value,
    ))
}

/// Reports a read of another transaction's write if the writer failed (an aborted read, G1a), or if
/// the writer later overwrote its own value (an intermediate read, G1b).
fn check_aborted_or_intermediate_read(
    txns: &Transactions<'_>,
    txn: &Transaction<'_>,
    micro_op: &MicroOp<'_>,
    write: Access,
    anomalies: &mut Anomalies,
) {
    let writer = &txns.all[write.node()];
    let (anomaly, reason) = if writer.is_failed() {
        (Anomaly::G1a, "wrote that value and failed")
    } else if !writer.micro_ops[write.step()].is_external {
        (Anomaly::G1b, "wrote that value and then overwrote it")
    } else {
        return;
    };
    anomalies.add(anomaly, || {
        let (index, value) = (
            writer.operation.index,
            format_transaction(&writer.operation.value),
        );
        let reason = format_args!("operation {index} {reason}: {value}");
        let extra_fields = vec![("writer", writer.operation.to_edn())];
        let read = (micro_op, micro_op.value.words());
        Example::for_read(txns, txn, read, extra_fields, reason).with_evidence(index)
    });
}

/// Finds a read that differs from the transaction's own last read or write of the key.
///
/// This includes a key that was first read as `nil` and then as another value. Elle, Jepsen's
/// transaction checker, has reported that case since 0.2.7. Maelstrom 0.2.4 uses an older Elle,
/// which permits any value after `nil`.
fn check_internal_consistency(
    txns: &Transactions<'_>,
    txn: &Transaction<'_>,
    anomalies: &mut Anomalies,
) {
    let mut last_values: BTreeMap<Key, &Value> = BTreeMap::new();
    for micro_op in &txn.micro_ops {
        let expected = last_values.insert(micro_op.key, micro_op.value);
        if let Some(expected) =
            expected.filter(|value| micro_op.is_read && *value != micro_op.value)
        {
            anomalies.add(Anomaly::Internal, || {
                let reason = format_args!("its own earlier steps require {expected}");
                let extra_fields = vec![("expected", expected.clone())];
                Example::for_read(
                    txns,
                    txn,
                    (micro_op, micro_op.value.words()),
                    extra_fields,
                    reason,
                )
            });
            // Report only the first contradiction, because later reads prove nothing. But continue
            // if the expected value was `nil`. The older Elle sees no contradiction in that case
            // and may report a later read, which this checker must report too.
            if !expected.is_nil() {
                return;
            }
        }
    }
}

//! Uses real time to infer the order in which a register's values (versions) were written.
//!
//! Suppose that every transaction sees all writes that completed before it began. Elle, Jepsen's
//! transaction checker, calls this assumption "linearizable keys". Now let T1 and T2 access the
//! same register, and let T1 complete before T2 begins. Then every version that T2 reads or writes
//! is at least as new as the last version that T1 read or wrote.

use super::versions::{external_reads, external_writes};
use crate::check::txn::order;
use crate::check::txn::transaction::{Key, Transactions};
use crate::edn::Value;

/// Calls `yield_pair` for each pair of versions whose order follows from real time. `yield_pair`
/// receives the key, the earlier version, the later version, and the history indices of the two
/// transactions that prove the order. Pairs that follow by transitivity are omitted.
pub fn for_each_ordered_version_pair<'h>(
    txns: &Transactions<'h>,
    mut yield_pair: impl FnMut(Key, &'h Value, &'h Value, [usize; 2]),
) {
    // Two parallel lists, with one element for each transaction that accessed a register. The first
    // list holds each transaction's *span*: the history indices of its invocation and completion.
    // The second list holds the first and last versions that the transaction read or wrote.
    type Accesses<'h> = (Vec<(usize, Option<usize>)>, Vec<[&'h Value; 2]>);
    let mut registers: Vec<Accesses<'h>> = vec![Default::default(); txns.keys.len()];
    for (_, txn) in txns.committed() {
        let span = (txn.start_entry().index, Some(txn.operation.index));
        // A read is external if it is the transaction's first access to the key. A write is
        // external if it is the transaction's last write to the key.
        for (_, micro_op) in external_reads(txn).chain(external_writes(txn)) {
            let (spans, versions) = &mut registers[micro_op.key as usize];
            if spans.last() == Some(&span)
                && let Some([_, last_version]) = versions.last_mut()
            {
                *last_version = micro_op.value;
            } else {
                spans.push(span);
                versions.push([micro_op.value; 2]);
            }
        }
    }
    for (key, (spans, versions)) in (0..).zip(&registers) {
        // Two spans form a *direct pair* if one precedes the other, and no third span fits between
        // them.
        order::for_each_direct_pair(spans, |earlier, later| {
            let ([_, last_version], [first_version, _]) = (versions[earlier], versions[later]);
            if last_version != first_version && !last_version.is_nil() && !first_version.is_nil() {
                let completion_indices =
                    [earlier, later].map(|txn| spans[txn].1.unwrap_or_default());
                yield_pair(key, last_version, first_version, completion_indices);
            }
        });
    }
}

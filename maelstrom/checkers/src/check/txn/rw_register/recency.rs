//! Uses real time to infer the order in which a register's values (versions) were written.
//!
//! Suppose that every transaction sees all writes that completed before it began. Elle, Jepsen's
//! transaction checker, calls this assumption "linearizable keys". Now let T1 and T2 access the
//! same register, and let T1 complete before T2 begins. Then every version that T2 reads or writes
//! is at least as new as the last version that T1 read or wrote.

use super::{external_reads, external_writes};
use crate::check::txn::order;
use crate::check::txn::transaction::{Key, Transactions};
use crate::edn::Value;

/// Calls `yield_pair` for each pair of versions whose order follows from real time. `yield_pair`
/// receives the key, the earlier version, the later version, and the history indices of the two
/// transactions that prove the order. Pairs that follow by transitivity are omitted.
pub(super) fn for_each_ordered_version_pair<'h>(
    txns: &Transactions<'h>,
    mut yield_pair: impl FnMut(Key, &'h Value, &'h Value, [usize; 2]),
) {
    let mut registers = vec![RegisterAccesses::default(); txns.keys.len()];
    for (_, txn) in txns.committed() {
        let span = (txn.start_entry().index, Some(txn.operation.index));
        // A read is external if it is the transaction's first access to the key. A write is
        // external if it is the transaction's last write to the key.
        for (_, micro_op) in external_reads(txn).chain(external_writes(txn)) {
            let register = &mut registers[micro_op.key as usize];
            if register.spans.last() == Some(&span)
                && let Some(visit) = register.visits.last_mut()
            {
                visit.last_version = micro_op.value;
            } else {
                register.spans.push(span);
                register.visits.push(Visit {
                    completion: txn.operation.index,
                    first_version: micro_op.value,
                    last_version: micro_op.value,
                });
            }
        }
    }
    for (key, register) in (0..).zip(&registers) {
        // Two spans form a *direct pair* if one precedes the other, and no third span fits between
        // them.
        order::for_each_direct_pair(&register.spans, |i, j| {
            let (earlier, later) = (&register.visits[i], &register.visits[j]);
            let (older, newer) = (earlier.last_version, later.first_version);
            if older != newer && !older.is_nil() && !newer.is_nil() {
                yield_pair(key, older, newer, [earlier.completion, later.completion]);
            }
        });
    }
}

/// Two parallel lists, with one element for each transaction that accessed a register.
#[derive(Clone, Default)]
struct RegisterAccesses<'h> {
    /// The history indices of each transaction's invocation and completion.
    spans: Vec<(usize, Option<usize>)>,
    visits: Vec<Visit<'h>>,
}

/// The versions of one register that one transaction read or wrote.
#[derive(Clone)]
struct Visit<'h> {
    /// The history index of the transaction's completion.
    completion: usize,
    first_version: &'h Value,
    last_version: &'h Value,
}

//! The order of versions that follows from real time.
//!
//! If a transaction sees everything that was written before it began, then the version of a register that one transaction
//! left behind, or found, is no newer than what a later transaction finds. Elle calls such keys linearizable.

use super::versions::{external_reads, external_writes};
use crate::check::txn::order;
use crate::check::txn::transaction::{Key, Transactions};
use crate::edn::Value;

/// Yields for each register pairs of versions of which the first precedes the second, with the operations that show it.
/// Those that follow from others are left out.
pub fn each_successor<'h>(
    txns: &Transactions<'h>,
    mut yield_pair: impl FnMut(Key, &'h Value, &'h Value, [usize; 2]),
) {
    // For each register when transactions accessed it, and the versions that each of them found and left behind.
    type Accesses<'h> = (Vec<(usize, Option<usize>)>, Vec<[&'h Value; 2]>);
    let mut registers: Vec<Accesses<'h>> = vec![Default::default(); txns.keys.len()];
    for (_, txn) in txns.ok() {
        let span = (txn.beginning().index, Some(txn.operation.index));
        for (_, mop) in external_reads(txn).chain(external_writes(txn)) {
            let (spans, versions) = &mut registers[mop.key as usize];
            match versions.last_mut().filter(|_| spans.last() == Some(&span)) {
                Some([_, left]) => *left = mop.value,
                None => {
                    spans.push(span);
                    versions.push([mop.value; 2]);
                }
            }
        }
    }
    for (key, (spans, versions)) in (0..).zip(&registers) {
        order::each_successor(spans, |earlier, later| {
            let ([_, left], [found, _]) = (versions[earlier], versions[later]);
            if left != found && !left.is_nil() && !found.is_nil() {
                let operations = [earlier, later].map(|txn| spans[txn].1.unwrap_or_default());
                yield_pair(key, left, found, operations);
            }
        });
    }
}

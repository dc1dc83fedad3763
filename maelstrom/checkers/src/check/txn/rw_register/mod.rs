//! Checks histories of transactions over read-write registers. Every write to a register must use a
//! unique value.
//!
//! Each value of a register is a *version*, and the *version order* is the order in which the
//! versions were written. A write erases the previous version, so the checker can infer only part
//! of that order. The checker uses two rules. First, the initial version precedes all others.
//! Second, if a transaction reads version `a` of a register and then writes version `b`, then `a`
//! precedes `b`.
//!
//! A write-write dependency is thus visible only if the later writer read the register before
//! writing it. For that reason, a history of registers reveals less than a history of
//! [lists](super::list_append).

mod reads;
mod recency;
#[cfg(test)]
mod tests;
mod versions;

use super::analysis::{Anomalies, RequestedModels, TxnAnalysis, find_cycles};
use super::explain::DataType;
use super::graph::{Access, Dependencies, Link, Node, Relation};
use super::lost_update;
use super::transaction::{MicroOp, Transaction, Transactions};
use crate::check::CheckerError;
use crate::edn::Value;
use crate::history::History;
use versions::Versions;

/// Checks the `txn` operations of a history against consistency models. The model names are the
/// same as for Maelstrom's `--consistency-models` option.
///
/// The verdict is unknown if a model name is not recognized, or if a read returned a value that
/// more than one transaction wrote. It is also unknown if there are no dependencies between
/// transactions.
pub fn check(history: &History, models: &[String]) -> TxnAnalysis {
    check_with(history, models, false)
}

/// Like [`check`], but if the models forbid stale reads, this function also uses the real-time
/// order of transactions to infer the version order. Maelstrom's checker never uses real time in
/// this way, so this function can find anomalies that Maelstrom misses.
pub fn check_in_real_time(history: &History, models: &[String]) -> TxnAnalysis {
    check_with(history, models, true)
}

fn check_with(history: &History, models: &[String], use_real_time: bool) -> TxnAnalysis {
    let requested = RequestedModels::from_names(models);
    let mut anomalies = Anomalies::default();
    let mut unwritten_value_remark = None;
    // `"w"` is the name of the write micro-operation in a register history.
    let checker_error = match Transactions::parse(history, "w") {
        Ok(txns) => {
            let use_real_time =
                use_real_time && requested.forbids_stale_reads() && txns.has_invocations();
            let versions = Versions::infer(&txns, use_real_time, &mut anomalies);
            unwritten_value_remark = reads::find(&txns, &mut anomalies);
            lost_update::find(&txns, &mut anomalies);
            let dependencies = RegisterDependencies {
                txns: &txns,
                versions: &versions,
            };
            find_cycles(
                &txns,
                &dependencies,
                DataType::Register,
                &requested,
                &mut anomalies,
            );
            versions
                .describe_ambiguous_version(&txns)
                .map(CheckerError::new)
        }
        Err(error) => Some(CheckerError::new(error)),
    };
    TxnAnalysis::new(DataType::Register, &requested, anomalies, checker_error)
        .with_remark(unwritten_value_remark)
}

/// Infers the dependencies between transactions. It uses their reads, their writes and the version
/// order.
struct RegisterDependencies<'a, 'h> {
    txns: &'a Transactions<'h>,
    versions: &'a Versions<'h>,
}

impl<'h> Dependencies<'h> for RegisterDependencies<'_, 'h> {
    fn links_to(&self, node: Node, yield_link: &mut dyn FnMut(Link<'h>)) {
        let txn = &self.txns.all[node];
        if !txn.is_ok() {
            return;
        }
        // A read is *external* if the transaction has not accessed the key before. A write is
        // external if it is the transaction's last write to the key.
        for (micro_op_index, read) in external_reads(txn).filter(|(_, read)| !read.value.is_nil()) {
            for writer in self.versions.writers(read.key, read.value) {
                yield_link(Link {
                    relation: Relation::Wr,
                    first: writer,
                    second: Access::new(node, micro_op_index),
                    key: read.key,
                    version: Some(read.value),
                    next: None,
                });
            }
        }
        for (micro_op_index, write) in external_writes(txn) {
            let key = write.key;
            let mut add_link = |relation, first, version| {
                yield_link(Link {
                    relation,
                    first,
                    second: Access::new(node, micro_op_index),
                    key,
                    version,
                    next: Some(write.value),
                });
            };
            for version in self.versions.predecessors(key, write.value) {
                let writers = self.versions.writers(key, version);
                let readers = self.versions.readers(key, version);
                for writer in writers {
                    add_link(Relation::Ww, writer, Some(version));
                }
                for reader in readers {
                    add_link(Relation::Rw, reader, Some(version));
                }
            }
            // Every write overwrites the initial version (`nil`), directly or indirectly. A read of
            // `nil` must therefore precede this write.
            let readers = self.versions.readers(key, &Value::Nil);
            for reader in readers {
                add_link(Relation::Rw, reader, None);
            }
        }
    }
}

/// Returns a transaction's external reads: reads of keys that the transaction has not accessed
/// before. Each read is paired with its position in the transaction.
fn external_reads<'a, 'h>(
    txn: &'a Transaction<'h>,
) -> impl Iterator<Item = (usize, &'a MicroOp<'h>)> {
    txn.reads().filter(|(_, read)| read.is_external)
}

/// Returns a transaction's external writes: its last write to each key. Each write is paired with
/// its position in the transaction.
fn external_writes<'a, 'h>(
    txn: &'a Transaction<'h>,
) -> impl Iterator<Item = (usize, &'a MicroOp<'h>)> {
    txn.writes().filter(|(_, write)| write.is_external)
}

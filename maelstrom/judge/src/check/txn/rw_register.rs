//! Checks transactions that read registers and write unique values to them.
//!
//! A write erases a register's previous value, so little is known about the version order. The
//! initial version comes first, and a transaction that reads one version and writes another orders
//! those two versions. Write dependencies are visible only through such reads, so a history of
//! registers reveals less than a history of [lists](super::list_append).

mod reads;
mod recency;
#[cfg(test)]
mod tests;
mod versions;

use super::analysis::{Found, Requested, TxnAnalysis, find_cycles};
use super::explain::DataType;
use super::graph::{Access, Dependencies, Link, Node, Relation};
use super::lost_update;
use super::transaction::Transactions;
use crate::check::CheckerError;
use crate::edn::Value;
use crate::history::History;
use versions::{Versions, external_reads, external_writes};

/// Checks the `txn` operations of a history against consistency models, named as for Maelstrom's
/// `--consistency-models`.
///
/// The verdict is unknown if a model is unknown, a transaction read a value that several
/// transactions wrote to that key, or the transactions share no key.
pub fn check(history: &History, models: &[String]) -> TxnAnalysis {
    check_with(history, models, false)
}

/// Like [`check`], but also infers the version order from real time if the models forbid stale
/// reads. Maelstrom's checker does not do this, so it finds fewer anomalies.
pub fn check_in_real_time(history: &History, models: &[String]) -> TxnAnalysis {
    check_with(history, models, true)
}

fn check_with(history: &History, models: &[String], in_real_time: bool) -> TxnAnalysis {
    let requested = Requested::of(models);
    let mut found = Found::default();
    let mut unwritten = None;
    let failure = match Transactions::parse(history, "w") {
        Ok(txns) => {
            let in_real_time =
                in_real_time && requested.forbids_stale_reads() && txns.have_invocations();
            let versions = Versions::of(&txns, in_real_time, &mut found);
            unwritten = reads::find(&txns, &mut found);
            lost_update::find(&txns, &mut found);
            let registers = Registers {
                txns: &txns,
                versions: &versions,
            };
            find_cycles(
                &txns,
                &registers,
                DataType::Register,
                &requested,
                &mut found,
            );
            versions.ambiguous(&txns).map(CheckerError::new)
        }
        Err(error) => Some(CheckerError::new(error)),
    };
    TxnAnalysis::new(DataType::Register, &requested, found, failure).with_remark(unwritten)
}

/// Infers dependencies from registers.
struct Registers<'a, 'h> {
    txns: &'a Transactions<'h>,
    versions: &'a Versions<'h>,
}

impl<'h> Dependencies<'h> for Registers<'_, 'h> {
    fn links_to(&self, node: Node, yield_link: &mut dyn FnMut(Link<'h>)) {
        let txn = &self.txns.all[node];
        if !txn.is_ok() {
            return;
        }
        for (step, read) in external_reads(txn).filter(|(_, read)| !read.value.is_nil()) {
            for first in self.versions.writers(read.key, read.value) {
                yield_link(Link {
                    relation: Relation::Wr,
                    first,
                    second: Access::new(node, step),
                    key: read.key,
                    version: Some(read.value),
                    next: None,
                });
            }
        }
        for (step, write) in external_writes(txn) {
            let key = write.key;
            let mut link = |relation, first, version| {
                yield_link(Link {
                    relation,
                    first,
                    second: Access::new(node, step),
                    key,
                    version,
                    next: Some(write.value),
                });
            };
            for version in self.versions.before(key, write.value) {
                let (writers, readers) = (
                    self.versions.writers(key, version),
                    self.versions.readers(key, version),
                );
                writers.for_each(|writer| link(Relation::Ww, writer, Some(version)));
                readers.for_each(|reader| link(Relation::Rw, reader, Some(version)));
            }
            let readers = self.versions.readers(key, &Value::Nil);
            readers.for_each(|reader| link(Relation::Rw, reader, None));
        }
    }
}

//! Checks transactions that append unique elements to lists and read entire lists.
//!
//! Lists are ideal for a checker, because a list shows the order in which its elements were
//! appended. For each key, the longest list that any read returned therefore determines the
//! *version order*: the sequence of states that the list went through. The write-write, write-read
//! and read-write dependencies between transactions all follow from this order.

mod reads;
#[cfg(test)]
mod tests;
mod versions;

use super::analysis::{Anomalies, RequestedModels, TxnAnalysis, find_cycles};
use super::explain::DataType;
use super::graph::{Access, Dependencies, Link, Node, Relation};
use super::lost_update;
use super::transaction::Transactions;
use crate::check::CheckerError;
use crate::history::History;
use versions::{Versions, as_list};

/// Checks the `txn` operations of a history against consistency models. The model names are the
/// same as for Maelstrom's `--consistency-models` option.
///
/// The verdict is unknown in these cases:
///
/// - A model name is not recognized.
/// - A read returns something other than a list.
/// - No transaction depends on another, so there is nothing to check.
/// - An element was appended twice to one list.
/// - All reads of a list agree on its order, but the list contains an element that no transaction
///   appended.
pub fn check(history: &History, models: &[String]) -> TxnAnalysis {
    let requested = RequestedModels::from_names(models);
    let mut anomalies = Anomalies::default();
    let checker_error = find_anomalies(history, &requested, &mut anomalies).err();
    TxnAnalysis::new(DataType::List, &requested, anomalies, checker_error)
}

/// Adds the anomalies of a history to `anomalies`. Returns an error if the history cannot get a
/// verdict. Some anomalies may have been found even then.
fn find_anomalies(
    history: &History,
    requested: &RequestedModels,
    anomalies: &mut Anomalies,
) -> Result<(), CheckerError> {
    let txns = Transactions::parse(history, "append").map_err(CheckerError::new)?;
    let versions = Versions::infer(&txns).map_err(CheckerError::new)?;
    reads::find(&txns, &versions, anomalies);
    lost_update::find(&txns, anomalies);
    let dependencies = ListDependencies {
        txns: &txns,
        versions: &versions,
    };
    find_cycles(&txns, &dependencies, DataType::List, requested, anomalies);

    if let Some(message) = versions.describe_phantom_element(&txns) {
        return Err(CheckerError::fatal(message));
    }
    if let Some(message) = versions.describe_duplicate_append(&txns) {
        return Err(CheckerError::new(message));
    }
    Ok(())
}

/// Infers the dependencies between transactions from the version orders of the lists.
///
/// In the dependency graph, a `Node` is a transaction and a `Link` is an edge. An `Access`
/// identifies one micro-operation of a transaction. A link's `second` access depends on its `first`
/// access.
struct ListDependencies<'a, 'h> {
    txns: &'a Transactions<'h>,
    versions: &'a Versions<'h>,
}

impl ListDependencies<'_, '_> {
    /// Returns `append`, or `None` if its transaction failed.
    fn unless_failed(&self, append: Option<Access>) -> Option<Access> {
        append.filter(|append| !self.txns.all[append.node()].is_failed())
    }
}

impl<'h> Dependencies<'h> for ListDependencies<'_, 'h> {
    fn links_to(&self, node: Node, yield_link: &mut dyn FnMut(Link<'h>)) {
        let txn = &self.txns.all[node];
        if txn.is_failed() {
            return;
        }
        // An append depends on the previous append, and on every read that saw the list as it was
        // just before this append.
        for (micro_op_index, append) in txn.writes() {
            let second = Access::new(node, micro_op_index);
            let list = self.versions.key(append.key);
            let length_before = self
                .versions
                .observed_length(second)
                .expect("every append has a position");
            let mut add_link = |relation, first| {
                yield_link(Link {
                    relation,
                    first,
                    second,
                    key: append.key,
                    version: length_before
                        .checked_sub(1)
                        .map(|last| &list.elements[last]),
                    next: Some(append.value),
                });
            };
            if let Some(writer) = self.unless_failed(list.writer_of_version(length_before)) {
                add_link(Relation::Ww, writer);
            }
            for reader in list.readers_at(length_before) {
                add_link(Relation::Rw, reader);
            }
        }
        if !txn.is_ok() {
            return;
        }
        // A read depends on the append that added the last element of the returned list.
        for (micro_op_index, read) in txn.reads() {
            let second = Access::new(node, micro_op_index);
            if let Some(last) = as_list(read.value).and_then(<[_]>::last)
                && let writer = self.versions.writer_of_last_element(second, read.key, last)
                && let Some(first) = self.unless_failed(writer)
            {
                yield_link(Link {
                    relation: Relation::Wr,
                    first,
                    second,
                    key: read.key,
                    version: Some(last),
                    next: None,
                });
            }
        }
    }
}

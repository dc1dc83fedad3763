//! A query that expects every node's reply to contain a given list of acknowledged writes.

use std::collections::{BTreeMap, BTreeSet};

use glomers::ErrorCode;
use serde_json::Value as Json;

use super::{Discrepancy, KeyWrites, Query, Reader, Write, describe_holder, describe_missing};
use crate::cluster::trace::MissingWrite;
use crate::history::Operation;
use crate::run::warning::{Subject, Warning};
use crate::run::workload::{DataModel, as_integer};

pub(crate) struct ValuesQuery {
    reader: Reader,
    model: DataModel,
    /// The writes that must be visible, each with its key.
    acked_writes: Vec<(i64, Write)>,
    /// Maps each node to the writes that were missing from its last reply. Each list holds positions in `acked_writes`,
    /// in ascending order.
    missing: BTreeMap<usize, Vec<usize>>,
}

impl ValuesQuery {
    /// Creates a query for `keys`, all of which `reader` must read.
    pub(crate) fn new(reader: Reader, model: DataModel, keys: &[&KeyWrites]) -> ValuesQuery {
        let mut acked_writes = Vec::new();
        for KeyWrites { key, writes } in keys {
            let mut writes = writes
                .iter()
                .filter(|write| write.is_acknowledged())
                .map(|write| (*key, *write));
            if overwrites(model) {
                acked_writes.extend(writes.next_back());
            } else {
                acked_writes.extend(writes);
            }
        }
        ValuesQuery {
            reader,
            model,
            acked_writes,
            missing: BTreeMap::new(),
        }
    }

    /// Returns the positions of the writes that are missing from a completed read.
    fn missing_from(&self, read: &Operation) -> Vec<usize> {
        let mut keys = BTreeSet::new();
        let mut entries = BTreeSet::new();
        for result in self.reader.results(read) {
            let Some(key) = result.key_number() else {
                continue;
            };
            for value in self.model.values_in(result.value) {
                keys.insert(key);
                if let Some(value) = as_integer(value) {
                    entries.insert((key, value));
                }
            }
        }
        let is_visible = |(key, write): &(i64, Write)| {
            if overwrites(self.model) {
                keys.contains(key)
            } else {
                entries.contains(&(*key, write.value))
            }
        };
        (0..self.acked_writes.len())
            .filter(|position| !is_visible(&self.acked_writes[*position]))
            .collect()
    }
}

/// Returns whether a later operation may have replaced a written value. The query then requires only that its key exists.
fn overwrites(model: DataModel) -> bool {
    matches!(model, DataModel::Registers | DataModel::TxnRegisters)
}

impl Query for ValuesQuery {
    fn request(&self, node: usize) -> Json {
        self.reader.request(node)
    }

    fn observe(&mut self, node: usize, reply: &Json) -> bool {
        let code = reply["code"].as_i64().map(ErrorCode::from);
        let is_missing_register =
            self.model == DataModel::Registers && code == Some(ErrorCode::KeyDoesNotExist);
        let missing = match self.reader.complete(node, reply) {
            Some(read) => self.missing_from(&read),
            None if is_missing_register => (0..self.acked_writes.len()).collect(),
            None => return false,
        };
        self.missing.insert(node, missing);
        true
    }

    fn observe_history(&mut self, node: usize, read: &Operation) {
        // Use only the workload's *final reads*, which happen at the end of the run. Once one of a node's final reads
        // has missed a write, ignore the node's later reads. The checker requires every final read to contain all
        // writes, so a later read cannot undo the failure.
        if read.is_final() && self.deficit(node).is_none_or(|deficit| deficit == 0) {
            self.missing.insert(node, self.missing_from(read));
        }
    }

    /// Returns the number of writes that the node is missing, or `None` if the node has not replied.
    fn deficit(&self, node: usize) -> Option<u64> {
        self.missing.get(&node).map(|missing| missing.len() as u64)
    }

    fn discrepancy(&self, node: usize, names: &[String]) -> Option<Discrepancy> {
        let missing = self.missing.get(&node)?;
        // A *holder* of a write is a node whose reply contained it. Prefer to report a write that has no holder,
        // because such a write is lost.
        let holder = |position: &usize| {
            self.missing
                .iter()
                .find(|(_, missing)| missing.binary_search(position).is_err())
                .map(|(holder, _)| &names[*holder])
        };
        let lost_position = missing.iter().find(|position| holder(position).is_none());
        let position = lost_position.or(missing.first())?;
        let (kind, holder_clause) = describe_holder(holder(position));
        let is_alike = |other: &&usize| holder(other).is_none() == lost_position.is_some();
        let count = missing.iter().filter(is_alike).count() as u64;
        let (key, write) = self.acked_writes[*position];
        let write = MissingWrite {
            key,
            value: write.value,
            writer: names[write.node].clone(),
        };
        let problem = describe_missing(self.model, &names[node], &write);
        let text = format!("{problem}, and {holder_clause}");
        let subject = Subject::of_nodes(holder(position));
        Some(Discrepancy {
            node,
            warning: Warning::of_cluster(kind, count, text).about(subject),
            write: Some(write),
        })
    }
}

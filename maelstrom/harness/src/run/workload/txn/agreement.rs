//! Reads the registers on every node after a transactional workload, and checks that the nodes agree. If a key was
//! written several times, any of those writes may win, as long as the same write wins on every node.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use crate::cluster::trace::MissingWrite;
use crate::history::Operation;
use crate::run::warning::{Subject, Warning, WarningKind, short_excerpt};
use crate::run::workload::read_back::{
    Discrepancy, FinalValues, KeyWrites, Query, Reader, Write, describe_missing,
};
use crate::run::workload::{DataModel, as_integer};

pub(super) struct AgreementQuery {
    reader: Reader,
    /// The keys to read, each with all of its attempted writes. Every key has at least one acknowledged write.
    keys: Vec<KeyWrites>,
    /// Maps a node's index to the values in its last reply. The values are in the same order as `keys`.
    values: BTreeMap<usize, Vec<Json>>,
}

impl AgreementQuery {
    pub(super) fn new(reader: Reader, keys: &[&KeyWrites]) -> AgreementQuery {
        AgreementQuery {
            reader,
            keys: keys.iter().copied().cloned().collect(),
            values: BTreeMap::new(),
        }
    }

    /// Returns the value of `key` in a completed read, or `None` if the read omits the key.
    fn value_in(&self, read: &Operation, key: i64) -> Option<Json> {
        let result = self
            .reader
            .results(read)
            .find(|result| result.key_number() == Some(key))?;
        Some(match as_integer(result.value) {
            Some(integer) => Json::from(integer),
            None => result.value.to_plain_json(),
        })
    }

    /// Returns each node's value for the key `keys[position]`, as `(node index, value)` pairs. Omits the nodes that
    /// have not replied.
    fn values_at(&self, position: usize) -> impl Iterator<Item = (usize, &Json)> {
        self.values
            .iter()
            .map(move |(node, values)| (*node, &values[position]))
    }

    /// Returns the positions of the *disputed* keys. A key is disputed if some node lacks it, or if two nodes have
    /// different values for it.
    fn disputed_positions(&self) -> impl Iterator<Item = usize> {
        (0..self.keys.len()).filter(|position| {
            let first = self.values_at(*position).next().map(|(_, value)| value);
            self.values_at(*position)
                .any(|(_, value)| value.is_null() || Some(value) != first)
        })
    }
}

impl Query for AgreementQuery {
    fn request(&self, node: usize) -> Json {
        self.reader.request(node)
    }

    /// Records a node's reply. Returns `false` if the reply is malformed or is an error.
    fn observe(&mut self, node: usize, reply: &Json) -> bool {
        let Some(read) = self.reader.complete(node, reply) else {
            return false;
        };
        let values = self.keys.iter().map(|key| self.value_in(&read, key.key));
        let Some(values) = values.collect() else {
            return false;
        };
        self.values.insert(node, values);
        true
    }

    /// Measures how far the nodes are from agreeing. Returns the number of disputed keys, or `None` if `node` has not
    /// replied yet.
    fn deficit(&self, node: usize) -> Option<u64> {
        let has_replied = self.values.contains_key(&node);
        has_replied.then(|| self.disputed_positions().count() as u64)
    }

    fn final_values(&self) -> FinalValues {
        let values = self.values.values().next().into_iter().flatten();
        self.keys
            .iter()
            .zip(values)
            .filter_map(|(key, value)| Some((key.key, value.as_i64()?)))
            .collect()
    }

    fn discrepancy(&self, _: usize, names: &[String]) -> Option<Discrepancy> {
        let position = self.disputed_positions().next()?;
        let KeyWrites { key, writes } = &self.keys[position];
        let write_of = |value: &Json| writes.iter().find(|write| *value == write.value);
        let as_missing = |write: &Write| MissingWrite {
            key: *key,
            value: write.value,
            writer: names[write.node].clone(),
        };
        let describe = |(node, value): (usize, &Json)| {
            let written_on =
                write_of(value).map(|write| format!(" (written on {})", names[write.node]));
            let value = short_excerpt(&value.to_string());
            format!(
                "{} had value {value}{}",
                names[node],
                written_on.unwrap_or_default()
            )
        };
        let is_lost = |position| self.values_at(position).all(|(_, value)| value.is_null());
        let kind = if is_lost(position) {
            WarningKind::LostValues
        } else {
            WarningKind::DivergedReplicas
        };
        let is_alike = |other: &usize| is_lost(*other) == is_lost(position);
        let count = self.disputed_positions().filter(is_alike).count() as u64;

        if let Some((node, _)) = self.values_at(position).find(|(_, value)| value.is_null()) {
            let write = as_missing(writes.iter().rfind(|write| write.is_acknowledged())?);
            let text = describe_missing(DataModel::TxnRegisters, &names[node], &write);
            let subject = Subject::of_nodes([&names[node], &write.writer]).with_key(&(*key).into());
            return Some(Discrepancy {
                node,
                warning: Warning::of_cluster(kind, count, text).about(subject),
                write: Some(write),
            });
        }
        let first @ (node, first_value) = self.values_at(position).next()?;
        let other @ (other_node, other_value) = self
            .values_at(position)
            .find(|(_, value)| *value != first_value)?;
        let text = format!("{} and {} for key {key}", describe(first), describe(other));
        let subject =
            Subject::of_nodes([&names[node], &names[other_node]]).with_key(&(*key).into());
        Some(Discrepancy {
            node,
            warning: Warning::of_cluster(kind, count, text).about(subject),
            write: write_of(other_value).map(as_missing),
        })
    }
}

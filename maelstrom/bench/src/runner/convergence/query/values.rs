//! The convergence check tests whether every node has caught up after a run. This module implements one of the check's
//! queries, `ValuesQuery`. The query sends a read to each node, and expects every reply to contain a given list of
//! acknowledged writes.

use std::collections::{BTreeMap, BTreeSet};

use glomers::ErrorCode;
use serde_json::{Value as Json, json};

use super::{
    Discrepancy, Query, describe_holder, parse_array, parse_integer, request_to_read_keys,
    value_read_by_txn,
};
use crate::history::Operation;
use crate::runner::WarningKind;

/// An acknowledged write.
#[derive(Clone, Copy)]
pub(in super::super) struct AckedWrite {
    pub key: i64,
    pub value: i64,
    /// The index of the node that acknowledged the write.
    pub writer: usize,
}

/// The kind of data that a query reads. Each kind has its own rule for when a write counts as visible.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum ReadKind {
    /// A set. The string is the name of the reply field that contains the set. A write is visible if the set contains
    /// the written value.
    Set(&'static str),
    /// One key of the `lin-kv` workload. A write is visible if the key exists. The value is not compared, because a
    /// later operation may have replaced it.
    Key,
    /// The lists of `txn-list-append`, one per key. A write is visible if the key's list contains the written value.
    Lists,
    /// Committed Kafka offsets. A write is an offset commit. It is visible if the node returns that offset or a higher
    /// one for the key.
    Offsets,
}

pub(in super::super) struct ValuesQuery {
    read_kind: ReadKind,
    acked_writes: Vec<AckedWrite>,
    /// Maps each node to the writes that were missing from its last reply. Each list holds positions in `acked_writes`,
    /// in ascending order.
    missing: BTreeMap<usize, Vec<usize>>,
}

impl ValuesQuery {
    pub fn new(read_kind: ReadKind, acked_writes: Vec<AckedWrite>) -> ValuesQuery {
        ValuesQuery {
            read_kind,
            acked_writes,
            missing: BTreeMap::new(),
        }
    }

    fn keys(&self) -> BTreeSet<i64> {
        self.acked_writes.iter().map(|write| write.key).collect()
    }

    fn missing_positions(&self, is_missing: impl Fn(&AckedWrite) -> bool) -> Vec<usize> {
        let positions = 0..self.acked_writes.len();
        positions
            .filter(|position| is_missing(&self.acked_writes[*position]))
            .collect()
    }

    fn missing_from_set(&self, returned_values: &BTreeSet<i64>) -> Vec<usize> {
        self.missing_positions(|write| !returned_values.contains(&write.value))
    }

    /// Returns the positions of the writes that are missing from `reply`. Returns `None` if the reply is malformed or
    /// is an unexpected error.
    fn missing_from(&self, reply: &Json) -> Option<Vec<usize>> {
        if reply["type"] == "error" {
            let code = ErrorCode::from(reply["code"].as_i64()?);
            let is_absent = self.read_kind == ReadKind::Key && code == ErrorCode::KeyDoesNotExist;
            return is_absent.then(|| self.missing_positions(|_| true));
        }
        match self.read_kind {
            ReadKind::Set(field) => {
                let returned_values = parse_array(reply.get(field)?)?
                    .iter()
                    .filter_map(parse_integer);
                Some(self.missing_from_set(&returned_values.collect()))
            }
            ReadKind::Key => Some(Vec::new()),
            ReadKind::Lists => {
                let mut returned_values = BTreeSet::new();
                for key in self.keys() {
                    let values = parse_array(value_read_by_txn(reply, key)?)?
                        .iter()
                        .filter_map(parse_integer);
                    returned_values.extend(values.map(|value| (key, value)));
                }
                Some(self.missing_positions(|write| {
                    !returned_values.contains(&(write.key, write.value))
                }))
            }
            ReadKind::Offsets => {
                let offsets = reply.get("offsets")?;
                Some(self.missing_positions(|write| {
                    parse_integer(&offsets[write.key.to_string()]) < Some(write.value)
                }))
            }
        }
    }
}

impl Query for ValuesQuery {
    fn request(&self, _: usize) -> Json {
        match self.read_kind {
            ReadKind::Set(_) => json!({ "type": "read" }),
            ReadKind::Key => json!({ "type": "read", "key": self.keys().first() }),
            ReadKind::Lists => request_to_read_keys(self.keys().into_iter()),
            ReadKind::Offsets => {
                let keys: Vec<String> = self.keys().iter().map(i64::to_string).collect();
                json!({ "type": "list_committed_offsets", "keys": keys })
            }
        }
    }

    fn observe(&mut self, node: usize, reply: &Json) -> bool {
        let Some(missing) = self.missing_from(reply) else {
            return false;
        };
        self.missing.insert(node, missing);
        true
    }

    fn observe_history(&mut self, node: usize, read: &Operation) {
        // Use only the workload's *final reads*, which happen at the end of the run. Once one of a node's final reads
        // has missed a write, ignore the node's later reads. The checker requires every final read to contain all
        // writes, so a later read cannot undo the failure.
        if read.is_final() && self.deficit(node).is_none_or(|deficit| deficit == 0) {
            let values = read.value.as_seq().unwrap_or_default().iter();
            let returned_values = values.filter_map(|value| Some(value.as_number()? as i64));
            self.missing
                .insert(node, self.missing_from_set(&returned_values.collect()));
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
            let mut missing_by_node = self.missing.iter();
            let entry =
                missing_by_node.find(|(_, missing)| missing.binary_search(position).is_err());
            entry.map(|(holder, _)| &names[*holder])
        };
        let lost_position = missing.iter().find(|position| holder(position).is_none());
        let position = lost_position.or(missing.first())?;
        let (mut kind, holder_clause) = describe_holder(holder(position));
        let AckedWrite { key, value, writer } = self.acked_writes[*position];
        let (name, writer) = (&names[node], &names[writer]);
        let text = match self.read_kind {
            ReadKind::Set(_) => {
                format!(
                    "{name} lacked value {value}, which {writer} had acknowledged, and {holder_clause}"
                )
            }
            ReadKind::Key => format!(
                "{name} did not know key {key}, although {writer} had acknowledged a write of it, and {holder_clause}"
            ),
            ReadKind::Lists => format!(
                "{name} lacked value {value} in list {key}, which {writer} had acknowledged, and {holder_clause}"
            ),
            ReadKind::Offsets => {
                kind = WarningKind::UnreplicatedOffset;
                format!(
                    "{name} did not list offset {value} for key {key}, although {writer} had acknowledged its commit"
                )
            }
        };
        let count = missing.len() as u64;
        Some(Discrepancy { kind, count, text })
    }
}

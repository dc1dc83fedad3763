//! Finds a register on which two nodes never agreed, and traces how each of its two values reached each node.

use std::collections::{BTreeMap, BTreeSet};

use super::Wait;
use crate::edn::Value;
use crate::explanation::draft::Draft;
use crate::explanation::records::to_history_time;
use crate::explanation::{Receipt, Record, Shape, Spread, Tone};
use crate::trace::{EndpointRole, Symptom};
use crate::values::{ValueFields, ValueKind, entry};
use crate::workload::{DataModel, normalize};

/// Two nodes that hold different values for one key.
pub(super) struct Divergence<'a> {
    key: Value,
    replicas: [Replica<'a>; 2],
}

struct Replica<'a> {
    /// The index of the node's endpoint.
    node: usize,
    /// The value that the node returned last.
    value: Value,
    /// How that value spread, or `None` if the node returned no value that a client had written.
    spread: Option<Spread<'a>>,
}

impl<'a> Divergence<'a> {
    /// Finds the lowest such key in the last reads of a stall. That is the key which the stall's warning names.
    pub fn find(wait: &Wait<'a>) -> Option<Divergence<'a>> {
        let records = wait.records;
        let has_registers = matches!(
            records.workload.data_model(),
            Some(DataModel::Registers | DataModel::TxnRegisters)
        );
        if !has_registers || !wait.is_stall || wait.symptom != Symptom::MissingValues {
            return None;
        }
        let (key, held) = last_reads(wait).into_iter().find_map(|(key, values)| {
            let first = values.first_key_value()?;
            let other = values.iter().find(|(_, value)| *value != first.1)?;
            Some((
                Value::from(key),
                [first, other].map(|(node, value)| (*node, value.clone())),
            ))
        })?;
        let entries = Vec::from_iter(held.iter().filter_map(|(_, value)| entry(&key, value)));
        let fields = ValueFields::learn(
            records.workload,
            records.history,
            wait.table,
            ValueKind::Entries,
            &entries,
        )?;
        let replicas = held.map(|(node, value)| Replica {
            node,
            spread: entry(&key, &value).and_then(|entry| fields.spread(&entry)),
            value,
        });
        let is_traced = replicas.iter().any(|replica| replica.spread.is_some());
        is_traced.then_some(Divergence { key, replicas })
    }

    /// Returns each replica together with the other one.
    fn pairs(&self) -> [[&Replica<'a>; 2]; 2] {
        let [a, b] = &self.replicas;
        [[a, b], [b, a]]
    }

    /// Returns the cause if the nodes received the two values in opposite orders.
    pub fn crossing(&self, wait: &Wait<'_>) -> Option<String> {
        let kept_last = self.pairs().map(|[own, other]| {
            let rejected = other.receipt_at(own.node)?;
            match own.receipt_at(own.node) {
                Some(kept) => Some(kept > rejected),
                // The messages do not show the value, but the node replaced its own client's write with it.
                None => (own.spread.is_some() && rejected.row.is_none()).then_some(true),
            }
        });
        let which = match kept_last {
            [Some(true), Some(true)] => "last",
            [Some(false), Some(false)] => "first",
            _ => return None,
        };
        let [a, b] = self
            .replicas
            .each_ref()
            .map(|replica| &wait.table.endpoints[replica.node]);
        Some(format!(
            "{a} and {b} received the two writes to key {} in opposite orders, and each kept the one that arrived {which}",
            self.key
        ))
    }

    /// Returns the cause if every message that would have brought one node's value to the other node was dropped.
    pub fn dropped_update(&self, wait: &Wait<'_>) -> Option<String> {
        self.pairs().into_iter().find_map(|[own, other]| {
            own.last_drop_to(other.node)?;
            Some(format!(
                "{} never got value {} for key {}, because {}",
                wait.table.endpoints[other.node],
                own.value,
                self.key,
                own.spread.as_ref()?.describe_failed_attempts(other.node)
            ))
        })
    }

    /// Adds the first arrival of each value at each node, or else the last attempt to bring it there.
    pub fn add_events(&self, wait: &Wait<'_>, draft: &mut Draft<'_>) {
        let table = wait.table;
        for [own, other] in self.pairs() {
            let label = own.value.to_prose();
            let content = format!("value {label} for key {}", self.key);
            for (node, tone) in [(own.node, Tone::Wrong), (other.node, Tone::Past)] {
                let name = &table.endpoints[node];
                match own.receipt_at(node) {
                    Some(Receipt { row: Some(row), .. }) => {
                        let message = &table.rows[row];
                        let text = format!(
                            "{name} received {content} from {}: {}.",
                            table.ends(message)[0],
                            wait.quote(message)
                        );
                        draft.add_message(message, tone, &label, text);
                    }
                    Some(Receipt { at_us, row: None }) => {
                        let request = wait.requests().find(|row| {
                            wait.roles[row.src] == EndpointRole::Client
                                && row.dest == node
                                && row.received_us == Some(at_us)
                        });
                        if let Some(request) = request {
                            let text = format!(
                                "a client wrote value {label} to key {} on {name}.",
                                self.key
                            );
                            let event = draft.add_event(
                                to_history_time(at_us),
                                name,
                                text,
                                Record::Message(request.id),
                            );
                            draft.add_mark_at_event(
                                event,
                                Shape::Operation,
                                tone,
                                &format!("write {label}"),
                                name,
                            );
                        }
                    }
                    None => {
                        if let Some(row) = own.last_drop_to(node) {
                            draft.add_message_with_default_text(
                                &table.rows[row],
                                Tone::Wrong,
                                &label,
                                &content,
                            );
                        }
                    }
                }
            }
        }
    }
}

impl Replica<'_> {
    /// Returns the first arrival of this replica's value at `node`.
    fn receipt_at(&self, node: usize) -> Option<Receipt> {
        self.spread.as_ref()?.received.get(&node).copied()
    }

    /// Returns the row of the last attempt to bring this replica's value to `node`, if no attempt succeeded.
    fn last_drop_to(&self, node: usize) -> Option<usize> {
        let attempts = self.spread.as_ref()?.undelivered_to(node);
        attempts
            .last()
            .copied()
            .filter(|_| self.receipt_at(node).is_none())
    }
}

/// Returns the value that each node returned last for each key during the wait.
fn last_reads(wait: &Wait<'_>) -> BTreeMap<i64, BTreeMap<usize, Value>> {
    let (records, table) = (wait.records, wait.table);
    let mut values: BTreeMap<i64, BTreeMap<usize, Value>> = BTreeMap::new();
    // The check repeats the same requests, so only the last reply to each is decoded.
    let mut decoded = BTreeSet::new();
    for row in wait
        .requests()
        .rev()
        .take_while(|row| row.sent_us >= wait.since_us)
    {
        let Some(reply) = wait
            .answer(row)
            .filter(|_| wait.roles[row.src] == EndpointRole::Client)
        else {
            continue;
        };
        if !decoded.insert((
            row.dest,
            serde_json::Value::Object(table.data(row)).to_string(),
        )) {
            continue;
        }
        let bodies = [row, reply].map(|row| table.body(row));
        let completion =
            records
                .workload
                .completion(records.results.settings(), table.ends(row)[1], bodies);
        for read in completion
            .iter()
            .flat_map(|completion| records.workload.reads(completion))
        {
            if let Some(key) = read.key_number() {
                let value = normalize(read.value).into_owned();
                values
                    .entry(key)
                    .or_default()
                    .entry(row.dest)
                    .or_insert(value);
            }
        }
    }
    values
}

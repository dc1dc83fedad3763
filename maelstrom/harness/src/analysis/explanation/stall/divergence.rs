//! Explains the write that a node still lacked at the end of a stall.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::{Attribution, Cause, Draft, Wait};
use crate::analysis::explanation::access::KEY_DOES_NOT_EXIST;
use crate::analysis::explanation::loss::{Loss, Lost};
use crate::analysis::explanation::records::Row;
use crate::analysis::explanation::{Tone, crash};
use crate::analysis::values::{ValueKind, entry};
use crate::edn::Value;
use crate::history::{Kind, Process};
use crate::run::workload::read_back::describe_missing;
use crate::run::workload::{DataModel, Effect, normalize};

/// The clients' requests that concern one key.
#[derive(Default)]
struct Key {
    /// The requests that wrote each value, in order.
    writes: Vec<(Value, Row)>,
    /// Each node's last read in the recovery check, with its result.
    reads: BTreeMap<usize, (Value, Row)>,
}

impl Key {
    fn write_of(&self, value: &Value) -> Option<Row> {
        let (_, write) = self.writes.iter().rfind(|(written, _)| written == value)?;
        Some(*write)
    }
}

/// Shows the write and the read that `claim` is about, and follows the write of a transaction.
pub(super) fn detect<'a>(
    wait: &Wait<'_>,
    draft: &Draft<'a>,
    claim: &str,
) -> Option<Attribution<'a>> {
    let records = wait.records;
    let rows = &wait.table.rows;
    let model = records.workload.data_model()?;
    let keys = keys(wait);
    let Gap {
        name,
        value,
        write,
        read,
    } = claimed_gap(wait, model, &keys, claim).or_else(|| match model {
        DataModel::TxnRegisters => disagreement(&keys),
        _ => None,
    })?;
    let key = &keys[name];
    let node = rows[read].dest;
    let mut draft = draft.clone();
    draft.subject.key = (name != Effect::NO_KEY).then(|| name.clone());
    draft.subject.member = Some(value.clone());
    if let Some(attribution) = crash::detect_between(&draft, [write, read]) {
        return Some(attribution);
    }
    let follow = || {
        let holder = key.reads.iter().find(|(_, (held, _))| held == value);
        holder
            .and_then(|(&holder, _)| compare_arrivals(&draft, name, key, [node, holder]))
            .or_else(|| {
                Loss::new(records, [write, read], Some(name), Lost::Element(value))?.follow(&draft)
            })
    };
    let followed = if model.is_transactional() {
        follow()
    } else {
        None
    };
    let attribution = followed.unwrap_or_else(|| {
        draft.add_client_request(&rows[write], Tone::Established);
        draft.add_client_request(&rows[read], Tone::Wrong);
        draft.without_cause()
    });
    let is_remote = rows[write].dest != node;
    if is_remote && let Some(silence) = attribution.draft.blame_absent_messages() {
        return Some(silence);
    }
    Some(attribution)
}

/// A value of the key `name`, with the request that wrote it and one that missed it.
struct Gap<'a> {
    name: &'a Value,
    value: &'a Value,
    write: Row,
    read: Row,
}

/// Finds the gap that `claim` describes, by wording each candidate as the recovery check does.
fn claimed_gap<'a>(
    wait: &Wait<'_>,
    model: DataModel,
    keys: &'a BTreeMap<Value, Key>,
    claim: &str,
) -> Option<Gap<'a>> {
    let rows = &wait.table.rows;
    for (name, key) in keys {
        for &(_, read) in key.reads.values() {
            for (value, write) in key.writes.iter().rev() {
                let nodes = [read, *write].map(|row| wait.table.ends(&rows[row])[1]);
                let sentence = describe_missing(model, nodes, name.to_prose(), value.as_int()?);
                if claim
                    .strip_prefix(&sentence)
                    .is_some_and(|rest| rest.starts_with([',', ' ']))
                {
                    return Some(Gap {
                        name,
                        value,
                        write: *write,
                        read,
                    });
                }
            }
        }
    }
    None
}

/// Finds the lowest key on which the first node differs from another node, and the first such node.
/// The recovery check makes the same choice.
fn disagreement(keys: &BTreeMap<Value, Key>) -> Option<Gap<'_>> {
    for (name, key) in keys {
        let Some((first_value, read)) = key.reads.values().next() else {
            continue;
        };
        if let Some((value, _)) = key.reads.values().find(|(held, _)| held != first_value) {
            return Some(Gap {
                name,
                value,
                write: key.write_of(value)?,
                read: *read,
            });
        }
    }
    None
}

/// Detects that one of two nodes never got the other's value, or that they got the two values in opposite orders.
fn compare_arrivals<'a>(
    draft: &Draft<'a>,
    name: &Value,
    key: &Key,
    nodes: [usize; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let table = records.table;
    let mut draft = draft.clone();
    let values = nodes.map(|node| &key.reads[&node].0);
    let entries = Vec::from_iter(values.iter().filter_map(|value| entry(name, value)));
    let fields = records.trace(ValueKind::Entries, &entries)?;
    let spreads = values.map(|value| fields.spread(&entry(name, value)?));
    let mut dropped = None;
    for (value, spread) in values.iter().zip(&spreads) {
        let (Some(spread), Some(write)) = (spread, key.write_of(value)) else {
            continue;
        };
        draft.add_client_request(&table.rows[write], Tone::Plain);
        for node in nodes {
            if let Some(receipt) = spread.received.get(&node) {
                if let Some(row) = receipt.row {
                    draft.add_quoted_message(&table.rows[row], Tone::Wrong);
                }
            } else if let Some(last_attempt) = spread.undelivered_to(node).pop() {
                let receiver = &table.endpoints[node];
                let reason = spread.describe_failed_attempts(node);
                dropped = Some(format!(
                    "{receiver} never got value {value} for key {name}, because {reason}"
                ));
                draft.add_quoted_message(&table.rows[last_attempt], Tone::Wrong);
            }
        }
    }
    if let Some(clause) = dropped {
        return Some(draft.blame(Cause::NeverResent, clause));
    }
    // Two messages may arrive in one microsecond, so the order of the record decides.
    let arrival = |write: usize, node: usize| {
        let receipt = spreads[write].as_ref()?.received.get(&node)?;
        let row = receipt.row.or_else(|| key.write_of(values[write]))?;
        Some(table.rows[row].received_order)
    };
    // Each node holds `values[own]`. Did that value arrive after the other one?
    let kept_last = |own: usize| Some(arrival(own, nodes[own])? > arrival(1 - own, nodes[own])?);
    let which = match [kept_last(0)?, kept_last(1)?] {
        [true, true] => "last",
        [false, false] => "first",
        _ => return None,
    };
    let [a, b] = nodes.map(|node| &table.endpoints[node]);
    let clause = format!(
        "{a} and {b} received two writes to key {name} in opposite orders, and each kept the one that arrived {which}"
    );
    Some(draft.blame(Cause::CrossedUpdates, clause))
}

/// Decodes the clients' requests from the messages, because the history lacks the *probes*, which
/// are the requests of the recovery check.
fn keys(wait: &Wait<'_>) -> BTreeMap<Value, Key> {
    let records = wait.records;
    let table = wait.table;
    let mut keys: BTreeMap<Value, Key> = BTreeMap::new();
    for (index, row) in table.rows.iter().enumerate() {
        let Some(reply) = records
            .answer(row)
            .filter(|reply| records.is_from_client(row) && reply.received_us.is_some())
        else {
            continue;
        };
        let bodies = [row, reply].map(|row| table.body(row));
        let [request, result] = bodies.map(|body| body.parse::<Json>().unwrap_or_default());
        let is_refused = records.is_refused(row);
        if is_refused && result["code"] != KEY_DOES_NOT_EXIST {
            continue;
        }
        let is_probe = row.operation.is_none();
        // A poll depends on its client's state, so it is not an operation by itself.
        if is_probe
            && request["type"] == "poll"
            && let Some(offsets) = request["offsets"].as_object()
        {
            for name in offsets.keys() {
                let key = keys.entry(name.as_str().into()).or_default();
                key.reads.insert(row.dest, (Value::Nil, index));
            }
        }
        let [_, node] = table.ends(row);
        let invocation = || {
            let operation = records.workload.operation(node, &request)?;
            Some(operation.to_entry(Process::Nemesis, Kind::Invoke))
        };
        let completion = records
            .workload
            .completion(records.results.settings(), node, bodies);
        let Some(operation) = completion.or_else(invocation) else {
            continue;
        };
        for effect in records.workload.effects(&operation) {
            let [name, value] = [effect.key, effect.value].map(|part| normalize(part).into_owned());
            let key = keys.entry(name).or_default();
            if effect.is_write() && !is_refused {
                key.writes.push((value, index));
            } else if effect.is_read() && is_probe {
                key.reads.insert(row.dest, (value, index));
            }
        }
    }
    keys
}

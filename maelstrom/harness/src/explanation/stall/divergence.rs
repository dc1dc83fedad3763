//! Explains transactions whose writes some node never returned, from the last reads of a stall.

use std::collections::BTreeMap;

use super::{Cause, Draft, Finding, Wait};
use crate::edn::Value;
use crate::explanation::loss::{Loss, Lost};
use crate::explanation::records::Row;
use crate::explanation::{Spread, Tone};
use crate::values::{ValueKind, entry};
use crate::workload::{DataModel, normalize};

/// The clients' successful requests that concern one key.
#[derive(Default)]
struct Key {
    /// The request that wrote each value.
    writes: BTreeMap<Value, Row>,
    /// Each node's last read in the recovery check, with its result.
    reads: BTreeMap<usize, (Value, Row)>,
}

/// Explains the lowest key whose last read on some node lacks a write. Like the recovery check, prefers an element that
/// no node has.
pub(super) fn detect<'a>(wait: &Wait<'_>, draft: &Draft<'a>) -> Option<Finding<'a>> {
    let model = wait
        .records
        .workload
        .data_model()
        .filter(|it| it.is_transactional())?;
    let (stalled, keys) = (*wait.stalled.first()?, keys(wait));
    let gaps = keys
        .iter()
        .flat_map(|(&name, key)| key.writes.keys().map(move |value| (name, key, value)))
        .filter_map(|(name, key, value)| {
            let has_value = |node: &usize| model.values_in(&key.reads[node].0).contains(value);
            let nodes = || key.reads.keys().copied();
            let holder = nodes().find(has_value);
            let node = nodes()
                .filter(|node| !has_value(node))
                .min_by_key(|node| (!key.reads[node].0.is_nil(), *node != stalled))?;
            let is_list = model == DataModel::Lists;
            // A register's value may have been overwritten.
            let is_gap =
                is_list || holder.is_some() || key.reads.values().all(|(held, _)| held.is_nil());
            is_gap.then_some(Gap {
                name,
                value,
                node,
                holder,
            })
        });
    let Gap {
        name,
        value,
        node,
        holder,
    } = gaps.min_by_key(|gap| {
        (
            model == DataModel::Lists && gap.holder.is_some(),
            gap.name,
            gap.node != stalled,
        )
    })?;
    let (key, name) = (&keys[&name], Value::from(name));
    holder
        .and_then(|holder| compare_arrivals(draft, &name, key, [node, holder]))
        .or_else(|| {
            let requests = [key.writes[value], key.reads[&node].1];
            Loss::new(wait.records, requests, Some(&name), Lost::Element(value))?.follow(draft)
        })
}

/// A value of the key `name` that `node` lacks.
struct Gap<'a> {
    name: i64,
    value: &'a Value,
    node: usize,
    holder: Option<usize>,
}

/// Detects that one of two nodes never got the other's value, or that they got the two values in opposite orders.
fn compare_arrivals<'a>(
    draft: &Draft<'a>,
    name: &Value,
    key: &Key,
    nodes: [usize; 2],
) -> Option<Finding<'a>> {
    let (mut draft, records, table) = (draft.clone(), draft.records, draft.records.table);
    draft.subject.key = Some(name.clone());
    let values = nodes.map(|node| &key.reads[&node].0);
    let entries = Vec::from_iter(values.iter().filter_map(|value| entry(name, value)));
    let fields = records.trace(ValueKind::Entries, &entries)?;
    let spreads = values.map(|value| fields.spread(&entry(name, value)?));
    let mut dropped = None;
    for (value, spread) in values.iter().zip(&spreads) {
        let (Some(spread), Some(&write)) = (spread, key.writes.get(value)) else {
            continue;
        };
        draft.add_client_request(&table.rows[write], Tone::Plain);
        for node in nodes {
            let row = match spread.received.get(&node) {
                Some(receipt) => receipt.row,
                None => spread.undelivered_to(node).pop().inspect(|_| {
                    let (receiver, reason) = (
                        &table.endpoints[node],
                        spread.describe_failed_attempts(node),
                    );
                    dropped = Some(format!(
                        "{receiver} never got value {value} for key {name}, because {reason}"
                    ));
                }),
            };
            if let Some(row) = row {
                draft.add_quoted_message(&table.rows[row], Tone::Wrong);
            }
        }
    }
    if let Some(clause) = dropped {
        return Some(draft.blame(Cause::NeverResent, clause));
    }
    let arrival = |spread: &Option<Spread<'_>>, node| spread.as_ref()?.received.get(&node).copied();
    let kept_last = |own: usize| {
        Some(arrival(&spreads[own], nodes[own])? > arrival(&spreads[1 - own], nodes[own])?)
    };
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

/// Decodes the clients' requests. The history lacks those of the recovery check.
fn keys(wait: &Wait<'_>) -> BTreeMap<i64, Key> {
    let (records, table) = (wait.records, wait.table);
    let mut keys: BTreeMap<i64, Key> = BTreeMap::new();
    for (index, row) in table.rows.iter().enumerate() {
        let Some(reply) = records.answer(row).filter(|_| wait.is_from_client(row)) else {
            continue;
        };
        let bodies = [row, reply].map(|row| table.body(row));
        let completion =
            records
                .workload
                .completion(records.results.settings(), table.ends(row)[1], bodies);
        for effect in completion
            .iter()
            .flat_map(|it| records.workload.effects(it))
        {
            let Some(name) = effect.key_number() else {
                continue;
            };
            let (key, value) = (
                keys.entry(name).or_default(),
                normalize(effect.value).into_owned(),
            );
            if effect.is_write() {
                key.writes.insert(value, index);
            } else if row.operation.is_none() {
                key.reads.insert(row.dest, (value, index));
            }
        }
    }
    keys
}

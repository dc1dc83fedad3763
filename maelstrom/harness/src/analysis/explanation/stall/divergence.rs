//! Explains the write that a node still lacked at the end of a stall.

use std::cmp::Ordering;

use super::{Attribution, Cause, Draft, best};
use crate::analysis::explanation::key_requests::KeyRequests;
use crate::analysis::explanation::loss::{Loss, Lost};
use crate::analysis::explanation::{Tone, crash};
use crate::analysis::values::{ValueKind, entry};
use crate::cluster::trace::MissingWrite;
use crate::run::workload::Effect;

/// Shows the write `missing` and the last read of its key on the endpoint `node`, and follows the write of a transaction.
pub(super) fn detect<'a>(
    draft: &Draft<'a>,
    node: usize,
    missing: &MissingWrite,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let rows = &records.table.rows;
    let model = records.workload.data_model()?;
    let key = &KeyRequests::of_keys(records, &[missing.key]).pop()?;
    let name = &key.name;
    let writer = records.endpoint_index(&missing.writer);
    let &(ref value, write) = key.writes.iter().rfind(|(value, write)| {
        value.as_int() == Some(missing.value)
            && writer.is_none_or(|writer| rows[*write].dest == writer)
    })?;
    let &(_, read) = key.reads.get(&node)?;
    let mut draft = draft.clone();
    draft.subject.key = (name != Effect::NO_KEY).then(|| name.clone());
    draft.subject.member = Some(value.clone());
    if let Some(attribution) = crash::detect_between(&draft, [write, read], [name, value]) {
        return Some(attribution);
    }
    let follow = || {
        let holder = key.reads.iter().find(|(_, (held, _))| held == value);
        let loss = Loss::new(records, [write, read], Some(name), Lost::Element(value));
        best([
            holder.and_then(|(&holder, _)| compare_arrivals(&draft, key, [node, holder])),
            loss.and_then(|loss| loss.follow(&draft)),
        ])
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

/// Shows how the values of two nodes reached each of them. Detects that one node never got the other's value, or that they
/// got the two values in opposite orders.
fn compare_arrivals<'a>(
    draft: &Draft<'a>,
    key: &KeyRequests,
    nodes: [usize; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let table = records.table;
    let name = &key.name;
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
    // Two messages may arrive in one microsecond, so the order of the record decides. Within a client's transaction, the
    // order of its steps does.
    let arrival = |own: usize, node: usize| match spreads[own].as_ref()?.received.get(&node)?.row {
        Some(row) => Some((table.rows[row].received_order, 0)),
        None => {
            let step = key
                .writes
                .iter()
                .rposition(|(value, _)| value == values[own])?;
            Some((table.rows[key.writes[step].1].received_order, step))
        }
    };
    // Each node holds `values[own]`. Did that value arrive after the other one?
    let order = |own: usize| Some(arrival(own, nodes[own])?.cmp(&arrival(1 - own, nodes[own])?));
    let which = match [order(0), order(1)] {
        [Some(Ordering::Greater), Some(Ordering::Greater)] => "last",
        [Some(Ordering::Less), Some(Ordering::Less)] => "first",
        _ if spreads.iter().any(Option::is_none) => return None,
        _ => {
            for node in nodes {
                let (_, read) = key.reads[&node];
                draft.add_client_request(&table.rows[read], Tone::Wrong);
            }
            return Some(draft.without_cause());
        }
    };
    let [a, b] = nodes.map(|node| &table.endpoints[node]);
    let clause = format!(
        "{a} and {b} received two writes to key {name} in opposite orders, and each kept the one that arrived {which}"
    );
    Some(draft.blame(Cause::CrossedUpdates, clause))
}

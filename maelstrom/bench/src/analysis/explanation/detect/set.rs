//! Detects why an element of a set is missing from a node, by following the messages that carried the element.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value as Json;

use crate::edn::Value;
use crate::explanation::anomaly::Missing;
use crate::explanation::cause::{Cause, DeliveryPath, Row};
use crate::explanation::records::{Records, Sighting, time};
use crate::explanation::spread::Spread;
use crate::history::Kind;
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};
use crate::values::{ValueFields, element};

/// Returns whether `fields` accounts for every tracked element in each node's last read. If not, elements also travel
/// in a form that Eddy cannot parse, such as ranges, and the absence of a message proves nothing.
pub(super) fn explains_reads(records: &Records<'_>, fields: &ValueFields<'_>) -> bool {
    let mut nodes = BTreeSet::new();
    let reads = records
        .history
        .clients()
        .rev()
        .filter(|op| op.kind == Kind::Ok && op.f == "read");
    let last_reads = reads.filter_map(|read| Some((records.endpoint(&records.node(read))?, read)));
    let read_elements: Vec<(usize, BTreeSet<String>)> = last_reads
        .filter(|(node, _)| nodes.insert(*node))
        .map(|(node, read)| {
            (
                node,
                read.value
                    .as_seq()
                    .unwrap_or_default()
                    .iter()
                    .filter_map(element)
                    .collect(),
            )
        })
        .collect();
    fields.are_known()
        && fields.followed().all(|value| {
            fields.spread(value).is_none_or(|spread| {
                read_elements
                    .iter()
                    .all(|(node, set)| !set.contains(value) || spread.received.contains_key(node))
            })
        })
}

/// Follows the messages that carry the missing element, and returns why the node lacks it.
pub(super) fn fate(
    records: &Records<'_>,
    fields: &ValueFields<'_>,
    missing: Missing<'_>,
) -> Option<Cause> {
    let spread = fields.spread(&element(missing.element)?)?;
    let node = records.endpoint(&records.node(missing.read))?;
    let sightings = records.sightings(missing.element);
    if let Some(receipt) = spread.received.get(&node) {
        return Some(after_arrival(
            records,
            missing,
            &sightings,
            spread.way_to(node)?.into(),
            time(receipt.at_us),
        ));
    }
    let attempts = spread.missing_to(node);
    match attempts.last() {
        Some(&last) => {
            let path = spread
                .way_to(records.table.rows[last].src)
                .unwrap_or_default()
                .into();
            Some(Cause::NeverResent { path, attempts })
        }
        None => not_forwarded(records.table, &spread, &sightings, node).or(Some(Cause::NeverSent)),
    }
}

fn after_arrival(
    records: &Records<'_>,
    missing: Missing<'_>,
    sightings: &[Sighting<'_>],
    path: DeliveryPath,
    received: Duration,
) -> Cause {
    let (node, read_at) = (records.node(missing.read), missing.read.time);
    if received >= read_at {
        return Cause::ArrivedLate { path, received };
    }
    let own: Vec<&Sighting<'_>> = sightings
        .iter()
        .filter(|sighting| sighting.node == node)
        .collect();
    let last_seen_at = own
        .iter()
        .find(|own| own.has_element && own.read.time < read_at)
        .map(|own| own.read.time);
    // The element vanished between the last read that shows it and the next one, so only a kill between those reads can
    // be the cause.
    let held_at = last_seen_at.unwrap_or(received).max(received);
    let next_read = own
        .iter()
        .rfind(|own| records.pair(own.read).0.time > held_at);
    if let Some(kill) = records.last_kill(
        &node,
        held_at,
        next_read.map_or(read_at, |own| own.read.time),
    ) {
        return Cause::KilledWithElement {
            path,
            kill,
            received,
        };
    }
    match replacement(records, missing.element, &node, &own) {
        Some(message) => Cause::SetReplaced { path, message },
        None => Cause::Discarded {
            path,
            received,
            was_shown: last_seen_at.is_some(),
        },
    }
}

/// Finds a neighbor of `node` whose reads contain the element. Prefers a node that exchanged messages with `node`.
/// Adjacency in the topology is only a fallback, because nodes may ignore the topology.
fn not_forwarded(
    table: &MessageTable,
    spread: &Spread<'_>,
    sightings: &[Sighting<'_>],
    node: usize,
) -> Option<Cause> {
    let topology = table
        .rows
        .iter()
        .find(|row| table.kinds[row.kind] == "topology");
    let topology = topology
        .map(|row| Json::Object(table.data(row)))
        .unwrap_or_default();
    let adjacent = topology["topology"][&table.endpoints[node]].as_array();
    let mut nodes = BTreeSet::new();
    let holders = sightings
        .iter()
        .filter(|sighting| sighting.has_element && nodes.insert(&sighting.node));
    let causes = holders.filter_map(|holder| {
        let neighbor = table.endpoints.iter().position(|end| *end == holder.node)?;
        let mut links = table.rows.iter().map(|row| [row.src, row.dest]);
        let has_exchanged_messages =
            links.any(|link| link == [node, neighbor] || link == [neighbor, node]);
        let is_adjacent =
            adjacent.is_some_and(|adjacent| adjacent.contains(&(&*holder.node).into()));
        Some(Cause::NotForwarded {
            is_only_in_topology: !has_exchanged_messages,
            path: spread
                .way_to(neighbor)
                .filter(|_| has_exchanged_messages || is_adjacent)?
                .into(),
            neighbor: holder.node.clone(),
            shown_by: holder.read.index,
        })
    });
    causes.min()
}

/// Returns the message with which a node replaced its set. Before that message, the node had returned or sent the
/// element. Afterward, the node has only the message's elements and later client additions. If it had taken the union
/// instead, it would also have its older elements.
fn replacement(
    records: &Records<'_>,
    element: &Value,
    node: &str,
    reads: &[&Sighting<'_>],
) -> Option<Row> {
    let table = records.table;
    let text = |value: &Value| value.to_plain_json().to_string();
    let element = text(element);
    let last_sent = || {
        let mut sent = table
            .rows
            .iter()
            .rev()
            .filter(|row| table.ends(row)[0] == node);
        let last = sent.find(|row| sets(table, row).iter().any(|set| set.contains(&element)));
        last.map(|row| time(row.sent_us))
    };
    let held_at = reads
        .iter()
        .find(|sighting| sighting.has_element)
        .map(|seen| seen.read.time)
        .or_else(last_sent)?;
    let next_read = reads
        .iter()
        .rfind(|sighting| sighting.read.time > held_at)?
        .read;
    let read_elements: BTreeSet<String> = next_read
        .value
        .as_seq()
        .unwrap_or_default()
        .iter()
        .map(text)
        .collect();
    table.rows.iter().rposition(|row| {
        let [from, to] = table.ends(row);
        let is_from_peer = to == node && role(from) == EndpointRole::Node;
        let Some(since) = row
            .received_us
            .map(time)
            .filter(|at| is_from_peer && (held_at..=next_read.time).contains(at))
        else {
            return false;
        };
        let adds = records.history.pairs().filter(|(add, completion)| {
            add.f != "read"
                && completion.is_none_or(|completion| completion.time >= since)
                && records.node(add) == node
        });
        let added: BTreeSet<String> = adds.map(|(add, _)| text(&add.value)).collect();
        sets(table, row).iter().any(|set| {
            !set.is_empty()
                && set.is_subset(&read_elements)
                && read_elements
                    .difference(set)
                    .all(|value| added.contains(value))
        })
    })
}

/// Returns each array field of a message as a set.
fn sets(table: &MessageTable, row: &MessageRow) -> Vec<BTreeSet<String>> {
    let data = table.data(row);
    let arrays = data.values().filter_map(Json::as_array);
    arrays
        .map(|items| items.iter().map(Json::to_string).collect())
        .collect()
}

//! Finds out why a node lacks an element of a set. The analysis traces the messages that carried the element.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value as Json;

use crate::edn::Value;
use crate::explanation::anomaly::MissingElement;
use crate::explanation::cause::{Cause, DeliveryPath, Row};
use crate::explanation::records::{Records, SetRead, to_history_time};
use crate::explanation::spread::Spread;
use crate::history::Kind;
use crate::trace::{EndpointRole, MessageRow, MessageTable, role};
use crate::values::{ValueFields, element};

/// Returns whether the recorded messages explain each node's last read. A read is explained if, for each of its
/// elements, some message brought that element to the node. `fields` identifies the message fields that carry elements.
/// Only the elements in `fields.traced_values()` are checked.
///
/// A result of `false` suggests that the nodes send some elements in a form that Eddy cannot parse, such as ranges. An
/// element may then have reached a node even though no message appears to carry it.
pub(super) fn explains_reads(records: &Records<'_>, fields: &ValueFields<'_>) -> bool {
    let mut seen_nodes = BTreeSet::new();
    let reads = records
        .history
        .clients()
        .rev()
        .filter(|op| op.kind == Kind::Ok && op.f == "read");
    let last_reads =
        reads.filter_map(|read| Some((records.endpoint_index(&records.node(read))?, read)));
    let read_elements: Vec<(usize, BTreeSet<String>)> = last_reads
        .filter(|(node, _)| seen_nodes.insert(*node))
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
    fields.can_prove_absence()
        && fields.traced_values().all(|value| {
            fields.spread(value).is_none_or(|spread| {
                read_elements
                    .iter()
                    .all(|(node, set)| !set.contains(value) || spread.received.contains_key(node))
            })
        })
}

/// Traces the messages that carry the missing element, and returns the reason why the node lacks the element. Returns
/// `None` if the element cannot be traced.
pub(super) fn find_cause(
    records: &Records<'_>,
    fields: &ValueFields<'_>,
    missing: MissingElement<'_>,
) -> Option<Cause> {
    // `spread` records which nodes the element reached, and by which messages.
    let spread = fields.spread(&element(missing.element)?)?;
    let node = records.endpoint_index(&records.node(missing.read))?;
    let set_reads = records.recent_set_reads(missing.element);
    if let Some(receipt) = spread.received.get(&node) {
        return Some(find_cause_after_arrival(
            records,
            missing,
            &set_reads,
            spread.path_to(node)?.into(),
            to_history_time(receipt.at_us),
        ));
    }
    let attempts = spread.undelivered_to(node);
    match attempts.last() {
        Some(&last) => {
            let path = spread
                .path_to(records.table.rows[last].src)
                .unwrap_or_default()
                .into();
            Some(Cause::NeverResent { path, attempts })
        }
        None => find_non_forwarding_neighbor(records.table, &spread, &set_reads, node)
            .or(Some(Cause::NeverSent)),
    }
}

/// Handles the case in which the element did reach the node. Returns the reason why the read still lacks the element.
/// `set_reads` is ordered latest first.
fn find_cause_after_arrival(
    records: &Records<'_>,
    missing: MissingElement<'_>,
    set_reads: &[SetRead<'_>],
    path: DeliveryPath,
    received_at: Duration,
) -> Cause {
    let (node, read_at) = (records.node(missing.read), missing.read.time);
    if received_at >= read_at {
        return Cause::ArrivedLate { path, received_at };
    }
    let node_reads: Vec<&SetRead<'_>> = set_reads
        .iter()
        .filter(|set_read| set_read.node == node)
        .collect();
    let last_read_with_element_at = node_reads
        .iter()
        .find(|set_read| set_read.has_element && set_read.read.time < read_at)
        .map(|set_read| set_read.read.time);
    // `last_held_at` is the last time at which the node certainly had the element. If the node was killed between that
    // time and the next read, the kill explains the loss.
    let last_held_at = last_read_with_element_at
        .unwrap_or(received_at)
        .max(received_at);
    let next_read = node_reads
        .iter()
        .rfind(|set_read| records.invocation_and_completion(set_read.read).0.time > last_held_at);
    if let Some(kill) = records.last_kill(
        &node,
        last_held_at,
        next_read.map_or(read_at, |set_read| set_read.read.time),
    ) {
        return Cause::KilledWithElement {
            path,
            kill,
            received_at,
        };
    }
    match find_replacing_message(records, missing.element, &node, &node_reads) {
        Some(message) => Cause::SetReplaced { path, message },
        None => Cause::Discarded {
            path,
            received_at,
            was_read: last_read_with_element_at.is_some(),
        },
    }
}

/// Returns a `NotForwarded` cause if a read shows that a neighbor of `node` had the element. A node counts as a
/// neighbor if it exchanged messages with `node`, or if the two are adjacent in the topology. The first kind of
/// neighbor is preferred, because a program may ignore the topology.
fn find_non_forwarding_neighbor(
    table: &MessageTable,
    spread: &Spread<'_>,
    set_reads: &[SetRead<'_>],
    node: usize,
) -> Option<Cause> {
    let topology = table
        .rows
        .iter()
        .find(|row| table.kinds[row.kind] == "topology");
    let topology = topology
        .map(|row| Json::Object(table.data(row)))
        .unwrap_or_default();
    let topology_neighbors = topology["topology"][&table.endpoints[node]].as_array();
    let mut seen_nodes = BTreeSet::new();
    let holders = set_reads
        .iter()
        .filter(|set_read| set_read.has_element && seen_nodes.insert(&set_read.node));
    let causes = holders.filter_map(|holder| {
        let neighbor = table
            .endpoints
            .iter()
            .position(|endpoint| *endpoint == holder.node)?;
        let mut links = table.rows.iter().map(|row| [row.src, row.dest]);
        let has_exchanged_messages =
            links.any(|link| link == [node, neighbor] || link == [neighbor, node]);
        let is_adjacent = topology_neighbors
            .is_some_and(|topology_neighbors| topology_neighbors.contains(&(&*holder.node).into()));
        Some(Cause::NotForwarded {
            has_exchanged_no_messages: !has_exchanged_messages,
            path: spread
                .path_to(neighbor)
                .filter(|_| has_exchanged_messages || is_adjacent)?
                .into(),
            neighbor: holder.node.clone(),
            neighbor_read: holder.read.index,
        })
    });
    // The neighbors that exchanged messages with `node` sort first.
    causes.min()
}

/// Finds a message that made `node` overwrite its own set with the set in the message. A correct node would have
/// computed the union of the two sets. `reads` holds the node's reads, latest first.
///
/// Two observations identify such a message. First, the node had `element` before the message arrived: the node
/// returned the element in a read, or sent it in a message. Second, the node's next read contains only the elements
/// from the message, plus any that clients added later.
fn find_replacing_message(
    records: &Records<'_>,
    element: &Value,
    node: &str,
    reads: &[&SetRead<'_>],
) -> Option<Row> {
    let table = records.table;
    let to_text = |value: &Value| value.to_plain_json().to_string();
    let element = to_text(element);
    let last_sent_at = || {
        let mut sent_rows = table
            .rows
            .iter()
            .rev()
            .filter(|row| table.ends(row)[0] == node);
        let last_row = sent_rows.find(|row| {
            array_fields_as_sets(table, row)
                .iter()
                .any(|set| set.contains(&element))
        });
        last_row.map(|row| to_history_time(row.sent_us))
    };
    let last_held_at = reads
        .iter()
        .find(|set_read| set_read.has_element)
        .map(|set_read| set_read.read.time)
        .or_else(last_sent_at)?;
    let next_read = reads
        .iter()
        .rfind(|set_read| set_read.read.time > last_held_at)?
        .read;
    let read_elements: BTreeSet<String> = next_read
        .value
        .as_seq()
        .unwrap_or_default()
        .iter()
        .map(to_text)
        .collect();
    table.rows.iter().rposition(|row| {
        let [from, to] = table.ends(row);
        let is_from_peer = to == node && role(from) == EndpointRole::Node;
        let Some(received_at) = row
            .received_us
            .map(to_history_time)
            .filter(|at| is_from_peer && (last_held_at..=next_read.time).contains(at))
        else {
            return false;
        };
        let adds = records.history.pairs().filter(|(add, completion)| {
            add.f != "read"
                && completion.is_none_or(|completion| completion.time >= received_at)
                && records.node(add) == node
        });
        let added_elements: BTreeSet<String> = adds.map(|(add, _)| to_text(&add.value)).collect();
        array_fields_as_sets(table, row).iter().any(|set| {
            !set.is_empty()
                && set.is_subset(&read_elements)
                && read_elements
                    .difference(set)
                    .all(|value| added_elements.contains(value))
        })
    })
}

/// Returns one set for each array field of a message.
fn array_fields_as_sets(table: &MessageTable, row: &MessageRow) -> Vec<BTreeSet<String>> {
    let data = table.data(row);
    let arrays = data.values().filter_map(Json::as_array);
    arrays
        .map(|items| items.iter().map(Json::to_string).collect())
        .collect()
}

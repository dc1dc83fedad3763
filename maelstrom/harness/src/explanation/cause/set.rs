//! Finds out why a node lacks an element of a set. The analysis traces the messages that carried the element.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value as Json;

use super::faults::{deliver_message, suspend_fault};
use super::{AnyCause, Cause, Row};
use crate::edn::Value;
use crate::explanation::anomaly::{Anomaly, MissingElement, Symptom};
use crate::explanation::draft::Draft;
use crate::explanation::records::{Records, SetRead, format_duration, to_history_time};
use crate::explanation::spread::{Spread, describe_undelivered};
use crate::explanation::{Record, Shape, Tone};
use crate::history::{Kind, Operation};
use crate::net::Intervention;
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
) -> Option<AnyCause> {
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
            Some(NeverResent { path, attempts }.into())
        }
        None => find_non_forwarding_neighbor(records.table, &spread, &set_reads, node)
            .or(Some(NeverSent.into())),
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
) -> AnyCause {
    let (node, read_at) = (records.node(missing.read), missing.read.time);
    if received_at >= read_at {
        return ArrivedLate { path, received_at }.into();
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
        return KilledWithElement {
            path,
            kill,
            received_at,
        }
        .into();
    }
    match find_replacing_message(records, missing.element, &node, &node_reads) {
        Some(message) => SetReplaced { path, message }.into(),
        None => Discarded {
            path,
            received_at,
            was_read: last_read_with_element_at.is_some(),
        }
        .into(),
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
) -> Option<AnyCause> {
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
        Some(
            NotForwarded {
                has_exchanged_no_messages: !has_exchanged_messages,
                path: spread
                    .path_to(neighbor)
                    .filter(|_| has_exchanged_messages || is_adjacent)?
                    .into(),
                neighbor: holder.node.clone(),
                neighbor_read: holder.read.index,
            }
            .into(),
        )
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

/// A node was killed after it had received an element of a set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct KilledWithElement {
    path: DeliveryPath,
    kill: usize,
    received_at: Duration,
}

impl Cause for KilledWithElement {
    fn name(&self) -> &'static str {
        "killed"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let KilledWithElement {
            path,
            kill,
            received_at,
        } = self;
        let missing = Absence::of(anomaly);
        let Absence { node, .. } = &missing;
        anomaly.claim = missing.claim("lost");
        let draft = &mut anomaly.draft;
        missing.add_path(draft, &path.rows);
        let kill = &draft.records.faults[*kill];
        let killed_at = kill.from;
        // `add_fault` expects a sender and a receiver. A kill involves only one node, so pass that node twice.
        draft.add_fault(kill, Some([node, node]));
        draft.close_spans(node, killed_at);
        format!(
            "it was killed {} after it had received the value",
            format_duration(killed_at - *received_at)
        )
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        Some(suspend_fault(&records.faults[self.kill]))
    }
}

/// A node replaced its own set with a set that it received, instead of merging the two.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SetReplaced {
    path: DeliveryPath,
    message: Row,
}

impl Cause for SetReplaced {
    fn name(&self) -> &'static str {
        "set-replaced"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let SetReplaced { path, message } = self;
        let missing = Absence::of(anomaly);
        let Absence { value, node, .. } = &missing;
        anomaly.claim = missing.claim("lost");
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        missing.add_path(draft, &path.rows);
        let (message, payload) = (&table.rows[*message], format!("a set without {value}"));
        draft.close_spans(
            node,
            to_history_time(message.received_us.unwrap_or_default()),
        );
        draft.add_message_with_default_text(message, Tone::Wrong, &format!("no {value}"), &payload);
        let [sender, _] = table.ends(message);
        format!("it received {payload} from {sender}, and replaced its own set with it")
    }
}

/// A node lacks an element because the network dropped every message that would have delivered the element.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NeverResent {
    path: DeliveryPath,
    attempts: Vec<Row>,
}

impl Cause for NeverResent {
    fn name(&self) -> &'static str {
        "never-resent"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let NeverResent { path, attempts } = self;
        let missing = Absence::of(anomaly);
        let Absence { value, node, .. } = &missing;
        anomaly.claim = missing.claim("never got");
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        missing.add_path(draft, &path.rows);
        // Show only the first and the last attempt to send the element.
        add_messages(draft, &attempts[..1], value);
        add_messages(draft, &attempts[1.max(attempts.len() - 1)..], value);
        let last_attempt = &table.rows[attempts[attempts.len() - 1]];
        let [sender, _] = table.ends(last_attempt);
        if let Some(fault) = draft.add_fault_that_dropped(last_attempt)
            && let Some(repair_index) = fault.repair.filter(|_| fault.to < missing.read_at)
        {
            let text = format!("the fault ended, and no node sent {value} to {node} again.");
            let event = draft.add_event(fault.to, sender, text, Record::Fault(repair_index));
            draft.add_mark_at_event(
                event,
                Shape::Note,
                Tone::Wrong,
                &format!("does not send {value} again"),
                sender,
            );
        }
        describe_undelivered(table, attempts)
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        deliver_message(records, *self.attempts.last()?)
    }
}

/// A node received an element, but its reads do not return the element. `was_read` is true if an earlier read on
/// that node did return the element.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Discarded {
    path: DeliveryPath,
    received_at: Duration,
    was_read: bool,
}

impl Cause for Discarded {
    fn name(&self) -> &'static str {
        "discarded"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let Discarded {
            path,
            received_at,
            was_read,
        } = self;
        let missing = Absence::of(anomaly);
        let Absence { node, .. } = &missing;
        anomaly.claim = missing.claim(if *was_read { "lost" } else { "never returned" });
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        missing.add_path(draft, &path.rows);
        draft.close_spans(node, missing.read_at);
        match path.rows.last() {
            None => "it had acknowledged it to a client".to_owned(),
            Some(&row) => {
                let [sender, _] = table.ends(&table.rows[row]);
                format!(
                    "it had received the value from {sender} at {:.3} s",
                    received_at.as_secs_f64()
                )
            }
        }
    }
}

/// A node lacks an element because its neighbor had the element but never forwarded it. The operation
/// `neighbor_read` shows that the neighbor had the element.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NotForwarded {
    /// Whether the two nodes exchanged no messages at all, although the topology makes them neighbors.
    has_exchanged_no_messages: bool,
    path: DeliveryPath,
    neighbor: String,
    neighbor_read: usize,
}

impl Cause for NotForwarded {
    fn name(&self) -> &'static str {
        "not-forwarded"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let NotForwarded {
            path,
            neighbor,
            neighbor_read,
            ..
        } = self;
        let missing = Absence::of(anomaly);
        let Absence { value, node, .. } = &missing;
        anomaly.claim = missing.claim("never got");
        let draft = &mut anomaly.draft;
        let event = missing.add_path(draft, &path.rows);
        draft.append_to_event(event, &format!(", but {neighbor} never sent it to {node}"));
        draft.add_mark_at_event(
            event,
            Shape::Note,
            Tone::Wrong,
            &format!("does not send {value} to {node}"),
            neighbor,
        );
        mark_membership(draft, event, node, Tone::Missing, value);
        draft.add_operation_by_index(*neighbor_read, Tone::Established);
        format!("{neighbor} had it, and did not pass it on to {node}")
    }
}

/// An element reached a node after that node's last read.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ArrivedLate {
    path: DeliveryPath,
    received_at: Duration,
}

impl Cause for ArrivedLate {
    fn name(&self) -> &'static str {
        "arrived-late"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let ArrivedLate { path, received_at } = self;
        let missing = Absence::of(anomaly);
        anomaly.claim = missing.claim("did not have");
        let draft = &mut anomaly.draft;
        missing.add_path(draft, &path.rows);
        format!(
            "it received it {} after its last read",
            format_duration(*received_at - missing.read_at)
        )
    }
}

/// A node lacks an element because no other node ever sent the element to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NeverSent;

impl Cause for NeverSent {
    fn name(&self) -> &'static str {
        "never-sent"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let missing = Absence::of(anomaly);
        anomaly.claim = missing.claim("never got");
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        missing.add_path(draft, &[]);
        describe_undelivered(table, &[])
    }
}

/// The messages that carried an element to a node. Shorter paths sort first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct DeliveryPath {
    /// The length of `rows`. This field comes first so that it determines the sort order.
    length: usize,
    rows: Vec<Row>,
}

impl From<Vec<Row>> for DeliveryPath {
    fn from(rows: Vec<Row>) -> DeliveryPath {
        DeliveryPath {
            length: rows.len(),
            rows,
        }
    }
}

/// The maximum number of messages to show for one path. If a path is longer, only its last messages are shown.
const PATH_MESSAGES_MAX: usize = 3;

/// The facts about a missing element that the description of each cause needs.
struct Absence<'a> {
    add: &'a Operation,
    value: String,
    /// The node that lacks the element.
    node: String,
    read_at: Duration,
}

impl<'a> Absence<'a> {
    fn of(anomaly: &Anomaly<'a>) -> Absence<'a> {
        let Some(Symptom::MissingElement(missing)) = anomaly.symptoms.first() else {
            unreachable!("only a missing element has the causes in this module");
        };
        Absence {
            add: missing.add,
            value: missing.element.to_string(),
            node: anomaly.draft.records.node(missing.read),
            read_at: missing.read.time,
        }
    }

    /// Returns a claim such as `n2 lost the value 8`, which is more specific than the anomaly's own.
    fn claim(&self, verb: &str) -> String {
        format!("{} {verb} the value {}", self.node, self.value)
    }

    /// Adds the `add` operation and the messages that carried the element to the draft. Returns the last event.
    fn add_path(&self, draft: &mut Draft<'_>, rows: &[Row]) -> usize {
        let addition_event = draft.add_operation(self.add, Tone::Plain);
        let origin = draft.records.node(self.add);
        mark_membership(
            draft,
            addition_event,
            &origin,
            Tone::Established,
            &self.value,
        );
        add_messages(draft, rows, &self.value).unwrap_or(addition_event)
    }
}

/// Draws a bar in the node's lane of the diagram, starting at `event`. If `tone` is `Established`, the bar's label says
/// that the node has `value`. Otherwise the label says that the node should have it.
fn mark_membership(draft: &mut Draft<'_>, event: usize, node: &str, tone: Tone, value: &str) {
    let verb = if tone == Tone::Established {
        "has"
    } else {
        "should have"
    };
    draft.add_mark_at_event(event, Shape::Span, tone, &format!("{verb} {value}"), node);
}

/// Adds the last few messages in `rows` to the draft. `rows` holds indices into the run's message table, and all of
/// these messages carry `value`. If a message arrived, the diagram shows that its receiver has the value. Otherwise the
/// diagram shows that the receiver should have it.
///
/// Returns the index of the last event that was added, or `None` if `rows` is empty.
fn add_messages(draft: &mut Draft<'_>, rows: &[Row], value: &str) -> Option<usize> {
    let table = draft.records.table;
    let mut last_event = None;
    for &row in &rows[rows.len().saturating_sub(PATH_MESSAGES_MAX)..] {
        let message = &table.rows[row];
        let [tone, receiver_tone] = match message.received_us {
            Some(_) => [Tone::Established; 2],
            None => [Tone::Wrong, Tone::Missing],
        };
        let event = draft.add_message_with_default_text(message, tone, value, value);
        mark_membership(draft, event, table.ends(message)[1], receiver_tone, value);
        last_event = Some(event);
    }
    last_event
}

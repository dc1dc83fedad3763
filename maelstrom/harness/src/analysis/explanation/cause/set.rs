//! Finds out why a node lacks an element of a set. The analysis traces the messages that carried the element.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde_json::Value as Json;

use super::{Attribution, Cause, Row};
use crate::analysis::explanation::anomaly::MissingElement;
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::records::{Records, SetRead, format_duration, to_history_time};
use crate::analysis::explanation::spread::{Receipt, Spread, describe_undelivered};
use crate::analysis::explanation::{Record, Shape, Tone};
use crate::analysis::values::{ValueFields, element};
use crate::history::Kind;
use crate::run::warning::Link;

/// Returns whether the recorded messages explain each node's last read. A read is explained if, for each of its
/// elements, some message brought that element to the node. `fields` identifies the message fields that carry elements.
/// Only the elements in `fields.traced_values()` are checked.
///
/// A result of `false` suggests that the nodes send some elements in a form that Eddy cannot parse, such as ranges. An
/// element may then have reached a node even though no message appears to carry it.
pub(super) fn explains_reads(records: &Records<'_>, fields: &ValueFields<'_>) -> bool {
    let read_elements = last_read_by_node(records);
    fields.can_prove_absence()
        && fields.traced_values().all(|value| {
            fields.spread(value).is_none_or(|spread| {
                read_elements
                    .iter()
                    .all(|(node, set)| !set.contains(value) || spread.received.contains_key(node))
            })
        })
}

/// Returns the elements that each node returned in its last successful read, by endpoint index.
fn last_read_by_node(records: &Records<'_>) -> BTreeMap<usize, BTreeSet<String>> {
    let mut last_reads = BTreeMap::new();
    for op in records.history.clients().rev() {
        if op.kind == Kind::Ok
            && op.f == "read"
            && let Some(node) = records.endpoint_index(&records.node(op))
        {
            last_reads.entry(node).or_insert_with(|| {
                let values = op.value.as_seq().unwrap_or_default();
                values.iter().filter_map(element).collect()
            });
        }
    }
    last_reads
}

/// Traces the messages that carry the missing element, and returns the reason why the node lacks the element. Returns
/// `None` if the element cannot be traced.
pub(super) fn find_cause<'a>(
    draft: &Draft<'a>,
    fields: &ValueFields<'_>,
    missing: MissingElement<'_>,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    // `spread` records which nodes the element reached, and by which messages.
    let spread = fields.spread(&element(missing.element)?)?;
    let node = records.endpoint_index(&records.node(missing.read))?;
    // A node that relays its reads does not need the element.
    if records.serving_node(missing.read) != records.node(missing.read) {
        return None;
    }
    let absence = Absence {
        draft: draft.clone(),
        missing,
        value: missing.element.to_string(),
        node: records.node(missing.read),
        reads: records.recent_set_reads(missing.element),
    };
    if let Some(receipt) = spread.received.get(&node) {
        return Some(absence.after_arrival(&spread.path_to(node)?, to_history_time(receipt.at_us)));
    }
    // If a node lost the element after it had received it, that loss is the anomaly. The node had nothing left to send.
    let has_lost_it = |(&holder, receipt): (&usize, &Receipt)| {
        let last_read = absence
            .reads
            .iter()
            .find(|read| read.node == records.table.endpoints[holder]);
        last_read.is_some_and(|last| {
            !last.has_element && last.read.time > to_history_time(receipt.at_us)
        })
    };
    if spread.received.iter().any(has_lost_it) {
        return None;
    }
    let claim = absence.claim("never got");
    let attribution = absence
        .never_resent(&spread, node)
        .or_else(|| absence.not_forwarded(&spread))
        .unwrap_or_else(|| {
            let (mut draft, _) = absence.with_path(&[]);
            let (add, _) = records.invocation_and_completion(missing.add);
            draft.subject.link = Some(absence.link(None, add.time..=missing.read.time));
            draft.blame(Cause::NeverSent, describe_undelivered(records.table, &[]))
        });
    Some(attribution.with_claim(claim))
}

/// An element that a node lacks.
struct Absence<'a, 'm> {
    draft: Draft<'a>,
    missing: MissingElement<'m>,
    value: String,
    node: String,
    /// The recent reads on all nodes, latest first.
    reads: Vec<SetRead<'a>>,
}

impl<'a> Absence<'a, '_> {
    /// Returns a claim such as `n2 lost the value 8`, which is more specific than the anomaly's own.
    fn claim(&self, verb: &str) -> String {
        format!("{} {verb} the value {}", self.node, self.value)
    }

    /// Returns the link from a node, or from any, to the node that lacks the element.
    fn link(&self, from: Option<&str>, period: RangeInclusive<Duration>) -> Link {
        Link {
            from: from.map(str::to_owned),
            to: self.node.clone(),
            period,
        }
    }

    /// Returns the draft with the addition and the messages that carried the element, and the last of those events.
    fn with_path(&self, path: &[Row]) -> (Draft<'a>, usize) {
        let mut draft = self.draft.clone();
        let addition = draft.add_operation(self.missing.add, Tone::Plain);
        let origin = draft.records.node(self.missing.add);
        mark_membership(
            &mut draft,
            addition,
            &origin,
            Tone::Established,
            &self.value,
        );
        let last = add_messages(&mut draft, path, &self.value).unwrap_or(addition);
        (draft, last)
    }

    /// Explains why the read lacks an element that did reach the node.
    fn after_arrival(&self, path: &[Row], received_at: Duration) -> Attribution<'a> {
        let (mut draft, _) = self.with_path(path);
        let records = draft.records;
        let table = records.table;
        let node = &*self.node;
        let read_at = self.missing.read.time;
        if received_at >= read_at {
            let clause = format!(
                "it received it {} after its last read",
                format_duration(received_at - read_at)
            );
            return draft
                .blame(Cause::ArrivedLate, clause)
                .with_claim(self.claim("did not have"));
        }
        let reads = Vec::from_iter(self.reads.iter().filter(|read| read.node == node));
        let last_sighting = reads
            .iter()
            .find(|seen| seen.has_element && seen.read.time < read_at);
        // A kill explains the loss if it came after the node certainly had the element, and before the next read.
        let held_at = last_sighting.map_or(received_at, |seen| seen.read.time.max(received_at));
        let next_read = reads.iter().rfind(|next| {
            let (invocation, _) = records.invocation_and_completion(next.read);
            invocation.time > held_at
        });
        let missed_at = next_read.map_or(read_at, |next| next.read.time);
        if let Some(kill) = records.first_kill(node, held_at, missed_at) {
            draft.add_fault(kill, Some(node));
            draft.close_spans(node, kill.from);
            draft.subject.link = Some(self.link(None, kill.to..=read_at));
            let clause = format!(
                "it {} {} after it had received the value",
                kill.kill_verb(),
                format_duration(kill.from - received_at)
            );
            return draft
                .blame(Cause::Killed, clause)
                .due_to_fault(kill)
                .with_claim(self.claim("lost"));
        }
        let first_miss = if last_sighting.is_some() {
            next_read
        } else {
            None
        };
        if let Some(miss) = first_miss {
            draft.add_operation(miss.read, Tone::Wrong);
        }
        draft.close_spans(node, first_miss.map_or(read_at, |miss| miss.read.time));
        // Something that the node received after it certainly had the element may have replaced it.
        draft.subject.link = Some(self.link(None, held_at..=missed_at));
        let clause = match path.last() {
            Some(&row) => format!(
                "it had received the value from {} at {}",
                table.ends(&table.rows[row])[0],
                draft.state_time(received_at)
            ),
            None => "it had received the value from a client".to_owned(),
        };
        let verb = if last_sighting.is_some() {
            "lost"
        } else {
            "did not return"
        };
        Attribution {
            clause: Some(clause),
            ..draft.without_cause().with_claim(self.claim(verb))
        }
    }

    /// Detects that the network dropped every message that would have delivered the element.
    fn never_resent(&self, spread: &Spread<'_>, endpoint: usize) -> Option<Attribution<'a>> {
        let table = self.draft.records.table;
        let Absence { node, value, .. } = self;
        let attempts = spread.undelivered_to(endpoint);
        let last = &table.rows[*attempts.last()?];
        let (mut draft, _) = self.with_path(&spread.path_to(last.src).unwrap_or_default());
        // Show only the first and the last attempt.
        add_messages(&mut draft, &attempts[..1], value);
        if attempts.len() > 1 {
            draft.add_message_with_default_text(last, Tone::Wrong, value, value);
        }
        let [sender, _] = table.ends(last);
        let mut since = to_history_time(last.sent_us);
        if let Some(fault) = draft.add_fault_that_dropped(last)
            && let Some(repair) = fault.repair
            && fault.to < self.missing.read.time
        {
            since = fault.to;
            let text = format!("the fault ended, and no node sent {value} to {node} again.");
            let event = draft.add_event(fault.to, sender, text, Record::Fault(repair));
            let label = format!("does not send {value} again");
            draft.add_mark_at_event(event, Shape::Note, Tone::Wrong, &label, sender);
        }
        draft.subject.link = Some(self.link(Some(sender), since..=self.missing.read.time));
        Some(
            draft
                .blame(Cause::NeverResent, describe_undelivered(table, &attempts))
                .due_to_drop(last),
        )
    }

    /// Detects that a read shows the element on a neighbor. A node counts as a neighbor if the two exchanged messages, or
    /// are adjacent in a topology that the program follows.
    fn not_forwarded(&self, spread: &Spread<'_>) -> Option<Attribution<'a>> {
        let Absence { node, value, .. } = self;
        let Holder {
            read: holder, path, ..
        } = self.nearest_holder(spread)?;
        let (mut draft, event) = self.with_path(&path);
        let neighbor = &holder.node;
        draft.append_to_event(event, &format!(", but {neighbor} never sent it to {node}"));
        let label = format!("does not send {value} to {node}");
        draft.add_mark_at_event(event, Shape::Note, Tone::Wrong, &label, neighbor);
        mark_membership(&mut draft, event, node, Tone::Missing, value);
        draft.add_operation(holder.read, Tone::Established);
        let since = draft.events[event].at;
        draft.subject.link = Some(self.link(Some(neighbor), since..=self.missing.read.time));
        let clause = format!("{neighbor} had it, and did not pass it on to {node}");
        Some(draft.blame(Cause::NotForwarded, clause))
    }

    /// Returns the best neighbor whose read shows the element. Prefers one that exchanged messages
    /// with the node, and then one that got the element by a short path.
    fn nearest_holder(&self, spread: &Spread<'_>) -> Option<Holder<'_, 'a>> {
        let records = self.draft.records;
        let node = self.node.as_str();
        let rows = &records.table.rows;
        let topology = rows
            .iter()
            .find(|row| records.kind(row) == "topology")
            .map(|row| Json::Object(records.table.data(row)))
            .unwrap_or_default();
        let are_adjacent = |from: &str, to: &str| {
            let neighbors = topology["topology"][from].as_array();
            neighbors.is_some_and(|neighbors| neighbors.contains(&to.into()))
        };
        let links: BTreeSet<[&str; 2]> = rows
            .iter()
            .filter(|row| records.table.is_between_servers(row) && records.is_to_node(row))
            .map(|row| records.table.ends(row))
            .collect();
        let follows_topology = links.iter().all(|[from, to]| are_adjacent(from, to));

        let mut seen_nodes = BTreeSet::new();
        let mut holders = Vec::new();
        for read in &self.reads {
            if !read.has_element || !seen_nodes.insert(&read.node) {
                continue;
            }
            let peer = read.node.as_str();
            let is_in_touch = links.contains(&[node, peer]) || links.contains(&[peer, node]);
            let is_adjacent = follows_topology && are_adjacent(node, peer);
            if (is_in_touch || is_adjacent)
                && let Some(endpoint) = records.endpoint_index(peer)
                && let Some(path) = spread.path_to(endpoint)
            {
                holders.push(Holder {
                    read,
                    path,
                    is_in_touch,
                });
            }
        }
        holders
            .into_iter()
            .min_by_key(|holder| (!holder.is_in_touch, holder.path.len(), holder.path.clone()))
    }
}

/// A neighbor that had the element.
struct Holder<'r, 'a> {
    /// Its latest read that returned the element.
    read: &'r SetRead<'a>,
    /// The messages that brought the element to it.
    path: Vec<Row>,
    /// Whether it exchanged messages with the node that lacks the element.
    is_in_touch: bool,
}

/// The maximum number of messages to show for one path. If a path is longer, only its last messages are shown.
const PATH_MESSAGES_MAX: usize = 3;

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

//! Finds out why one operation did not see the effect of another. Each *detector* (a `detect_*` function) looks for one
//! particular cause, and returns `None` if that cause does not apply.
//!
//! A node may forward a client's request, so the detectors examine the node that actually executed the operation. Some
//! detectors blame that node's local state. These detectors apply only if the node replied without consulting another
//! *server* (a node, or a service such as `lin-kv`). The function `local_execution` checks this condition.
//!
//! `Records` holds the data of a run, including a table of all messages. A *row* is the index of a message in that
//! table.

use std::slice;

use super::handling::{Execution, execution_on_last_node, local_execution};
use super::{Attribution, Cause};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::anomaly::MissedWrite;
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::onset::DELAY_MAX;
use crate::analysis::explanation::records::{Write, to_history_time};
use crate::analysis::values::{ValueKind, entry};
use crate::cluster::trace::{EndpointRole, MessageRow, role};
use crate::edn::Value;
use crate::history::Operation;

/// Runs the detectors for a missed write, and returns the result of each detector.
pub(super) fn causes<'a>(draft: &Draft<'a>, miss: MissedWrite<'_>) -> Vec<Option<Attribution<'a>>> {
    let operations = [miss.write, miss.missed_by];
    let mut causes = vec![
        detect_split_brain(draft, operations),
        detect_kill_of_write(draft, miss),
        detect_no_messages(draft, operations),
        detect_update_in_transit(draft, miss),
    ];
    if let Some((write_execution, execution)) = remote_executions(draft, miss) {
        causes.extend(local_answer_causes(draft, &write_execution, &execution));
    }
    causes
}

/// Returns the executions of a write and of the operation that missed it, if another node served that
/// operation from its own state.
fn remote_executions(draft: &Draft<'_>, miss: MissedWrite<'_>) -> Option<(Execution, Execution)> {
    let write = execution_on_last_node(draft.records, miss.write)?;
    let read = local_execution(draft.records, miss.missed_by)?;
    (write.node != read.node).then_some((write, read))
}

/// Blames a node for answering from its own state, although another node had executed the write.
/// The first attribution also blames a partition between the two nodes, if there was one.
fn local_answer_causes<'a>(
    draft: &Draft<'a>,
    write_execution: &Execution,
    execution: &Execution,
) -> [Option<Attribution<'a>>; 2] {
    let writer = &write_execution.node;
    let partition = draft.records.faults.iter().find(|fault| {
        fault.separates(writer, &execution.node)
            && fault.from <= write_execution.arrived_at
            && execution.replied_at <= fault.to
    });
    let mut draft = draft.clone();
    let reply = render_local_reply(&mut draft, execution);
    let isolated_answer = partition.map(|partition| {
        let mut draft = draft.clone();
        draft.add_fault(partition, None);
        let clause = format!("{reply}, while a partition separated it from {writer}");
        draft
            .blame(Cause::IsolatedAnswer, clause)
            .due_to_fault(partition)
    });
    [
        isolated_answer,
        Some(draft.blame(Cause::LocalAnswer, reply)),
    ]
}

/// Runs the detectors for a Kafka message that a poll should have returned but did not. The polled node either never
/// received the message or lost it.
pub(super) fn unpolled_message_causes<'a>(
    draft: &Draft<'a>,
    miss: MissedWrite<'_>,
) -> Vec<Option<Attribution<'a>>> {
    let operations = [miss.write, miss.missed_by];
    let dropped_update = detect_update_in_transit(draft, miss)
        .filter(|attribution| attribution.intervention.is_some());
    vec![
        detect_kill_of_write(draft, miss),
        detect_no_messages(draft, operations),
        dropped_update,
        super::service::detect_ignored_refusal(draft, miss.write),
    ]
}

/// Detects a split brain: the two operations were executed independently, by nodes on opposite sides of a partition.
pub(super) fn detect_split_brain<'a>(
    draft: &Draft<'a>,
    operations: [&Operation; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let executions = [
        local_execution(records, operations[0])?,
        local_execution(records, operations[1])?,
    ];
    // A split brain requires two conflicting updates, and a read updates nothing.
    if operations.iter().any(|operation| operation.f == "read") {
        return None;
    }
    let partition = records.faults.iter().find(|fault| {
        fault.separates(&executions[0].node, &executions[1].node)
            && executions
                .iter()
                .all(|execution| fault.overlaps(execution.replied_at, execution.replied_at))
    })?;
    let mut draft = draft.clone();
    let [a, b] = executions.each_ref().map(|execution| {
        add_last_hop(&mut draft, execution);
        &*execution.node
    });
    draft.add_fault(partition, None);
    let clause = format!("a partition separated {a} from {b}, and each of them decided alone");
    Some(
        draft
            .blame(Cause::SplitBrain, clause)
            .due_to_fault(partition),
    )
}

fn detect_kill_of_write<'a>(draft: &Draft<'a>, miss: MissedWrite<'_>) -> Option<Attribution<'a>> {
    let write = draft
        .records
        .write_in(miss.write, [miss.key, miss.expected_value]);
    detect_kill(draft, [miss.write, miss.missed_by], write)
}

/// Detects a kill between the two operations. A node executed `first`, and was then killed and restarted. The same node
/// then executed `second` without consulting another server. `write` is the write of `first` that is missing, if any.
pub(super) fn detect_kill<'a>(
    draft: &Draft<'a>,
    [first, second]: [&Operation; 2],
    write: Option<Write<'_>>,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let (node, first_node) = if records.table.rows.is_empty() {
        (records.known_node(second)?, records.node(first))
    } else {
        (
            local_execution(records, second)?.node,
            execution_on_last_node(records, first)?.node,
        )
    };
    if node != first_node {
        return None;
    }
    blame_kill_between(draft, &node, [first, second], write)
}

/// Blames the first kill of `node` between two operations, apart from the kills that `write` survived.
pub(super) fn blame_kill_between<'a>(
    draft: &Draft<'a>,
    node: &str,
    [first, second]: [&Operation; 2],
    write: Option<Write<'_>>,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let mut draft = draft.clone();
    let (invocation, _) = records.invocation_and_completion(first);
    let missed_at = records.ok_completion(second)?.time;
    let executed_at = execution_on_last_node(records, first)
        .map_or(invocation.time, |execution| execution.replied_at);
    let held_at = write
        .into_iter()
        .flat_map(|write| records.sightings(write, missed_at))
        .find(|read| records.serving_node(read) == node)
        .map_or(executed_at, |read| read.time.max(executed_at));
    let kill = records.first_kill(node, held_at, missed_at)?;
    draft.add_fault(kill, Some(node));
    let clause = format!("{node} {} in between", kill.kill_verb());
    Some(draft.blame(Cause::Killed, clause).due_to_fault(kill))
}

/// Detects that the operations went to different nodes, and that the servers never exchanged any messages.
fn detect_no_messages<'a>(
    draft: &Draft<'a>,
    [first, second]: [&Operation; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let attribution = draft.blame_absent_messages()?;
    (records.node(first) != records.node(second)).then_some(attribution)
}

/// Detects that the message that carried the new value was late or dropped.
fn detect_update_in_transit<'a>(
    draft: &Draft<'a>,
    miss: MissedWrite<'_>,
) -> Option<Attribution<'a>> {
    let records = draft.records;
    let table = records.table;
    let key = miss.key;
    let new = miss.expected_value;
    let entry = entry(key, new)?;
    let (write_execution, execution) = remote_executions(draft, miss)?;
    let mut updates = records
        .trace(ValueKind::Entries, slice::from_ref(&entry))?
        .rows_with(&entry);
    updates.retain(|row| {
        let message = &table.rows[*row];
        let [from, to] = table.ends(message);
        to == execution.node
            && role(from) == EndpointRole::Node
            && to_history_time(message.sent_us) >= write_execution.arrived_at
            // A much later message, such as the reply to a poll, was not meant to pass the write on.
            && to_history_time(message.sent_us) <= execution.replied_at + DELAY_MAX
            && !records.is_refused(message)
            && !execution.hops.contains(row)
    });
    // Even a message with another client's equal value may have updated the node.
    let has_arrived = updates
        .iter()
        .filter_map(|&row| table.rows[row].received_us)
        .any(|at_us| to_history_time(at_us) < execution.replied_at);
    let update = *updates.first()?;
    if has_arrived || !records.is_linked(update, write_execution.request, [key, new]) {
        return None;
    }
    let mut draft = draft.clone();
    let message = &table.rows[update];
    let tone = if message.received_us.is_some() {
        Tone::Established
    } else {
        Tone::Wrong
    };
    add_update(&mut draft, message, tone, [key, new]);
    draft.add_fault_that_dropped(message);
    let reply = render_local_reply(&mut draft, &execution);
    let [from, _] = table.ends(message);
    let clause = match message.received_us {
        Some(_) => format!("{reply}, before the message with value {new} from {from} arrived"),
        None => format!(
            "{reply}; {from} had sent it value {new}, but {}",
            table.fate(message)
        ),
    };
    Some(
        draft
            .blame(Cause::MissedUpdate, clause)
            .due_to_drop(message),
    )
}

/// Detects that two nodes received the elements `x` and `y` in opposite orders, which explains why their `reads`
/// disagree about the order.
pub(super) fn detect_crossed_updates<'a>(
    draft: &Draft<'a>,
    key: &Value,
    reads: [&Operation; 2],
    [x, y]: [&Value; 2],
) -> Option<Attribution<'a>> {
    let records = draft.records;
    if !records.is_unique(key, x) || !records.is_unique(key, y) {
        return None;
    }
    let entries = [entry(key, x)?, entry(key, y)?];
    let fields = records.trace(ValueKind::Entries, &entries)?;
    // A value's *spread* records when the value first reached each node.
    let spread_x = fields.spread(&entries[0])?;
    let spread_y = fields.spread(&entries[1])?;
    let a = local_execution(records, reads[0])?.node;
    let b = local_execution(records, reads[1])?.node;
    let receipts = |node: &str| {
        let node = records.endpoint_index(node)?;
        Some((spread_x.received.get(&node)?, spread_y.received.get(&node)?))
    };
    let (x_at_a, y_at_a) = receipts(&a)?;
    let (x_at_b, y_at_b) = receipts(&b)?;
    // If one message brought both elements, the order of their values breaks the tie.
    let are_crossed = (x_at_a, x) < (y_at_a, y) && (y_at_b, y) < (x_at_b, x);
    if !are_crossed {
        return None;
    }
    let mut draft = draft.clone();
    for (receipt, element) in [(x_at_a, x), (y_at_a, y), (x_at_b, x), (y_at_b, y)] {
        if let Some(row) = receipt.row {
            add_update(
                &mut draft,
                &records.table.rows[row],
                Tone::Past,
                [key, element],
            );
        }
    }
    let clause = format!(
        "{a} received element {x} first, {b} received element {y} first, \
         and each kept its order"
    );
    Some(draft.blame(Cause::CrossedUpdates, clause))
}

fn add_update(draft: &mut Draft<'_>, message: &MessageRow, tone: Tone, [key, value]: [&Value; 2]) {
    let content = format!("value {value} for key {}", key.to_prose());
    draft.add_message_with_default_text(message, tone, &value.to_prose(), &content);
}

/// If the operation was forwarded between nodes, adds the last forwarding message to the draft.
fn add_last_hop(draft: &mut Draft<'_>, execution: &Execution) {
    let table = draft.records.table;
    if let Some(&hop) = execution.hops.last() {
        let [from, to] = table.ends(&table.rows[hop]);
        let f = &draft.records.operation(execution.operation).f;
        draft.add_message(
            &table.rows[hop],
            Tone::Plain,
            f,
            format!("{from} forwarded the {f} to {to}."),
        );
    }
}

/// Returns a clause such as "n1 answered the read from its own state". If the operation was forwarded, also adds the
/// last forwarding message to the draft.
fn render_local_reply(draft: &mut Draft<'_>, execution: &Execution) -> String {
    add_last_hop(draft, execution);
    let qualifier = if execution.hops.is_empty() {
        ""
    } else {
        "forwarded "
    };
    let f = &draft.records.operation(execution.operation).f;
    format!(
        "{} answered the {qualifier}{f} from its own state",
        execution.node
    )
}

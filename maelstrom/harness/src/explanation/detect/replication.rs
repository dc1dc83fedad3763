//! Finds out why one operation did not see the effect of another. Each *detector* (a `detect_*` function) looks for one
//! particular cause, and returns `None` if that cause does not apply.
//!
//! A node may forward a client's request, so the detectors examine the node that actually executed the operation. Some
//! detectors blame that node's local state. These detectors apply only if the node replied without consulting another
//! *server* (a node, or a service such as `lin-kv`). The function `local_execution` checks this condition.
//!
//! `Records` holds the data of a run, including a table of all messages. A *row* is the index of a message in that
//! table.

use super::handling::{execution_on_last_node, local_execution};
use crate::edn::Value;
use crate::explanation::anomaly::MissedWrite;
use crate::explanation::cause::{Cause, Execution, Row};
use crate::explanation::records::{Records, to_history_time};
use crate::history::Operation;
use crate::trace::{EndpointRole, role};
use crate::values::{ValueFields, ValueKind, entry};

/// Runs the detectors for a missed write, and returns the result of each detector. `missed_write.first` is the write,
/// and `missed_write.second` is the operation that should have seen it.
pub(super) fn causes(records: &Records<'_>, missed_write: MissedWrite<'_>) -> Vec<Option<Cause>> {
    let operations = [missed_write.first, missed_write.second];
    let mut causes = vec![
        detect_split_brain(records, operations),
        detect_kill(records, operations),
        detect_no_messages(records, operations),
    ];
    let write_execution = execution_on_last_node(records, missed_write.first);
    let Some((write_execution, execution)) =
        write_execution.zip(local_execution(records, missed_write.second))
    else {
        return causes;
    };
    causes.push(detect_update_in_transit(
        records,
        missed_write,
        &write_execution,
        &execution,
    ));
    if write_execution.node != execution.node {
        let mut faults = records.faults.iter();
        let partition = faults.position(|fault| {
            fault.separates(&write_execution.node, &execution.node)
                && fault.from <= write_execution.arrived_at
                && execution.replied_at <= fault.to
        });
        causes.push(partition.map(|partition| Cause::IsolatedAnswer {
            partition,
            execution: execution.clone(),
            writer: write_execution.node,
        }));
        causes.push(Some(Cause::LocalAnswer { execution }));
    } else if write_execution.arrived_at < execution.replied_at
        && execution.arrived_at < write_execution.replied_at
        && missed_write.seen_value.is_none()
    {
        causes.push(Some(Cause::Interleaved {
            node: execution.node,
        }));
    }
    causes
}

/// Runs the detectors for a Kafka message that a poll should have returned but did not. The polled node either never
/// received the message or lost it.
pub(super) fn unpolled_message_causes(
    records: &Records<'_>,
    missed_write: MissedWrite<'_>,
) -> Vec<Option<Cause>> {
    let operations = [missed_write.first, missed_write.second];
    let executions = execution_on_last_node(records, missed_write.first)
        .zip(local_execution(records, missed_write.second));
    let update_cause = executions.and_then(|(write_execution, execution)| {
        detect_update_in_transit(records, missed_write, &write_execution, &execution)
    });
    let dropped_update = update_cause.filter(|cause| {
        matches!(cause, Cause::MissedUpdate { message, .. } if records.table.rows[*message].received_us.is_none())
    });
    vec![
        detect_kill(records, operations),
        detect_no_messages(records, operations),
        dropped_update,
        super::service::detect_ignored_service_error(records, missed_write.first),
    ]
}

/// Detects a split brain: the two operations were executed independently, by nodes on opposite sides of a partition.
pub(super) fn detect_split_brain(
    records: &Records<'_>,
    operations: [&Operation; 2],
) -> Option<Cause> {
    let executions = [
        local_execution(records, operations[0])?,
        local_execution(records, operations[1])?,
    ];
    // A split brain requires two conflicting updates, and a read updates nothing.
    if operations.iter().any(|operation| operation.f == "read") {
        return None;
    }
    let partition = records.faults.iter().position(|fault| {
        fault.separates(&executions[0].node, &executions[1].node)
            && executions
                .iter()
                .all(|execution| fault.overlaps(execution.replied_at, execution.replied_at))
    })?;
    Some(Cause::SplitBrain {
        partition,
        executions,
    })
}

/// Detects a kill between the two operations. A node executed `first`, and was then killed and restarted. The same node
/// then executed `second` without consulting another server.
pub(super) fn detect_kill(
    records: &Records<'_>,
    [first, second]: [&Operation; 2],
) -> Option<Cause> {
    let node = if records.table.rows.is_empty() {
        records
            .known_node(second)
            .filter(|node| *node == records.node(first))?
    } else {
        let node = local_execution(records, second)?.node;
        (execution_on_last_node(records, first)?.node == node).then_some(node)?
    };
    let kill = records.last_kill(
        &node,
        records.invocation_and_completion(first).0.time,
        records.ok_completion(second)?.time,
    )?;
    Some(Cause::Killed { kill, node })
}

/// Detects that the operations went to different nodes, and that the servers never exchanged any messages.
fn detect_no_messages(records: &Records<'_>, [first, second]: [&Operation; 2]) -> Option<Cause> {
    let table = records.table;
    let has_no_server_messages =
        !table.rows.is_empty() && !table.rows.iter().any(|row| table.is_between_servers(row));
    (has_no_server_messages && records.node(first) != records.node(second))
        .then_some(Cause::NoMessages)
}

/// Detects one of two causes: the message that carried the new value was late or dropped, or a later message restored
/// the old value.
///
/// `write_execution` says where and when the write was executed. `execution` says where and when the operation that
/// missed the write was executed.
fn detect_update_in_transit(
    records: &Records<'_>,
    missed_write: MissedWrite<'_>,
    write_execution: &Execution,
    execution: &Execution,
) -> Option<Cause> {
    let MissedWrite {
        key,
        seen_value: old,
        expected_value: new,
        ..
    } = missed_write;
    let table = records.table;
    let entries = [entry(key, old.unwrap_or(new))?, entry(key, new)?];
    let fields = ValueFields::learn(records.history, table, ValueKind::Entries, &entries)?;
    let [rows_with_old_value, rows_with_new_value] = entries.map(|entry| {
        let mut rows = fields.rows_with(&entry);
        rows.retain(|&row| {
            let [from, to] = table.ends(&table.rows[row]);
            let was_rejected = table.rows[row]
                .answer
                .is_some_and(|reply| table.kinds[table.rows[reply].kind] == "error");
            to == execution.node
                && role(from) == EndpointRole::Node
                && !was_rejected
                && !execution.hops.contains(&row)
        });
        rows
    });
    let arrival_time = |row: &Row| table.rows[*row].received_us.map(to_history_time);
    let updates = rows_with_new_value
        .iter()
        .filter(|&&row| to_history_time(table.rows[row].sent_us) >= write_execution.arrived_at);
    let new_value_arrived_at = if write_execution.node == execution.node {
        Some(write_execution.replied_at)
    } else {
        updates
            .clone()
            .filter_map(arrival_time)
            .min()
            .filter(|at| *at < execution.replied_at)
    };
    let key = key.clone();
    let Some(updated_at) = new_value_arrived_at else {
        let message = *updates.into_iter().next()?;
        return Some(Cause::MissedUpdate {
            message,
            key,
            value: new.clone(),
            execution: execution.clone(),
        });
    };
    // Look for a later message that restored the old value. Ignore messages that contain both values. Such a message
    // may be a log or a batch in which the new value overwrites the old value.
    let message = *rows_with_old_value.iter().rfind(|row| {
        arrival_time(row).is_some_and(|at| updated_at < at && at < execution.replied_at)
            && !rows_with_new_value.contains(row)
    })?;
    Some(Cause::OldValueRestored {
        message,
        key,
        value: old?.clone(),
    })
}

/// Detects that two nodes received the elements `x` and `y` in opposite orders, which explains why their `reads`
/// disagree about the order.
pub(super) fn detect_crossed_updates(
    records: &Records<'_>,
    key: &Value,
    reads: [&Operation; 2],
    [x, y]: [&Value; 2],
) -> Option<Cause> {
    let entries = [entry(key, x)?, entry(key, y)?];
    let fields = ValueFields::learn(records.history, records.table, ValueKind::Entries, &entries)?;
    // A value's *spread* records when the value first reached each node.
    let [spread_x, spread_y] = [fields.spread(&entries[0])?, fields.spread(&entries[1])?];
    let nodes = [
        local_execution(records, reads[0])?.node,
        local_execution(records, reads[1])?.node,
    ];
    let receipts = |node: &str| {
        let node = records.endpoint_index(node)?;
        Some([
            (spread_x.received.get(&node)?, x),
            (spread_y.received.get(&node)?, y),
        ])
    };
    let (first_receipts, second_receipts) = (receipts(&nodes[0])?, receipts(&nodes[1])?);
    let messages = first_receipts
        .iter()
        .chain(&second_receipts)
        .filter_map(|(receipt, element)| Some((receipt.row?, (*element).clone())));
    (first_receipts[0] < first_receipts[1] && second_receipts[1] < second_receipts[0]).then(|| {
        Cause::CrossedUpdates {
            key: key.clone(),
            elements: [x.clone(), y.clone()],
            messages: messages.collect(),
            nodes,
        }
    })
}

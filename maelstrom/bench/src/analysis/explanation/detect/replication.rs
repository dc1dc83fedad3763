//! Detects why an operation did not see the effect of another operation.
//!
//! The node that a client contacted may only have forwarded the request, so every detector here starts from the node
//! that decided the operation. If that node consulted other servers, its local state proves nothing, and no cause is
//! reported.

use super::handling::{decision, last_hop};
use crate::edn::Value;
use crate::explanation::anomaly::MissedWrite;
use crate::explanation::cause::{Cause, Decision, Row};
use crate::explanation::records::{Records, time};
use crate::history::Operation;
use crate::trace::{EndpointRole, role};
use crate::values::{ValueFields, ValueKind, entry};

pub(super) fn causes(records: &Records<'_>, missed_write: MissedWrite<'_>) -> Vec<Option<Cause>> {
    let operations = [missed_write.first, missed_write.second];
    let mut causes = vec![
        split_brain(records, operations),
        killed(records, operations),
        no_messages(records, operations),
    ];
    let writer = last_hop(records, missed_write.first);
    let Some((writer, decision)) = writer.zip(decision(records, missed_write.second)) else {
        return causes;
    };
    causes.push(update_in_transit(records, missed_write, &writer, &decision));
    if writer.node != decision.node {
        let mut faults = records.faults.iter();
        let partition = faults.position(|fault| {
            fault.separates(&writer.node, &decision.node)
                && fault.from <= writer.arrived
                && decision.answered <= fault.to
        });
        causes.push(partition.map(|partition| Cause::IsolatedAnswer {
            partition,
            decision: decision.clone(),
            writer: writer.node,
        }));
        causes.push(Some(Cause::LocalAnswer { decision }));
    } else if writer.arrived < decision.answered
        && decision.arrived < writer.answered
        && missed_write.old.is_none()
    {
        causes.push(Some(Cause::Interleaved {
            node: decision.node,
        }));
    }
    causes
}

/// Detects why a poll omitted a log entry: the node either never received the entry or lost it.
pub(super) fn unpolled(records: &Records<'_>, missed_write: MissedWrite<'_>) -> Vec<Option<Cause>> {
    let operations = [missed_write.first, missed_write.second];
    let deciders =
        last_hop(records, missed_write.first).zip(decision(records, missed_write.second));
    let missed = deciders.and_then(|(writer, decision)| {
        update_in_transit(records, missed_write, &writer, &decision)
    });
    let dropped = missed.filter(|cause| {
        matches!(cause, Cause::MissedUpdate { message, .. } if records.table.rows[*message].received_us.is_none())
    });
    vec![
        killed(records, operations),
        no_messages(records, operations),
        dropped,
        super::service::ignored_refusal(records, missed_write.first),
    ]
}

pub(super) fn split_brain(records: &Records<'_>, operations: [&Operation; 2]) -> Option<Cause> {
    let decisions = [
        decision(records, operations[0])?,
        decision(records, operations[1])?,
    ];
    // A read changes nothing, so it cannot conflict with another decision.
    if operations.iter().any(|operation| operation.f == "read") {
        return None;
    }
    let partition = records.faults.iter().position(|fault| {
        fault.separates(&decisions[0].node, &decisions[1].node)
            && decisions
                .iter()
                .all(|decision| fault.is_between(decision.answered, decision.answered))
    })?;
    Some(Cause::SplitBrain {
        partition,
        decisions,
    })
}

/// Checks whether one node handled the first operation, was killed, and then decided the second operation alone.
pub(super) fn killed(records: &Records<'_>, [first, second]: [&Operation; 2]) -> Option<Cause> {
    let node = if records.table.rows.is_empty() {
        records
            .known_node(second)
            .filter(|node| *node == records.node(first))?
    } else {
        let node = decision(records, second)?.node;
        (last_hop(records, first)?.node == node).then_some(node)?
    };
    let kill = records.last_kill(
        &node,
        records.pair(first).0.time,
        records.answer(second)?.time,
    )?;
    Some(Cause::Killed { kill, node })
}

fn no_messages(records: &Records<'_>, [first, second]: [&Operation; 2]) -> Option<Cause> {
    let table = records.table;
    let is_silent =
        !table.rows.is_empty() && !table.rows.iter().any(|row| table.is_between_servers(row));
    (is_silent && records.node(first) != records.node(second)).then_some(Cause::NoMessages)
}

/// Finds a late or dropped message with the new value, or a message that restored the old value.
fn update_in_transit(
    records: &Records<'_>,
    missed_write: MissedWrite<'_>,
    writer: &Decision,
    decision: &Decision,
) -> Option<Cause> {
    let MissedWrite { key, old, new, .. } = missed_write;
    let table = records.table;
    let entries = [entry(key, old.unwrap_or(new))?, entry(key, new)?];
    let fields = ValueFields::learn(records.history, table, ValueKind::Entries, &entries)?;
    let [with_old, with_new] = entries.map(|entry| {
        let mut rows = fields.rows_with(&entry);
        rows.retain(|&row| {
            let [from, to] = table.ends(&table.rows[row]);
            let was_refused = table.rows[row]
                .answer
                .is_some_and(|reply| table.kinds[table.rows[reply].kind] == "error");
            to == decision.node
                && role(from) == EndpointRole::Node
                && !was_refused
                && !decision.hops.contains(&row)
        });
        rows
    });
    let arrival = |row: &Row| table.rows[*row].received_us.map(time);
    let updates = with_new
        .iter()
        .filter(|&&row| time(table.rows[row].sent_us) >= writer.arrived);
    let new_value_since = match writer.node == decision.node {
        true => Some(writer.answered),
        false => updates
            .clone()
            .filter_map(arrival)
            .min()
            .filter(|at| *at < decision.answered),
    };
    let key = key.clone();
    let Some(since) = new_value_since else {
        let message = *updates.into_iter().next()?;
        return Some(Cause::MissedUpdate {
            message,
            key,
            value: new.clone(),
            decision: decision.clone(),
        });
    };
    // Ignore a log or a batch that contains both values, since it may have them in the correct order.
    let message = *with_old.iter().rfind(|row| {
        arrival(row).is_some_and(|at| since < at && at < decision.answered)
            && !with_new.contains(row)
    })?;
    Some(Cause::OldValueReturned {
        message,
        key,
        value: old?.clone(),
    })
}

/// Checks whether two nodes received two elements in opposite orders, and each returns them in order of arrival.
pub(super) fn crossed_updates(
    records: &Records<'_>,
    key: &Value,
    reads: [&Operation; 2],
    [x, y]: [&Value; 2],
) -> Option<Cause> {
    let entries = [entry(key, x)?, entry(key, y)?];
    let fields = ValueFields::learn(records.history, records.table, ValueKind::Entries, &entries)?;
    let [spread_x, spread_y] = [fields.spread(&entries[0])?, fields.spread(&entries[1])?];
    let nodes = [
        decision(records, reads[0])?.node,
        decision(records, reads[1])?.node,
    ];
    let receipts = |node: &str| {
        let node = records.endpoint(node)?;
        Some([
            (spread_x.received.get(&node)?, x),
            (spread_y.received.get(&node)?, y),
        ])
    };
    let (first, second) = (receipts(&nodes[0])?, receipts(&nodes[1])?);
    let messages = first
        .iter()
        .chain(&second)
        .filter_map(|(receipt, element)| Some((receipt.row?, (*element).clone())));
    (first[0] < first[1] && second[1] < second[0]).then(|| Cause::CrossedUpdates {
        key: key.clone(),
        elements: [x.clone(), y.clone()],
        messages: messages.collect(),
        nodes,
    })
}

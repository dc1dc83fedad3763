//! Finds out why one operation did not see the effect of another. Each *detector* (a `detect_*` function) looks for one
//! particular cause, and returns `None` if that cause does not apply.
//!
//! A node may forward a client's request, so the detectors examine the node that actually executed the operation. Some
//! detectors blame that node's local state. These detectors apply only if the node replied without consulting another
//! *server* (a node, or a service such as `lin-kv`). The function `local_execution` checks this condition.
//!
//! `Records` holds the data of a run, including a table of all messages. A *row* is the index of a message in that
//! table.

use super::faults::{deliver_message, suspend_fault};
use super::handling::{Execution, execution_on_last_node, local_execution};
use super::{AnyCause, Cause, Row};
use crate::edn::Value;
use crate::explanation::Tone;
use crate::explanation::anomaly::{Anomaly, MissedWrite};
use crate::explanation::draft::Draft;
use crate::explanation::records::{Records, format_duration, to_history_time};
use crate::history::Operation;
use crate::net::Intervention;
use crate::trace::{EndpointRole, role};
use crate::values::{ValueFields, ValueKind, entry};

/// Runs the detectors for a missed write, and returns the result of each detector.
pub(super) fn causes(records: &Records<'_>, miss: MissedWrite<'_>) -> Vec<Option<AnyCause>> {
    let operations = [miss.write, miss.missed_by];
    let mut causes = vec![
        detect_split_brain(records, operations),
        detect_kill(records, operations),
        detect_no_messages(records, operations),
    ];
    let write_execution = execution_on_last_node(records, miss.write);
    let Some((write_execution, execution)) =
        write_execution.zip(local_execution(records, miss.missed_by))
    else {
        return causes;
    };
    causes.push(detect_update_in_transit(
        records,
        miss,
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
        causes.push(partition.map(|partition| {
            IsolatedAnswer {
                partition,
                execution: execution.clone(),
                writer: write_execution.node,
            }
            .into()
        }));
        causes.push(Some(LocalAnswer { execution }.into()));
    } else if write_execution.arrived_at < execution.replied_at
        && execution.arrived_at < write_execution.replied_at
        && miss.seen_value.is_none()
    {
        causes.push(Some(
            Interleaved {
                node: execution.node,
            }
            .into(),
        ));
    }
    causes
}

/// Runs the detectors for a Kafka message that a poll should have returned but did not. The polled node either never
/// received the message or lost it.
pub(super) fn unpolled_message_causes(
    records: &Records<'_>,
    miss: MissedWrite<'_>,
) -> Vec<Option<AnyCause>> {
    let operations = [miss.write, miss.missed_by];
    let executions =
        execution_on_last_node(records, miss.write).zip(local_execution(records, miss.missed_by));
    let update_cause = executions.and_then(|(write_execution, execution)| {
        detect_update_in_transit(records, miss, &write_execution, &execution)
    });
    let dropped_update = update_cause.filter(|cause| {
        matches!(cause, AnyCause::MissedUpdate(update) if records.table.rows[update.message].received_us.is_none())
    });
    vec![
        detect_kill(records, operations),
        detect_no_messages(records, operations),
        dropped_update,
        super::service::detect_ignored_service_error(records, miss.write),
    ]
}

/// Detects a split brain: the two operations were executed independently, by nodes on opposite sides of a partition.
pub(super) fn detect_split_brain(
    records: &Records<'_>,
    operations: [&Operation; 2],
) -> Option<AnyCause> {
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
    Some(
        SplitBrain {
            partition,
            executions,
        }
        .into(),
    )
}

/// Detects a kill between the two operations. A node executed `first`, and was then killed and restarted. The same node
/// then executed `second` without consulting another server.
pub(super) fn detect_kill(
    records: &Records<'_>,
    [first, second]: [&Operation; 2],
) -> Option<AnyCause> {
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
    Some(Killed { kill, node }.into())
}

/// Detects that the operations went to different nodes, and that the servers never exchanged any messages.
fn detect_no_messages(records: &Records<'_>, [first, second]: [&Operation; 2]) -> Option<AnyCause> {
    let table = records.table;
    let has_no_server_messages =
        !table.rows.is_empty() && !table.rows.iter().any(|row| table.is_between_servers(row));
    (has_no_server_messages && records.node(first) != records.node(second))
        .then_some(NoMessages.into())
}

/// Detects one of two causes: the message that carried the new value was late or dropped, or a later message restored
/// the old value.
///
/// `write_execution` says where and when the write was executed. `execution` says where and when the operation that
/// missed the write was executed.
fn detect_update_in_transit(
    records: &Records<'_>,
    miss: MissedWrite<'_>,
    write_execution: &Execution,
    execution: &Execution,
) -> Option<AnyCause> {
    let MissedWrite {
        key,
        seen_value: old,
        expected_value: new,
        ..
    } = miss;
    let table = records.table;
    let entries = [entry(key, old.unwrap_or(new))?, entry(key, new)?];
    let fields = ValueFields::learn(
        records.workload,
        records.history,
        table,
        ValueKind::Entries,
        &entries,
    )?;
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
        return Some(
            MissedUpdate {
                message,
                key,
                value: new.clone(),
                execution: execution.clone(),
            }
            .into(),
        );
    };
    // Look for a later message that restored the old value. Ignore messages that contain both values. Such a message
    // may be a log or a batch in which the new value overwrites the old value.
    let message = *rows_with_old_value.iter().rfind(|row| {
        arrival_time(row).is_some_and(|at| updated_at < at && at < execution.replied_at)
            && !rows_with_new_value.contains(row)
    })?;
    Some(
        OldValueRestored {
            message,
            key,
            value: old?.clone(),
        }
        .into(),
    )
}

/// Detects that two nodes received the elements `x` and `y` in opposite orders, which explains why their `reads`
/// disagree about the order.
pub(super) fn detect_crossed_updates(
    records: &Records<'_>,
    key: &Value,
    reads: [&Operation; 2],
    [x, y]: [&Value; 2],
) -> Option<AnyCause> {
    let entries = [entry(key, x)?, entry(key, y)?];
    let fields = ValueFields::learn(
        records.workload,
        records.history,
        records.table,
        ValueKind::Entries,
        &entries,
    )?;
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
        CrossedUpdates {
            key: key.clone(),
            elements: [x.clone(), y.clone()],
            messages: messages.collect(),
            nodes,
        }
        .into()
    })
}

/// Two nodes on opposite sides of a partition each executed an operation without consulting another node or a
/// service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SplitBrain {
    partition: usize,
    executions: [Execution; 2],
}

impl Cause for SplitBrain {
    fn name(&self) -> &'static str {
        "split-brain"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let SplitBrain {
            partition,
            executions,
        } = self;
        let draft = &mut anomaly.draft;
        let records = draft.records;
        let [a, b] = executions.each_ref().map(|execution| {
            add_last_hop(draft, execution);
            &*execution.node
        });
        draft.add_fault(&records.faults[*partition], Some([a, b]));
        format!("a partition separated {a} from {b}, and each of them decided alone")
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        Some(suspend_fault(&records.faults[self.partition]))
    }
}

/// Two nodes received the same two list elements, but in opposite orders. `messages` pairs each delivery with the
/// element that it carried.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CrossedUpdates {
    key: Value,
    elements: [Value; 2],
    nodes: [String; 2],
    messages: Vec<(Row, Value)>,
}

impl Cause for CrossedUpdates {
    fn name(&self) -> &'static str {
        "crossed-updates"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let CrossedUpdates {
            key,
            elements: [x, y],
            nodes: [a, b],
            messages,
        } = self;
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        for (row, element) in messages {
            draft.add_message_with_default_text(
                &table.rows[*row],
                Tone::Past,
                &element.to_prose(),
                &describe_value_for_key(key, element),
            );
        }
        format!(
            "{a} received element {x} first, {b} received element {y} first, and each kept its order"
        )
    }
}

/// A node replied from its local state, and so missed a write. A partition separated the node from `writer`, the
/// node that had executed the write.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct IsolatedAnswer {
    partition: usize,
    execution: Execution,
    writer: String,
}

impl Cause for IsolatedAnswer {
    fn name(&self) -> &'static str {
        "isolated-answer"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let IsolatedAnswer {
            partition,
            execution,
            writer,
        } = self;
        let draft = &mut anomaly.draft;
        let records = draft.records;
        draft.add_fault(&records.faults[*partition], Some([writer, &execution.node]));
        format!(
            "{}, while a partition separated it from {writer}",
            render_local_reply(draft, execution)
        )
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        Some(suspend_fault(&records.faults[self.partition]))
    }
}

/// A node received a new value, and then a `message` that restored the old `value`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OldValueRestored {
    message: Row,
    key: Value,
    value: Value,
}

impl Cause for OldValueRestored {
    fn name(&self) -> &'static str {
        "old-value-returned"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let OldValueRestored {
            message,
            key,
            value,
        } = self;
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        let message = &table.rows[*message];
        draft.add_message_with_default_text(
            message,
            Tone::Past,
            &value.to_prose(),
            &describe_value_for_key(key, value),
        );
        let [from, to] = table.ends(message);
        format!("a message from {from} had restored value {value} on {to}")
    }
}

/// A node was killed and restarted between two operations that it executed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Killed {
    pub kill: usize,
    pub node: String,
}

impl Cause for Killed {
    fn name(&self) -> &'static str {
        "killed"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let Killed { kill, node } = self;
        let draft = &mut anomaly.draft;
        let records = draft.records;
        draft.add_fault(&records.faults[*kill], Some([node, node]));
        format!("{node} was killed in between")
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        Some(suspend_fault(&records.faults[self.kill]))
    }
}

/// A node replied from its local state without having received an update. The update was either late or dropped.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MissedUpdate {
    message: Row,
    key: Value,
    value: Value,
    execution: Execution,
}

impl Cause for MissedUpdate {
    fn name(&self) -> &'static str {
        "missed-update"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let MissedUpdate {
            message,
            key,
            value,
            execution,
        } = self;
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        let message = &table.rows[*message];
        let tone = message
            .received_us
            .map_or(Tone::Wrong, |_| Tone::Established);
        draft.add_message_with_default_text(
            message,
            tone,
            &value.to_prose(),
            &describe_value_for_key(key, value),
        );
        let (reply_clause, [from, _]) = (render_local_reply(draft, execution), table.ends(message));
        if let Some(at) = message.received_us {
            let delay = format_duration(to_history_time(at).saturating_sub(execution.replied_at));
            format!(
                "{reply_clause}, and the message with value {value} from {from} arrived {delay} later"
            )
        } else {
            draft.add_fault_that_dropped(message);
            let why_undelivered = table.fate(message);
            format!("{reply_clause}; {from} had sent it value {value}, but {why_undelivered}")
        }
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        deliver_message(records, self.message)
    }
}

/// The nodes sent each other no messages.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NoMessages;

impl Cause for NoMessages {
    fn name(&self) -> &'static str {
        "no-messages"
    }

    fn render(&self, _: &mut Anomaly<'_>) -> String {
        "the nodes sent each other no messages".to_owned()
    }
}

/// A node replied from its local state.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LocalAnswer {
    execution: Execution,
}

impl Cause for LocalAnswer {
    fn name(&self) -> &'static str {
        "local-answer"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let reply_clause = render_local_reply(&mut anomaly.draft, &self.execution);
        format!("{reply_clause}, without asking another node")
    }
}

/// One node handled two conflicting operations at the same time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Interleaved {
    node: String,
}

impl Cause for Interleaved {
    fn name(&self) -> &'static str {
        "interleaved"
    }

    fn render(&self, _: &mut Anomaly<'_>) -> String {
        format!("{} handled both requests at the same time", self.node)
    }
}

fn describe_value_for_key(key: &Value, value: &Value) -> String {
    format!("value {value} for key {}", key.to_prose())
}

/// If the operation was forwarded between nodes, adds the last forwarding message to the draft.
fn add_last_hop(draft: &mut Draft<'_>, execution: &Execution) {
    let table = draft.records.table;
    if let Some(&hop) = execution.hops.last() {
        let ([from, to], f) = (
            table.ends(&table.rows[hop]),
            &draft.records.operation(execution.operation).f,
        );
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

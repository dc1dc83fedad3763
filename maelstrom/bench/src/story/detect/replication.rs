//! Why an operation did not see the effect of another one.
//!
//! The node that a client asked may only have forwarded the request, so every cause here starts from the node that
//! decided the operation. If that node consulted others, what it knew by itself proves nothing, and no cause is named.

use serde_json::Value as Json;

use crate::edn::Value;
use crate::history::Operation;
use crate::story::anomaly::Unaware;
use crate::story::case::{Case, time};
use crate::story::cause::{Cause, Decision, Row};
use crate::story::fields::{self, Facts, ValueFields, entry};
use crate::trace::{EndpointRole, MessageTable, role};

pub(super) fn causes(case: &Case<'_>, unaware: Unaware<'_>) -> Vec<Option<Cause>> {
    let both = [unaware.first, unaware.second];
    let mut causes = vec![
        split_brain(case, both),
        killed(case, both),
        no_messages(case, both),
    ];
    let writer = last_hop(case, unaware.first);
    let Some((writer, decision)) = writer.zip(decision(case, unaware.second)) else {
        return causes;
    };
    causes.push(update_in_transit(case, unaware, &writer, &decision));
    if writer.node != decision.node {
        let mut faults = case.faults.iter();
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
        && unaware.old.is_none()
    {
        causes.push(Some(Cause::Interleaved {
            node: decision.node,
        }));
    }
    causes
}

/// Finds why a node never had a message of a log, or had it no longer.
pub(super) fn unpolled(case: &Case<'_>, unaware: Unaware<'_>) -> Vec<Option<Cause>> {
    let both = [unaware.first, unaware.second];
    let deciders = last_hop(case, unaware.first).zip(decision(case, unaware.second));
    let missed = deciders
        .and_then(|(writer, decision)| update_in_transit(case, unaware, &writer, &decision));
    let dropped = missed.filter(|cause| {
        matches!(cause, Cause::MissedUpdate { message, .. } if case.table.rows[*message].received_us.is_none())
    });
    vec![
        killed(case, both),
        no_messages(case, both),
        dropped,
        super::service::ignored_refusal(case, unaware.first),
    ]
}

pub(super) fn split_brain(case: &Case<'_>, both: [&Operation; 2]) -> Option<Cause> {
    let decisions = [decision(case, both[0])?, decision(case, both[1])?];
    // A read changes nothing, so it is no decision that could conflict.
    if both.iter().any(|operation| operation.f == "read") {
        return None;
    }
    let partition = case.faults.iter().position(|fault| {
        fault.separates(&decisions[0].node, &decisions[1].node)
            && decisions
                .iter()
                .all(|it| fault.is_between(it.answered, it.answered))
    })?;
    Some(Cause::SplitBrain {
        partition,
        decisions,
    })
}

/// Finds a kill of the node that handled the first operation, if it then decided the second one alone.
pub(super) fn killed(case: &Case<'_>, [first, second]: [&Operation; 2]) -> Option<Cause> {
    let node = match case.table.rows.is_empty() {
        true => case
            .known_node(second)
            .filter(|node| *node == case.node(first))?,
        false => {
            let node = decision(case, second)?.node;
            (last_hop(case, first)?.node == node).then_some(node)?
        }
    };
    let kill = case.last_kill(&node, case.whole(first).0.time, case.answer(second)?.time)?;
    Some(Cause::Killed { kill, node })
}

fn no_messages(case: &Case<'_>, [first, second]: [&Operation; 2]) -> Option<Cause> {
    let table = case.table;
    let is_silent =
        !table.rows.is_empty() && !table.rows.iter().any(|row| table.is_between_servers(row));
    (is_silent && case.node(first) != case.node(second)).then_some(Cause::NoMessages)
}

/// Finds the message that would have brought the new value in time, or one that brought the old value back.
fn update_in_transit(
    case: &Case<'_>,
    unaware: Unaware<'_>,
    writer: &Decision,
    decision: &Decision,
) -> Option<Cause> {
    let Unaware { key, old, new, .. } = unaware;
    let table = case.table;
    let entries = [entry(key, old.unwrap_or(new))?, entry(key, new)?];
    let fields = ValueFields::learn(case.history, table, Facts::Entries, &entries)?;
    let [with_old, with_new] = entries.map(|entry| {
        let mut rows = fields.rows_with(&entry);
        rows.retain(|&row| {
            let [from, to] = table.ends(&table.rows[row]);
            let was_refused = table.rows[row]
                .answer
                .is_some_and(|it| table.kinds[table.rows[it].kind] == "error");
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
    let had_new = match writer.node == decision.node {
        true => Some(writer.answered),
        false => updates
            .clone()
            .filter_map(arrival)
            .min()
            .filter(|at| *at < decision.answered),
    };
    let key = key.clone();
    let Some(since) = had_new else {
        let message = *updates.into_iter().next()?;
        return Some(Cause::MissedUpdate {
            message,
            key,
            value: new.clone(),
            decision: decision.clone(),
        });
    };
    // A log or a batch that has both values may have them in the right order.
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

/// Checks whether each of two nodes first received the element that it shows first.
pub(super) fn crossed_updates(
    case: &Case<'_>,
    key: &Value,
    reads: [&Operation; 2],
    [x, y]: [&Value; 2],
) -> Option<Cause> {
    let entries = [entry(key, x)?, entry(key, y)?];
    let fields = ValueFields::learn(case.history, case.table, Facts::Entries, &entries)?;
    let [of_x, of_y] = [fields.spread(&entries[0])?, fields.spread(&entries[1])?];
    let nodes = [
        decision(case, reads[0])?.node,
        decision(case, reads[1])?.node,
    ];
    let receipts = |node: &str| {
        let node = case.endpoint(node)?;
        Some([
            (of_x.received.get(&node)?, x),
            (of_y.received.get(&node)?, y),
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

/// Returns where an operation was decided; `None` if that node waited for another server.
fn decision(case: &Case<'_>, operation: &Operation) -> Option<Decision> {
    let decision = last_hop(case, operation)?;
    let request = decision.hops.last().copied().or(case.request(operation))?;
    let table = case.table;
    let answer = table.rows[request].answer?;
    let has_waited = sent_while_handling(table, request, answer).any(|row| {
        let asked = &table.rows[row];
        table.rows[row + 1..answer].iter().any(|back| {
            let is_in_time = back
                .received_us
                .is_some_and(|at| at <= table.rows[answer].sent_us);
            [back.src, back.dest] == [asked.dest, asked.src] && is_in_time
        })
    });
    (!has_waited).then_some(decision)
}

/// Follows an operation to the last node that it was forwarded to.
fn last_hop(case: &Case<'_>, operation: &Operation) -> Option<Decision> {
    let table = case.table;
    let mut request = case.request(operation)?;
    let mut hops = Vec::new();
    while let Some(next) = forwarded(table, request) {
        hops.push(next);
        request = next;
    }
    let message = &table.rows[request];
    Some(Decision {
        operation: operation.index,
        node: table.ends(message)[1].to_owned(),
        hops,
        arrived: time(message.received_us?),
        answered: time(table.rows[message.answer?].sent_us),
    })
}

/// Returns the message by which a node forwarded a request to one other node, whose reply it then relayed.
fn forwarded(table: &MessageTable, request: Row) -> Option<Row> {
    let answer = table.rows[request].answer?;
    let (asked, answered) = (scalars(table, request), scalars(table, answer));
    let kind = table.rows[request].kind;
    let copies = sent_while_handling(table, request, answer).filter(|&row| {
        let (message, data) = (&table.rows[row], scalars(table, row));
        let has_type = message.kind == kind || data.contains(&table.kinds[kind].as_str().into());
        has_type
            && role(table.ends(message)[1]) == EndpointRole::Node
            && asked.iter().all(|part| data.contains(part))
    });
    let copies: Vec<Row> = copies.collect();
    // Copies to several nodes replicate the request.
    let receiver = table.rows[*copies.first()?].dest;
    if copies.iter().any(|&row| table.rows[row].dest != receiver) {
        return None;
    }
    copies.into_iter().find(|&row| {
        table.rows[row].answer.is_some_and(|reply| {
            let data = scalars(table, reply);
            let is_in_time = table.rows[reply]
                .received_us
                .is_some_and(|at| at <= table.rows[answer].sent_us);
            is_in_time && answered.iter().all(|part| data.contains(part))
        })
    })
}

/// Returns the messages that a node sent to other servers between receiving a request and answering it.
fn sent_while_handling(
    table: &MessageTable,
    request: Row,
    answer: Row,
) -> impl Iterator<Item = Row> {
    let (node, arrived) = (table.rows[request].dest, table.rows[request].received_us);
    (request + 1..answer).filter(move |&row| {
        let message = &table.rows[row];
        message.src == node && Some(message.sent_us) >= arrived && table.is_between_servers(message)
    })
}

/// Returns the numbers and strings anywhere in a message's data.
fn scalars(table: &MessageTable, row: Row) -> Vec<Json> {
    fields::scalars(&Json::Object(table.data(&table.rows[row])))
        .cloned()
        .collect()
}

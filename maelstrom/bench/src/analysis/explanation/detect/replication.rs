//! Why an operation did not see the effect of another one.
//!
//! The node that a client asked may only have forwarded the request, so every cause here starts from the node that
//! decided the operation. If that node consulted others, what it knew by itself proves nothing, and no cause is named.

use super::handling::{decision, last_hop};
use crate::edn::Value;
use crate::explanation::anomaly::Unaware;
use crate::explanation::case::{Case, time};
use crate::explanation::cause::{Cause, Decision, Row};
use crate::history::Operation;
use crate::trace::{EndpointRole, role};
use crate::values::{Facts, ValueFields, entry};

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

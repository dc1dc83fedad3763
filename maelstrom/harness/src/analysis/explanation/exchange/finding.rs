//! Finds what a finding cites: its subject, the events of its story, and the requests behind them.

use std::collections::BTreeSet;

use super::activity::{Activity, Item};
use crate::analysis::explanation::Record;
use crate::analysis::explanation::onset::warning_with_operation;
use crate::analysis::explanation::records::{Row, to_history_time};
use crate::cluster::trace::MessageRow;
use crate::run::check::Results;
use crate::run::warning::{Subject, Warning};

/// Returns the subject of the sentences below which the exchange appears.
pub(super) fn subject_of_headline(results: &Results, warnings: &[Warning]) -> Subject {
    let mut subjects = [
        results.diagnosis().map(|story| &story.subject),
        results.breach().map(|breach| &breach.subject),
    ]
    .into_iter()
    .flatten();
    let first = subjects
        .next()
        .or_else(|| Some(&*warning_with_operation(warnings)?.subject));
    let mut subject = first.cloned().unwrap_or_default();
    for other in subjects {
        subject.include(other);
    }
    subject
}

/// Returns the unanswered requests that a breach, such as a deadlock, identifies by their node and time.
pub(super) fn unanswered_requests_in_breach(activity: &Activity<'_>) -> Vec<Row> {
    let records = activity.records;
    let Some(breach) = records.results.breach() else {
        return Vec::new();
    };
    let Subject { nodes, times, .. } = &breach.subject;
    let is_unanswered = |request: &MessageRow| {
        let [_, node] = records.table.ends(request);
        request.answer.is_none()
            && request.msg_id.is_some()
            && nodes.iter().any(|name| name == node)
    };
    let times_of = |request: &MessageRow| {
        let invocation = request
            .operation
            .and_then(|index| records.history.get(index));
        let arrival = request.received_us.map(to_history_time);
        arrival
            .into_iter()
            .chain(invocation.map(|entry| entry.time))
    };
    let rows = &records.table.rows;
    // The message table rounds to microseconds.
    times
        .iter()
        .filter_map(|&time| {
            rows.iter().position(|row| {
                is_unanswered(row) && times_of(row).any(|at| at.abs_diff(time).as_micros() <= 1)
            })
        })
        .collect()
}

/// Returns the events of the story and the operations that the headline names, or else the run's
/// failing request.
pub(super) fn cited_items(
    activity: &Activity<'_>,
    warnings: &[Warning],
    operations: &[usize],
) -> BTreeSet<Item> {
    let records = activity.records;
    let mut items = BTreeSet::new();
    let mut rows: Vec<Row> = operations
        .iter()
        .filter_map(|&index| records.message_row(Record::Operation(index)))
        .collect();
    for (index, event) in activity.story.iter().enumerate() {
        if let Some(row) = records.message_row(event.record) {
            rows.push(row);
        } else if let Record::Fault(entry) = event.record {
            // The line of a fault also says when it ended.
            let faults = records.faults.iter().filter(|fault| fault.index == entry);
            items.extend(faults.filter_map(|fault| activity.fault_item(fault)));
        } else {
            items.insert(Item::Event(index));
        }
    }
    if activity.story.is_empty()
        && let Some(row) = records.failing_request(warnings)
    {
        rows.push(row);
    }
    for row in rows {
        let request = activity.request_of(row).unwrap_or(row);
        // The relayed copies of a request share its reply, and show which node served it.
        let answer = activity.message(request).answer;
        let copies = (request..answer.unwrap_or(request + 1))
            .filter(|&copy| activity.message(copy).answer == answer);
        items.extend(copies.map(Item::Message));
    }
    items
}

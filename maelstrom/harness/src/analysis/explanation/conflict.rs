//! Explains two state reports that contradict each other, such as two leaders in one term. The events are the last
//! messages that each node received, and the kills in between, which may have erased a vote or an entry.

use super::Explanation;
use super::draft::Draft;
use super::records::{Records, to_history_time};
use super::{Shape, Tone};
use crate::cluster::trace::{MessageRow, StateLog};
use crate::run::audits::{Report, find_conflict};

/// The number of messages that are shown before each report. Two votes make a quorum of five nodes.
const MESSAGES_PER_REPORT: usize = 2;

const KILLS_MAX: usize = 3;

/// Explains the first conflict between state reports, if there is one and the messages show what led to it.
pub(super) fn explain(records: &Records<'_>, states: &StateLog) -> Option<Explanation> {
    let conflict = find_conflict(states, &records.results.settings().nodes)?;
    let mut draft = Draft::new(records);
    let events = conflict
        .reports
        .each_ref()
        .map(|report| add_report(&mut draft, report));
    match events {
        [Some(first), Some(second)] => draft.set_contradiction(first, second),
        [None, None] => return None,
        _ => {}
    }
    let [first, second] = &conflict.reports;
    let kills = records
        .faults
        .iter()
        .filter(|fault| fault.name == "kill" && fault.overlaps(first.at, second.at));
    for kill in kills.rev().take(KILLS_MAX) {
        draft.add_fault(kill, None);
    }
    draft.subject.include(&conflict.warning.subject);
    Some(draft.finish(conflict.warning.kind.name(), &conflict.warning.first, None))
}

/// Adds the last messages that the node received from other servers before its report. Returns the event of the last one.
fn add_report(draft: &mut Draft<'_>, report: &Report) -> Option<usize> {
    let records = draft.records;
    let table = records.table;
    let node = &records.results.settings().nodes[report.node];
    let endpoint = records.endpoint_index(node)?;
    let mut received: Vec<&MessageRow> = table
        .rows
        .iter()
        .filter(|row| {
            row.dest == endpoint
                && row
                    .received_us
                    .is_some_and(|at_us| to_history_time(at_us) <= report.at)
        })
        .filter(|row| table.is_between_servers(row))
        .collect();
    received.sort_by_key(|row| row.received_us);
    let mut event = None;
    for row in &received[received.len().saturating_sub(MESSAGES_PER_REPORT)..] {
        let body = records.quote(row);
        event =
            Some(draft.add_message_with_default_text(row, Tone::Plain, records.kind(row), &body));
    }
    let event = event?;
    draft.append_to_event(event, &format!(", and then reported {}", report.content));
    draft.add_mark(
        (event, Tone::Wrong, "reports its state"),
        Shape::Note,
        [node; 2],
        (report.at, None),
    );
    Some(event)
}

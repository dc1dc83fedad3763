//! Detects polls of a Kafka-style log that start at the wrong offset, skip an offset, or are out of order. The
//! requested offsets appear only in the clients' request messages, not in the history.

use std::collections::BTreeSet;

use crate::edn::Value;
use crate::explanation::anomaly::{LogView, keys};
use crate::explanation::cause::{Cause, PollOrder, PollStart};
use crate::explanation::records::Records;

/// The minimum number of skipped log entries needed to conclude that a node always skips the requested offset. A single
/// entry may simply have been lost.
const SKIPPED_MIN: usize = 2;

/// The maximum number of keys whose polls are compared. Each key requires a pass over the history.
const KEYS_MAX: usize = 10;

/// Runs the detectors on the polls of `key`. `proof` holds the history indices of the operations that prove the
/// anomaly.
pub(super) fn causes(records: &Records<'_>, key: &Value, proof: &[usize]) -> Vec<Option<Cause>> {
    let views = LogView::all_for_key(records, key);
    let (sends, polls): (Vec<&LogView<'_>>, Vec<&LogView<'_>>) =
        views.iter().partition(|view| view.is_send);
    let starts = poll_starts(records, key, &views);
    let wrong_polls = starts.iter().filter(|poll| proof.contains(&poll.operation));
    let single_poll_cause = wrong_polls.rev().find_map(|start| {
        let poll = start.clone();
        if poll.first < poll.requested {
            return Some(Cause::PollFromWrongOffset { poll });
        }
        let send = sends
            .iter()
            .find(|send| (poll.requested..poll.first).contains(&send.offset_range().0))?;
        let operation = records.history.get(poll.operation)?;
        let (poll_invocation_index, node) =
            (records.pair(operation).0.index, records.node(operation));
        if send.operation.index > poll_invocation_index && records.node(send.operation) == node {
            return Some(Cause::PollOvertookSend {
                poll,
                send: send.operation.index,
            });
        }
        // If an earlier poll on this node returned the skipped message, the node had the message and started at the
        // wrong offset. That does not follow if the node has been killed since, because it may have lost the message.
        let earlier_poll = polls.iter().rfind(|other| {
            other.operation.index < poll_invocation_index
                && records.node(other.operation) == node
                && other.messages.contains(&send.messages[0])
        })?;
        let was_killed = records
            .last_kill(&node, earlier_poll.operation.time, operation.time)
            .is_some();
        (!was_killed).then_some(Cause::PollFromWrongOffset { poll })
    });
    vec![
        detect_skipped_requested_offset(records, key),
        single_poll_cause,
        detect_out_of_order_poll(&polls, proof),
        detect_skipped_in_flight_send(records, &sends, &polls, proof),
    ]
}

/// Returns the requested offset and the first returned offset of each poll of `key`.
fn poll_starts(records: &Records<'_>, key: &Value, views: &[LogView<'_>]) -> Vec<PollStart> {
    let start = |poll: &LogView<'_>| {
        let request = records
            .table
            .data(&records.table.rows[records.request_row(poll.operation)?]);
        Some(PollStart {
            operation: poll.operation.index,
            key: key.clone(),
            requested: request.get("offsets")?.get(key.as_str()?)?.as_i64()?,
            first: poll.offset_range().0,
        })
    };
    views
        .iter()
        .filter(|view| !view.is_send)
        .filter_map(start)
        .collect()
}

/// Checks whether all polls, of this key and of others, skip the message at the requested offset.
fn detect_skipped_requested_offset(records: &Records<'_>, key: &Value) -> Option<Cause> {
    let other_keys = keys(records).into_iter().filter(|other| *other != key);
    let starts_at_existing_offsets = |key: &Value| {
        let views = LogView::all_for_key(records, key);
        let mut starts = poll_starts(records, key, &views);
        starts.retain(|poll| {
            views
                .iter()
                .any(|send| send.is_send && send.offset_range().0 == poll.requested)
        });
        starts
    };
    let polls: Vec<PollStart> = [key]
        .into_iter()
        .chain(other_keys)
        .take(KEYS_MAX)
        .flat_map(starts_at_existing_offsets)
        .collect();
    let skipped_offsets: BTreeSet<(&Value, i64)> = polls
        .iter()
        .map(|poll| (&poll.key, poll.requested))
        .collect();
    let always_skips = skipped_offsets.len() >= SKIPPED_MIN
        && polls.iter().all(|poll| poll.first > poll.requested);
    let poll = polls
        .first()
        .filter(|poll| always_skips && poll.key == *key)?;
    Some(Cause::PollsSkipRequestedOffset { poll: poll.clone() })
}

fn offsets<'a>(poll: &'a LogView<'_>) -> impl Iterator<Item = i64> + 'a {
    poll.messages.iter().map(|(offset, _)| *offset)
}

/// Finds a poll whose offsets are not in ascending order, and determines the order that the polls use instead.
fn detect_out_of_order_poll(polls: &[&LogView<'_>], proof: &[usize]) -> Option<Cause> {
    let poll = polls
        .iter()
        .find(|poll| proof.contains(&poll.operation.index) && !offsets(poll).is_sorted())?;
    let all_polls = |has_order: fn(&LogView<'_>) -> bool| polls.iter().all(|poll| has_order(poll));
    let order = if all_polls(|poll| offsets(poll).is_sorted_by(|a, b| a > b)) {
        PollOrder::Descending
    } else if all_polls(|poll| offsets(poll).map(|offset| offset.to_string()).is_sorted()) {
        PollOrder::AsStrings
    } else {
        PollOrder::Other
    };
    Some(Cause::PollOutOfOrder {
        poll: poll.operation.index,
        order,
    })
}

/// Finds a gap in a poll at an offset whose send was still in progress. Reports the gap only if every gap in the key's
/// polls is at an in-flight send. If there are other gaps, a different bug is skipping offsets, and may have hit the
/// in-flight send by chance.
fn detect_skipped_in_flight_send(
    records: &Records<'_>,
    sends: &[&LogView<'_>],
    polls: &[&LogView<'_>],
    proof: &[usize],
) -> Option<Cause> {
    let mut cause = None;
    for poll in polls {
        let poll_invocation_index = records.pair(poll.operation).0.index;
        let skipped_sends = sends.iter().filter(|send| {
            poll.poll_spans_offset(send.offset_range().0)
                && !poll.messages.contains(&send.messages[0])
        });
        for send in skipped_sends {
            if send.operation.index < poll_invocation_index {
                return None;
            }
            if proof.contains(&poll.operation.index) {
                cause.get_or_insert(Cause::PollSkippedInFlightSend {
                    send: send.operation.index,
                    offset: send.offset_range().0,
                });
            }
        }
    }
    cause
}

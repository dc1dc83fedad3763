//! Detects faulty polls of a Kafka-style log. A faulty poll starts at the wrong offset, skips an offset, or returns
//! messages out of order.
//!
//! The history does not record which offsets a poll requested, so this module reads them from the clients' request
//! messages.

use std::collections::BTreeSet;

use super::{AnyCause, Cause};
use crate::edn::Value;
use crate::explanation::anomaly::{Anomaly, LogView, sent_keys};
use crate::explanation::draft::Draft;
use crate::explanation::records::{Records, to_history_time};
use crate::explanation::{Record, Tone};

/// The detector needs this many distinct skipped messages to conclude that polls always skip the requested offset. A
/// single skipped message may simply have been lost.
const MIN_SKIPPED_MESSAGES: usize = 2;

/// The maximum number of keys whose polls are compared. Each key requires a pass over the history.
const MAX_KEYS: usize = 10;

/// Runs the detectors on the polls of `key`. Returns one element per detector, which is `None` if that detector found
/// no cause. `proof` holds the history indices of the operations that prove the anomaly.
pub(super) fn causes(records: &Records<'_>, key: &Value, proof: &[usize]) -> Vec<Option<AnyCause>> {
    // Each view holds the messages that one operation sent to `key` or polled from it.
    let views = LogView::all_for_key(records, key);
    let (sends, polls): (Vec<&LogView<'_>>, Vec<&LogView<'_>>) =
        views.iter().partition(|view| view.is_send);
    let starts = poll_starts(records, key, &views);
    let starts_in_proof = starts.iter().filter(|poll| proof.contains(&poll.operation));
    let single_poll_cause = starts_in_proof.rev().find_map(|start| {
        let poll = start.clone();
        if poll.first_returned < poll.requested {
            return Some(PollFromWrongOffset { poll }.into());
        }
        // Find a send whose message the poll skipped.
        let send = sends
            .iter()
            .find(|send| (poll.requested..poll.first_returned).contains(&send.offset_range().0))?;
        let operation = records.history.get(poll.operation)?;
        let (poll_invocation_index, node) = (
            records.invocation_and_completion(operation).0.index,
            records.node(operation),
        );
        // The poll overtook the send if both ran on the same node and the send had not completed when the poll began.
        if send.operation.index > poll_invocation_index && records.node(send.operation) == node {
            return Some(
                PollOvertookSend {
                    poll,
                    send: send.operation.index,
                }
                .into(),
            );
        }
        // If an earlier poll on this node returned the skipped message, then the node had the message, and this poll
        // started at the wrong offset. The exception is a node that was killed between the two polls, because it may
        // have lost the message.
        let earlier_poll = polls.iter().rfind(|other| {
            other.operation.index < poll_invocation_index
                && records.node(other.operation) == node
                && other.messages.contains(&send.messages[0])
        })?;
        let was_killed = records
            .last_kill(&node, earlier_poll.operation.time, operation.time)
            .is_some();
        (!was_killed).then_some(PollFromWrongOffset { poll }.into())
    });
    vec![
        detect_skipped_requested_offset(records, key),
        single_poll_cause,
        detect_out_of_order_poll(&polls, proof),
        detect_skipped_in_flight_send(records, &sends, &polls, proof),
    ]
}

/// Returns two offsets for each poll of `key`: the offset that it requested, and the first offset that it returned.
fn poll_starts(records: &Records<'_>, key: &Value, views: &[LogView<'_>]) -> Vec<PollStart> {
    let start_of = |poll: &LogView<'_>| {
        let request = records
            .table
            .data(&records.table.rows[records.request_row(poll.operation)?]);
        Some(PollStart {
            operation: poll.operation.index,
            key: key.clone(),
            requested: request.get("offsets")?.get(key.as_str()?)?.as_i64()?,
            first_returned: poll.offset_range().0,
        })
    };
    views
        .iter()
        .filter(|view| !view.is_send)
        .filter_map(start_of)
        .collect()
}

/// Detects a bug in which every poll skips the message at the requested offset. The detector examines the polls of
/// other keys as well as those of `key`.
fn detect_skipped_requested_offset(records: &Records<'_>, key: &Value) -> Option<AnyCause> {
    let other_keys = sent_keys(records).into_iter().filter(|other| *other != key);
    // Consider a poll only if some message was sent at the offset that the poll requested.
    let polls_requesting_existing_offsets = |key: &Value| {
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
        .take(MAX_KEYS)
        .flat_map(polls_requesting_existing_offsets)
        .collect();
    let requested_offsets: BTreeSet<(&Value, i64)> = polls
        .iter()
        .map(|poll| (&poll.key, poll.requested))
        .collect();
    let always_skips = requested_offsets.len() >= MIN_SKIPPED_MESSAGES
        && polls
            .iter()
            .all(|poll| poll.first_returned > poll.requested);
    let poll = polls
        .first()
        .filter(|poll| always_skips && poll.key == *key)?;
    Some(PollsSkipRequestedOffset { poll: poll.clone() }.into())
}

fn offsets<'a>(poll: &'a LogView<'_>) -> impl Iterator<Item = i64> + 'a {
    poll.messages.iter().map(|(offset, _)| *offset)
}

/// Finds a poll whose offsets are not in ascending order, and determines the order that the polls use instead.
fn detect_out_of_order_poll(polls: &[&LogView<'_>], proof: &[usize]) -> Option<AnyCause> {
    let poll = polls
        .iter()
        .find(|poll| proof.contains(&poll.operation.index) && !offsets(poll).is_sorted())?;
    let all_polls_satisfy =
        |has_order: fn(&LogView<'_>) -> bool| polls.iter().all(|poll| has_order(poll));
    let order = if all_polls_satisfy(|poll| offsets(poll).is_sorted_by(|a, b| a > b)) {
        PollOrder::Descending
    } else if all_polls_satisfy(|poll| offsets(poll).map(|offset| offset.to_string()).is_sorted()) {
        PollOrder::AsStrings
    } else {
        PollOrder::Other
    };
    Some(
        PollOutOfOrder {
            poll: poll.operation.index,
            order,
        }
        .into(),
    )
}

/// Detects a poll that skipped an in-flight message. A message is *in flight* if its send has not completed when the
/// poll begins.
///
/// Returns `None` if any poll skipped a message whose send had already completed. That points to a different bug, which
/// could also explain why the in-flight message was skipped.
fn detect_skipped_in_flight_send(
    records: &Records<'_>,
    sends: &[&LogView<'_>],
    polls: &[&LogView<'_>],
    proof: &[usize],
) -> Option<AnyCause> {
    let mut cause = None;
    for poll in polls {
        let poll_invocation_index = records.invocation_and_completion(poll.operation).0.index;
        let skipped_sends = sends.iter().filter(|send| {
            poll.is_poll_spanning(send.offset_range().0)
                && !poll.messages.contains(&send.messages[0])
        });
        for send in skipped_sends {
            if send.operation.index < poll_invocation_index {
                return None;
            }
            if proof.contains(&poll.operation.index) {
                cause.get_or_insert(
                    PollSkippedInFlightSend {
                        send: send.operation.index,
                        offset: send.offset_range().0,
                    }
                    .into(),
                );
            }
        }
    }
    cause
}

/// Every poll of a Kafka log skips the entry at the requested offset.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollsSkipRequestedOffset {
    poll: PollStart,
}

impl Cause for PollsSkipRequestedOffset {
    fn name(&self) -> &'static str {
        "polls-skip-requested-offset"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        format!(
            "{}, and no poll returned the offset that it asked for",
            self.poll.render(&mut anomaly.draft)
        )
    }
}

/// A poll returned log entries that are not sorted by offset.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollOutOfOrder {
    poll: usize,
    order: PollOrder,
}

impl Cause for PollOutOfOrder {
    fn name(&self) -> &'static str {
        "poll-out-of-order"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let records = anomaly.draft.records;
        let node = records.node(records.operation(self.poll));
        let order = match self.order {
            PollOrder::Descending => "in descending order of their offsets",
            PollOrder::AsStrings => {
                "with their offsets sorted as strings, so that 10 comes before 2"
            }
            PollOrder::Other => "out of offset order",
        };
        format!("{node} returned the messages of one poll {order}")
    }
}

/// A poll returned a later offset while the send for an earlier offset was still in progress.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollOvertookSend {
    poll: PollStart,
    send: usize,
}

impl Cause for PollOvertookSend {
    fn name(&self) -> &'static str {
        "poll-overtook-send"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let PollOvertookSend { poll, send } = self;
        let draft = &mut anomaly.draft;
        draft.add_operation_by_index(*send, Tone::Established);
        format!(
            "{}, while the send of an earlier offset was still in progress",
            poll.render(draft)
        )
    }
}

/// A poll skipped `offset`, but returned the entries before and after it. The send for `offset` was still in
/// progress.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollSkippedInFlightSend {
    send: usize,
    offset: i64,
}

impl Cause for PollSkippedInFlightSend {
    fn name(&self) -> &'static str {
        "poll-overtook-send"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let PollSkippedInFlightSend { send, offset } = *self;
        let draft = &mut anomaly.draft;
        // `Tone::Established` makes the diagram draw the send as a known fact, which the poll contradicts.
        draft.add_operation_by_index(send, Tone::Established);
        let node = draft.records.node(draft.records.operation(send));
        format!("the poll skipped offset {offset} while its send on {node} was still in progress")
    }
}

/// A poll's result started at the wrong offset. Either it started before the requested offset, or it skipped an
/// entry that the node had returned earlier.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollFromWrongOffset {
    poll: PollStart,
}

impl Cause for PollFromWrongOffset {
    fn name(&self) -> &'static str {
        "poll-from-wrong-offset"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        self.poll.render(&mut anomaly.draft)
    }
}

/// The offset that a poll requested, and the first offset that it returned.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PollStart {
    operation: usize,
    key: Value,
    requested: i64,
    first_returned: i64,
}

impl PollStart {
    /// Describes a poll whose reply started at the wrong offset. Also adds the poll's request to the draft as an event.
    fn render(&self, draft: &mut Draft<'_>) -> String {
        let records = draft.records;
        let operation = records.operation(self.operation);
        let node = records.node(operation);
        let PollStart {
            key,
            requested,
            first_returned,
            ..
        } = self;
        if let Some(request_row) = records.request_row(operation) {
            let text = format!(
                "{} asked {node} for key {} from offset {requested}.",
                records.client(operation),
                key.to_prose()
            );
            let message = &records.table.rows[request_row];
            draft.add_event(
                to_history_time(message.sent_us),
                &node,
                text,
                Record::Message(message.id),
            );
        }
        format!(
            "{node} answered a poll from offset {requested} starting at offset {first_returned}"
        )
    }
}

/// The incorrect order in which a poll returned its offsets. The correct order is ascending.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum PollOrder {
    Descending,
    /// The offsets are sorted as text, so that 10 comes before 2.
    AsStrings,
    Other,
}

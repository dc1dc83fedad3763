//! Detects faulty polls of a Kafka-style log. A faulty poll starts at the wrong offset, skips an offset, or returns
//! messages out of order.
//!
//! The history does not record which offsets a poll requested, so this module reads them from the clients' request
//! messages.

use std::collections::BTreeSet;
use std::iter;

use super::{Attribution, Cause};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::anomaly::{LogView, sent_keys};
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::records::Records;
use crate::edn::Value;

/// The detector needs this many distinct skipped messages to conclude that polls always skip the requested offset. A
/// single skipped message may simply have been lost.
const MIN_SKIPPED_MESSAGES: usize = 2;

/// The maximum number of keys whose polls are compared. Each key requires a pass over the history.
const MAX_KEYS: usize = 10;

/// Runs the detectors on the polls of `key`. Returns one element per detector, which is `None` if that detector found
/// no cause. `proof` holds the history indices of the operations that prove the anomaly.
pub(super) fn causes<'a>(
    draft: &Draft<'a>,
    key: &Value,
    proof: &[usize],
) -> Vec<Option<Attribution<'a>>> {
    let records = draft.records;
    // Each view holds the messages that one operation sent to `key` or polled from it.
    let views = LogView::all_for_key(records, key);
    let (sends, polls): (Vec<&LogView<'_>>, Vec<&LogView<'_>>) =
        views.iter().partition(|view| view.is_send);
    let starts = poll_starts(records, key, &views);
    vec![
        detect_skipped_requested_offset(draft, key),
        detect_early_start(draft, &starts, proof),
        detect_out_of_order_poll(draft, &polls, proof),
        show_skipped_send(draft, &sends, &polls, &starts, proof),
    ]
}

/// Detects that a poll of the proof returned messages from before the offset that it requested.
fn detect_early_start<'a>(
    draft: &Draft<'a>,
    starts: &[PollStart],
    proof: &[usize],
) -> Option<Attribution<'a>> {
    let poll = starts
        .iter()
        .rfind(|poll| proof.contains(&poll.operation) && poll.first_returned < poll.requested)?;
    Some(poll.blame(draft, Cause::PollFromWrongOffset, ""))
}

/// Adds the send of a message that a poll of the proof skipped, unless the proof already has that
/// send. This names no cause, but the exchange then shows how the send was handled.
fn show_skipped_send<'a>(
    draft: &Draft<'a>,
    sends: &[&LogView<'_>],
    polls: &[&LogView<'_>],
    starts: &[PollStart],
    proof: &[usize],
) -> Option<Attribution<'a>> {
    let send = polls
        .iter()
        .filter(|poll| proof.contains(&poll.operation.index))
        .find_map(|poll| first_skipped_send(poll, sends, starts))?;
    if proof.contains(&send.operation.index) {
        return None;
    }
    let mut draft = draft.clone();
    draft.add_operation(send.operation, Tone::Established);
    draft.subject.member = Some(send.first_message().clone());
    Some(draft.without_cause())
}

/// Returns the first of `sends` whose message `poll` lacks, although the poll covered its offset.
fn first_skipped_send<'v, 'h>(
    poll: &LogView<'_>,
    sends: &[&'v LogView<'h>],
    starts: &[PollStart],
) -> Option<&'v LogView<'h>> {
    let first_expected = starts
        .iter()
        .find(|start| start.operation == poll.operation.index)
        .map_or(poll.lowest_offset(), |start| start.requested);
    let covered = first_expected..poll.highest_offset();
    sends.iter().copied().find(|send| {
        covered.contains(&send.lowest_offset()) && !poll.messages.contains(&send.messages[0])
    })
}

/// Returns two offsets for each poll of `key`: the offset that it requested, and the first offset that it returned.
fn poll_starts(records: &Records<'_>, key: &Value, views: &[LogView<'_>]) -> Vec<PollStart> {
    let start_of = |poll: &LogView<'_>| {
        let row = records.request_row(poll.operation)?;
        let request = records.table.data(&records.table.rows[row]);
        Some(PollStart {
            operation: poll.operation.index,
            key: key.clone(),
            requested: request.get("offsets")?.get(key.as_str()?)?.as_i64()?,
            first_returned: poll.lowest_offset(),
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
fn detect_skipped_requested_offset<'a>(draft: &Draft<'a>, key: &Value) -> Option<Attribution<'a>> {
    let records = draft.records;
    let other_keys = sent_keys(records).into_iter().filter(|other| *other != key);
    let polls: Vec<PollStart> = iter::once(key)
        .chain(other_keys)
        .take(MAX_KEYS)
        .flat_map(|polled_key| polls_of_existing_offsets(records, polled_key))
        .collect();
    let requested_offsets: BTreeSet<(&Value, i64)> = polls
        .iter()
        .map(|poll| (&poll.key, poll.requested))
        .collect();
    let always_skips = requested_offsets.len() >= MIN_SKIPPED_MESSAGES
        && polls
            .iter()
            .all(|poll| poll.first_returned > poll.requested);
    let poll = polls.first()?;
    if !always_skips || poll.key != *key {
        return None;
    }
    let remark = ", and no poll of that key returned the offset that it asked for";
    Some(poll.blame(draft, Cause::PollsSkipRequestedOffset, remark))
}

/// Returns the polls of `key` that requested an offset at which some message was sent.
fn polls_of_existing_offsets(records: &Records<'_>, key: &Value) -> Vec<PollStart> {
    let views = LogView::all_for_key(records, key);
    let sent: BTreeSet<i64> = views
        .iter()
        .filter(|view| view.is_send)
        .map(LogView::lowest_offset)
        .collect();
    let mut starts = poll_starts(records, key, &views);
    starts.retain(|poll| sent.contains(&poll.requested));
    starts
}

/// Finds a poll whose offsets are not in ascending order, and determines the order that the polls use instead.
fn detect_out_of_order_poll<'a>(
    draft: &Draft<'a>,
    polls: &[&LogView<'_>],
    proof: &[usize],
) -> Option<Attribution<'a>> {
    let poll = polls
        .iter()
        .find(|poll| proof.contains(&poll.operation.index) && !poll.offsets().is_sorted())?;
    let all_polls_satisfy =
        |has_order: fn(&LogView<'_>) -> bool| polls.iter().all(|poll| has_order(poll));
    let order = if all_polls_satisfy(|poll| poll.offsets().is_sorted_by(|a, b| a > b)) {
        "in descending order of their offsets"
    } else if all_polls_satisfy(|poll| poll.offsets().map(|offset| offset.to_string()).is_sorted())
    {
        "with their offsets sorted as strings, so that 10 comes before 2"
    } else {
        "out of offset order"
    };
    let node = draft.records.node(poll.operation);
    let clause = format!("{node} returned the messages of one poll {order}");
    Some(draft.clone().blame(Cause::PollOutOfOrder, clause))
}

/// The offset that a poll requested, and the first offset that it returned.
struct PollStart {
    operation: usize,
    key: Value,
    requested: i64,
    first_returned: i64,
}

impl PollStart {
    /// Describes a poll whose reply started at the wrong offset. Also adds the poll's request to the draft as an event.
    fn blame<'a>(&self, draft: &Draft<'a>, cause: Cause, remark: &str) -> Attribution<'a> {
        let mut draft = draft.clone();
        let operation = draft.records.operation(self.operation);
        if let Some(row) = draft.records.request_row(operation) {
            draft.add_client_request(&draft.records.table.rows[row], Tone::Wrong);
        }
        let node = draft.records.node(operation);
        let requested = self.requested;
        let first_returned = self.first_returned;
        let clause = format!(
            "{node} answered a poll from offset {requested} starting at offset {first_returned}{remark}"
        );
        draft.blame(cause, clause)
    }
}

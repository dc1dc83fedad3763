//! Describes why a poll of a Kafka-style log returned the wrong messages.
//!
//! The explanation of an anomaly begins with a headline. Each `render_*` function returns the part of the headline that
//! states the cause. Most of the functions also add evidence to `draft`, the explanation under construction.

use crate::explanation::cause::{PollOrder, PollStart};
use crate::explanation::draft::Draft;
use crate::explanation::records::to_history_time;
use crate::explanation::{Record, Tone};

/// Describes a poll whose reply started at the wrong offset. Also adds the poll's request to the draft as an event.
pub(super) fn render_poll_start(draft: &mut Draft<'_>, poll: &PollStart) -> String {
    let records = draft.records;
    let operation = records.operation(poll.operation);
    let (
        node,
        PollStart {
            key,
            requested,
            first_returned,
            ..
        },
    ) = (records.node(operation), poll);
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
    format!("{node} answered a poll from offset {requested} starting at offset {first_returned}")
}

/// Describes a poll whose messages were not in ascending order of offset.
pub(super) fn render_out_of_order(
    draft: &Draft<'_>,
    poll_index: usize,
    order: PollOrder,
) -> String {
    let node = draft.records.node(draft.records.operation(poll_index));
    let order = match order {
        PollOrder::Descending => "in descending order of their offsets",
        PollOrder::AsStrings => "with their offsets sorted as strings, so that 10 comes before 2",
        PollOrder::Other => "out of offset order",
    };
    format!("{node} returned the messages of one poll {order}")
}

/// Describes a poll that skipped `offset` while the send with that offset was still in progress.
pub(super) fn render_skipped_in_flight_send(
    draft: &mut Draft<'_>,
    send_index: usize,
    offset: i64,
) -> String {
    // `Tone::Established` makes the diagram draw the send as a known fact, which the poll contradicts.
    draft.add_operation_by_index(send_index, Tone::Established);
    let node = draft.records.node(draft.records.operation(send_index));
    format!("the poll skipped offset {offset} while its send on {node} was still in progress")
}

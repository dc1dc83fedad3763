//! Renders the causes that involve the polls of a Kafka-style log.
//!
//! Each `render_*` function returns the clause of the headline that states the cause. Most also add the evidence to the
//! draft, which is the explanation under construction.

use crate::explanation::cause::{PollOrder, PollStart};
use crate::explanation::draft::Draft;
use crate::explanation::records::to_history_time;
use crate::explanation::{Record, Tone};

/// Adds the poll's request as an event, and returns a clause that compares the requested and returned offsets.
pub(super) fn render_poll_start(draft: &mut Draft<'_>, poll: &PollStart) -> String {
    let records = draft.records;
    let operation = records.operation(poll.operation);
    let (
        node,
        PollStart {
            key,
            requested,
            first,
            ..
        },
    ) = (records.node(operation), poll);
    if let Some(request) = records.request_row(operation) {
        let text = format!(
            "{} asked {node} for key {} from offset {requested}.",
            records.client(operation),
            key.words()
        );
        let message = &records.table.rows[request];
        draft.add_event(
            to_history_time(message.sent_us),
            &node,
            text,
            Record::Message(message.id),
        );
    }
    format!("{node} answered a poll from offset {requested} starting at offset {first}")
}

pub(super) fn render_out_of_order(draft: &Draft<'_>, poll: usize, order: PollOrder) -> String {
    let node = draft.records.node(draft.records.operation(poll));
    let order = match order {
        PollOrder::Descending => "in descending order of their offsets",
        PollOrder::AsStrings => "with their offsets sorted as strings, so that 10 comes before 2",
        PollOrder::Other => "out of offset order",
    };
    format!("{node} returned the messages of one poll {order}")
}

pub(super) fn render_skipped_in_flight_send(
    draft: &mut Draft<'_>,
    send: usize,
    offset: i64,
) -> String {
    draft.add_operation_by_index(send, Tone::Established);
    let node = draft.records.node(draft.records.operation(send));
    format!("the poll skipped offset {offset} while its send on {node} was still in progress")
}

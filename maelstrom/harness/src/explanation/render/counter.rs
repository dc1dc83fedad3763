//! Explains how messages between nodes led to a wrong counter value.
//!
//! Each `render_*` function handles one cause, and returns a clause that describes it. The clause becomes part of the
//! explanation's headline. Most of the functions also add evidence to `draft`, the explanation under construction.
//!
//! An *addition* is an `add` operation. A `Row` is an index into the table of all messages in the run.

use std::time::Duration;

use crate::explanation::Tone;
use crate::explanation::cause::{Merge, MergeRule, Row};
use crate::explanation::draft::Draft;
use crate::explanation::records::to_history_time;

/// The maximum number of additions to show for a wrong merge. If the merge involves more additions than this, the
/// explanation shows none of them.
const MAX_ADDITIONS_SHOWN: usize = 4;

/// Describes a node that merged a received count into its own count and got a wrong result.
pub(super) fn render_wrong_merge(draft: &mut Draft<'_>, merge: &Merge) -> String {
    let Merge {
        before,
        received,
        after,
        correct,
        ..
    } = *merge;
    if merge.adds.len() <= MAX_ADDITIONS_SHOWN {
        for &add in &merge.adds {
            draft.add_operation_by_index(add, Tone::Plain);
        }
    }
    let message = &draft.records.table.rows[merge.message];
    let [from, to] = draft.records.table.ends(message);
    let kill = draft
        .records
        .last_kill(from, Duration::ZERO, to_history_time(message.sent_us));
    let sender_prefix = if kill.is_some() { "the restarted " } else { "" };
    let text = format!(
        "{to} had {before}, received {received} from {sender_prefix}{from}, and then counted {after} instead of {correct}"
    );
    draft.add_message(
        message,
        Tone::Wrong,
        &format!("{received}: now {after}, not {correct}"),
        format!("{text}."),
    );
    let assumption = match (merge.rule, merge.is_per_node) {
        (None, _) => return text,
        (Some(MergeRule::Max), false) => "the larger sum included the smaller one",
        (Some(MergeRule::Max), true) => "the count of a node could only grow",
        (Some(MergeRule::Add), _) => "it had counted none of that before",
        (Some(MergeRule::Replace), _) => {
            "the last message to arrive were always the newest and complete"
        }
    };
    format!("{text}, as if {assumption}")
}

/// Describes an addition that a node counted twice. `first` and `second` are the two messages that carried the
/// addition. They are equal if the network duplicated one message.
pub(super) fn render_counted_twice(
    draft: &mut Draft<'_>,
    amount: i128,
    first: Row,
    second: Row,
) -> String {
    let table = draft.records.table;
    let ([from, to], amount_text) = (table.ends(&table.rows[first]), amount.to_string());
    if first == second {
        let event = draft.add_message_with_default_text(
            &table.rows[first],
            Tone::Wrong,
            &format!("{amount_text} twice"),
            &amount_text,
        );
        draft.append_to_event(event, ", and the network duplicated the message");
        return format!(
            "the network duplicated an addition of {amount} from {from}, and {to} counted both copies"
        );
    }
    draft.add_message_with_default_text(
        &table.rows[first],
        Tone::Established,
        &amount_text,
        &amount_text,
    );
    let retry_label = format!("{amount_text} again");
    draft.add_message_with_default_text(
        &table.rows[second],
        Tone::Wrong,
        &retry_label,
        &retry_label,
    );
    let reply = table.rows[first].answer.map(|row| &table.rows[row]);
    let Some(dropped_reply) = reply.filter(|reply| reply.received_us.is_none()) else {
        return format!("{from} sent an addition of {amount} twice, and {to} counted both copies");
    };
    draft.add_message_with_default_text(dropped_reply, Tone::Wrong, "ack", "its acknowledgement");
    draft.add_fault_that_dropped(dropped_reply);
    format!(
        "the acknowledgement of an addition of {amount} was dropped, {from} retried, and {to} counted both copies"
    )
}

/// Describes additions that never reached a node. `dropped_count` is the number of dropped messages. `message` is one
/// of those messages, and `amount` is the amount that it would have added.
pub(super) fn render_dropped_additions(
    draft: &mut Draft<'_>,
    amount: i128,
    message: Row,
    dropped_count: usize,
) -> String {
    let table = draft.records.table;
    let (message, amount_text) = (&table.rows[message], amount.to_string());
    draft.add_message_with_default_text(message, Tone::Wrong, &amount_text, &amount_text);
    draft.add_fault_that_dropped(message);
    let [from, to] = table.ends(message);
    let why_undelivered = table.fate(message);
    let text = format!("{from} sent {to} an addition of {amount}, and {why_undelivered}");
    match dropped_count {
        1 => text,
        _ => format!("{text}; {to} counts only what arrived, and {dropped_count} messages did not"),
    }
}

/// Describes a node that counts only the additions of its own clients.
pub(super) fn render_own_additions_only(node: &str, has_received_messages: bool) -> String {
    let suffix = if has_received_messages {
        "without what they added on other nodes"
    } else {
        "and no node sent it a message"
    };
    format!("that is the sum of what clients added on {node}, {suffix}")
}

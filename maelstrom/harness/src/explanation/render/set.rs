//! Explains, in text and in a diagram, why a node lacks an element of a set. The explanation includes the element's
//! *path*: the messages that carried the element through the cluster.

use crate::explanation::anomaly::{Anomaly, MissingElement};
use crate::explanation::cause::{Cause, Row};
use crate::explanation::draft::Draft;
use crate::explanation::records::{format_duration, to_history_time};
use crate::explanation::spread::describe_undelivered;
use crate::explanation::{Record, Shape, Tone};

/// The maximum number of messages to show for one path. If a path is longer, only its last messages are shown.
const PATH_MESSAGES_MAX: usize = 3;

/// Explains why an element is missing, by adding events to the anomaly's draft explanation.
///
/// The explanation's headline has two parts: a *claim*, which says what went wrong, and a reason. This function
/// replaces `anomaly.claim` with a more specific claim, and returns the reason. It returns `None` if `cause` is not
/// about a missing element.
pub(super) fn render(
    anomaly: &mut Anomaly<'_>,
    missing: MissingElement<'_>,
    cause: &Cause,
) -> Option<String> {
    let draft = &mut anomaly.draft;
    let (records, table) = (draft.records, draft.records.table);
    let (value, node, read_at) = (
        missing.element.to_string(),
        records.node(missing.read),
        missing.read.time,
    );
    let add_path = |draft: &mut Draft<'_>, rows: &[Row]| {
        let addition_event = draft.add_operation(missing.add, Tone::Plain);
        mark_membership(
            draft,
            addition_event,
            &records.node(missing.add),
            Tone::Established,
            &value,
        );
        add_messages(draft, rows, &value).unwrap_or(addition_event)
    };
    let (verb, reason) = match cause {
        Cause::ArrivedLate { path, received_at } => {
            add_path(draft, &path.rows);
            (
                "did not have",
                format!(
                    "it received it {} after its last read",
                    format_duration(*received_at - read_at)
                ),
            )
        }
        Cause::KilledWithElement {
            path,
            kill,
            received_at,
        } => {
            add_path(draft, &path.rows);
            let kill = &records.faults[*kill];
            let killed_at = kill.from;
            // `add_fault` expects a sender and a receiver. A kill involves only one node, so pass that node twice.
            draft.add_fault(kill, Some([&node, &node]));
            draft.close_spans(&node, killed_at);
            (
                "lost",
                format!(
                    "it was killed {} after it had received the value",
                    format_duration(killed_at - *received_at)
                ),
            )
        }
        Cause::SetReplaced { path, message } => {
            add_path(draft, &path.rows);
            let (message, payload) = (&table.rows[*message], format!("a set without {value}"));
            draft.close_spans(
                &node,
                to_history_time(message.received_us.unwrap_or_default()),
            );
            draft.add_message_with_default_text(
                message,
                Tone::Wrong,
                &format!("no {value}"),
                &payload,
            );
            let [sender, _] = table.ends(message);
            (
                "lost",
                format!("it received {payload} from {sender}, and replaced its own set with it"),
            )
        }
        Cause::Discarded {
            path,
            received_at,
            was_read,
        } => {
            add_path(draft, &path.rows);
            draft.close_spans(&node, read_at);
            let reason = match path.rows.last() {
                None => "it had acknowledged it to a client".to_owned(),
                Some(&row) => {
                    let [sender, _] = table.ends(&table.rows[row]);
                    format!(
                        "it had received the value from {sender} at {:.3} s",
                        received_at.as_secs_f64()
                    )
                }
            };
            (if *was_read { "lost" } else { "never returned" }, reason)
        }
        Cause::NotForwarded {
            path,
            neighbor,
            neighbor_read,
            ..
        } => {
            let event = add_path(draft, &path.rows);
            draft.append_to_event(event, &format!(", but {neighbor} never sent it to {node}"));
            draft.add_mark_at_event(
                event,
                Shape::Note,
                Tone::Wrong,
                &format!("does not send {value} to {node}"),
                neighbor,
            );
            mark_membership(draft, event, &node, Tone::Missing, &value);
            draft.add_operation_by_index(*neighbor_read, Tone::Established);
            (
                "never got",
                format!("{neighbor} had it, and did not pass it on to {node}"),
            )
        }
        Cause::NeverResent { path, attempts } => {
            add_path(draft, &path.rows);
            // Show only the first and the last attempt to send the element.
            add_messages(draft, &attempts[..1], &value);
            add_messages(draft, &attempts[1.max(attempts.len() - 1)..], &value);
            let last_attempt = &table.rows[*attempts.last()?];
            let [sender, _] = table.ends(last_attempt);
            if let Some(fault) = draft.add_fault_that_dropped(last_attempt)
                && let Some(repair_index) = fault.repair.filter(|_| fault.to < read_at)
            {
                let text = format!("the fault ended, and no node sent {value} to {node} again.");
                let event = draft.add_event(fault.to, sender, text, Record::Fault(repair_index));
                draft.add_mark_at_event(
                    event,
                    Shape::Note,
                    Tone::Wrong,
                    &format!("does not send {value} again"),
                    sender,
                );
            }
            ("never got", describe_undelivered(table, attempts))
        }
        Cause::NeverSent => {
            add_path(draft, &[]);
            ("never got", describe_undelivered(table, &[]))
        }
        _ => return None,
    };
    anomaly.claim = format!("{node} {verb} the value {value}");
    Some(reason)
}

/// Draws a bar in the node's lane of the diagram, starting at `event`. If `tone` is `Established`, the bar's label says
/// that the node has `value`. Otherwise the label says that the node should have it.
fn mark_membership(draft: &mut Draft<'_>, event: usize, node: &str, tone: Tone, value: &str) {
    let verb = if tone == Tone::Established {
        "has"
    } else {
        "should have"
    };
    draft.add_mark_at_event(event, Shape::Span, tone, &format!("{verb} {value}"), node);
}

/// Adds the last few messages in `rows` to the draft. `rows` holds indices into the run's message table, and all of
/// these messages carry `value`. If a message arrived, the diagram shows that its receiver has the value. Otherwise the
/// diagram shows that the receiver should have it.
///
/// Returns the index of the last event that was added, or `None` if `rows` is empty.
fn add_messages(draft: &mut Draft<'_>, rows: &[Row], value: &str) -> Option<usize> {
    let table = draft.records.table;
    let mut last_event = None;
    for &row in &rows[rows.len().saturating_sub(PATH_MESSAGES_MAX)..] {
        let message = &table.rows[row];
        let [tone, receiver_tone] = match message.received_us {
            Some(_) => [Tone::Established; 2],
            None => [Tone::Wrong, Tone::Missing],
        };
        let event = draft.add_message_with_default_text(message, tone, value, value);
        mark_membership(draft, event, table.ends(message)[1], receiver_tone, value);
        last_event = Some(event);
    }
    last_event
}

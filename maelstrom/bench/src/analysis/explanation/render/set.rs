//! Renders the path of a set element toward the node that lacks it.

use crate::explanation::anomaly::{Anomaly, Missing};
use crate::explanation::cause::{Cause, Row};
use crate::explanation::draft::Draft;
use crate::explanation::records::{interval, time};
use crate::explanation::spread::failed_attempts;
use crate::explanation::{Record, Shape, Tone};

/// The maximum number of messages that are shown from an element's path. The last ones are kept.
const PATH_MESSAGES_MAX: usize = 3;

/// Renders a cause of a missing element, and makes the claim more specific. Returns `None` for any other cause.
pub(super) fn render(
    anomaly: &mut Anomaly<'_>,
    missing: Missing<'_>,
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
        let add_event = draft.add_operation(missing.add, Tone::Plain);
        mark(
            draft,
            add_event,
            &records.node(missing.add),
            Tone::Established,
            &value,
        );
        add_messages(draft, rows, &value).unwrap_or(add_event)
    };
    let (verb, text) = match cause {
        Cause::ArrivedLate { path, received } => {
            add_path(draft, &path.rows);
            (
                "did not have",
                format!(
                    "it received it {} after its last read",
                    interval(*received - read_at)
                ),
            )
        }
        Cause::KilledWithElement {
            path,
            kill,
            received,
        } => {
            add_path(draft, &path.rows);
            let kill = &records.faults[*kill];
            draft.fault(kill, Some([&node, &node]));
            draft.close_spans(&node, kill.from);
            (
                "lost",
                format!(
                    "it was killed {} after it had received the value",
                    interval(kill.from - *received)
                ),
            )
        }
        Cause::SetReplaced { path, message } => {
            add_path(draft, &path.rows);
            let (message, set) = (&table.rows[*message], format!("a set without {value}"));
            draft.close_spans(&node, time(message.received_us.unwrap_or_default()));
            draft.delivery(message, Tone::Wrong, &format!("no {value}"), &set);
            let [from, _] = table.ends(message);
            (
                "lost",
                format!("it received {set} from {from}, and replaced its own set with it"),
            )
        }
        Cause::Discarded {
            path,
            received,
            was_shown,
        } => {
            add_path(draft, &path.rows);
            draft.close_spans(&node, read_at);
            let text = match path.rows.last() {
                None => "it had acknowledged it to a client".to_owned(),
                Some(&row) => {
                    let [from, _] = table.ends(&table.rows[row]);
                    format!(
                        "it had received the value from {from} at {:.3} s",
                        received.as_secs_f64()
                    )
                }
            };
            (if *was_shown { "lost" } else { "never returned" }, text)
        }
        Cause::NotForwarded {
            path,
            neighbor,
            shown_by,
            ..
        } => {
            let event = add_path(draft, &path.rows);
            draft.add_to(event, &format!(", but {neighbor} never sent it to {node}"));
            draft.mark_on_lane(
                event,
                Shape::Note,
                Tone::Wrong,
                &format!("does not send {value} to {node}"),
                neighbor,
            );
            mark(draft, event, &node, Tone::Missing, &value);
            draft.add_operation_by_index(*shown_by, Tone::Established);
            (
                "never got",
                format!("{neighbor} had it, and did not pass it on to {node}"),
            )
        }
        Cause::NeverResent { path, attempts } => {
            add_path(draft, &path.rows);
            add_messages(draft, &attempts[..1], &value);
            add_messages(draft, &attempts[1.max(attempts.len() - 1)..], &value);
            let last = &table.rows[*attempts.last()?];
            let [sender, _] = table.ends(last);
            if let Some(fault) = draft.add_fault_that_dropped(last)
                && let Some(repair) = fault.repair.filter(|_| fault.to < read_at)
            {
                let text = format!("the fault ended, and no node sent {value} to {node} again.");
                let event = draft.event(fault.to, sender, text, Record::Fault(repair));
                draft.mark_on_lane(
                    event,
                    Shape::Note,
                    Tone::Wrong,
                    &format!("does not send {value} again"),
                    sender,
                );
            }
            ("never got", failed_attempts(table, attempts))
        }
        Cause::NeverSent => {
            add_path(draft, &[]);
            ("never got", failed_attempts(table, &[]))
        }
        _ => return None,
    };
    anomaly.claim = format!("{node} {verb} the value {value}");
    Some(text)
}

/// Marks that a node has the value, or should have it, starting at `event`.
fn mark(draft: &mut Draft<'_>, event: usize, node: &str, tone: Tone, value: &str) {
    let verb = if tone == Tone::Established {
        "has"
    } else {
        "should have"
    };
    draft.mark_on_lane(event, Shape::Span, tone, &format!("{verb} {value}"), node);
}

/// Adds the last few of these messages, which carry the value, and marks their receivers. Returns the last event.
fn add_messages(draft: &mut Draft<'_>, rows: &[Row], value: &str) -> Option<usize> {
    let table = draft.records.table;
    let mut last = None;
    for &row in &rows[rows.len().saturating_sub(PATH_MESSAGES_MAX)..] {
        let message = &table.rows[row];
        let [tone, state] = match message.received_us {
            Some(_) => [Tone::Established; 2],
            None => [Tone::Wrong, Tone::Missing],
        };
        let event = draft.delivery(message, tone, value, value);
        mark(draft, event, table.ends(message)[1], state, value);
        last = Some(event);
    }
    last
}

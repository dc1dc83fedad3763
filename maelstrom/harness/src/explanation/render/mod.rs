//! Renders the cause of an anomaly for the user. All text that describes a cause is in this module.
//!
//! An *explanation* consists of a headline, a list of events and a picture. The first half of the headline states the
//! anomaly, and the second half states its cause. The `render_*` functions return that second half. They also add
//! supporting events to the list and the picture.

mod counter;
mod polls;
mod service;
mod set;

use serde_json::Value as Json;

use super::anomaly::{Anomaly, Symptom};
use super::cause::{Cause, Execution, Row};
use super::draft::Draft;
use super::phrases::list;
use super::records::{format_duration, to_history_time};
use super::{Evidence, Explanation, Tone};
use crate::edn::Value;

/// Builds the explanation of an anomaly. If no cause was found, the explanation shows only the operations that
/// contradict each other.
pub(super) fn explanation(
    mut anomaly: Anomaly<'_>,
    cause: Option<&Cause>,
    evidence: Option<Evidence>,
) -> Explanation {
    // The two causes below both mean that a node is missing some additions to a counter. If any node was killed after
    // it acknowledged an addition, mention the kill, because it may explain why the addition was never resent.
    let kill_clause = matches!(
        cause,
        Some(Cause::AdditionsDropped { .. } | Cause::OwnAdditionsOnly { .. })
    )
    .then(|| anomaly.draft.records.describe_kill_after_add())
    .flatten()
    .map_or_else(String::new, |kill| format!("; {kill}"));
    let text = cause
        .map(|cause| render_cause(&mut anomaly, cause) + &kill_clause)
        .or(anomaly.detail);
    Explanation {
        cause_name: cause.map(Cause::name),
        evidence,
        ..anomaly.draft.finish(&anomaly.name, &anomaly.claim, text)
    }
}

/// Adds the evidence for `cause` to the anomaly's draft explanation, and returns the second half of the headline.
fn render_cause(anomaly: &mut Anomaly<'_>, cause: &Cause) -> String {
    if let Some(&Symptom::MissingElement(missing)) = anomaly.symptoms.first()
        && let Some(text) = set::render(anomaly, missing, cause)
    {
        return text;
    }
    let draft = &mut anomaly.draft;
    let (records, table) = (draft.records, draft.records.table);
    match cause {
        &Cause::LostUpdate {
            same_read,
            read,
            lost_write,
            write,
        } => service::render_lost_update(draft, same_read, [read, lost_write, write]),
        Cause::UncheckedWrite {
            previous_write,
            write,
            expected,
        } => service::render_unchecked_write(draft, *previous_write, *write, expected),
        &Cause::IgnoredRefusal { operation, refusal } => {
            service::render_ignored_refusal(draft, operation, refusal)
        }
        &Cause::OverwroteAfterRestart { old, new, kill } => {
            service::render_overwrite_after_restart(draft, old, new, kill)
        }
        &Cause::StoredTwice { add, first, second } => {
            service::render_stored_twice(draft, add, first, second)
        }
        &Cause::StaleServiceRead { newer, read } => service::render_stale_read(draft, newer, read),
        Cause::WrongMerge(merge) => counter::render_wrong_merge(draft, merge),
        &Cause::CountedTwice {
            amount,
            first,
            second,
        } => counter::render_counted_twice(draft, amount, first, second),
        &Cause::AdditionsDropped {
            amount,
            message,
            count,
        } => counter::render_dropped_additions(draft, amount, message, count),
        Cause::OwnAdditionsOnly {
            node,
            has_received_messages,
        } => counter::render_own_additions_only(node, *has_received_messages),
        Cause::SplitBrain {
            partition,
            executions,
        } => {
            let [a, b] = executions.each_ref().map(|execution| {
                add_last_hop(draft, execution);
                &*execution.node
            });
            draft.add_fault(&records.faults[*partition], Some([a, b]));
            format!("a partition separated {a} from {b}, and each of them decided alone")
        }
        Cause::IsolatedAnswer {
            partition,
            execution,
            writer,
        } => {
            draft.add_fault(&records.faults[*partition], Some([writer, &execution.node]));
            format!(
                "{}, while a partition separated it from {writer}",
                render_local_reply(draft, execution)
            )
        }
        Cause::LocalAnswer { execution } => format!(
            "{}, without asking another node",
            render_local_reply(draft, execution)
        ),
        Cause::MissedUpdate {
            message,
            key,
            value,
            execution,
        } => {
            let message = &table.rows[*message];
            let tone = message
                .received_us
                .map_or(Tone::Wrong, |_| Tone::Established);
            draft.add_message_with_default_text(
                message,
                tone,
                &value.to_prose(),
                &describe_value_for_key(key, value),
            );
            let (reply_clause, [from, _]) =
                (render_local_reply(draft, execution), table.ends(message));
            if let Some(at) = message.received_us {
                let delay =
                    format_duration(to_history_time(at).saturating_sub(execution.replied_at));
                format!(
                    "{reply_clause}, and the message with value {value} from {from} arrived {delay} later"
                )
            } else {
                draft.add_fault_that_dropped(message);
                let why_undelivered = table.fate(message);
                format!("{reply_clause}; {from} had sent it value {value}, but {why_undelivered}")
            }
        }
        Cause::OldValueRestored {
            message,
            key,
            value,
        } => {
            let message = &table.rows[*message];
            draft.add_message_with_default_text(
                message,
                Tone::Past,
                &value.to_prose(),
                &describe_value_for_key(key, value),
            );
            let [from, to] = table.ends(message);
            format!("a message from {from} had restored value {value} on {to}")
        }
        Cause::CrossedUpdates {
            key,
            elements: [x, y],
            nodes: [a, b],
            messages,
        } => {
            for (row, element) in messages {
                draft.add_message_with_default_text(
                    &table.rows[*row],
                    Tone::Past,
                    &element.to_prose(),
                    &describe_value_for_key(key, element),
                );
            }
            format!(
                "{a} received element {x} first, {b} received element {y} first, and each kept its order"
            )
        }
        Cause::Killed { kill, node } => {
            draft.add_fault(&records.faults[*kill], Some([node, node]));
            format!("{node} was killed in between")
        }
        Cause::PollsSkipRequestedOffset { poll } => {
            format!(
                "{}, and no poll returned the offset that it asked for",
                polls::render_poll_start(draft, poll)
            )
        }
        Cause::PollFromWrongOffset { poll } => polls::render_poll_start(draft, poll),
        Cause::PollOvertookSend { poll, send } => {
            draft.add_operation_by_index(*send, Tone::Established);
            format!(
                "{}, while the send of an earlier offset was still in progress",
                polls::render_poll_start(draft, poll)
            )
        }
        &Cause::PollSkippedInFlightSend { send, offset } => {
            polls::render_skipped_in_flight_send(draft, send, offset)
        }
        &Cause::PollOutOfOrder { poll, order } => polls::render_out_of_order(draft, poll, order),
        &Cause::PrematureError {
            operation,
            message,
            error,
        } => render_premature_error(draft, operation, message, error),
        Cause::NoMessages => "the nodes sent each other no messages".to_owned(),
        Cause::Interleaved { node } => format!("{node} handled both requests at the same time"),
        Cause::TimestampIds { unit } => format!("the ids are timestamps in {unit}"),
        Cause::RoundedIds => {
            "IDs above 2^53 are rounded to doubles on their way, as in the Reply of Maelstrom's Go \
             library and in JavaScript, so send them as strings"
                .to_owned()
        }
        Cause::SameIdSequence { prefix } => {
            format!(
                "both nodes hand out the same sequence, which starts with {}",
                list(prefix.iter().map(Value::to_prose))
            )
        }
        Cause::DependsOnDroppedMessage { message } => {
            let message = &table.rows[*message];
            let (kind, [from, to]) = (&table.kinds[message.kind], table.ends(message));
            draft.add_message_with_default_text(message, Tone::Wrong, kind, kind);
            draft.add_fault_that_dropped(message);
            let why_undelivered = table.fate(message);
            format!("{from} sent {kind} to {to}, and {why_undelivered}")
        }
        Cause::DependsOnFault { fault } => {
            let fault = &records.faults[*fault];
            draft.add_fault(fault, None);
            let place = if fault.place.is_empty() {
                String::new()
            } else {
                format!(" ({})", fault.place)
            };
            format!(
                "the failure depends on the {}{place} at {:.3} s",
                fault.name,
                fault.from.as_secs_f64()
            )
        }
        Cause::KilledWithElement { .. }
        | Cause::SetReplaced { .. }
        | Cause::NeverResent { .. }
        | Cause::Discarded { .. }
        | Cause::NotForwarded { .. }
        | Cause::ArrivedLate { .. }
        | Cause::NeverSent => unreachable!("only a missing element has the cause {}", cause.name()),
    }
}

fn describe_value_for_key(key: &Value, value: &Value) -> String {
    format!("value {value} for key {}", key.to_prose())
}

/// If the operation was forwarded between nodes, adds the last forwarding message to the draft.
fn add_last_hop(draft: &mut Draft<'_>, execution: &Execution) {
    let table = draft.records.table;
    if let Some(&hop) = execution.hops.last() {
        let ([from, to], f) = (
            table.ends(&table.rows[hop]),
            &draft.records.operation(execution.operation).f,
        );
        draft.add_message(
            &table.rows[hop],
            Tone::Plain,
            f,
            format!("{from} forwarded the {f} to {to}."),
        );
    }
}

/// Returns a clause such as "n1 answered the read from its own state". If the operation was forwarded, also adds the
/// last forwarding message to the draft.
fn render_local_reply(draft: &mut Draft<'_>, execution: &Execution) -> String {
    add_last_hop(draft, execution);
    let qualifier = if execution.hops.is_empty() {
        ""
    } else {
        "forwarded "
    };
    let f = &draft.records.operation(execution.operation).f;
    format!(
        "{} answered the {qualifier}{f} from its own state",
        execution.node
    )
}

/// Describes a node that forwarded an operation and then returned a definite error. Such an error claims that the
/// operation had no effect. `message` is the forwarded request, and `error` is the reply to the client. Both are
/// indices into the table of all messages in the run.
fn render_premature_error(
    draft: &mut Draft<'_>,
    operation: usize,
    message: Row,
    error: Row,
) -> String {
    let (records, table) = (draft.records, draft.records.table);
    let (message, error) = (&table.rows[message], &table.rows[error]);
    let ([from, to], f) = (table.ends(message), &records.operation(operation).f);
    let text = format!("{to} received the {f} from {from}.");
    draft.add_message(message, Tone::Established, f, text);
    let code = table.body(error).parse::<Json>().unwrap_or_default()["code"].take();
    format!(
        "{from} had already passed the {f} on to {to} when it returned the definite error {code}"
    )
}

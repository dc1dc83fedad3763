//! Renders a cause as text, events and marks in a picture. No other module contains the wording of causes.

mod counter;
mod polls;
mod service;
mod set;

use serde_json::Value as Json;

use super::anomaly::{Anomaly, Symptom};
use super::cause::{Cause, Decision, Row};
use super::draft::Draft;
use super::phrases::list;
use super::records::{interval, time};
use super::{Evidence, Explanation, Tone};
use crate::edn::Value;

/// Builds the explanation of an anomaly. Without a cause, it contains only the contradicting operations.
pub(super) fn explanation(
    mut anomaly: Anomaly<'_>,
    cause: Option<&Cause>,
    evidence: Option<Evidence>,
) -> Explanation {
    // These two causes mean that a node lacks additions. Mention any kill, because it may explain why no node resent
    // them.
    let kill = matches!(
        cause,
        Some(Cause::AdditionsDropped { .. } | Cause::OwnAdditionsOnly { .. })
    )
    .then(|| anomaly.draft.records.kill_after_an_add())
    .flatten()
    .map_or_else(String::new, |kill| format!("; {kill}"));
    let text = cause
        .map(|cause| render_cause(&mut anomaly, cause) + &kill)
        .or(anomaly.detail);
    Explanation {
        cause_name: cause.map(Cause::name),
        evidence,
        ..anomaly.draft.finish(&anomaly.name, &anomaly.claim, text)
    }
}

/// Adds the events that show a cause, and returns the second half of the headline.
fn render_cause(anomaly: &mut Anomaly<'_>, cause: &Cause) -> String {
    if let Some(&Symptom::Missing(missing)) = anomaly.symptoms.first()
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
            lost,
            write,
        } => service::lost_update(draft, same_read, [read, lost, write]),
        Cause::UncheckedWrite {
            held,
            write,
            expected,
        } => service::unchecked_write(draft, *held, *write, expected),
        &Cause::IgnoredRefusal { operation, refusal } => {
            service::ignored_refusal(draft, operation, refusal)
        }
        &Cause::OverwroteAfterRestart { old, new, kill } => {
            service::overwrote_after_restart(draft, old, new, kill)
        }
        &Cause::StoredTwice { add, first, again } => {
            service::stored_twice(draft, add, first, again)
        }
        &Cause::StaleServiceRead { newer, read } => service::stale_read(draft, newer, read),
        Cause::WrongMerge(merge) => counter::wrong_merge(draft, merge),
        &Cause::CountedTwice {
            amount,
            first,
            again,
        } => counter::counted_twice(draft, amount, first, again),
        &Cause::AdditionsDropped {
            amount,
            message,
            count,
        } => counter::dropped(draft, amount, message, count),
        Cause::OwnAdditionsOnly {
            node,
            has_received_messages,
        } => counter::own_additions_only(node, *has_received_messages),
        Cause::SplitBrain {
            partition,
            decisions,
        } => {
            let [a, b] = decisions.each_ref().map(|decision| {
                add_last_hop(draft, decision);
                &*decision.node
            });
            draft.fault(&records.faults[*partition], Some([a, b]));
            format!("a partition separated {a} from {b}, and each of them decided alone")
        }
        Cause::IsolatedAnswer {
            partition,
            decision,
            writer,
        } => {
            draft.fault(&records.faults[*partition], Some([writer, &decision.node]));
            format!(
                "{}, while a partition separated it from {writer}",
                local_answer(draft, decision)
            )
        }
        Cause::LocalAnswer { decision } => format!(
            "{}, without asking another node",
            local_answer(draft, decision)
        ),
        Cause::MissedUpdate {
            message,
            key,
            value,
            decision,
        } => {
            let message = &table.rows[*message];
            let tone = message
                .received_us
                .map_or(Tone::Wrong, |_| Tone::Established);
            draft.delivery(message, tone, &value.words(), &entry(key, value));
            let (answer, [from, _]) = (local_answer(draft, decision), table.ends(message));
            if let Some(at) = message.received_us {
                let delay = interval(time(at).saturating_sub(decision.answered));
                format!(
                    "{answer}, and the message with value {value} from {from} arrived {delay} later"
                )
            } else {
                draft.add_fault_that_dropped(message);
                format!(
                    "{answer}; {from} had sent it value {value}, but {}",
                    table.fate(message)
                )
            }
        }
        Cause::OldValueReturned {
            message,
            key,
            value,
        } => {
            let message = &table.rows[*message];
            draft.delivery(message, Tone::Past, &value.words(), &entry(key, value));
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
                draft.delivery(
                    &table.rows[*row],
                    Tone::Past,
                    &element.words(),
                    &entry(key, element),
                );
            }
            format!(
                "{a} received element {x} first, {b} received element {y} first, and each kept its order"
            )
        }
        Cause::Killed { kill, node } => {
            draft.fault(&records.faults[*kill], Some([node, node]));
            format!("{node} was killed in between")
        }
        Cause::PollsSkipRequestedOffset { poll } => {
            format!(
                "{}, and no poll returned the offset that it asked for",
                polls::start(draft, poll)
            )
        }
        Cause::PollFromWrongOffset { poll } => polls::start(draft, poll),
        Cause::PollOvertookSend { poll, send } => {
            draft.add_operation_by_index(*send, Tone::Established);
            format!(
                "{}, while the send of an earlier offset was still in progress",
                polls::start(draft, poll)
            )
        }
        &Cause::PollSkippedInFlightSend { send, offset } => {
            polls::skipped_in_flight_send(draft, send, offset)
        }
        &Cause::PollOutOfOrder { poll, order } => polls::out_of_order(draft, poll, order),
        &Cause::PrematureError {
            operation,
            message,
            error,
        } => premature_error(draft, operation, message, error),
        Cause::NoMessages => "the nodes sent each other no messages".to_owned(),
        Cause::Interleaved { node } => format!("{node} handled both requests at the same time"),
        Cause::ClockIds { unit } => format!("the ids are timestamps in {unit}"),
        Cause::RoundedIds => {
            "IDs above 2^53 are rounded to doubles on their way, as in the Reply of Maelstrom's Go \
             library and in JavaScript, so send them as strings"
                .to_owned()
        }
        Cause::SameIdSequence { start } => {
            format!(
                "both nodes hand out the same sequence, which starts with {}",
                list(start.iter().map(Value::words))
            )
        }
        Cause::NeededDrop { message } => {
            let message = &table.rows[*message];
            let (kind, [from, to]) = (&table.kinds[message.kind], table.ends(message));
            draft.delivery(message, Tone::Wrong, kind, kind);
            draft.add_fault_that_dropped(message);
            format!("{from} sent {kind} to {to}, and {}", table.fate(message))
        }
        Cause::NeededFault { fault } => {
            let fault = &records.faults[*fault];
            draft.fault(fault, None);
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

fn entry(key: &Value, value: &Value) -> String {
    format!("value {value} for key {}", key.words())
}

/// Adds the last message that forwarded an operation to the node that decided it.
fn add_last_hop(draft: &mut Draft<'_>, decision: &Decision) {
    let table = draft.records.table;
    if let Some(&hop) = decision.hops.last() {
        let ([from, to], f) = (
            table.ends(&table.rows[hop]),
            &draft.records.operation(decision.operation).f,
        );
        draft.message(
            &table.rows[hop],
            Tone::Plain,
            f,
            format!("{from} forwarded the {f} to {to}."),
        );
    }
}

fn local_answer(draft: &mut Draft<'_>, decision: &Decision) -> String {
    add_last_hop(draft, decision);
    let qualifier = if decision.hops.is_empty() {
        ""
    } else {
        "forwarded "
    };
    let f = &draft.records.operation(decision.operation).f;
    format!(
        "{} answered the {qualifier}{f} from its own state",
        decision.node
    )
}

fn premature_error(draft: &mut Draft<'_>, operation: usize, message: Row, error: Row) -> String {
    let (records, table) = (draft.records, draft.records.table);
    let (message, error) = (&table.rows[message], &table.rows[error]);
    let ([from, to], f) = (table.ends(message), &records.operation(operation).f);
    let text = format!("{to} received the {f} from {from}.");
    draft.message(message, Tone::Established, f, text);
    let code = table.body(error).parse::<Json>().unwrap_or_default()["code"].take();
    format!(
        "{from} had already passed the {f} on to {to} when it returned the definite error {code}"
    )
}

//! Finds lost, duplicated or reordered messages in a Kafka-style log, and shows them in a grid. The grid is a picture
//! with a row for each operation and a column for each offset.
//!
//! A *view* (`LogView`) holds the messages that one operation sent to a key or polled from a key. The *proof* of an
//! anomaly is the list of operations that the checker cites as evidence.

pub(super) mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use self::view::{LogView, are_last_messages_unpolled, sent_keys};
use super::{Anomaly, MissedWrite, Symptom};
use crate::check::Contradiction;
use crate::check::log::LogAnalysis;
use crate::edn::Value;
use crate::explanation::draft::Draft;
use crate::explanation::phrases::{describe_operation, list};
use crate::explanation::records::{Records, Row};
use crate::explanation::{Cell, Event, Grid, GridRow, Picture, Record, Tone};
use crate::history::{Kind, Operation};
use crate::trace::MessageRow;

/// The maximum number of offsets (columns) in a grid.
const OFFSETS_MAX: usize = 9;

/// The maximum number of operations in an explanation.
const OPERATIONS_MAX: usize = 6;

/// The checker's name for the anomaly in which several messages have the same offset.
pub(in crate::explanation) const INCONSISTENT_OFFSETS: &str = "inconsistent-offsets";

/// The anomalies that can result from a bug in polling, even if the stored log is correct.
const POLL_ANOMALIES: [&str; 7] = [
    "lost-write",
    "unreached",
    "unseen",
    "poll-skip",
    "int-poll-skip",
    "nonmonotonic-poll",
    "int-nonmonotonic-poll",
];

/// The maximum number of offset collisions to examine when looking for the clearest explanation. In a *collision*, two
/// sends are assigned the same offset.
const COLLISIONS_MAX: usize = 8;

/// Returns examples of the log's anomalies. The first example shows the most important anomaly in a grid. Each further
/// example describes an offset that has several messages.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let mut contradictions = records.contradictions.iter();
    let offset_anomaly =
        contradictions.find(|contradiction| contradiction.anomaly == INCONSISTENT_OFFSETS);
    let keys = offset_anomaly.iter().flat_map(|_| sent_keys(records));
    let collisions = keys.flat_map(|key| {
        let mut last_send_by_offset = BTreeMap::new();
        let sends = LogView::all_for_key(records, key)
            .into_iter()
            .filter(|view| view.is_send);
        sends.filter_map(move |view| {
            Some((
                key,
                [
                    last_send_by_offset.insert(view.offset_range(), view.clone())?,
                    view,
                ],
            ))
        })
    });
    let collisions = collisions.take(COLLISIONS_MAX);
    let collision_examples =
        collisions.map(|(key, pair)| describe_collision(records, key, pair.each_ref()));
    // The caller looks for the root cause of each example, and falls back to the first example if it finds no cause.
    // Put the grid first, because it is more informative than a pair of colliding sends.
    describe_all_in_grids(records)
        .enumerate()
        .filter(|(index, example)| *index == 0 || example.name == INCONSISTENT_OFFSETS)
        .map(|(_, example)| example)
        .chain(collision_examples)
        .collect()
}

/// Describes two sends that were assigned the same offset. Such a collision also causes other anomalies in the log.
fn describe_collision<'a>(
    records: &'a Records<'a>,
    key: &'a Value,
    pair: [&LogView<'a>; 2],
) -> Anomaly<'a> {
    let (mut draft, sends) = (Draft::new(records), pair.map(|send| send.operation));
    let (offset, message) = pair[0].messages[0];
    let missed_write = MissedWrite {
        write: sends[0],
        missed_by: sends[1],
        key,
        expected_value: message,
    };
    let [a, b] = pair.map(|send| {
        let label = format!("{} at offset {offset}", send.messages[0].1.to_prose());
        let label_and_text = [label, send.describe_send(records, &key.to_prose())];
        draft.add_labeled_operation(
            send.operation,
            send.operation.time,
            Tone::Wrong,
            label_and_text,
        )
    });
    draft.set_contradiction(a, b);
    draft.subject.key = Some(key.clone());
    let (assignment_phrase, key) = (
        records.subject_and_verb(&sends, ["assigned", "got"]),
        key.to_prose(),
    );
    let claim = format!("{assignment_phrase} offset {offset} of key {key} twice");
    Anomaly {
        symptoms: vec![Symptom::MissedWrite(missed_write)],
        ..Anomaly::new(INCONSISTENT_OFFSETS, claim, draft)
    }
}

/// Describes the log's anomalies, most important first. Each description includes a grid.
pub(super) fn describe_all_in_grids<'a>(
    records: &'a Records<'a>,
) -> impl Iterator<Item = Anomaly<'a>> {
    let is_log = records.results.workload_as::<LogAnalysis>().is_some();
    let contradictions = records.contradictions.iter().filter(move |_| is_log);
    contradictions.filter_map(|contradiction| describe_in_grid(records, contradiction))
}

fn describe_in_grid<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let key = contradiction.key.as_ref()?;
    let views: Vec<LogView<'_>> = LogView::all_for_key(records, key);
    let messages = views.iter().flat_map(|view| &view.messages);
    let affected_messages = messages.filter(|(_, message)| contradiction.values.contains(message));
    let offsets: BTreeSet<i64> = affected_messages.map(|(offset, _)| *offset).collect();
    if offsets.is_empty() {
        return None;
    }
    let affected = AffectedMessages {
        records,
        contradiction,
        offsets,
    };
    let shown_views = affected.select_views(&views);
    // Show the affected offsets and their nearest neighbors.
    let shown_messages = shown_views.iter().flat_map(|view| &view.messages);
    let mut columns: Vec<i64> = shown_messages.map(|(offset, _)| *offset).collect();
    let offsets = &affected.offsets;
    columns.sort_by_key(|column| {
        (
            offsets.iter().map(|offset| offset.abs_diff(*column)).min(),
            *column,
        )
    });
    columns.dedup();
    columns.truncate(OFFSETS_MAX);
    columns.sort();
    let failed_send = affected.find_failed_send(key);
    // Besides the grid, the explanation has a list of events, one per operation. Each row stores the index of its
    // event. A failed send is event 0 but has no row, so in that case the first row refers to event 1.
    let first_row_event = usize::from(failed_send.is_some());
    let rows = shown_views.iter().zip(first_row_event..);
    let rows = rows.map(|(view, event)| GridRow {
        event,
        name: if view.is_send {
            records.describe_action(view.operation, "sent", " to ")
        } else {
            records.describe_action(view.operation, "polled", " ")
        },
        cells: columns
            .iter()
            .map(|column| affected.cell(view, *column))
            .collect(),
    });
    let picture = Picture::Grid(Grid {
        title: format!("offset in key {}", key.to_prose()),
        columns: columns.iter().map(i64::to_string).collect(),
        rows: rows.collect(),
    });
    let view_events = shown_views.iter().map(|view| affected.view_event(view));
    let mut draft = Draft::new(records);
    let failure_event = failed_send.map(|(send, _)| affected.failed_send_event(send));
    draft.events = failure_event.into_iter().chain(view_events).collect();
    draft.picture = Some(picture);
    draft.subject.key = Some(key.clone());
    draft.subject.member = contradiction.values.first().cloned();
    let mut symptoms =
        Vec::from_iter(
            failed_send.map(|(operation, value)| Symptom::FailedWriteWasRead {
                operation,
                key,
                value,
                since: Duration::ZERO,
            }),
        );
    if POLL_ANOMALIES.contains(&&*contradiction.anomaly) {
        symptoms.push(Symptom::BadPolls {
            key,
            proof: &contradiction.operations,
        });
        // Take the last poll in the proof. Look for a message that this poll missed, although the message's send had
        // completed before the poll began.
        let poll = views.iter().rfind(|view| {
            !view.is_send && contradiction.operations.contains(&view.operation.index)
        });
        let missed_send = poll.and_then(|poll| {
            let mut sends = views
                .iter()
                .filter(|view| view.is_send && contradiction.values.contains(view.messages[0].1));
            let poll_invocation_index = records.invocation_and_completion(poll.operation).0.index;
            let send = sends.find(|send| {
                send.operation.index < poll_invocation_index
                    && !poll.messages.contains(&send.messages[0])
            })?;
            Some(Symptom::MissingFromPoll(MissedWrite {
                write: send.operation,
                missed_by: poll.operation,
                key,
                expected_value: send.messages[0].1,
            }))
        });
        symptoms.extend(missed_send);
    }
    symptoms.extend(affected.lost_message(key, &views));
    let (claim, detail) = affected.headline_parts(&views, &shown_views);
    Some(Anomaly {
        detail: Some(detail),
        symptoms,
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

/// Returns the request of the history's last poll that should have returned `value` at `offset`, but did not.
pub(in crate::explanation) fn last_poll_that_missed(
    records: &Records<'_>,
    key: &Value,
    offset: i64,
    value: &Value,
) -> Option<Row> {
    let table = records.table;
    let name = key.as_str()?;
    let misses_it = |poll: &MessageRow| {
        let requested = table.data(poll).get("offsets")?.get(name)?.as_i64()?;
        let reply = table.data(&table.rows[poll.answer?]);
        let pairs = reply.get("msgs")?[name]
            .as_array()
            .map_or(&[][..], Vec::as_slice);
        // A reply may end early, so it misses a message only if it is empty or passes the offset.
        let is_due = pairs
            .last()
            .is_none_or(|last| last[0].as_i64() >= Some(offset));
        Some(
            requested <= offset
                && is_due
                && pairs.iter().all(|pair| pair[1] != value.to_plain_json()),
        )
    };
    table.rows.iter().rposition(|row| {
        row.operation.is_some() && records.kind(row) == "poll" && misses_it(row) == Some(true)
    })
}

/// The messages that an anomaly affects, such as the lost or duplicated messages.
struct AffectedMessages<'a> {
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
    /// The offsets at which operations observed these messages.
    offsets: BTreeSet<i64>,
}

impl<'a> AffectedMessages<'a> {
    /// Selects the views to show. They come from the operations in the proof, and from other operations that observed
    /// or skipped the affected messages.
    fn select_views<'v, 'h>(&self, views: &'v [LogView<'h>]) -> Vec<&'v LogView<'h>> {
        let is_in_proof = |view: &LogView<'_>| {
            self.contradiction
                .operations
                .contains(&view.operation.index)
        };
        let is_relevant = |view: &LogView<'_>| {
            let mut messages = view.messages.iter();
            let has_affected_message =
                messages.any(|(_, message)| self.contradiction.values.contains(message));
            has_affected_message
                || self
                    .offsets
                    .iter()
                    .any(|offset| view.is_poll_spanning(*offset))
        };
        // The anomaly `unseen` means that no poll reached the message's offset. In that case, also include the poll
        // that reached the highest offset, to show how far the polls got.
        let polls = views.iter();
        let polls = polls.filter(|view| !view.is_send && self.contradiction.anomaly == "unseen");
        let furthest_poll = polls.max_by_key(|view| view.offset_range().1);
        let (proof_views, others): (Vec<_>, Vec<_>) =
            views.iter().partition(|view| is_in_proof(view));
        let others = others.into_iter().filter(|view| is_relevant(view));
        let mut shown_views: Vec<&LogView<'_>> = Vec::new();
        for view in proof_views.into_iter().chain(others).chain(furthest_poll) {
            // Skip a poll if it has the same messages as a previously selected view.
            let is_redundant = shown_views
                .iter()
                .any(|other| other.messages == view.messages);
            if shown_views.len() < OPERATIONS_MAX && (!is_redundant || view.is_send) {
                shown_views.push(view);
            }
        }
        shown_views.sort_by_key(|view| view.operation.index);
        shown_views
    }

    /// If the anomaly is a message that polls never returned, returns its send and the last poll that asked for it.
    fn lost_message(&self, key: &'a Value, views: &[LogView<'a>]) -> Option<Symptom<'a>> {
        let mut values = self.contradiction.values.iter();
        let polled = views
            .iter()
            .filter(|view| !view.is_send)
            .flat_map(|view| &view.messages);
        let value = match &*self.contradiction.anomaly {
            "lost-write" | "unreached" | "unseen" => values.next()?,
            // Another message may have taken its place.
            INCONSISTENT_OFFSETS => {
                values.find(|value| polled.clone().all(|(_, it)| it != value))?
            }
            _ => return None,
        };
        let send = views
            .iter()
            .find(|view| view.is_send && view.messages[0].1 == value)?;
        Some(Symptom::LostWrite {
            write: send.operation,
            read: last_poll_that_missed(self.records, key, send.messages[0].0, value),
            key,
            value,
        })
    }

    /// Finds a send that failed but whose message was polled anyway. Returns the send and its message.
    fn find_failed_send(&self, key: &Value) -> Option<(&'a Operation, &'a Value)> {
        let mut failed_operations = self
            .records
            .history
            .clients()
            .filter(|op| op.kind == Kind::Fail);
        failed_operations.find_map(|op| {
            self.records
                .workload
                .writes(op)
                .find(|send| send.key == key && self.contradiction.values.contains(send.value))
                .map(|send| (op, send.value))
        })
    }

    fn failed_send_event(&self, send: &Operation) -> Event {
        let (at, [_, text]) = describe_operation(self.records, send, &Default::default());
        Event {
            at,
            place: self.records.node(send),
            text,
            record: Record::Operation(send.index),
        }
    }

    /// Returns the grid cell that shows what `view` contains at `offset`.
    fn cell(&self, view: &LogView<'_>, offset: i64) -> Cell {
        let message = view
            .messages
            .iter()
            .find(|(message_offset, _)| *message_offset == offset);
        let is_skipped = self.offsets.contains(&offset) && view.is_poll_spanning(offset);
        let tone = match message {
            Some((_, message)) if !self.contradiction.values.contains(message) => Tone::Plain,
            Some(_) if view.is_send => Tone::Established,
            Some(_) => Tone::Wrong,
            None if is_skipped => Tone::Missing,
            None => return Cell::default(),
        };
        Cell {
            text: message.map_or("–".to_owned(), |(_, message)| message.to_prose()),
            tone,
        }
    }

    fn view_event(&self, view: &LogView<'_>) -> Event {
        let (records, operation) = (self.records, view.operation);
        let observations = self.offsets.iter().filter_map(|offset| {
            let Cell { text, tone } = self.cell(view, *offset);
            let content = if tone == Tone::Missing {
                "nothing"
            } else {
                &text
            };
            let copies = view
                .messages
                .iter()
                .filter(|(at, message)| at == offset && message.to_prose() == text)
                .count();
            let times = if copies > 1 {
                format!(" ({copies} times)")
            } else {
                String::new()
            };
            (tone != Tone::Plain).then(|| format!("{content} at offset {offset}{times}"))
        });
        let key = self.contradiction.key.as_ref().map(Value::to_prose);
        let key = key.unwrap_or_default();
        let text = if view.is_send {
            view.describe_send(records, &key)
        } else {
            let action = records.describe_action(operation, &format!("polled key {key}"), " from ");
            let (first, last) = view.offset_range();
            let range = (first != last).then(|| format!("offsets {first} to {last}"));
            let observations =
                Some(list(observations)).filter(|observations| !observations.is_empty());
            let range = range.or_else(|| observations.is_none().then(|| format!("offset {first}")));
            let content: Vec<String> = range.into_iter().chain(observations).collect();
            format!("{action}: {}.", content.join(", with "))
        };
        let record = Record::Operation(operation.index);
        Event {
            at: operation.time,
            place: records.node(operation),
            text,
            record,
        }
    }

    /// Returns the two parts of the explanation's headline: a claim that says what is wrong, and the details.
    fn headline_parts(
        &self,
        views: &[LogView<'_>],
        shown_views: &[&LogView<'_>],
    ) -> (String, String) {
        let (records, contradiction) = (self.records, self.contradiction);
        let key = contradiction
            .key
            .as_ref()
            .map(Value::to_prose)
            .unwrap_or_default();
        let messages = list(contradiction.values.iter().map(Value::to_prose));
        let offsets = list(self.offsets.iter().map(i64::to_string));
        let shown_operations = |is_send: bool| -> Vec<&Operation> {
            let views = shown_views.iter().filter(|view| view.is_send == is_send);
            views.map(|view| view.operation).collect()
        };
        let (sends, polls) = (shown_operations(true), shown_operations(false));
        // Builds the subject and verb of a sentence about the sends. If the grid shows no send, it uses the polls
        // instead. The result names the nodes that served the operations, as in "n0 assigned" (`verbs[0]`). If those
        // nodes are unknown, it names the clients, as in "client 3 got" (`verbs[1]`).
        let phrase_for_sends = |verbs: [&str; 2]| {
            records.subject_and_verb(if sends.is_empty() { &polls } else { &sends }, verbs)
        };
        // Blame only the last operation of the proof. The other polls in the grid are there for comparison, and may be
        // correct.
        let last_operation =
            records.operations(contradiction.operations.last().copied().as_slice());
        let phrase_for_last_poll = |verbs| records.subject_and_verb(&last_operation, verbs);
        let (noun, pronoun) = if contradiction.values.len() == 1 {
            ("message", "it")
        } else {
            ("messages", "them")
        };
        let message = format!("{noun} {messages} of key {key}");
        let describe_acknowledgment = || {
            let acknowledgment_phrase = phrase_for_sends([
                &format!("had acknowledged {pronoun}"),
                &format!("had {pronoun} acknowledged"),
            ]);
            let plural = if self.offsets.len() == 1 { "" } else { "s" };
            format!("{acknowledgment_phrase} at offset{plural} {offsets}")
        };
        match &*contradiction.anomaly {
            "lost-write" => (
                format!("no poll returned {message}"),
                format!(
                    "{}, and polls returned later offsets",
                    describe_acknowledgment()
                ),
            ),
            "unreached" => {
                let first_message = contradiction
                    .values
                    .first()
                    .map(Value::to_prose)
                    .unwrap_or_default();
                let poll_phrase = phrase_for_last_poll(["did not return", "did not poll"]);
                let detail = "it was acknowledged, and other polls returned it".to_owned();
                (
                    format!("{poll_phrase} message {first_message} of key {key}"),
                    detail,
                )
            }
            "unseen" => {
                let suffix = if are_last_messages_unpolled(records) {
                    ", and no poll returned the last message of any key"
                } else {
                    ""
                };
                (
                    format!("no poll returned {message}"),
                    describe_acknowledgment() + suffix,
                )
            }
            // The messages were also seen at other offsets, so the sends may not have collided.
            INCONSISTENT_OFFSETS if self.offsets.len() > 1 => (
                format!("messages {messages} of key {key} were seen at the same offset"),
                format!("they appear at offsets {offsets}"),
            ),
            INCONSISTENT_OFFSETS => {
                let assignment_phrase = phrase_for_sends(["assigned", "got"]);
                let claim =
                    format!("{assignment_phrase} offset {offsets} of key {key} more than once");
                // The checker lists only the first few.
                let has_more =
                    (views.iter().flat_map(|view| &view.messages)).any(|(offset, message)| {
                        self.offsets.contains(offset) && !contradiction.values.contains(message)
                    });
                let suffix = if has_more { ", among others" } else { "" };
                (claim, format!("messages {messages}{suffix}"))
            }
            "duplicate" => (format!("{message} has several offsets"), offsets),
            "poll-skip" | "int-poll-skip" => {
                let skip_phrase = phrase_for_last_poll(["skipped", "missed"]);
                let claim = format!("{skip_phrase} messages of key {key} in a poll");
                (claim, format!("the gap is next to messages {messages}"))
            }
            name @ ("nonmonotonic-poll" | "int-nonmonotonic-poll") if matches!(&contradiction.values[..], [a, b] if a == b) =>
            {
                let (subject, value) = (
                    phrase_for_last_poll(["repeated", "was sent a repeat of"]),
                    contradiction.values[0].to_prose(),
                );
                let place = if name == "nonmonotonic-poll" {
                    "in consecutive polls of one client"
                } else {
                    "in one poll"
                };
                (
                    format!("{subject} message {value} of key {key}"),
                    format!("it appears more than once {place}"),
                )
            }
            "nonmonotonic-poll" | "int-nonmonotonic-poll" => {
                let detail = format!("a client polled messages {messages} in this order");
                (
                    format!(
                        "{} messages of key {key} out of order",
                        phrase_for_last_poll(["returned", "polled"])
                    ),
                    detail,
                )
            }
            "nonmonotonic-send" | "int-nonmonotonic-send" => {
                let detail = format!("a client sent messages {messages} in this order");
                let assignment_phrase = phrase_for_sends(["assigned", "got"]);
                (
                    format!("{assignment_phrase} decreasing offsets for key {key}"),
                    detail,
                )
            }
            _ => {
                let detail = "its send had failed, or had not begun".to_owned();
                (
                    format!("{} {message}", phrase_for_last_poll(["returned", "polled"])),
                    detail,
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::explanation::tests::explain_run;
    use crate::workload::Kafka;

    #[test]
    fn headline_mentions_unpolled_last_messages() {
        let history = r#"
            0 invoke send [[:send "j" 5] [:send "j" 6]]
            0 ok send [[:send "j" [0 5]] [:send "j" [1 6]]]
            0 invoke send [[:send "k" 7] [:send "k" 8]]
            0 ok send [[:send "k" [0 7]] [:send "k" [1 8]]]
            1 invoke poll [[:poll]]
            1 ok poll [[:poll {"j" [[0 5]] "k" [[0 7]]}]]"#;
        let explanation = explain_run(&Kafka, history, &[]);
        let headline = explanation.headline();
        assert!(
            headline.ends_with(", and no poll returned the last message of any key."),
            "{headline}"
        );
    }
}

//! Finds lost, duplicated or reordered messages in a Kafka-style log, and shows them in a grid. The grid is a picture
//! with a row for each operation and a column for each offset.
//!
//! A *view* (`LogView`) holds the messages that one operation sent to a key or polled from a key. The *proof* of an
//! anomaly is the list of operations that the checker cites as evidence.

mod grid;
mod headline;
pub(super) mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use self::headline::Headline;
use self::view::{LogView, sent_keys};
use super::{Anomaly, MissedWrite, Symptom};
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::phrases::describe_operation;
use crate::analysis::explanation::records::{Records, Row};
use crate::analysis::explanation::{Event, Picture, Record, Tone};
use crate::cluster::trace::MessageRow;
use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::run::check::Contradiction;
use crate::run::check::log::LogAnalysis;

/// The maximum number of operations in an explanation.
const OPERATIONS_MAX: usize = 6;

/// The checker's name for the anomaly in which several messages have the same offset.
pub(in crate::analysis::explanation) const INCONSISTENT_OFFSETS: &str = "inconsistent-offsets";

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
    // The caller looks for the root cause of each example, and falls back to the first example if
    // it finds no cause. Put the grid first, because it is more informative than a pair of sends.
    let mut examples: Vec<Anomaly<'a>> = describe_all_in_grids(records)
        .enumerate()
        .filter(|(index, example)| *index == 0 || example.name == INCONSISTENT_OFFSETS)
        .map(|(_, example)| example)
        .collect();
    let has_inconsistent_offsets = records
        .contradictions
        .iter()
        .any(|contradiction| contradiction.anomaly == INCONSISTENT_OFFSETS);
    if has_inconsistent_offsets {
        let collisions = sent_keys(records)
            .into_iter()
            .take_while(|_| records.budget.spend(records.history.len()))
            .flat_map(|key| find_collisions(records, key))
            .take(COLLISIONS_MAX);
        examples.extend(collisions);
    }
    examples
}

/// Describes each send to `key` that was assigned the same offsets as an earlier send.
fn find_collisions<'a>(
    records: &'a Records<'a>,
    key: &'a Value,
) -> impl Iterator<Item = Anomaly<'a>> {
    let mut last_send_by_offset = BTreeMap::new();
    LogView::all_for_key(records, key)
        .into_iter()
        .filter(|view| view.is_send)
        .filter_map(move |send| {
            let earlier = last_send_by_offset.insert(send.offset_range(), send.clone())?;
            Some(describe_collision(records, key, [&earlier, &send]))
        })
}

/// Describes two sends that were assigned the same offset. Such a collision also causes other anomalies in the log.
fn describe_collision<'a>(
    records: &'a Records<'a>,
    key: &'a Value,
    pair: [&LogView<'a>; 2],
) -> Anomaly<'a> {
    let mut draft = Draft::new(records);
    let sends = pair.map(|send| send.operation);
    let (offset, message) = pair[0].messages[0];
    let missed_write = MissedWrite {
        write: sends[0],
        missed_by: sends[1],
        key,
        expected_value: message,
    };
    let [a, b] = pair.map(|send| {
        let label = format!("{} at offset {offset}", send.first_message().to_prose());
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
    let assignment_phrase = records.subject_and_verb(&sends, ["assigned", "got"]);
    let key = key.to_prose();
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
    let contradictions = if is_log {
        &records.contradictions[..]
    } else {
        &[]
    };
    contradictions
        .iter()
        .filter_map(|contradiction| describe_in_grid(records, contradiction))
}

fn describe_in_grid<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let key = contradiction.key.as_ref()?;
    let views = LogView::all_for_key(records, key);
    let affected = AffectedMessages::new(records, contradiction, key, &views)?;
    let shown_views = affected.select_views(&views);
    let failed_send = affected.find_failed_send();

    let mut draft = Draft::new(records);
    draft.subject.key = Some(key.clone());
    draft.subject.member = contradiction.values.first().cloned();
    let mut symptoms = Vec::new();
    // A failed send has an event, but no row in the grid.
    if let Some((operation, value)) = failed_send {
        draft.events.push(affected.failed_send_event(operation));
        symptoms.push(Symptom::FailedWriteWasRead {
            operation,
            key,
            value,
            since: Duration::ZERO,
        });
    }
    let first_row_event = draft.events.len();
    draft.picture = Some(Picture::Grid(affected.grid(&shown_views, first_row_event)));
    draft
        .events
        .extend(shown_views.iter().map(|view| affected.view_event(view)));

    if POLL_ANOMALIES.contains(&&*contradiction.anomaly) {
        symptoms.push(Symptom::BadPolls {
            key,
            proof: &contradiction.operations,
        });
        symptoms.extend(affected.missing_from_last_poll(&views));
    }
    symptoms.extend(affected.lost_message(&views));

    let Headline { claim, detail } = affected.headline(&views, &shown_views);
    Some(Anomaly {
        detail: Some(detail),
        symptoms,
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

/// Returns the request of the history's last poll that should have returned `value` at `offset`, but did not.
pub(in crate::analysis::explanation) fn last_poll_that_missed(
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
    key: &'a Value,
    /// The offsets at which operations observed these messages.
    offsets: BTreeSet<i64>,
}

impl<'a> AffectedMessages<'a> {
    /// Returns `None` if none of `views` contains a message that `contradiction` names.
    fn new(
        records: &'a Records<'a>,
        contradiction: &'a Contradiction,
        key: &'a Value,
        views: &[LogView<'_>],
    ) -> Option<Self> {
        let offsets: BTreeSet<i64> = views
            .iter()
            .flat_map(|view| &view.messages)
            .filter(|(_, message)| contradiction.values.contains(message))
            .map(|(offset, _)| *offset)
            .collect();
        if offsets.is_empty() {
            return None;
        }
        Some(AffectedMessages {
            records,
            contradiction,
            key,
            offsets,
        })
    }

    fn is_in_proof(&self, view: &LogView<'_>) -> bool {
        self.contradiction
            .operations
            .contains(&view.operation.index)
    }

    /// Selects the views to show. They come from the operations in the proof, and from other operations that observed
    /// or skipped the affected messages.
    fn select_views<'v, 'h>(&self, views: &'v [LogView<'h>]) -> Vec<&'v LogView<'h>> {
        let is_relevant = |view: &LogView<'_>| {
            let has_affected_message = view
                .messages
                .iter()
                .any(|(_, message)| self.contradiction.values.contains(message));
            has_affected_message
                || self
                    .offsets
                    .iter()
                    .any(|offset| view.is_poll_spanning(*offset))
        };
        // The anomaly `unseen` means that no poll reached the message's offset. In that case, also include the poll
        // that reached the highest offset, to show how far the polls got.
        let furthest_poll = if self.contradiction.anomaly == "unseen" {
            views
                .iter()
                .filter(|view| !view.is_send)
                .max_by_key(|view| view.highest_offset())
        } else {
            None
        };
        let proof_views = views.iter().filter(|view| self.is_in_proof(view));
        let others = views
            .iter()
            .filter(|view| !self.is_in_proof(view) && is_relevant(view));
        let mut shown_views: Vec<&LogView<'_>> = Vec::new();
        for view in proof_views.chain(others).chain(furthest_poll) {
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

    /// Finds an affected message that the last poll in the proof missed, although its send had
    /// completed before that poll began.
    fn missing_from_last_poll(&self, views: &[LogView<'a>]) -> Option<Symptom<'a>> {
        let poll = views
            .iter()
            .rfind(|view| !view.is_send && self.is_in_proof(view))?;
        let (poll_invocation, _) = self.records.invocation_and_completion(poll.operation);
        let send = views
            .iter()
            .filter(|view| view.is_send && self.contradiction.values.contains(view.first_message()))
            .find(|send| {
                send.operation.index < poll_invocation.index
                    && !poll.messages.contains(&send.messages[0])
            })?;
        Some(Symptom::MissingFromPoll(MissedWrite {
            write: send.operation,
            missed_by: poll.operation,
            key: self.key,
            expected_value: send.first_message(),
        }))
    }

    /// If the anomaly is a message that polls never returned, returns its send and the last poll that asked for it.
    fn lost_message(&self, views: &[LogView<'a>]) -> Option<Symptom<'a>> {
        let mut values = self.contradiction.values.iter();
        let polled = views
            .iter()
            .filter(|view| !view.is_send)
            .flat_map(|view| &view.messages);
        let value = match &*self.contradiction.anomaly {
            "lost-write" | "unreached" | "unseen" => values.next()?,
            // Another message may have taken its place.
            INCONSISTENT_OFFSETS => {
                values.find(|value| polled.clone().all(|(_, message)| message != value))?
            }
            _ => return None,
        };
        let send = views
            .iter()
            .find(|view| view.is_send && view.first_message() == value)?;
        let (offset, _) = send.messages[0];
        Some(Symptom::LostWrite {
            write: send.operation,
            read: last_poll_that_missed(self.records, self.key, offset, value),
            key: self.key,
            value,
        })
    }

    /// Finds a send that failed but whose message was polled anyway. Returns the send and its message.
    fn find_failed_send(&self) -> Option<(&'a Operation, &'a Value)> {
        let mut failed_operations = self
            .records
            .history
            .clients()
            .filter(|op| op.kind == Kind::Fail);
        failed_operations.find_map(|op| {
            self.records
                .workload
                .writes(op)
                .find(|send| send.key == self.key && self.contradiction.values.contains(send.value))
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
}

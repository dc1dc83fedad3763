//! Finds messages of a log that were lost, duplicated or reordered, and shows them in a grid by offset.

pub(super) mod view;

use std::collections::{BTreeMap, BTreeSet};

use self::view::{View, keys, last_is_never_polled};
use super::{Anomaly, MissedWrite, Symptom};
use crate::check::Contradiction;
use crate::check::log::LogAnalysis;
use crate::edn::Value;
use crate::explanation::draft::Draft;
use crate::explanation::phrases::{describe_operation, list};
use crate::explanation::records::Records;
use crate::explanation::{Cell, Event, Grid, GridRow, Picture, Record, Tone};
use crate::history::{Kind, Operation};

/// The maximum number of offsets that are shown.
const OFFSETS_MAX: usize = 9;

/// The maximum number of operations in an explanation.
const OPERATIONS_MAX: usize = 6;

/// The checker's name for an offset that holds several messages.
const INCONSISTENT_OFFSETS: &str = "inconsistent-offsets";

/// The anomalies that a faulty poll alone can produce.
const POLL_ANOMALIES: [&str; 7] = [
    "lost-write",
    "unreached",
    "unseen",
    "poll-skip",
    "int-poll-skip",
    "nonmonotonic-poll",
    "int-nonmonotonic-poll",
];

/// The maximum number of duplicate offsets to examine when looking for the clearest explanation.
const DUPLICATE_OFFSETS_MAX: usize = 8;

pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let mut contradictions = records.contradictions.iter();
    let inconsistency =
        contradictions.find(|contradiction| contradiction.anomaly == INCONSISTENT_OFFSETS);
    let keys = inconsistency.iter().flat_map(|_| keys(records));
    let duplicates = keys.flat_map(|key| {
        let mut latest = BTreeMap::new();
        let sends = View::of_key(records, key)
            .into_iter()
            .filter(|view| view.is_send);
        sends
            .filter_map(move |view| Some((key, [latest.insert(view.range(), view.clone())?, view])))
    });
    let duplicates = duplicates.take(DUPLICATE_OFFSETS_MAX);
    let same_offsets =
        duplicates.map(|(key, pair)| describe_same_offset(records, key, pair.each_ref()));
    // Put the example with the grid first. The first example is shown if no cause is found, and a grid is more
    // informative.
    find_all(records).take(1).chain(same_offsets).collect()
}

/// Describes two sends that were assigned the same offset. Other anomalies are consequences of this one.
fn describe_same_offset<'a>(
    records: &'a Records<'a>,
    key: &'a Value,
    pair: [&View<'a>; 2],
) -> Anomaly<'a> {
    let (mut draft, sends) = (Draft::new(records), pair.map(|send| send.operation));
    let (offset, new) = pair[0].messages[0];
    let missed_write = MissedWrite {
        first: sends[0],
        second: sends[1],
        key,
        old: None,
        new,
    };
    let [a, b] = pair.map(|send| {
        let label = format!("{} at offset {offset}", send.messages[0].1.words());
        let words = [label, send.sent(records, &key.words())];
        draft.operation(send.operation, send.operation.time, Tone::Wrong, words)
    });
    draft.clash(a, b);
    let (assignment_phrase, key) = (records.who(&sends, ["assigned", "got"]), key.words());
    let claim = format!("{assignment_phrase} offset {offset} of key {key} twice");
    Anomaly {
        symptoms: vec![Symptom::MissedWrite(missed_write)],
        ..Anomaly::new(INCONSISTENT_OFFSETS, claim, draft)
    }
}

/// Describes each anomaly of a log, most important first.
pub(super) fn find_all<'a>(records: &'a Records<'a>) -> impl Iterator<Item = Anomaly<'a>> {
    let is_log = records.results.workload_as::<LogAnalysis>().is_some();
    let contradictions = records.contradictions.iter().filter(move |_| is_log);
    contradictions.filter_map(|contradiction| describe_in_grid(records, contradiction))
}

fn describe_in_grid<'a>(
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
) -> Option<Anomaly<'a>> {
    let key = contradiction.key.as_ref()?;
    let views: Vec<View<'_>> = View::of_key(records, key);
    let messages = views.iter().flat_map(|view| &view.messages);
    let affected = messages.filter(|(_, message)| contradiction.values.contains(message));
    let offsets: BTreeSet<i64> = affected.map(|(offset, _)| *offset).collect();
    if offsets.is_empty() {
        return None;
    }
    let subject = Subject {
        records,
        contradiction,
        offsets,
    };
    let chosen = subject.choose(&views);
    // Show the affected offsets and their nearest neighbors.
    let seen = chosen.iter().flat_map(|view| &view.messages);
    let mut columns: Vec<i64> = seen.map(|(offset, _)| *offset).collect();
    let offsets = &subject.offsets;
    columns.sort_by_key(|at| (offsets.iter().map(|offset| offset.abs_diff(*at)).min(), *at));
    columns.dedup();
    columns.truncate(OFFSETS_MAX);
    columns.sort();
    let refused = subject.refused_send(key);
    let rows = chosen.iter().zip(refused.iter().len()..);
    let rows = rows.map(|(view, event)| GridRow {
        event,
        name: if view.is_send {
            records.describe_action(view.operation, "sent", " to ")
        } else {
            records.describe_action(view.operation, "polled", " ")
        },
        cells: columns.iter().map(|at| subject.cell(view, *at)).collect(),
    });
    let picture = Picture::Grid(Grid {
        title: format!("offset in key {}", key.words()),
        columns: columns.iter().map(i64::to_string).collect(),
        rows: rows.collect(),
    });
    let seen = chosen.iter().map(|view| subject.event(view));
    let mut draft = Draft::new(records);
    let refusal = refused.map(|(send, _)| subject.refusal(send));
    draft.events = refusal.into_iter().chain(seen).collect();
    draft.picture = Some(picture);
    let mut symptoms =
        Vec::from_iter(refused.map(|(operation, value)| Symptom::Refused { operation, value }));
    if POLL_ANOMALIES.contains(&&*contradiction.anomaly) {
        symptoms.push(Symptom::BadPolls {
            key,
            proof: &contradiction.operations,
        });
        // The poll that proves the anomaly should have returned the message of a send that had already completed.
        let poll = views.iter().rfind(|view| {
            !view.is_send && contradiction.operations.contains(&view.operation.index)
        });
        let missed = poll.and_then(|poll| {
            let mut sends = views
                .iter()
                .filter(|view| view.is_send && contradiction.values.contains(view.messages[0].1));
            let began = records.pair(poll.operation).0.index;
            let send = sends.find(|send| {
                send.operation.index < began && !poll.messages.contains(&send.messages[0])
            })?;
            Some(Symptom::Unpolled(MissedWrite {
                first: send.operation,
                second: poll.operation,
                key,
                old: None,
                new: send.messages[0].1,
            }))
        });
        symptoms.extend(missed);
    }
    let (claim, detail) = subject.claim(&chosen);
    Some(Anomaly {
        detail: Some(detail),
        symptoms,
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}

/// The messages that the explanation is about.
struct Subject<'a> {
    records: &'a Records<'a>,
    contradiction: &'a Contradiction,
    /// The offsets at which operations observed these messages.
    offsets: BTreeSet<i64>,
}

impl<'a> Subject<'a> {
    /// Returns the operations that prove the anomaly, and others that observed the same offsets.
    fn choose<'v, 'h>(&self, views: &'v [View<'h>]) -> Vec<&'v View<'h>> {
        let is_in_proof = |view: &View<'_>| {
            self.contradiction
                .operations
                .contains(&view.operation.index)
        };
        let is_relevant = |view: &View<'_>| {
            let mut messages = view.messages.iter();
            let is_seen = messages.any(|(_, message)| self.contradiction.values.contains(message));
            is_seen || self.offsets.iter().any(|offset| view.spans(*offset))
        };
        // If no poll reached the message, also include the poll with the highest offset, to show where polls stop.
        let polls = views.iter();
        let polls = polls.filter(|view| !view.is_send && self.contradiction.anomaly == "unseen");
        let longest = polls.max_by_key(|view| view.range().1);
        let (proof, others): (Vec<_>, Vec<_>) = views.iter().partition(|view| is_in_proof(view));
        let others = others.into_iter().filter(|view| is_relevant(view));
        let mut chosen: Vec<&View<'_>> = Vec::new();
        for view in proof.into_iter().chain(others).chain(longest) {
            // A poll with the same messages as an operation that is already chosen adds nothing.
            let is_redundant = chosen.iter().any(|other| other.messages == view.messages);
            if chosen.len() < OPERATIONS_MAX && (!is_redundant || view.is_send) {
                chosen.push(view);
            }
        }
        chosen.sort_by_key(|view| view.operation.index);
        chosen
    }

    /// Returns a failed send whose message was polled anyway, together with that message.
    fn refused_send(&self, key: &Value) -> Option<(&'a Operation, &'a Value)> {
        let mut refused = self
            .records
            .history
            .clients()
            .filter(|op| op.kind == Kind::Fail);
        refused.find_map(|op| {
            let mut steps = op.value.as_seq().unwrap_or_default().iter();
            steps.find_map(|step| match step.as_seq()? {
                [_, step_key, message]
                    if step_key == key && self.contradiction.values.contains(message) =>
                {
                    Some((op, message))
                }
                _ => None,
            })
        })
    }

    fn refusal(&self, send: &Operation) -> Event {
        let (at, [_, text]) = describe_operation(self.records, send, Default::default());
        Event {
            at,
            place: self.records.node(send),
            text,
            record: Record::Operation(send.index),
        }
    }

    /// Returns the grid cell for what an operation observed at an offset.
    fn cell(&self, view: &View<'_>, offset: i64) -> Cell {
        let message = view.messages.iter().find(|(at, _)| *at == offset);
        let is_skipped = self.offsets.contains(&offset) && view.spans(offset);
        let tone = match message {
            Some((_, message)) if !self.contradiction.values.contains(message) => Tone::Plain,
            Some(_) if view.is_send => Tone::Established,
            Some(_) => Tone::Wrong,
            None if is_skipped => Tone::Missing,
            None => return Cell::default(),
        };
        Cell {
            text: message.map_or("–".to_owned(), |(_, message)| message.words()),
            tone,
        }
    }

    fn event(&self, view: &View<'_>) -> Event {
        let (records, operation) = (self.records, view.operation);
        let seen = self.offsets.iter().filter_map(|offset| {
            let Cell { text, tone } = self.cell(view, *offset);
            let content = if tone == Tone::Missing {
                "nothing"
            } else {
                &text
            };
            (tone != Tone::Plain).then(|| format!("{content} at offset {offset}"))
        });
        let key = self.contradiction.key.as_ref().map(Value::words);
        let key = key.unwrap_or_default();
        let text = if view.is_send {
            view.sent(records, &key)
        } else {
            let action = records.describe_action(operation, &format!("polled key {key}"), " from ");
            let (first, last) = view.range();
            let range = (first != last).then(|| format!("offsets {first} to {last}"));
            let seen = Some(list(seen)).filter(|seen| !seen.is_empty());
            let range = range.or_else(|| seen.is_none().then(|| format!("offset {first}")));
            let content: Vec<String> = range.into_iter().chain(seen).collect();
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

    /// Returns the two halves of the headline: what is wrong, and the details.
    fn claim(&self, chosen: &[&View<'_>]) -> (String, String) {
        let (records, contradiction) = (self.records, self.contradiction);
        let key = contradiction
            .key
            .as_ref()
            .map(Value::words)
            .unwrap_or_default();
        let messages = list(contradiction.values.iter().map(Value::words));
        let offsets = list(self.offsets.iter().map(i64::to_string));
        let operations_of = |is_send: bool| -> Vec<&Operation> {
            let views = chosen.iter().filter(|view| view.is_send == is_send);
            views.map(|view| view.operation).collect()
        };
        let (sends, polls) = (operations_of(true), operations_of(false));
        // If no send is shown, name the nodes of the polls instead.
        let describe_senders =
            |action: [&str; 2]| records.who(if sends.is_empty() { &polls } else { &sends }, action);
        // Blame only the last operation of the proof. Other polls are shown for comparison, and may be correct.
        let last = records.operations(contradiction.operations.last().copied().as_slice());
        let describe_pollers = |action| records.who(&last, action);
        let (noun, pronoun) = if contradiction.values.len() == 1 {
            ("message", "it")
        } else {
            ("messages", "them")
        };
        let message = format!("{noun} {messages} of key {key}");
        let acknowledged = || {
            let acknowledgment_phrase = describe_senders([
                &format!("had acknowledged {pronoun}"),
                &format!("had {pronoun} acknowledged"),
            ]);
            let plural = if self.offsets.len() == 1 { "" } else { "s" };
            format!("{acknowledgment_phrase} at offset{plural} {offsets}")
        };
        match &*contradiction.anomaly {
            "lost-write" => (
                format!("no poll returned {message}"),
                format!("{}, and polls returned later offsets", acknowledged()),
            ),
            "unreached" => {
                let first = contradiction
                    .values
                    .first()
                    .map(Value::words)
                    .unwrap_or_default();
                let poll_phrase = describe_pollers(["never returned", "never polled"]);
                let cause = "it was acknowledged, and other polls returned it".to_owned();
                (format!("{poll_phrase} message {first} of key {key}"), cause)
            }
            "unseen" => {
                let suffix = match last_is_never_polled(records) {
                    true => ", and no poll returned the last message of any key",
                    false => "",
                };
                (
                    format!("no poll returned {message}"),
                    acknowledged() + suffix,
                )
            }
            INCONSISTENT_OFFSETS => {
                let assignment_phrase = describe_senders(["assigned", "got"]);
                let claim =
                    format!("{assignment_phrase} offset {offsets} of key {key} more than once");
                (claim, format!("messages {messages}"))
            }
            "duplicate" => (format!("{message} has several offsets"), offsets),
            "poll-skip" | "int-poll-skip" => {
                let skip_phrase = describe_pollers(["skipped", "missed"]);
                let claim = format!("{skip_phrase} messages of key {key} in a poll");
                (claim, format!("the gap is next to messages {messages}"))
            }
            "nonmonotonic-poll" | "int-nonmonotonic-poll" => {
                let cause = format!("a client polled messages {messages} in this order");
                (
                    format!(
                        "{} messages of key {key} out of order",
                        describe_pollers(["returned", "polled"])
                    ),
                    cause,
                )
            }
            "nonmonotonic-send" | "int-nonmonotonic-send" => {
                let cause = format!("a client sent messages {messages} in this order");
                let assignment_phrase = describe_senders(["assigned", "got"]);
                (
                    format!("{assignment_phrase} decreasing offsets for key {key}"),
                    cause,
                )
            }
            _ => {
                let cause = "its send had failed, or had not begun".to_owned();
                (
                    format!("{} {message}", describe_pollers(["returned", "polled"])),
                    cause,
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
    fn same_offset_is_explained_by_nodes_that_chose_it_alone() {
        let history = r#"
            0 invoke send [[:send "k" 5]]
            1 invoke send [[:send "k" 6]]
            0 ok send [[:send "k" [0 5]]]
            1 ok send [[:send "k" [0 6]]]"#;
        let log = [
            r#"[100,1,"c0","n0",0,{"type":"send","key":"k","msg":5,"msg_id":1}]"#,
            "[100,1]",
            r#"[10100,2,"c1","n1",1,{"type":"send","key":"k","msg":6,"msg_id":1}]"#,
            "[10100,2]",
            r#"[19000,3,"n0","c0",null,{"type":"send_ok","offset":0,"in_reply_to":1}]"#,
            "[19000,3]",
            r#"[29000,4,"n1","c1",null,{"type":"send_ok","offset":0,"in_reply_to":1}]"#,
            "[29000,4]",
        ];
        assert_eq!(
            explain_run(&Kafka, history, &log).headline(),
            "n0 and n1 assigned offset 0 of key k twice: the nodes sent each other no messages."
        );
    }

    #[test]
    fn headline_mentions_that_polls_omit_the_last_message_of_every_key() {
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

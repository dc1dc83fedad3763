//! Checks that the polls of a Kafka-style log return every message that was sent, and nothing else.
//!
//! The checks detect these anomalies:
//!
//! - A *phantom* is a polled message that nobody sent.
//! - A *dirty read* is a poll that returned an uncommitted message, such as one whose send failed.
//! - A *lost write* is a message that the polls skipped: none returned it, but some poll returned a
//!   later message with the same key.
//! - An *unseen* message is an acknowledged message that no poll had returned by the end of the
//!   run.
//!
//! A message counts as *read* if a successful poll returned it.

use std::collections::BTreeSet;

use super::Uncheckable;
use super::anomaly::{Anomalies, Anomaly, ErrorType, ViolationKind};
use super::order::VersionOrder;
use super::parsed::{Key, KeyInfo, LogOp, Message, ParsedHistory, Record, RecordsByKey};
use crate::edn::Value;
use crate::history::Kind;

/// A message that was polled but never sent.
pub(super) struct Phantom<'h> {
    /// The position of the poll's completion in the history.
    pub poll: usize,
    key: &'h Value,
    message: &'h Value,
    offset: Option<i64>,
    /// Whether the node returns `[message, offset]` instead of `[offset, message]`. If so, the
    /// message is not a real phantom.
    is_reversed: bool,
}

impl Phantom<'_> {
    pub(super) fn text(&self) -> String {
        let Phantom {
            poll, key, message, ..
        } = self;
        let offset = Value::from(self.offset);
        if self.is_reversed {
            return format!(
                "polls list their pairs in the wrong order: expected [offset, message], but the poll in operation {poll} \
                 returned [{offset}, {message}] for key {key}, whose message {offset} has offset {message}"
            );
        }
        format!(
            "no-writer-of-value: the poll in operation {poll} returned message {message} of key {key} at offset {offset}, \
             which nobody sent"
        )
    }

    pub(super) fn to_uncheckable(&self) -> Uncheckable {
        let mut text = self.text();
        if !self.is_reversed {
            text += ", so the history cannot be checked";
        }
        let details = [
            ("key", self.key.clone()),
            ("value", self.message.clone()),
            ("index", self.poll.into()),
        ];
        Uncheckable::new("no-writer-of-value", details, text)
    }
}

/// Finds the first polled message that nobody sent.
pub(super) fn find_phantom<'h>(parsed: &ParsedHistory<'h>) -> Option<Phantom<'h>> {
    for op in &parsed.ops {
        for (key, record) in each_record(&op.polls) {
            if parsed.keys[key].messages[record.message].writer.is_none() {
                return Some(Phantom {
                    poll: op.completion.index,
                    key: parsed.key(key),
                    message: parsed.message(key, record.message),
                    offset: record.offset,
                    is_reversed: are_pairs_reversed(parsed, key, record),
                });
            }
        }
    }
    None
}

/// Returns each record together with its key.
fn each_record(logs: &RecordsByKey) -> impl Iterator<Item = (Key, &Record)> {
    logs.iter()
        .flat_map(|(key, records)| records.iter().map(|record| (*key, record)))
}

/// Returns whether polls return `[message, offset]` instead of `[offset, message]`.
///
/// A polled pair *looks reversed* if swapping its two fields makes it match an acknowledged send.
/// The function returns true if at least 90% of all polled pairs look reversed, and
/// `phantom_record` is one of them. It does not require 100%, because some sends may have timed out
/// without an acknowledgement, or the log may have other bugs.
fn are_pairs_reversed(parsed: &ParsedHistory<'_>, key: Key, phantom_record: &Record) -> bool {
    let integer_pair = |key: Key, record: &Record| {
        Some([
            record.offset?,
            parsed.message(key, record.message).as_int()?,
        ])
    };
    let sent_pairs: BTreeSet<(Key, [i64; 2])> = parsed
        .ops
        .iter()
        .flat_map(|op| each_record(&op.sends))
        .filter_map(|(key, record)| Some((key, integer_pair(key, record)?)))
        .collect();
    let looks_reversed = |key: Key, record: &Record| {
        integer_pair(key, record)
            .is_some_and(|[first, second]| sent_pairs.contains(&(key, [second, first])))
    };
    let polled_pairs = || parsed.ops.iter().flat_map(|op| each_record(&op.polls));
    let reversed_count = polled_pairs()
        .filter(|(key, record)| looks_reversed(*key, record))
        .count();
    looks_reversed(key, phantom_record) && 10 * reversed_count >= 9 * polled_pairs().count()
}

/// Finds a key that appears in poll results, but always with an empty list of messages. Jepsen's
/// checker crashes on such a key, because it tries to look up the last message that was read and
/// ends up with the array index -1.
pub(super) fn find_never_read_key(parsed: &ParsedHistory) -> Option<Uncheckable> {
    parsed.keys.iter().enumerate().find_map(|(key, info)| {
        let poll = info.first_poll?;
        if info.messages.iter().any(|message| message.first_read.is_some()) {
            return None;
        }
        let op = parsed.ops[poll].completion.index;
        let key = parsed.key(key);
        let text = format!(
            "the poll in operation {op} lists key {key} without messages, and no poll ever returned any for that key. \
             The protocol allows this, but Maelstrom's checker crashes on it, so leave out keys without messages"
        );
        let details = [("key", key.clone()), ("index", op.into())];
        Some(Uncheckable::new("index-out-of-bounds", details, text))
    })
}

/// Finds dirty reads. A poll is dirty if it returned a message whose send failed (G1a), or a
/// message that the poll's own transaction sent (a precommitted read).
pub(super) fn find_dirty_reads(parsed: &ParsedHistory, anomalies: &mut Anomalies) {
    for (reader, op) in parsed.ops.iter().enumerate() {
        let mut add = |error, key, message| {
            let ops = vec![parsed.writer(key, message), reader];
            anomalies.add_violation(error, key, vec![message], ops, ViolationKind::DirtyRead);
        };
        for (key, record) in each_record(&op.polls) {
            if op.kind == Kind::Ok && parsed.keys[key].messages[record.message].has_failed_send {
                add(ErrorType::G1a, key, record.message);
            }
        }
        if let Some((key, message)) = find_own_message(op) {
            add(ErrorType::PrecommittedRead, key, message);
        }
    }
}

/// Returns a message that an operation both sent and polled.
fn find_own_message(op: &LogOp) -> Option<(Key, Message)> {
    op.sends.iter().find_map(|(key, sent)| {
        let (_, polled) = op.polls.iter().find(|(polled_key, _)| polled_key == key)?;
        let own_record = sent
            .iter()
            .find(|s| polled.iter().any(|p| p.message == s.message));
        own_record.map(|own_record| (*key, own_record.message))
    })
}

/// Finds lost writes: messages that were never read, although a later message with the same key was
/// read.
///
/// A message's *index* is the rank of its offset among all observed offsets of the key.
/// `max_read_index` is the highest index of any message that was read. Every message up to that
/// index should have been read too.
///
/// A duplicated message has several indexes, which could cause false alarms. If such a message was
/// read, only its first index counts toward `max_read_index`. If it was never read, it counts as
/// lost only if all of its indexes are at most `max_read_index`.
pub(super) fn find_lost_writes(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    anomalies: &mut Anomalies,
) {
    for (key, (info, order)) in parsed.keys.iter().zip(orders).enumerate() {
        let with_first_index = info.messages.iter().zip(&order.first_index);
        let max_read_index = with_first_index
            .filter(|(m, _)| m.first_read.is_some())
            .filter_map(|(_, first)| *first)
            .max();
        let Some(max_read_index) = max_read_index else {
            continue;
        };
        let reader = order.messages_at[max_read_index]
            .iter()
            .find_map(|&message| info.messages[message].first_read)
            .expect("the message at this index was read");
        for (index, messages) in order.messages_at[..=max_read_index].iter().enumerate() {
            for &message in messages {
                let writer = parsed.writer(key, message);
                if order.last_index[message] == Some(index)
                    && info.messages[message].first_read.is_none()
                    && parsed.is_committed(writer)
                {
                    let index = order.first_index[message].unwrap_or(index);
                    let ops = vec![writer, reader];
                    let kind = ViolationKind::Lost {
                        index,
                        max_read_index,
                    };
                    anomalies.add_violation(ErrorType::LostWrite, key, vec![message], ops, kind);
                }
            }
        }
    }
}

/// Finds the acknowledged messages that no successful poll had returned by the end of the run.
pub(super) fn find_unseen(parsed: &ParsedHistory, anomalies: &mut Anomalies) {
    let unseen_in_key = |(key, info): (Key, &KeyInfo)| {
        let is_unseen = |message: &Message| {
            let info = &info.messages[*message];
            info.first_ack.is_some() && info.first_read.is_none()
        };
        let mut unseen: Vec<Message> = (0..info.messages.len()).filter(is_unseen).collect();
        unseen.sort_by_key(|&message| info.message_values.values[message]);
        (!unseen.is_empty()).then_some((key, unseen))
    };
    let keys = parsed.keys.iter().enumerate();
    let messages: Vec<(Key, Vec<Message>)> = keys.filter_map(unseen_in_key).collect();
    if !messages.is_empty() {
        anomalies.add(ErrorType::Unseen, Anomaly::Unseen(messages));
    }
}

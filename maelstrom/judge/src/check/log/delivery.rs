//! Checks that exactly the messages that were sent are delivered. Detects phantoms, aborted reads,
//! lost writes, and messages that no poll had returned by the end of the run.

use std::collections::BTreeSet;

use super::Undecided;
use super::anomaly::{Anomaly, ErrorType, FaultKind, Findings};
use super::order::VersionOrder;
use super::parsed::{Key, KeyFacts, LogOp, Logs, Message, ParsedHistory, Record};
use crate::edn::Value;
use crate::history::Kind;

/// A message that a poll returned and nobody sent.
pub(super) struct Phantom<'h> {
    /// The index of the poll's completion.
    pub poll: usize,
    key: &'h Value,
    message: &'h Value,
    offset: Option<i64>,
    /// Whether the polls list `[message, offset]`.
    is_reversed: bool,
}

impl Phantom<'_> {
    pub fn text(&self) -> String {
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

    pub fn undecided(&self) -> Undecided {
        let mut text = self.text();
        if !self.is_reversed {
            text += ", so the history cannot be checked";
        }
        let details = [
            ("key", self.key.clone()),
            ("value", self.message.clone()),
            ("index", self.poll.into()),
        ];
        Undecided::new("no-writer-of-value", details, text)
    }
}

/// Finds the first polled message that nobody sent.
pub(super) fn phantom<'h>(parsed: &ParsedHistory<'h>) -> Option<Phantom<'h>> {
    parsed.ops.iter().find_map(|op| {
        op.polls.iter().find_map(|&(key, ref records)| {
            let messages = &parsed.keys[key].messages;
            let mut records = records.iter();
            let record = records.find(|record| messages[record.message].writer.is_none())?;
            Some(Phantom {
                poll: op.completion.index,
                key: parsed.key(key),
                message: parsed.message(key, record.message),
                offset: record.offset,
                is_reversed: are_pairs_reversed(parsed, key, record),
            })
        })
    })
}

/// Returns whether the polls list their pairs in reverse order: `example` and nearly all other
/// polled pairs match an acknowledged send when they are swapped. A few exceptions are allowed,
/// because sends may have timed out or the log may have other bugs.
fn are_pairs_reversed(parsed: &ParsedHistory<'_>, key: Key, example: &Record) -> bool {
    let pairs = |logs: for<'s> fn(&'s LogOp<'_>) -> &'s Logs| {
        parsed
            .ops
            .iter()
            .flat_map(logs)
            .flat_map(|(key, records)| records.iter().map(|record| (*key, record)))
    };
    let numbers = |key: Key, record: &Record| {
        Some([
            record.offset?,
            parsed.message(key, record.message).as_int()?,
        ])
    };
    let sent: BTreeSet<(Key, [i64; 2])> = pairs(|op| &op.sends)
        .filter_map(|(key, record)| Some((key, numbers(key, record)?)))
        .collect();
    let is_reversed = |key: Key, record: &Record| {
        numbers(key, record).is_some_and(|[first, second]| sent.contains(&(key, [second, first])))
    };
    let polled = || pairs(|op| &op.polls);
    let reversed = polled()
        .filter(|(key, record)| is_reversed(*key, record))
        .count();
    is_reversed(key, example) && 10 * reversed >= 9 * polled().count()
}

/// Finds a key that a poll listed without messages, and from which no message was ever read.
/// Jepsen's checker crashes on such a key, because it looks for the highest message read at index
/// -1.
pub(super) fn never_read_key(parsed: &ParsedHistory) -> Option<Undecided> {
    parsed.keys.iter().enumerate().find_map(|(key, facts)| {
        let poll = facts.polled?;
        if facts.messages.iter().any(|message| message.read.is_some()) {
            return None;
        }
        let (op, key) = (parsed.ops[poll].completion.index, parsed.key(key));
        let text = format!(
            "the poll in operation {op} lists key {key} without messages, and no poll ever returned any for that key. \
             The protocol allows this, but Maelstrom's checker crashes on it, so leave out keys without messages"
        );
        let details = [("key", key.clone()), ("index", op.into())];
        Some(Undecided::new("index-out-of-bounds", details, text))
    })
}

/// Finds polls of messages whose send failed, and of a transaction's own messages.
pub(super) fn find_dirty_reads(parsed: &ParsedHistory, findings: &mut Findings) {
    for (reader, op) in parsed.ops.iter().enumerate() {
        let mut add = |error, key, message| {
            let ops = vec![parsed.writer(key, message), reader];
            findings.add_fault(error, key, vec![message], ops, FaultKind::Dirty);
        };
        for (key, records) in &op.polls {
            let messages = &parsed.keys[*key].messages;
            for record in records {
                if op.kind == Kind::Ok && messages[record.message].failed {
                    add(ErrorType::G1a, *key, record.message);
                }
            }
        }
        if let Some((key, message)) = own_message(op) {
            add(ErrorType::PrecommittedRead, key, message);
        }
    }
}

/// Returns a message that an operation both sent and polled.
fn own_message(op: &LogOp) -> Option<(Key, Message)> {
    op.sends.iter().find_map(|(key, sent)| {
        let (_, polled) = op.polls.iter().find(|(polled, _)| polled == key)?;
        let own = sent
            .iter()
            .find(|s| polled.iter().any(|p| p.message == s.message));
        own.map(|own| (*key, own.message))
    })
}

/// Finds messages that were never read although a later message of their key was read.
///
/// Every message up to the highest index read must have been read. For a message that was seen at
/// several indices, the first index counts toward that bound and the last index is compared with
/// the bound. A duplicate alone therefore does not make other messages look lost.
pub(super) fn find_lost_writes(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    findings: &mut Findings,
) {
    for (key, (facts, order)) in parsed.keys.iter().zip(orders).enumerate() {
        let read = facts.messages.iter().zip(&order.first);
        let max_read = read
            .filter(|(m, _)| m.read.is_some())
            .filter_map(|(_, first)| *first)
            .max();
        let Some(max_read) = max_read else {
            continue;
        };
        let mut readers = order.seen[max_read].iter();
        let reader = readers.find_map(|&message| facts.messages[message].read);
        let reader = reader.expect("the message at this index was read");
        for (index, messages) in order.seen[..=max_read].iter().enumerate() {
            for &message in messages {
                let writer = parsed.writer(key, message);
                if order.last[message] == Some(index)
                    && facts.messages[message].read.is_none()
                    && parsed.committed(writer)
                {
                    let index = order.first[message].unwrap_or(index);
                    let (ops, kind) = (vec![writer, reader], FaultKind::Lost { index, max_read });
                    findings.add_fault(ErrorType::LostWrite, key, vec![message], ops, kind);
                }
            }
        }
    }
}

/// Finds the acknowledged messages that no ok poll had returned by the end of the run.
pub(super) fn find_unseen(parsed: &ParsedHistory, findings: &mut Findings) {
    let unseen_in_key = |(key, facts): (Key, &KeyFacts)| {
        let unseen = |message: &Message| {
            let facts = &facts.messages[*message];
            facts.acknowledged.is_some() && facts.read.is_none()
        };
        let mut unseen: Vec<Message> = (0..facts.messages.len()).filter(unseen).collect();
        unseen.sort_by_key(|&message| facts.numbers.values[message]);
        (!unseen.is_empty()).then_some((key, unseen))
    };
    let keys = parsed.keys.iter().enumerate();
    let messages: Vec<(Key, Vec<Message>)> = keys.filter_map(unseen_in_key).collect();
    if !messages.is_empty() {
        findings.add(ErrorType::Unseen, Anomaly::Unseen(messages));
    }
}

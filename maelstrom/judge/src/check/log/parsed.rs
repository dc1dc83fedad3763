//! An indexed form of a history's sends, polls and assignments.
//!
//! Keys, and the messages of each key, are interned as small integers. Looking up a message's
//! sender, reader or position is then a vector access, and no cost depends on the size of the
//! offsets.

use super::Rules;
use crate::check::numbers::Interner;
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// A key, as an index into [`ParsedHistory::keys`].
pub(super) type Key = usize;
/// A message of one key, as an index into [`KeyFacts::messages`].
pub(super) type Message = usize;
/// An operation, as an index into [`ParsedHistory::ops`].
pub(super) type OpId = usize;

/// A history's operations on logs, in the order of their completions.
#[derive(Default)]
pub(super) struct ParsedHistory<'h> {
    pub(super) rules: Rules,
    pub(super) ops: Vec<LogOp<'h>>,
    /// The interned keys.
    pub(super) numbers: Interner<'h>,
    pub(super) keys: Vec<KeyFacts<'h>>,
    /// Whether the history has any client operation, including operations that are not about logs.
    pub(super) has_operations: bool,
    /// The first message that clients sent more than once.
    pub(super) repeated: Option<(Key, Message)>,
}

/// One client operation that concerns logs, from invocation to completion.
pub(super) struct LogOp<'h> {
    /// The invocation, or the completion if the history contains no invocation for it.
    pub(super) invocation: &'h Operation,
    /// The completion, or the invocation if the operation never completed.
    pub(super) completion: &'h Operation,
    /// `Ok`, `Fail` or `Info`. An operation that never completed is `Info`.
    pub(super) kind: Kind,
    /// For an assignment, the only keys that the process polls from now on.
    pub(super) assigned: Option<Box<[Key]>>,
    /// The messages that the operation sent.
    pub(super) sends: Logs,
    /// The messages that the operation polled, in the order of the reply.
    pub(super) polls: Logs,
}

/// The messages that one operation sent or polled, grouped by key.
pub(super) type Logs = Vec<(Key, Vec<Record>)>;

/// A message and its offset, as observed by one operation.
#[derive(Clone, Copy)]
pub(super) struct Record {
    /// The offset, which is unknown for sends that were not acknowledged.
    pub(super) offset: Option<i64>,
    pub(super) message: Message,
}

/// Facts about a key, collected from the whole history.
#[derive(Default)]
pub(super) struct KeyFacts<'h> {
    /// The interned messages.
    pub(super) numbers: Interner<'h>,
    pub(super) messages: Vec<MessageFacts>,
    /// The first ok poll that lists the key, with or without messages.
    pub(super) polled: Option<OpId>,
}

/// Facts about a message, collected from the whole history.
#[derive(Clone, Default)]
pub(super) struct MessageFacts {
    /// The last operation that sent the message.
    pub(super) writer: Option<OpId>,
    /// Whether any send of the message failed.
    pub(super) failed: bool,
    /// The first acknowledged send of the message.
    pub(super) acknowledged: Option<OpId>,
    /// The first ok poll that returned the message.
    pub(super) read: Option<OpId>,
}

impl<'h> ParsedHistory<'h> {
    /// Derives the facts about keys and messages from the operations.
    pub(super) fn gather_facts(&mut self) {
        for key in &mut self.keys {
            key.messages = vec![MessageFacts::default(); key.numbers.values.len()];
        }
        for (id, op) in self.ops.iter().enumerate() {
            for (key, records) in &op.sends {
                for record in records {
                    let facts = &mut self.keys[*key].messages[record.message];
                    if facts.writer.replace(id).is_some() {
                        self.repeated.get_or_insert((*key, record.message));
                    }
                    facts.failed |= op.kind == Kind::Fail;
                    if op.kind == Kind::Ok {
                        facts.acknowledged.get_or_insert(id);
                    }
                }
            }
            for (key, records) in &op.polls {
                let key = &mut self.keys[*key];
                if op.kind == Kind::Ok {
                    key.polled.get_or_insert(id);
                    for record in records {
                        key.messages[record.message].read.get_or_insert(id);
                    }
                }
            }
        }
    }

    /// Returns the value of a key.
    pub(super) fn key(&self, key: Key) -> &'h Value {
        self.numbers.values[key]
    }

    /// Returns the value of a message.
    pub(super) fn message(&self, key: Key, message: Message) -> &'h Value {
        self.keys[key].numbers.values[message]
    }

    /// Returns the last operation that sent a message.
    pub(super) fn writer(&self, key: Key, message: Message) -> OpId {
        let writer = self.keys[key].messages[message].writer;
        writer.expect("histories with phantom messages are rejected earlier")
    }

    /// Returns whether an operation's sends took effect. They did if the operation was
    /// acknowledged, or if its outcome is unknown but one of its messages was read.
    pub(super) fn committed(&self, op: OpId) -> bool {
        let op = &self.ops[op];
        match op.kind {
            Kind::Ok => true,
            Kind::Info => op.sends.iter().any(|(key, records)| {
                let messages = &self.keys[*key].messages;
                records
                    .iter()
                    .any(|record| messages[record.message].read.is_some())
            }),
            Kind::Invoke | Kind::Fail => false,
        }
    }
}

impl LogOp<'_> {
    /// Returns whether the operation sends or polls, which makes it a node of the dependency graph.
    pub(super) fn is_transaction(&self) -> bool {
        self.assigned.is_none()
    }

    /// Returns whether this is an assignment after which the process reads each log from the
    /// beginning.
    pub(super) fn seeks(&self) -> bool {
        let mut fields = self.invocation.extra.iter();
        fields.any(|(name, value)| *name == "seek-to-beginning?" && *value == Value::Bool(true))
    }

    /// Returns whether the operation definitely took effect before `other` began.
    pub(super) fn precedes(&self, other: &LogOp) -> bool {
        self.kind == Kind::Ok && self.completion.index < other.invocation.index
    }
}

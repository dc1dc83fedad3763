//! A parsed and indexed history of operations on a Kafka-style log. An operation is a send, a poll,
//! a transaction of several sends and polls, or an assignment. An *assignment* sets the keys that a
//! process polls from then on.
//!
//! Keys are interned as small integers, and so are the messages of each key. The information about
//! a message can therefore be found by indexing a vector, however large the offsets are.

use super::Variant;
use crate::check::interner::Interner;
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// A key, as an index into [`ParsedHistory::keys`].
pub(super) type Key = usize;
/// A message of one key, as an index into [`KeyInfo::messages`].
pub(super) type Message = usize;
/// An operation, as an index into [`ParsedHistory::ops`].
pub(super) type OpId = usize;

/// The log operations of a history, in completion order.
#[derive(Default)]
pub(super) struct ParsedHistory<'h> {
    /// Selects one of two ways to check: imitate Jepsen's checker, or follow the definitions of the
    /// anomalies strictly.
    pub(super) rules: Variant,
    pub(super) ops: Vec<LogOp<'h>>,
    /// The keys as they appear in the history, indexed by `Key`.
    pub(super) key_values: Interner<'h>,
    pub(super) keys: Vec<KeyInfo<'h>>,
    /// Whether the history has any client operation, even one that does not access a log.
    pub(super) has_operations: bool,
    /// The first message that clients sent more than once, with its key.
    pub(super) first_repeated_send: Option<(Key, Message)>,
}

/// A send, poll, transaction or assignment, with its invocation and completion.
pub(super) struct LogOp<'h> {
    /// The invocation. If the history has no invocation for this operation, this field holds the
    /// completion.
    pub(super) invocation: &'h Operation,
    /// The completion. If the operation never completed, this field holds the invocation.
    pub(super) completion: &'h Operation,
    /// `Ok`, `Fail` or `Info`. An operation that never completed is `Info`.
    pub(super) kind: Kind,
    /// The keys that the process polls from now on, or `None` if this is not an assignment.
    pub(super) assigned_keys: Option<Box<[Key]>>,
    /// The messages that the operation sent.
    pub(super) sends: RecordsByKey,
    /// The messages that the operation polled, in the order of the reply.
    pub(super) polls: RecordsByKey,
}

/// The messages that one operation sent or polled, grouped by key.
pub(super) type RecordsByKey = Vec<(Key, Vec<Record>)>;

/// A message and its offset, as observed by one operation.
#[derive(Clone, Copy)]
pub(super) struct Record {
    /// The offset, or `None` for sends that were not acknowledged.
    pub(super) offset: Option<i64>,
    pub(super) message: Message,
}

/// Information about a key, collected from the whole history.
#[derive(Default)]
pub(super) struct KeyInfo<'h> {
    /// The key's messages as they appear in the history, indexed by `Message`.
    pub(super) message_values: Interner<'h>,
    pub(super) messages: Vec<MessageInfo>,
    /// The first successful poll whose reply includes this key. The key's list of messages in that
    /// reply may be empty.
    pub(super) first_poll: Option<OpId>,
}

/// Information about a message, collected from the whole history.
#[derive(Clone, Default)]
pub(super) struct MessageInfo {
    /// The last operation that sent the message.
    pub(super) writer: Option<OpId>,
    /// Whether any send of the message failed.
    pub(super) has_failed_send: bool,
    /// The first acknowledged send of the message.
    pub(super) first_ack: Option<OpId>,
    /// The first successful poll that returned the message.
    pub(super) first_read: Option<OpId>,
}

impl<'h> ParsedHistory<'h> {
    /// Fills in the per-key and per-message information from the operations.
    pub(super) fn build_indexes(&mut self) {
        for key in &mut self.keys {
            key.messages = vec![MessageInfo::default(); key.message_values.values.len()];
        }
        for (id, op) in self.ops.iter().enumerate() {
            for (key, records) in &op.sends {
                for record in records {
                    let info = &mut self.keys[*key].messages[record.message];
                    if info.writer.replace(id).is_some() {
                        self.first_repeated_send
                            .get_or_insert((*key, record.message));
                    }
                    info.has_failed_send |= op.kind == Kind::Fail;
                    if op.kind == Kind::Ok {
                        info.first_ack.get_or_insert(id);
                    }
                }
            }
            for (key, records) in &op.polls {
                let key = &mut self.keys[*key];
                if op.kind == Kind::Ok {
                    key.first_poll.get_or_insert(id);
                    for record in records {
                        key.messages[record.message].first_read.get_or_insert(id);
                    }
                }
            }
        }
    }

    /// Returns a key as it appears in the history.
    pub(super) fn key(&self, key: Key) -> &'h Value {
        self.key_values.values[key]
    }

    /// Returns a message as it appears in the history.
    pub(super) fn message(&self, key: Key, message: Message) -> &'h Value {
        self.keys[key].message_values.values[message]
    }

    /// Returns the last operation that sent a message.
    pub(super) fn writer(&self, key: Key, message: Message) -> OpId {
        let writer = self.keys[key].messages[message].writer;
        // A phantom message is one that was polled but never sent.
        writer.expect("histories with phantom messages are rejected earlier")
    }

    /// Returns whether an operation's sends took effect. This is the case if the operation was
    /// acknowledged, or if its outcome is unknown but one of its messages was read.
    pub(super) fn is_committed(&self, op: OpId) -> bool {
        let op = &self.ops[op];
        match op.kind {
            Kind::Ok => true,
            Kind::Info => op.sends.iter().any(|(key, records)| {
                let messages = &self.keys[*key].messages;
                records
                    .iter()
                    .any(|record| messages[record.message].first_read.is_some())
            }),
            Kind::Invoke | Kind::Fail => false,
        }
    }
}

impl LogOp<'_> {
    /// Returns whether the operation is a transaction. Every operation except an assignment counts
    /// as one, including a single send or poll. Only transactions can be part of a dependency
    /// cycle.
    pub(super) fn is_transaction(&self) -> bool {
        self.assigned_keys.is_none()
    }

    /// Returns whether this is an assignment that rewinds the process to the beginning of each log.
    pub(super) fn seeks_to_beginning(&self) -> bool {
        self.invocation
            .extra
            .iter()
            .any(|(name, value)| *name == "seek-to-beginning?" && *value == Value::Bool(true))
    }

    /// Returns whether the operation definitely took effect before `other` began.
    pub(super) fn precedes(&self, other: &LogOp) -> bool {
        self.kind == Kind::Ok && self.completion.index < other.invocation.index
    }
}

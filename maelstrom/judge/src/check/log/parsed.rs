//! What a history says about sends, polls and assignments, in a form that is quick to search.
//!
//! The one idea: keys, and the messages of each key, become small numbers. Every later question
//! ("who wrote it?", "was it ever read?", "where in the log is it?") is then an index into a
//! vector, and nothing depends on how large the offsets are.

use super::Rules;
use crate::check::numbers::Numbers;
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// A key, as an index into [`ParsedHistory::keys`].
pub(super) type Key = usize;
/// A message of one key, as an index into [`KeyFacts::messages`].
pub(super) type Message = usize;
/// An operation, as an index into [`ParsedHistory::steps`].
pub(super) type StepId = usize;

/// A history's operations on logs, in the order of their completions.
#[derive(Default)]
pub(super) struct ParsedHistory<'h> {
    pub(super) rules: Rules,
    pub(super) steps: Vec<Step<'h>>,
    /// The number of each key.
    pub(super) numbers: Numbers<'h>,
    pub(super) keys: Vec<KeyFacts<'h>>,
    /// Whether clients did anything at all, be it of other functions than these.
    pub(super) has_operations: bool,
    /// The first message that clients sent more than once.
    pub(super) repeated: Option<(Key, Message)>,
}

/// One client operation that concerns logs, from invocation to completion.
pub(super) struct Step<'h> {
    /// The completion's invocation; the completion itself if the history has none.
    pub(super) invocation: &'h Operation,
    /// How it ended; the invocation itself if the history breaks off before.
    pub(super) completion: &'h Operation,
    /// `Ok`, `Fail` or `Info`; the last also for what never completed.
    pub(super) kind: Kind,
    /// The process polls these keys from now on, and no others, if the operation is an assignment.
    pub(super) assigned: Option<Box<[Key]>>,
    /// What it sent.
    pub(super) sends: Logs,
    /// What it polled, in the order of the reply.
    pub(super) polls: Logs,
}

/// What one operation sent or polled, by key.
pub(super) type Logs = Vec<(Key, Vec<Record>)>;

/// A message and where it is, as one operation saw it.
#[derive(Clone, Copy)]
pub(super) struct Record {
    /// Unknown for sends that were not acknowledged.
    pub(super) offset: Option<i64>,
    pub(super) message: Message,
}

/// What the whole history says about a key.
#[derive(Default)]
pub(super) struct KeyFacts<'h> {
    /// The number of each message.
    pub(super) numbers: Numbers<'h>,
    pub(super) messages: Vec<MessageFacts>,
    /// The first ok poll that lists the key, be it with messages or without.
    pub(super) polled: Option<StepId>,
}

/// What the whole history says about a message.
#[derive(Clone, Default)]
pub(super) struct MessageFacts {
    /// The (last) operation that sent it.
    pub(super) writer: Option<StepId>,
    /// Some send of it failed.
    pub(super) failed: bool,
    /// The first send of it that was acknowledged.
    pub(super) acknowledged: Option<StepId>,
    /// The first ok poll that returned it.
    pub(super) read: Option<StepId>,
}

impl<'h> ParsedHistory<'h> {
    /// Fills in what follows from the steps.
    pub(super) fn gather_facts(&mut self) {
        for key in &mut self.keys {
            key.messages = vec![MessageFacts::default(); key.numbers.values.len()];
        }
        for (id, step) in self.steps.iter().enumerate() {
            for (key, records) in &step.sends {
                for record in records {
                    let facts = &mut self.keys[*key].messages[record.message];
                    if facts.writer.replace(id).is_some() {
                        self.repeated.get_or_insert((*key, record.message));
                    }
                    facts.failed |= step.kind == Kind::Fail;
                    if step.kind == Kind::Ok {
                        facts.acknowledged.get_or_insert(id);
                    }
                }
            }
            for (key, records) in &step.polls {
                let key = &mut self.keys[*key];
                if step.kind == Kind::Ok {
                    key.polled.get_or_insert(id);
                    for record in records {
                        key.messages[record.message].read.get_or_insert(id);
                    }
                }
            }
        }
    }

    /// The value of a key.
    pub(super) fn key(&self, key: Key) -> &'h Value {
        self.numbers.values[key]
    }

    /// The value of a message.
    pub(super) fn message(&self, key: Key, message: Message) -> &'h Value {
        self.keys[key].numbers.values[message]
    }

    /// The (last) operation that sent a message.
    pub(super) fn writer(&self, key: Key, message: Message) -> StepId {
        let writer = self.keys[key].messages[message].writer;
        writer.expect("histories with messages that nobody sent are not judged")
    }

    /// Whether an operation's sends took effect: it was acknowledged, or its outcome is
    /// unknown but one of them was read.
    pub(super) fn committed(&self, step: StepId) -> bool {
        let step = &self.steps[step];
        match step.kind {
            Kind::Ok => true,
            Kind::Info => step.sends.iter().any(|(key, records)| {
                let messages = &self.keys[*key].messages;
                records
                    .iter()
                    .any(|record| messages[record.message].read.is_some())
            }),
            Kind::Invoke | Kind::Fail => false,
        }
    }
}

impl Step<'_> {
    /// Whether it sends or polls, which makes it a node of the dependency graph.
    pub(super) fn is_transaction(&self) -> bool {
        self.assigned.is_none()
    }

    /// Whether it is an assignment after which the process reads each log from its beginning.
    pub(super) fn seeks(&self) -> bool {
        let mut fields = self.invocation.extra.iter();
        fields.any(|(name, value)| *name == "seek-to-beginning?" && *value == Value::Bool(true))
    }

    /// Whether it certainly took effect before `other` began.
    pub(super) fn precedes(&self, other: &Step) -> bool {
        self.kind == Kind::Ok && self.completion.index < other.invocation.index
    }
}

//! The anomalies that the checker for Kafka-style logs detects.
//!
//! Each key has its own log. Clients *send* messages to it and *poll* messages from it. The *index*
//! of an offset is its rank among all observed offsets of the same key.

use std::collections::BTreeMap;

use super::cycle::Edge;
use super::parsed::{Key, Message, OpId};
use crate::check::Flaw;

/// A class of anomalies, named as in Jepsen. The variants are in the ASCII order of Jepsen's names.
/// `Unreached`, which Jepsen lacks, comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ErrorType {
    /// A poll returned a message whose send failed.
    G1a,
    /// A cycle of transactions, each of which polled a message that the previous one sent.
    G1c,
    /// Like `G1c`, but the cycle includes real-time edges: a message was polled before its send
    /// began.
    G1cRealtime,
    /// The dependency graph contains a cycle of the kind [`ErrorType::G1c`]. This violates PL-2,
    /// Adya's name for read committed.
    Pl2CycleExists,
    /// A message is at several offsets of its key.
    Duplicate,
    /// There are no dependencies between operations, so nothing was tested.
    EmptyTransactionGraph,
    /// An offset holds several messages.
    InconsistentOffsets,
    /// Within one operation, a poll goes backward or repeats a message. The prefix `Int` means
    /// internal to one operation.
    IntNonmonotonicPoll,
    /// Within one operation, sends go backward in the log.
    IntNonmonotonicSend,
    /// Within one operation, a poll skips messages.
    IntPollSkip,
    /// Other clients' messages appear between two messages that were sent by the same operation.
    IntSendSkip,
    /// A committed message was never read, although later messages of its key were.
    LostWrite,
    /// A poll starts at or before the last message of the same process's previous poll.
    NonmonotonicPoll,
    /// A process's sends go backward in the log.
    NonmonotonicSend,
    /// A process skips messages between two consecutive polls.
    PollSkip,
    /// A transaction polled its own message.
    PrecommittedRead,
    /// The dependency graph contains a cycle of the kind [`ErrorType::G1cRealtime`].
    StrongPl2CycleExists,
    /// Acknowledged messages that no process had polled by the end of the run.
    Unseen,
    /// Acknowledged messages that a client did not receive when it read each log from the beginning
    /// at the end of the run, although other clients polled them.
    Unreached,
}

impl ErrorType {
    /// Returns the keyword that identifies this type in the results.
    pub fn name(self) -> &'static str {
        match self {
            ErrorType::G1a => "G1a",
            ErrorType::G1c => "G1c",
            ErrorType::G1cRealtime => "G1c-realtime",
            ErrorType::Pl2CycleExists => "PL-2-cycle-exists",
            ErrorType::Duplicate => "duplicate",
            ErrorType::EmptyTransactionGraph => "empty-transaction-graph",
            ErrorType::InconsistentOffsets => "inconsistent-offsets",
            ErrorType::IntNonmonotonicPoll => "int-nonmonotonic-poll",
            ErrorType::IntNonmonotonicSend => "int-nonmonotonic-send",
            ErrorType::IntPollSkip => "int-poll-skip",
            ErrorType::IntSendSkip => "int-send-skip",
            ErrorType::LostWrite => "lost-write",
            ErrorType::NonmonotonicPoll => "nonmonotonic-poll",
            ErrorType::NonmonotonicSend => "nonmonotonic-send",
            ErrorType::PollSkip => "poll-skip",
            ErrorType::PrecommittedRead => "precommitted-read",
            ErrorType::StrongPl2CycleExists => "strong-PL-2-cycle-exists",
            ErrorType::Unreached => "unreached",
            ErrorType::Unseen => "unseen",
        }
    }

    /// Returns the general category of this type.
    pub(super) fn flaw(self) -> Flaw {
        match self {
            ErrorType::LostWrite | ErrorType::Unreached | ErrorType::Unseen => Flaw::Lost,
            ErrorType::Duplicate | ErrorType::InconsistentOffsets => Flaw::Duplicated,
            ErrorType::PollSkip | ErrorType::IntPollSkip => Flaw::Gap,
            ErrorType::G1c | ErrorType::G1cRealtime => Flaw::Cycle,
            _ => Flaw::Other,
        }
    }

    /// Returns whether this type is usually a consequence of another anomaly. For example, a lost
    /// message also shows up as skipped and as unseen.
    pub fn is_consequence(self) -> bool {
        use ErrorType::{IntPollSkip, NonmonotonicPoll, PollSkip, Unreached, Unseen};
        matches!(
            self,
            IntPollSkip | NonmonotonicPoll | PollSkip | Unreached | Unseen
        )
    }

    /// Returns whether the anomaly may be transient, which means that later operations could
    /// resolve it. For example, a message that is unseen so far may still be returned by a later
    /// poll.
    pub fn may_pass(self) -> bool {
        use ErrorType::{EmptyTransactionGraph, LostWrite, Unreached, Unseen};
        matches!(self, EmptyTransactionGraph | LostWrite | Unreached | Unseen)
    }

    /// Returns whether this type makes a run invalid. `int-send-skip` does not, because the sends
    /// of different clients may interleave.
    pub fn invalidates(self) -> bool {
        self != ErrorType::IntSendSkip
    }
}

/// One occurrence of an anomaly.
#[derive(Clone, Debug)]
pub(super) enum Anomaly {
    /// An anomaly in a single log.
    Violation(Violation),
    /// The acknowledged messages that no successful poll returned, grouped by key and sorted by
    /// value.
    Unseen(Vec<(Key, Vec<Message>)>),
    /// A cycle of dependencies between operations.
    Cycle(Vec<Edge>),
    /// A strongly connected component of the dependency graph.
    Component(Vec<OpId>),
    /// The dependency graph has no edges.
    NoDependencies,
}

/// An anomaly in a single log.
#[derive(Clone, Debug)]
pub(super) struct Violation {
    pub(super) key: Key,
    /// The affected messages.
    pub(super) messages: Vec<Message>,
    /// The operations that prove the anomaly. If these include the sends of `messages`, the sends
    /// come first.
    pub(super) ops: Vec<OpId>,
    pub(super) kind: ViolationKind,
}

/// The details of a violation. Below, "the last operation" is the last entry of `Violation::ops`.
#[derive(Clone, Debug)]
pub(super) enum ViolationKind {
    /// All of `Violation::messages` are at the same offset, which has this index.
    Conflict { index: usize },
    /// The message is at several offsets.
    Duplicate { offsets: Vec<i64> },
    /// The last operation polled an aborted or uncommitted message.
    Dirty,
    /// No operation read the message at `index`, but the last operation read the message at
    /// `max_read_index`.
    Lost { index: usize, max_read_index: usize },
    /// One operation or one process polled (or sent) two messages in a row, but the index changed
    /// by `delta` instead of 1.
    Jump { delta: i64 },
    /// A reader that started from the beginning never received the messages, although other clients
    /// polled them. The last operation is the reader's final poll.
    Unreached,
}

impl Anomaly {
    /// Returns the affected keys. The result is empty if the anomaly is not specific to any key.
    pub(super) fn keys(&self) -> Vec<Key> {
        match self {
            Anomaly::Violation(violation) => vec![violation.key],
            Anomaly::Unseen(messages) => messages.iter().map(|(key, _)| *key).collect(),
            Anomaly::Cycle(edges) => {
                let messages = edges.iter().filter_map(|edge| edge.message);
                messages.map(|(key, _)| key).collect()
            }
            Anomaly::Component(_) | Anomaly::NoDependencies => Vec::new(),
        }
    }

    /// Returns this anomaly's contribution to the error count. That is the number of messages for
    /// unseen or unreached messages, and 1 otherwise.
    fn count(&self) -> usize {
        match self {
            Anomaly::Violation(violation) if matches!(violation.kind, ViolationKind::Unreached) => {
                violation.messages.len()
            }
            Anomaly::Unseen(messages) => messages.iter().map(|(_, messages)| messages.len()).sum(),
            _ => 1,
        }
    }
}

/// All detected anomalies, grouped by type.
#[derive(Default)]
pub(super) struct Anomalies(pub(super) BTreeMap<ErrorType, Vec<Anomaly>>);

impl Anomalies {
    pub(super) fn add(&mut self, error: ErrorType, anomaly: Anomaly) {
        self.0.entry(error).or_default().push(anomaly);
    }

    pub(super) fn add_violation(
        &mut self,
        error: ErrorType,
        key: Key,
        messages: Vec<Message>,
        ops: Vec<OpId>,
        kind: ViolationKind,
    ) {
        let violation = Violation {
            key,
            messages,
            ops,
            kind,
        };
        self.add(error, Anomaly::Violation(violation));
    }

    /// Returns the number of errors of each type.
    pub(super) fn counts(&self) -> BTreeMap<ErrorType, usize> {
        self.0
            .iter()
            .map(|(error, anomalies)| (*error, anomalies.iter().map(Anomaly::count).sum()))
            .collect()
    }
}

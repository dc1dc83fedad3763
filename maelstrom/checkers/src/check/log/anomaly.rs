//! The anomalies that the checker for Kafka-style logs detects.
//!
//! Each key has its own log. Clients *send* messages to a log, and *poll* the log to read messages.
//! One operation can contain several sends and polls, and is then also called a transaction.
//!
//! Offsets may have gaps, so the checker also gives each offset an *index*: its position in the
//! sorted list of the log's observed offsets.

use std::collections::BTreeMap;

use super::cycle::Edge;
use super::parsed::{Key, Message, OpId};
use crate::check::Flaw;

/// A type of anomaly, named as in Jepsen. The variants are sorted by their Jepsen names, in ASCII
/// order. `Unreached` has no counterpart in Jepsen, and comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ErrorType {
    /// A poll returned a message even though the message's `send` operation failed.
    G1a,
    /// A cycle in which each transaction polled a message that the previous transaction sent.
    G1c,
    /// Like `G1c`, but the cycle includes real-time edges. For example, a message was polled before
    /// its `send` operation began.
    G1cRealtime,
    /// A strongly connected component of the dependency graph contains an [`ErrorType::G1c`] cycle.
    /// Such a cycle violates PL-2, which is Adya's name for read committed.
    Pl2CycleExists,
    /// The same message appears at several offsets in one log.
    Duplicate,
    /// There are no dependencies between operations, so nothing was tested.
    EmptyTransactionGraph,
    /// An offset holds several messages.
    InconsistentOffsets,
    /// Within one operation, a poll goes backward or repeats a message. The prefix `Int` is short
    /// for "internal".
    IntNonmonotonicPoll,
    /// One operation sent two messages, and the later message has an earlier position in the log.
    IntNonmonotonicSend,
    /// Within one operation, a poll skips messages.
    IntPollSkip,
    /// One operation sent two messages, and other clients' messages lie between them in the log.
    IntSendSkip,
    /// A committed message was never polled, but a later message in the same log was polled.
    LostWrite,
    /// A process polled twice, and the second poll went backward in the log or repeated a message.
    NonmonotonicPoll,
    /// A process sent two messages, and the later message has an earlier position in the log.
    NonmonotonicSend,
    /// A process skips messages between two consecutive polls.
    PollSkip,
    /// A transaction polled a message that it had sent itself.
    PrecommittedRead,
    /// A strongly connected component of the dependency graph contains an
    /// [`ErrorType::G1cRealtime`] cycle.
    StrongPl2CycleExists,
    /// Some acknowledged messages had not been polled by any process when the run ended.
    Unseen,
    /// At the end of the run, a client read each log from the beginning, but missed some
    /// acknowledged messages. Other clients did poll those messages.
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

    /// Returns the general category of this error type, such as lost or duplicated data.
    pub(super) fn category(self) -> Flaw {
        match self {
            ErrorType::LostWrite | ErrorType::Unreached | ErrorType::Unseen => Flaw::Lost,
            ErrorType::Duplicate | ErrorType::InconsistentOffsets => Flaw::Duplicated,
            ErrorType::PollSkip | ErrorType::IntPollSkip => Flaw::Gap,
            ErrorType::G1c | ErrorType::G1cRealtime => Flaw::Cycle,
            _ => Flaw::Other,
        }
    }

    /// Returns whether this error type is usually a consequence of another anomaly. For example, a
    /// lost message often causes `PollSkip` and `Unseen` errors too.
    pub(super) fn is_consequence(self) -> bool {
        use ErrorType::{IntPollSkip, NonmonotonicPoll, PollSkip, Unreached, Unseen};
        matches!(
            self,
            IntPollSkip | NonmonotonicPoll | PollSkip | Unreached | Unseen
        )
    }

    /// Returns whether the anomaly may be transient, which means that later operations could
    /// resolve it. For example, a message that is unseen so far may still be returned by a later
    /// poll.
    pub(super) fn may_be_transient(self) -> bool {
        use ErrorType::{EmptyTransactionGraph, LostWrite, Unreached, Unseen};
        matches!(self, EmptyTransactionGraph | LostWrite | Unreached | Unseen)
    }

    /// Returns whether this error type makes a run invalid. The only harmless type is
    /// `IntSendSkip`, because messages from different clients are allowed to interleave.
    pub fn invalidates(self) -> bool {
        self != ErrorType::IntSendSkip
    }
}

/// One occurrence of an anomaly.
#[derive(Clone, Debug)]
pub(super) enum Anomaly {
    /// An anomaly in a single log.
    Violation(Violation),
    /// The acknowledged messages that no successful poll returned. They are grouped by key, and
    /// each group is sorted by value.
    Unseen(Vec<(Key, Vec<Message>)>),
    /// A cycle of dependencies between operations.
    Cycle(Vec<Edge>),
    /// A strongly connected component of the dependency graph.
    StronglyConnectedComponent(Vec<OpId>),
    /// The dependency graph has no edges.
    NoDependencies,
}

/// An anomaly in a single log.
#[derive(Clone, Debug)]
pub(super) struct Violation {
    pub(super) key: Key,
    /// The affected messages.
    pub(super) messages: Vec<Message>,
    /// The operations that prove the anomaly. If the list includes the operations that sent
    /// `messages`, those operations come first.
    pub(super) ops: Vec<OpId>,
    pub(super) kind: ViolationKind,
}

/// The details of a violation. Below, "the last operation" is the last entry of `Violation::ops`.
#[derive(Clone, Debug)]
pub(super) enum ViolationKind {
    /// All of `Violation::messages` are at the same offset. `index` identifies that offset.
    Conflict { index: usize },
    /// The message is at several offsets.
    Duplicate { offsets: Vec<i64> },
    /// The last operation polled an aborted or uncommitted message.
    DirtyRead,
    /// No operation polled the message at `index`, but the last operation polled a later message,
    /// at `max_read_index`.
    Lost { index: usize, max_read_index: usize },
    /// Two messages were polled (or sent) in a row, either within one operation or by one process.
    /// The index should have increased by 1, but it changed by `delta`.
    Jump { delta: i64 },
    /// A client read the log from the beginning, but never received `Violation::messages`. Other
    /// clients did poll those messages. The last operation is the reading client's final poll.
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
            Anomaly::StronglyConnectedComponent(_) | Anomaly::NoDependencies => Vec::new(),
        }
    }

    /// Returns how many errors this anomaly counts as. `Unseen` and `Unreached` anomalies count as
    /// one error per message. Any other anomaly counts as a single error.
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

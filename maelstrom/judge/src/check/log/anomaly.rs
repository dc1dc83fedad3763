//! The ways in which a log can be wrong.

use std::collections::BTreeMap;

use super::cycle::Edge;
use super::parsed::{Key, Message, StepId};
use crate::check::Flaw;

/// A class of anomalies, under the name that Jepsen gives it. The order is that of the names, and later ones follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ErrorType {
    /// A poll returned a message whose send failed.
    G1a,
    /// A cycle of transactions, each of which polled what the one before sent.
    G1c,
    /// The same, with the order of real time for some of its steps: a message was polled before
    /// its send began.
    G1cRealtime,
    /// Some cycle as in [`ErrorType::G1c`].
    Pl2CycleExists,
    /// A message is at several offsets of its key.
    Duplicate,
    /// No operation depends on another, so that nothing was tested.
    EmptyTransactionGraph,
    /// An offset holds several messages.
    InconsistentOffsets,
    /// Within one operation, a poll goes backwards, or stays in place.
    IntNonmonotonicPoll,
    /// Within one operation, sends go backwards in the log.
    IntNonmonotonicSend,
    /// Within one operation, a poll leaves out messages.
    IntPollSkip,
    /// Between two sends of one operation there are messages of others.
    IntSendSkip,
    /// A message that took effect was never read, although later ones of its key were.
    LostWrite,
    /// A process's next poll starts at, or before, the end of its last one.
    NonmonotonicPoll,
    /// A process's sends go backwards in the log.
    NonmonotonicSend,
    /// A process's next poll starts after messages that it has not seen.
    PollSkip,
    /// A transaction polled its own message.
    PrecommittedRead,
    /// Some cycle as in [`ErrorType::G1cRealtime`].
    StrongPl2CycleExists,
    /// Acknowledged messages that no process polled up to the end of the run.
    Unseen,
    /// Acknowledged messages that a client did not get in the end, although it read each log from the beginning.
    Unreached,
}

impl ErrorType {
    /// The keyword in the results.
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

    /// What is wrong, as far as it has a name of its own.
    pub(super) fn flaw(self) -> Flaw {
        match self {
            ErrorType::LostWrite | ErrorType::Unreached | ErrorType::Unseen => Flaw::Lost,
            ErrorType::Duplicate | ErrorType::InconsistentOffsets => Flaw::Duplicated,
            ErrorType::PollSkip | ErrorType::IntPollSkip => Flaw::Gap,
            ErrorType::G1c | ErrorType::G1cRealtime => Flaw::Cycle,
            _ => Flaw::Other,
        }
    }

    /// Whether it usually follows from another one: polls skip what was lost, and never see it.
    pub fn is_consequence(self) -> bool {
        use ErrorType::{IntPollSkip, NonmonotonicPoll, PollSkip, Unreached, Unseen};
        matches!(
            self,
            IntPollSkip | NonmonotonicPoll | PollSkip | Unreached | Unseen
        )
    }

    /// Whether later operations can make it disappear: a poll from the beginning may still return a message that
    /// no poll has returned yet.
    pub fn may_pass(self) -> bool {
        use ErrorType::{EmptyTransactionGraph, LostWrite, Unreached, Unseen};
        matches!(self, EmptyTransactionGraph | LostWrite | Unreached | Unseen)
    }

    /// Whether it makes a run invalid. Sends of different clients may interleave, so
    /// `int-send-skip` does not.
    pub fn invalidates(self) -> bool {
        self != ErrorType::IntSendSkip
    }
}

/// One occurrence of an anomaly.
#[derive(Clone, Debug)]
pub(super) enum Anomaly {
    /// Something is wrong with a log.
    Fault(Fault),
    /// Acknowledged messages that no ok poll returned, in their own order, for each key that has some.
    Unseen(Vec<(Key, Vec<Message>)>),
    /// Each operation must come before the next, and the last before the first.
    Cycle(Vec<Edge>),
    /// Operations that come before and after each other.
    Component(Vec<StepId>),
    /// Nothing depends on anything.
    NoDependencies,
}

/// What is wrong with a log.
#[derive(Clone, Debug)]
pub(super) struct Fault {
    pub(super) key: Key,
    /// The messages in question.
    pub(super) messages: Vec<Message>,
    /// The operations that prove it: those that sent the messages, if that matters, and then the others.
    pub(super) steps: Vec<StepId>,
    pub(super) what: What,
}

/// How a log is wrong.
#[derive(Clone, Debug)]
pub(super) enum What {
    /// All messages are at the offset with this index.
    Conflict { index: usize },
    /// The message is at several offsets.
    Duplicate { offsets: Vec<i64> },
    /// The last operation polled what it must not see.
    Dirty,
    /// No operation read the message at `index`, but the last operation read the one at `max_read`.
    Lost { index: usize, max_read: usize },
    /// From the first message to the second, of polls or of sends, within one operation or from one to the
    /// next of a process, the index moves by `delta` instead of 1.
    Jump { delta: i64 },
    /// The reader whose last poll the last operation is did not get the messages in the end, although it began at the
    /// start, and others polled them.
    Unreached,
}

impl Anomaly {
    /// Returns the keys on which it occurs; none if it is not about certain keys.
    pub(super) fn keys(&self) -> Vec<Key> {
        match self {
            Anomaly::Fault(fault) => vec![fault.key],
            Anomaly::Unseen(messages) => messages.iter().map(|(key, _)| *key).collect(),
            Anomaly::Cycle(edges) => {
                let messages = edges.iter().filter_map(|edge| edge.message);
                messages.map(|(key, _)| key).collect()
            }
            Anomaly::Component(_) | Anomaly::NoDependencies => Vec::new(),
        }
    }

    /// For how many errors it counts: each message that was not delivered is one.
    fn count(&self) -> usize {
        match self {
            Anomaly::Fault(fault) if matches!(fault.what, What::Unreached) => fault.messages.len(),
            Anomaly::Unseen(messages) => messages.iter().map(|(_, messages)| messages.len()).sum(),
            _ => 1,
        }
    }
}

/// Every anomaly found, by type.
#[derive(Default)]
pub(super) struct Findings(pub(super) BTreeMap<ErrorType, Vec<Anomaly>>);

impl Findings {
    pub(super) fn add(&mut self, error: ErrorType, anomaly: Anomaly) {
        self.0.entry(error).or_default().push(anomaly);
    }

    pub(super) fn add_fault(
        &mut self,
        error: ErrorType,
        key: Key,
        messages: Vec<Message>,
        steps: Vec<StepId>,
        what: What,
    ) {
        let fault = Fault {
            key,
            messages,
            steps,
            what,
        };
        self.add(error, Anomaly::Fault(fault));
    }

    /// The number of errors of each type.
    pub(super) fn counts(&self) -> BTreeMap<ErrorType, usize> {
        let found = self.0.iter();
        found
            .map(|(error, found)| (*error, found.iter().map(Anomaly::count).sum()))
            .collect()
    }
}

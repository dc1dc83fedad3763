//! The causes that Eddy can name, as data.
//!
//! A cause refers to the records that show it: a `Row` of the message table, an operation by its index in the history,
//! or a fault by its position in [`Records::faults`].

use std::time::Duration;

use super::records::Records;
use crate::edn::Value;
use crate::net::{Fate, Intervention};

/// A row of the message table.
pub(super) type Row = usize;

/// A cause of an anomaly. Where several apply, the first in this order is stated, so the more specific ones come first.
/// Within a variant the first field decides, which is the length of the explanation where that varies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// No poll ever returns the message at the offset that it asks for.
    PollsSkipRequestedOffset { poll: PollStart },
    /// The messages of one poll are not in the order of their offsets.
    PollOutOfOrder { poll: usize, order: PollOrder },
    /// A node returned a definite error for an operation after it had passed the write on in `message`.
    PrematureError {
        operation: usize,
        message: Row,
        error: Row,
    },
    /// A node wrote to a service over a value that it had not read. The rows are those of the requests.
    LostUpdate {
        same_read: Option<Row>,
        read: Row,
        lost: Row,
        write: Row,
    },
    /// A node turned a client's compare-and-set into a plain write, when the service held another value.
    UncheckedWrite {
        held: Row,
        write: Row,
        expected: Value,
    },
    /// A node acknowledged an operation whose compare-and-set a service had refused.
    IgnoredRefusal { operation: usize, refusal: Row },
    /// A restarted node replaced its count in a service with a lower one.
    OverwroteAfterRestart { old: Row, new: Row, kill: usize },
    /// A node applied one addition to a service twice.
    StoredTwice { add: usize, first: Row, again: Row },
    /// A service answered with a value that had been replaced.
    StaleServiceRead { newer: Row, read: Row },
    /// A node merged a received count wrongly.
    WrongMerge(Merge),
    /// A node counted an addition once for each copy that it received. `again` is `first` if the network duplicated it.
    CountedTwice {
        amount: i128,
        first: Row,
        again: Row,
    },
    /// Additions were dropped on their way to a node, and they are exactly what it lacks.
    AdditionsDropped {
        amount: i128,
        message: Row,
        count: usize,
    },
    /// A node counts only what its own clients added.
    OwnAdditionsOnly { node: String, has_heard: bool },
    /// Two nodes each decided an operation alone while a partition separated them.
    SplitBrain {
        partition: usize,
        decisions: [Decision; 2],
    },
    /// Two elements reached two nodes in opposite orders.
    CrossedUpdates {
        key: Value,
        elements: [Value; 2],
        nodes: [String; 2],
        messages: Vec<(Row, Value)>,
    },
    /// A node answered from its own state while a partition separated it from the node that decided a write.
    IsolatedAnswer {
        partition: usize,
        decision: Decision,
        writer: String,
    },
    /// A message with an old value arrived after the new value.
    OldValueReturned {
        message: Row,
        key: Value,
        value: Value,
    },
    /// A node was killed between two operations that it decided.
    Killed { kill: usize, node: String },
    /// A node answered from its own state before an update arrived, or the update was dropped.
    MissedUpdate {
        message: Row,
        key: Value,
        value: Value,
        decision: Decision,
    },
    /// A node was killed after it had received an element.
    KilledWithElement {
        way: DeliveryPath,
        kill: usize,
        received: Duration,
    },
    /// A node replaced its set with one that it received.
    SetReplaced { way: DeliveryPath, message: Row },
    /// Every message that carried an element to a node was dropped.
    NeverResent {
        way: DeliveryPath,
        attempts: Vec<Row>,
    },
    /// A node received an element and does not show it.
    Discarded {
        way: DeliveryPath,
        received: Duration,
        was_shown: bool,
    },
    /// A neighbour had an element and never sent it to a node.
    NotForwarded {
        is_only_in_topology: bool,
        way: DeliveryPath,
        neighbour: String,
        shown_by: usize,
    },
    /// An element reached a node after its last read.
    ArrivedLate {
        way: DeliveryPath,
        received: Duration,
    },
    /// No node sent an element to a node.
    NeverSent,
    /// A poll returned a later offset while the send of an earlier one was still in progress.
    PollOvertookSend { poll: PollStart, send: usize },
    /// A poll returned the messages before and after an offset whose send was still in progress.
    PollPassedSend { send: usize, offset: i64 },
    /// A poll started before the offset that it asked for, or after a message that its node had already returned.
    PollFromWrongOffset { poll: PollStart },
    /// The nodes sent each other no messages.
    NoMessages,
    /// A node answered from its own state.
    LocalAnswer { decision: Decision },
    /// One node handled two conflicting operations at the same time.
    Interleaved { node: String },
    /// Identifiers are the time, in this unit.
    ClockIds { unit: &'static str },
    /// Identifiers are too large for doubles, and have been rounded to them.
    RoundedIds,
    /// Two nodes hand out the same sequence of identifiers, which starts with these.
    SameIdSequence { start: Vec<Value> },
    /// The run fails only if this message is dropped. Only a replay can show that.
    NeededDrop { message: Row },
    /// The run fails only with this fault. Only a replay can show that.
    NeededFault { fault: usize },
}

/// The messages that carried an element to a node. A shorter way sorts first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DeliveryPath {
    pub length: usize,
    pub rows: Vec<Row>,
}

impl From<Vec<Row>> for DeliveryPath {
    fn from(rows: Vec<Row>) -> DeliveryPath {
        DeliveryPath {
            length: rows.len(),
            rows,
        }
    }
}

/// Where an operation was decided: at the node that answered it without waiting for another server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Decision {
    pub operation: usize,
    pub node: String,
    /// The requests by which other nodes forwarded the operation there.
    pub hops: Vec<Row>,
    /// When the request arrived there, and when it was answered.
    pub arrived: Duration,
    pub answered: Duration,
}

/// The offset that a poll asked for, and the first one that it got.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollStart {
    pub operation: usize,
    pub key: Value,
    pub asked: i64,
    pub first: i64,
}

/// The order in which all polls of a key list their messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PollOrder {
    Descending,
    AsStrings,
    Other,
}

/// The message after which a node's count was wrong for the first time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Merge {
    pub message: Row,
    /// What the receiver counted before, what it received, what it counted then, and what it should have counted.
    pub before: i128,
    pub received: i128,
    pub after: i128,
    pub right: i128,
    /// The additions that the sender or the receiver knew.
    pub adds: Vec<usize>,
    /// How the node merges, if only one rule explains the run.
    pub rule: Option<Rule>,
    /// Whether messages have a count for each node rather than one sum.
    pub by_node: bool,
}

/// How a node merges a received count with its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rule {
    Greater,
    Add,
    Replace,
}

impl Cause {
    /// Returns the name for programs, as `results.json` has it.
    pub fn name(&self) -> &'static str {
        match self {
            Cause::PollsSkipRequestedOffset { .. } => "polls-skip-requested-offset",
            Cause::LostUpdate { .. } => "lost-update",
            Cause::UncheckedWrite { .. } => "unchecked-write",
            Cause::IgnoredRefusal { .. } => "ignored-refusal",
            Cause::OverwroteAfterRestart { .. } => "overwrote-after-restart",
            Cause::StoredTwice { .. } => "stored-twice",
            Cause::StaleServiceRead { .. } => "stale-service-read",
            Cause::WrongMerge(_) => "wrong-merge",
            Cause::CountedTwice { .. } => "counted-twice",
            Cause::AdditionsDropped { .. } => "additions-dropped",
            Cause::OwnAdditionsOnly { .. } => "own-additions-only",
            Cause::SplitBrain { .. } => "split-brain",
            Cause::CrossedUpdates { .. } => "crossed-updates",
            Cause::IsolatedAnswer { .. } => "isolated-answer",
            Cause::OldValueReturned { .. } => "old-value-returned",
            Cause::Killed { .. } | Cause::KilledWithElement { .. } => "killed",
            Cause::MissedUpdate { .. } => "missed-update",
            Cause::SetReplaced { .. } => "set-replaced",
            Cause::NeverResent { .. } => "never-resent",
            Cause::Discarded { .. } => "discarded",
            Cause::NotForwarded { .. } => "not-forwarded",
            Cause::ArrivedLate { .. } => "arrived-late",
            Cause::NeverSent => "never-sent",
            Cause::PollOvertookSend { .. } | Cause::PollPassedSend { .. } => "poll-overtook-send",
            Cause::PollOutOfOrder { .. } => "poll-out-of-order",
            Cause::PrematureError { .. } => "premature-error",
            Cause::PollFromWrongOffset { .. } => "poll-from-wrong-offset",
            Cause::NoMessages => "no-messages",
            Cause::LocalAnswer { .. } => "local-answer",
            Cause::Interleaved { .. } => "interleaved",
            Cause::ClockIds { .. } => "clock-ids",
            Cause::RoundedIds => "rounded-ids",
            Cause::SameIdSequence { .. } => "same-id-sequence",
            Cause::NeededDrop { .. } => "needed-drop",
            Cause::NeededFault { .. } => "needed-fault",
        }
    }

    /// Returns whether the records alone are too little evidence for it.
    pub fn needs_replay(&self) -> bool {
        matches!(self, Cause::NeededDrop { .. } | Cause::NeededFault { .. })
    }

    /// Returns the change to the run that removes what it blames; `None` if it blames no fault or dropped message.
    pub fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        let remove = |fault: &crate::trace::FaultInterval| match &*fault.name {
            // A kill acts at one moment, and other faults may go on while the node is down.
            "kill" | "pause" => Intervention::SuspendFaults(fault.from, fault.from),
            _ => Intervention::SuspendFaults(
                fault.from,
                fault.repair.map_or(Duration::MAX, |_| fault.to),
            ),
        };
        let deliver = |row: Row| {
            let message = &records.table.rows[row];
            match message.fate? {
                Fate::Partitioned | Fate::Lost => Some(Intervention::Deliver(message.id)),
                Fate::ReceiverDown => records.culprit(message).map(remove),
                Fate::Received | Fate::Duplicated => None,
            }
        };
        match self {
            Cause::OverwroteAfterRestart { kill: fault, .. }
            | Cause::Killed { kill: fault, .. }
            | Cause::KilledWithElement { kill: fault, .. }
            | Cause::SplitBrain {
                partition: fault, ..
            }
            | Cause::IsolatedAnswer {
                partition: fault, ..
            }
            | Cause::NeededFault { fault } => Some(remove(&records.faults[*fault])),
            Cause::AdditionsDropped { message, .. }
            | Cause::MissedUpdate { message, .. }
            | Cause::NeededDrop { message } => deliver(*message),
            Cause::NeverResent { attempts, .. } => deliver(*attempts.last()?),
            Cause::CountedTwice { first, .. } => deliver(records.table.rows[*first].answer?),
            _ => None,
        }
    }
}

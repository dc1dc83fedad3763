//! The causes of anomalies that Eddy can identify, represented as data.
//!
//! A cause refers to its evidence by index: to a message by its `Row` in the message table, to an operation by its
//! index in the history, and to a fault by its position in [`Records::faults`].

use std::time::Duration;

use super::records::Records;
use crate::edn::Value;
use crate::net::{Fate, Intervention};

/// A row of the message table.
pub(super) type Row = usize;

/// A cause of an anomaly. If several apply, the smallest is reported, so the more specific variants come first. Causes
/// of the same variant are ordered by their first field, which is chosen so that shorter explanations come first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// No poll ever returns the message at the requested offset.
    PollsSkipRequestedOffset { poll: PollStart },
    /// The messages of one poll are not sorted by offset.
    PollOutOfOrder { poll: usize, order: PollOrder },
    /// A node returned a definite error for an operation after it had forwarded the write in `message`.
    PrematureError {
        operation: usize,
        message: Row,
        error: Row,
    },
    /// A node overwrote a value in a service without having read that value. The rows refer to the requests.
    LostUpdate {
        same_read: Option<Row>,
        read: Row,
        lost: Row,
        write: Row,
    },
    /// A node executed a client's compare-and-set as a plain write, while the service held an unexpected value.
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
    /// A service returned a value that had already been overwritten.
    StaleServiceRead { newer: Row, read: Row },
    /// A node merged a received count incorrectly.
    WrongMerge(Merge),
    /// A node counted an addition once for each copy that it received. `again` equals `first` if the network duplicated
    /// the message.
    CountedTwice {
        amount: i128,
        first: Row,
        again: Row,
    },
    /// Messages with additions to a node were dropped, and they account for the amount that the node lacks.
    AdditionsDropped {
        amount: i128,
        message: Row,
        count: usize,
    },
    /// A node counts only what its own clients added.
    OwnAdditionsOnly {
        node: String,
        has_received_messages: bool,
    },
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
    /// A node answered from its local state while it was partitioned from the node that decided a write.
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
    /// A node answered from its local state before an update arrived, or the update was dropped.
    MissedUpdate {
        message: Row,
        key: Value,
        value: Value,
        decision: Decision,
    },
    /// A node was killed after it had received an element.
    KilledWithElement {
        path: DeliveryPath,
        kill: usize,
        received: Duration,
    },
    /// A node replaced its set with one that it received.
    SetReplaced { path: DeliveryPath, message: Row },
    /// Every message that carried an element to a node was dropped.
    NeverResent {
        path: DeliveryPath,
        attempts: Vec<Row>,
    },
    /// A node received an element but does not return it in reads.
    Discarded {
        path: DeliveryPath,
        received: Duration,
        was_shown: bool,
    },
    /// A neighbor had an element and never sent it to the node that lacks it.
    NotForwarded {
        is_only_in_topology: bool,
        path: DeliveryPath,
        neighbor: String,
        shown_by: usize,
    },
    /// An element reached a node after that node's last read.
    ArrivedLate {
        path: DeliveryPath,
        received: Duration,
    },
    /// No node ever sent the element to the node that lacks it.
    NeverSent,
    /// A poll returned a later offset while the send of an earlier one was still in progress.
    PollOvertookSend { poll: PollStart, send: usize },
    /// A poll returned the messages before and after an offset whose send was still in progress.
    PollSkippedInFlightSend { send: usize, offset: i64 },
    /// A poll's result started before the requested offset, or skipped a message that the node had returned earlier.
    PollFromWrongOffset { poll: PollStart },
    /// The nodes sent each other no messages.
    NoMessages,
    /// A node answered from its local state.
    LocalAnswer { decision: Decision },
    /// One node handled two conflicting operations at the same time.
    Interleaved { node: String },
    /// The IDs are timestamps in this unit.
    ClockIds { unit: &'static str },
    /// The IDs exceed the precision of a double, and have been rounded.
    RoundedIds,
    /// Two nodes generate the same sequence of IDs, which begins with `start`.
    SameIdSequence { start: Vec<Value> },
    /// The run fails only if this message is dropped. Only a replay can show that.
    NeededDrop { message: Row },
    /// The run fails only with this fault. Only a replay can show that.
    NeededFault { fault: usize },
}

/// The messages that carried an element to a node. Shorter paths sort first.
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

/// A record of how a node decided an operation. A node decides an operation if it replies without waiting for another
/// server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Decision {
    pub operation: usize,
    pub node: String,
    /// The requests that forwarded the operation to that node.
    pub hops: Vec<Row>,
    /// When the request arrived at that node, and when the node replied.
    pub arrived: Duration,
    pub answered: Duration,
}

/// The offset that a poll requested, and the first offset that it returned.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollStart {
    pub operation: usize,
    pub key: Value,
    pub requested: i64,
    pub first: i64,
}

/// The order in which all polls of a key list their messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PollOrder {
    Descending,
    AsStrings,
    Other,
}

/// The first merge that left a node with a wrong count.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Merge {
    pub message: Row,
    /// The receiver's count before the merge, the received count, the count after the merge, and the correct count.
    pub before: i128,
    pub received: i128,
    pub after: i128,
    pub correct: i128,
    /// The additions known to the sender or the receiver.
    pub adds: Vec<usize>,
    /// The node's merge rule, if exactly one rule explains the run.
    pub rule: Option<Rule>,
    /// Whether messages carry a count per node rather than a single sum.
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
    /// Returns the machine-readable name that appears in `results.json`.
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
            Cause::PollOvertookSend { .. } | Cause::PollSkippedInFlightSend { .. } => {
                "poll-overtook-send"
            }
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

    /// Returns whether only a replay can confirm this cause.
    pub fn needs_replay(&self) -> bool {
        matches!(self, Cause::NeededDrop { .. } | Cause::NeededFault { .. })
    }

    /// Returns the intervention that removes the fault or message drop that this cause blames, or `None` if it blames
    /// neither.
    pub fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        let remove = |fault: &crate::trace::FaultInterval| match &*fault.name {
            // A kill or a pause is injected at one instant, and other faults may continue while the node is down.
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
                Fate::ReceiverDown => records.fault_that_dropped(message).map(remove),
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

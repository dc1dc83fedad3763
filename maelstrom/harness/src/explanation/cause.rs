//! The causes that Eddy can identify for an anomaly.
//!
//! A cause refers to its evidence by index:
//!
//! - A field of type `Row` identifies a network message. It is an index into the run's message table.
//! - `usize` fields such as `poll`, `send` and `add` identify an operation. They are indices into the history.
//! - `usize` fields such as `kill` and `partition` identify a fault. They are indices into [`Records::faults`].
//!
//! A *service* is one of the key-value stores that Eddy provides to the nodes, such as `lin-kv`.

use std::time::Duration;

use super::records::Records;
use crate::edn::Value;
use crate::net::{Fate, Intervention};

/// The index of a message in the run's message table.
pub(super) type Row = usize;

/// A cause of an anomaly.
///
/// If several causes apply, Eddy reports the cause that sorts first. The more specific variants are therefore declared
/// first. Two causes of the same variant are ordered by their fields. The fields are arranged so that the cause with
/// the shorter explanation sorts first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// Every poll of a Kafka log skips the entry at the requested offset.
    PollsSkipRequestedOffset { poll: PollStart },
    /// A poll returned log entries that are not sorted by offset.
    PollOutOfOrder { poll: usize, order: PollOrder },
    /// A node forwarded an operation's write, but then told the client that the operation had definitely failed.
    /// `message` is the forwarded write, and `error` is the reply to the client.
    PrematureError {
        operation: usize,
        message: Row,
        error: Row,
    },
    /// A node overwrote a value in a service without having read that value. `write` is the request that overwrote it.
    /// The other fields are also requests to the service.
    LostUpdate {
        /// The read on which `lost_write` was based. This field is set only if that read and `read` returned the same
        /// value.
        same_read: Option<Row>,
        /// The read on which `write` was based.
        read: Row,
        /// The write whose value was overwritten.
        lost_write: Row,
        write: Row,
    },
    /// A node executed a client's compare-and-set as a plain write to a service. At that time, the service's value was
    /// not the `expected` value.
    UncheckedWrite {
        previous_write: Row,
        write: Row,
        expected: Value,
    },
    /// A node acknowledged an operation although a service had rejected the operation's compare-and-set. `refusal` is
    /// the service's error reply.
    IgnoredRefusal { operation: usize, refusal: Row },
    /// A node stored its count in a service, restarted, and then overwrote that count with a lower one.
    OverwroteAfterRestart { old: Row, new: Row, kill: usize },
    /// A node applied one addition twice to a counter that is stored in a service.
    StoredTwice { add: usize, first: Row, second: Row },
    /// A service returned a value that had already been overwritten.
    StaleServiceRead { newer: Row, read: Row },
    /// A node got a wrong result when it merged a peer's count with its own.
    WrongMerge(Merge),
    /// A node received the same addition twice, and counted it both times. `first` and `second` are the two messages.
    /// They are the same row if the network duplicated a single message.
    CountedTwice {
        amount: i128,
        first: Row,
        second: Row,
    },
    /// A node's counter is wrong because messages that carried additions to the node were dropped. `count` is the
    /// number of dropped additions, and `amount` and `message` describe one of them.
    AdditionsDropped {
        amount: i128,
        message: Row,
        count: usize,
    },
    /// A node's counter includes only the additions from the node's own clients.
    OwnAdditionsOnly {
        node: String,
        has_received_messages: bool,
    },
    /// Two nodes on opposite sides of a partition each executed an operation without consulting another node or a
    /// service.
    SplitBrain {
        partition: usize,
        executions: [Execution; 2],
    },
    /// Two nodes received the same two list elements, but in opposite orders. `messages` pairs each delivery with the
    /// element that it carried.
    CrossedUpdates {
        key: Value,
        elements: [Value; 2],
        nodes: [String; 2],
        messages: Vec<(Row, Value)>,
    },
    /// A node replied from its local state, and so missed a write. A partition separated the node from `writer`, the
    /// node that had executed the write.
    IsolatedAnswer {
        partition: usize,
        execution: Execution,
        writer: String,
    },
    /// A node received a new value, and then a `message` that restored the old `value`.
    OldValueRestored {
        message: Row,
        key: Value,
        value: Value,
    },
    /// A node was killed and restarted between two operations that it executed.
    Killed { kill: usize, node: String },
    /// A node replied from its local state without having received an update. The update was either late or dropped.
    MissedUpdate {
        message: Row,
        key: Value,
        value: Value,
        execution: Execution,
    },
    /// A node was killed after it had received an element of a set.
    KilledWithElement {
        path: DeliveryPath,
        kill: usize,
        received_at: Duration,
    },
    /// A node replaced its own set with a set that it received, instead of merging the two.
    SetReplaced { path: DeliveryPath, message: Row },
    /// A node lacks an element because the network dropped every message that would have delivered the element.
    NeverResent {
        path: DeliveryPath,
        attempts: Vec<Row>,
    },
    /// A node received an element, but its reads do not return the element. `was_read` is true if an earlier read on
    /// that node did return the element.
    Discarded {
        path: DeliveryPath,
        received_at: Duration,
        was_read: bool,
    },
    /// A node lacks an element because its neighbor had the element but never forwarded it. The operation
    /// `neighbor_read` shows that the neighbor had the element.
    NotForwarded {
        /// Whether the two nodes exchanged no messages at all, although the topology makes them neighbors.
        has_exchanged_no_messages: bool,
        path: DeliveryPath,
        neighbor: String,
        neighbor_read: usize,
    },
    /// An element reached a node after that node's last read.
    ArrivedLate {
        path: DeliveryPath,
        received_at: Duration,
    },
    /// A node lacks an element because no other node ever sent the element to it.
    NeverSent,
    /// A poll returned a later offset while the send for an earlier offset was still in progress.
    PollOvertookSend { poll: PollStart, send: usize },
    /// A poll skipped `offset`, but returned the entries before and after it. The send for `offset` was still in
    /// progress.
    PollSkippedInFlightSend { send: usize, offset: i64 },
    /// A poll's result started at the wrong offset. Either it started before the requested offset, or it skipped an
    /// entry that the node had returned earlier.
    PollFromWrongOffset { poll: PollStart },
    /// The nodes sent each other no messages.
    NoMessages,
    /// A node replied from its local state.
    LocalAnswer { execution: Execution },
    /// One node handled two conflicting operations at the same time.
    Interleaved { node: String },
    /// The generated IDs are timestamps, measured in `unit`.
    TimestampIds { unit: &'static str },
    /// The generated IDs were rounded, because they are too large for a double-precision float to represent exactly.
    RoundedIds,
    /// Two nodes generate the same sequence of IDs, which begins with `prefix`.
    SameIdSequence { prefix: Vec<Value> },
    /// The anomaly occurs only if this message is lost. To confirm this cause, Eddy replays the run and delivers the
    /// message.
    DependsOnDroppedMessage { message: Row },
    /// The anomaly occurs only with this fault. To confirm this cause, Eddy replays the run without the fault.
    DependsOnFault { fault: usize },
}

/// The messages that carried an element to a node. Shorter paths sort first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DeliveryPath {
    /// The length of `rows`. This field comes first so that it determines the sort order.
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

/// Where and when an operation was executed. If the request was forwarded from node to node, `node` is the last of
/// those nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Execution {
    pub operation: usize,
    pub node: String,
    /// The messages by which other nodes forwarded the request to `node`.
    pub hops: Vec<Row>,
    /// When the request arrived at `node`.
    pub arrived_at: Duration,
    /// When `node` replied.
    pub replied_at: Duration,
}

/// The offset that a poll requested, and the first offset that it returned.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollStart {
    pub operation: usize,
    pub key: Value,
    pub requested: i64,
    pub first_returned: i64,
}

/// The incorrect order in which a poll returned its offsets. The correct order is ascending.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PollOrder {
    Descending,
    /// The offsets are sorted as text, so that 10 comes before 2.
    AsStrings,
    Other,
}

/// The first wrong merge in a counter run. In a *merge*, a node combines a count from a peer with its own count.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Merge {
    pub message: Row,
    /// The receiver's count before the merge.
    pub before: i128,
    /// The count in the message.
    pub received: i128,
    /// The receiver's count after the merge.
    pub after: i128,
    /// The count that the merge should have produced.
    pub correct: i128,
    /// The history indices of the `add` operations that contributed to `before` or to `received`.
    pub adds: Vec<usize>,
    /// The merge rule that the node appears to use, or `None` if its merges do not match exactly one rule.
    pub rule: Option<MergeRule>,
    /// Whether messages carry a count per node rather than a single sum.
    pub is_per_node: bool,
}

/// How a node merges a received count with its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MergeRule {
    Max,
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
            Cause::OldValueRestored { .. } => "old-value-returned",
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
            Cause::TimestampIds { .. } => "clock-ids",
            Cause::RoundedIds => "rounded-ids",
            Cause::SameIdSequence { .. } => "same-id-sequence",
            Cause::DependsOnDroppedMessage { .. } => "needed-drop",
            Cause::DependsOnFault { .. } => "needed-fault",
        }
    }

    /// Returns whether only a replay can confirm this cause.
    pub(crate) fn needs_replay(&self) -> bool {
        matches!(
            self,
            Cause::DependsOnDroppedMessage { .. } | Cause::DependsOnFault { .. }
        )
    }

    /// Returns an *intervention*: a change that makes a replay avoid the fault or the message loss behind this cause.
    /// Returns `None` if the cause involves neither a fault nor a lost message.
    pub fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        let suspend_fault = |fault: &crate::trace::FaultInterval| match &*fault.name {
            // `SuspendFaults` takes an inclusive time range. A kill or a pause is injected at one instant, so the range
            // covers only that instant. A longer range would also remove other faults that began while the node was
            // down.
            "kill" | "pause" => Intervention::SuspendFaults(fault.from, fault.from),
            _ => Intervention::SuspendFaults(
                fault.from,
                fault.repair.map_or(Duration::MAX, |_| fault.to),
            ),
        };
        let deliver_message = |row: Row| {
            let message = &records.table.rows[row];
            match message.fate? {
                Fate::Partitioned | Fate::Lost => Some(Intervention::Deliver(message.id)),
                Fate::ReceiverDown => records.fault_that_dropped(message).map(suspend_fault),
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
            | Cause::DependsOnFault { fault } => Some(suspend_fault(&records.faults[*fault])),
            Cause::AdditionsDropped { message, .. }
            | Cause::MissedUpdate { message, .. }
            | Cause::DependsOnDroppedMessage { message } => deliver_message(*message),
            Cause::NeverResent { attempts, .. } => deliver_message(*attempts.last()?),
            Cause::CountedTwice { first, .. } => {
                // If the reply to the first message was lost, that loss caused the retry. Deliver the reply.
                deliver_message(records.table.rows[*first].answer?)
            }
            _ => None,
        }
    }
}

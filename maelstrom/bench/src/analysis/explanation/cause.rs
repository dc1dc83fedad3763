//! The causes of anomalies that Eddy can identify, represented as data.
//!
//! A cause refers to its evidence by index. Messages are identified by their `Row` in the message table, operations by
//! their index in the history, and faults by their index in [`Records::faults`].

use std::time::Duration;

use super::records::Records;
use crate::edn::Value;
use crate::net::{Fate, Intervention};

/// The index of a message in the run's message table.
pub(super) type Row = usize;

/// A cause of an anomaly. If several causes apply, the one that sorts first is reported, so the more specific variants
/// come first. Causes of the same variant are ordered by their first field, which is chosen so that shorter
/// explanations come first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// Every poll skips the message at the offset that the poll requested.
    PollsSkipRequestedOffset { poll: PollStart },
    /// The messages of one poll are not sorted by offset.
    PollOutOfOrder { poll: usize, order: PollOrder },
    /// A node returned a definite error for an operation after it had forwarded the write in `message`.
    PrematureError {
        operation: usize,
        message: Row,
        error: Row,
    },
    /// A node overwrote a value in a key-value service without having read that value. The node based `write` on
    /// `read`, and so replaced `lost_write`. `same_read` is the read before `lost_write`, if it returned the same value
    /// as `read`. Each row refers to a request.
    LostUpdate {
        same_read: Option<Row>,
        read: Row,
        lost_write: Row,
        write: Row,
    },
    /// A node executed a client's compare-and-set as a plain write, while the service held a value other than
    /// `expected`.
    UncheckedWrite {
        previous_write: Row,
        write: Row,
        expected: Value,
    },
    /// A node acknowledged an operation although a service had rejected the operation's compare-and-set.
    IgnoredRefusal { operation: usize, refusal: Row },
    /// A restarted node replaced its count in a service with a lower one.
    OverwroteAfterRestart { old: Row, new: Row, kill: usize },
    /// A node applied one addition to a service twice.
    StoredTwice { add: usize, first: Row, second: Row },
    /// A service returned a value that had already been overwritten.
    StaleServiceRead { newer: Row, read: Row },
    /// A node merged a received count incorrectly.
    WrongMerge(Merge),
    /// A node counted an addition once for each copy that it received. `second` equals `first` if the network
    /// duplicated the message.
    CountedTwice {
        amount: i128,
        first: Row,
        second: Row,
    },
    /// Messages that carried additions to a node were dropped. The dropped additions account for the error in the
    /// node's count.
    AdditionsDropped {
        amount: i128,
        message: Row,
        count: usize,
    },
    /// A node counts only the additions of its own clients.
    OwnAdditionsOnly {
        node: String,
        has_received_messages: bool,
    },
    /// Two nodes on opposite sides of a partition each executed an operation without consulting another server.
    SplitBrain {
        partition: usize,
        executions: [Execution; 2],
    },
    /// Two elements reached two nodes in opposite orders.
    CrossedUpdates {
        key: Value,
        elements: [Value; 2],
        nodes: [String; 2],
        messages: Vec<(Row, Value)>,
    },
    /// A node replied from its local state while it was partitioned from the node that had executed a write.
    IsolatedAnswer {
        partition: usize,
        execution: Execution,
        writer: String,
    },
    /// A message with an old value arrived after the new value.
    OldValueRestored {
        message: Row,
        key: Value,
        value: Value,
    },
    /// A node was killed between two operations that it executed.
    Killed { kill: usize, node: String },
    /// A node answered from its local state without having received an update. The update was either late or dropped.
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
    /// A node replaced its own set with a received set.
    SetReplaced { path: DeliveryPath, message: Row },
    /// Every message that carried an element to a node was dropped.
    NeverResent {
        path: DeliveryPath,
        attempts: Vec<Row>,
    },
    /// A node received an element but does not return it in reads. `was_read` is whether an earlier read on that node
    /// did return the element.
    Discarded {
        path: DeliveryPath,
        received_at: Duration,
        was_read: bool,
    },
    /// A node lacks an element because its neighbor had the element but never forwarded it. `is_only_in_topology` means
    /// that the two nodes are adjacent in the topology but exchanged no messages.
    NotForwarded {
        is_only_in_topology: bool,
        path: DeliveryPath,
        neighbor: String,
        neighbor_read: usize,
    },
    /// An element reached a node after that node's last read.
    ArrivedLate {
        path: DeliveryPath,
        received_at: Duration,
    },
    /// A node lacks an element because no other node ever sent it that element.
    NeverSent,
    /// A poll returned a later offset while the send for an earlier offset was still in progress.
    PollOvertookSend { poll: PollStart, send: usize },
    /// A poll returned the messages before and after an offset whose send was still in progress.
    PollSkippedInFlightSend { send: usize, offset: i64 },
    /// A poll's result started before the requested offset, or skipped a message that the node had returned earlier.
    PollFromWrongOffset { poll: PollStart },
    /// The nodes sent each other no messages.
    NoMessages,
    /// A node answered from its local state.
    LocalAnswer { execution: Execution },
    /// One node handled two conflicting operations at the same time.
    Interleaved { node: String },
    /// The IDs are timestamps in this unit.
    TimestampIds { unit: &'static str },
    /// The IDs exceed the precision of a double, and have been rounded.
    RoundedIds,
    /// Two nodes generate the same sequence of IDs, which begins with `prefix`.
    SameIdSequence { prefix: Vec<Value> },
    /// The run fails only if this message is dropped. This cause must be confirmed by a replay.
    DependsOnDroppedMessage { message: Row },
    /// The run fails only if this fault is injected. This cause must be confirmed by a replay.
    DependsOnFault { fault: usize },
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

/// Where and when an operation was executed. If the client's node forwarded the request, this describes the last node
/// in the chain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Execution {
    pub operation: usize,
    pub node: String,
    /// The requests that forwarded the operation to `node`.
    pub hops: Vec<Row>,
    /// When the request arrived at `node`, and when `node` replied.
    pub arrived_at: Duration,
    pub replied_at: Duration,
}

/// The offset that a poll requested, and the first offset that it returned.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PollStart {
    pub operation: usize,
    pub key: Value,
    pub requested: i64,
    pub first: i64,
}

/// The order that all polls of a key use instead of ascending offsets. `AsStrings` means that the offsets are sorted as
/// text, so that 10 comes before 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PollOrder {
    Descending,
    AsStrings,
    Other,
}

/// The first time that a counter node merged a received count into its own and got a wrong result.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Merge {
    pub message: Row,
    /// The receiver's count before the merge, the received count, the count after the merge, and the correct count.
    pub before: i128,
    pub received: i128,
    pub after: i128,
    pub correct: i128,
    /// The history indices of the additions that are included in the sender's or the receiver's count.
    pub adds: Vec<usize>,
    /// The node's merge rule, if exactly one rule explains the run.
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

    /// Returns the replay intervention that removes the fault or message drop behind this cause. An intervention is a
    /// change that is applied when the run is replayed. Returns `None` if the cause involves neither.
    pub fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        let suspend_fault = |fault: &crate::trace::FaultInterval| match &*fault.name {
            // A kill or a pause is injected at one instant, so suspend faults only at that instant. Other faults that
            // occur while the node is down stay in the replay.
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
                deliver_message(records.table.rows[*first].answer?)
            }
            _ => None,
        }
    }
}

//! Checks that processes move through a log one message at a time, without going backward or
//! skipping messages.
//!
//! The check compares consecutive messages within each poll. It also compares the last message of a
//! poll with the first message of the same process's next poll. Sends are checked in the same way.
//! Messages whose position in the log is unknown are ignored.

use std::collections::{BTreeMap, BTreeSet};

use super::Rules;
use super::anomaly::{Anomalies, ErrorType, ViolationKind};
use super::order::VersionOrder;
use super::parsed::{Key, LogOp, Message, OpId, ParsedHistory, Record, RecordsByKey};
use crate::history::{Kind, Process};

/// The rules for one kind of progress through a log: polling or sending. A process has a separate
/// position in the log for each kind.
struct ProgressRules {
    /// Returns the messages of an operation, grouped by key.
    messages: for<'s> fn(&'s LogOp<'_>) -> &'s RecordsByKey,
    /// Whether an operation with this outcome advances its process's position.
    advances_position: fn(Kind) -> bool,
    /// Whether an assignment (an operation that sets the keys to poll) can reset a process's
    /// position. Under `Rules::Jepsen` it always can, regardless of this field.
    is_reset_by_assignment: bool,
    within_operation: JumpErrors,
    between_operations: JumpErrors,
}

/// The error types for skipping ahead in a log, and for repeating a message or moving backward.
struct JumpErrors {
    /// The error type for a skip, or `None` if skipping is allowed.
    skip: Option<ErrorType>,
    nonmonotonic: ErrorType,
}

const POLL_RULES: ProgressRules = ProgressRules {
    messages: |op| &op.polls,
    advances_position: |kind| kind == Kind::Ok,
    is_reset_by_assignment: true,
    within_operation: JumpErrors {
        skip: Some(ErrorType::IntPollSkip),
        nonmonotonic: ErrorType::IntNonmonotonicPoll,
    },
    between_operations: JumpErrors {
        skip: Some(ErrorType::PollSkip),
        nonmonotonic: ErrorType::NonmonotonicPoll,
    },
};

const SEND_RULES: ProgressRules = ProgressRules {
    messages: |op| &op.sends,
    advances_position: |kind| kind != Kind::Fail,
    is_reset_by_assignment: false,
    within_operation: JumpErrors {
        skip: Some(ErrorType::IntSendSkip),
        nonmonotonic: ErrorType::IntNonmonotonicSend,
    },
    between_operations: JumpErrors {
        // Other processes may send between two sends of one process.
        skip: None,
        nonmonotonic: ErrorType::NonmonotonicSend,
    },
};

/// A process's position in a log: its last operation on the log, and that operation's last message.
/// The message is `None` if the operation was an empty poll.
type Position = (OpId, Option<Message>);

/// Finds skipped messages and backward steps, both within and between operations.
pub(super) fn find_jumps(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    anomalies: &mut Anomalies,
) {
    let is_jepsen = parsed.rules == Rules::Jepsen;
    for progress in [POLL_RULES, SEND_RULES] {
        let mut processes: BTreeMap<Process, BTreeMap<Key, Position>> = BTreeMap::new();
        for (id, op) in parsed.ops.iter().enumerate() {
            let positions = processes.entry(op.completion.process).or_default();
            // After an assignment that may have taken effect, a process keeps only the positions of
            // the assigned keys. Under `Rules::Definition`, it loses those too if the assignment
            // seeks to the beginning.
            if let Some(keys) = &op.assigned_keys
                && op.kind != Kind::Fail
                && (progress.is_reset_by_assignment || is_jepsen)
            {
                let keeps_positions = is_jepsen || !op.seeks_to_beginning();
                let keys: BTreeSet<&Key> = keys.iter().filter(|_| keeps_positions).collect();
                positions.retain(|key, _| keys.contains(key));
            }
            for (key, records) in (progress.messages)(op) {
                let mut check_step = |from: Position, to: Position, errors: &JumpErrors| {
                    let (Some(previous), Some(next)) = (from.1, to.1) else {
                        return;
                    };
                    let delta = orders[*key].distance(previous, next);
                    let error = match delta {
                        None | Some(1) => None,
                        Some(2..) => errors.skip,
                        Some(_) => Some(errors.nonmonotonic),
                    };
                    if let (Some(error), Some(delta)) = (error, delta) {
                        let (messages, ops) = (vec![previous, next], vec![from.0, to.0]);
                        anomalies.add_violation(
                            error,
                            *key,
                            messages,
                            ops,
                            ViolationKind::Jump { delta },
                        );
                    }
                };
                let position_of = |record: &Record| (id, Some(record.message));
                for pair in records.windows(2) {
                    check_step(
                        position_of(&pair[0]),
                        position_of(&pair[1]),
                        &progress.within_operation,
                    );
                }
                let first = records.first().map_or((id, None), position_of);
                let last = records.last().map_or((id, None), position_of);
                if !(progress.advances_position)(op.kind) {
                    continue;
                }
                if let Some(previous_position) = positions.get(key) {
                    check_step(*previous_position, first, &progress.between_operations);
                }
                // Under `Rules::Definition`, only a successful operation with messages replaces the
                // position. In Jepsen, an empty poll or an indeterminate send does too. Jepsen
                // therefore misses a jump across such an operation, and reports a false anomaly if
                // a send takes effect late.
                if is_jepsen || (op.kind == Kind::Ok && !records.is_empty()) {
                    positions.insert(*key, last);
                }
            }
        }
    }
}

//! Checks that processes move through a Kafka-style log one message at a time, without going
//! backward or skipping messages.
//!
//! The check compares consecutive messages within each poll. It also compares the last message of a
//! poll with the first message of the same process's next poll. Sends are checked like polls, both
//! within and between operations. A message is ignored if its place in the log is unknown.
//!
//! There are two variants of the check. `Rules::Jepsen` imitates Jepsen's checker.
//! `Rules::Definition` strictly follows the definitions of the anomalies. The two differ because
//! Jepsen's checker sometimes deviates from those definitions.

use std::collections::{BTreeMap, BTreeSet};

use super::Rules;
use super::anomaly::{Anomalies, ErrorType, ViolationKind};
use super::order::VersionOrder;
use super::parsed::{Key, LogOp, Message, OpId, ParsedHistory, Record, RecordsByKey};
use crate::history::{Kind, Process};

/// The rules for either polls or sends. In each log, a process has one position for its polls and
/// another for its sends.
struct ProgressRules {
    /// Returns the messages of an operation, grouped by key.
    messages: for<'s> fn(&'s LogOp<'_>) -> &'s RecordsByKey,
    /// Returns whether an operation with the given outcome may advance its process's position. If
    /// not, the operation is not compared with that position either.
    may_advance_position: fn(Kind) -> bool,
    /// Whether an assignment (an operation that sets the keys to poll) can reset a process's
    /// position. `Rules::Jepsen` ignores this field and always allows the reset.
    is_reset_by_assignment: bool,
    within_operation: JumpErrors,
    between_operations: JumpErrors,
}

/// The error types to report when a process *jumps*, that is, moves to any message other than the
/// next one. In the name of an `ErrorType`, the prefix `Int` (internal) means that the jump is
/// within one operation.
struct JumpErrors {
    /// The error type for a skip, or `None` if skipping is allowed.
    skip: Option<ErrorType>,
    /// The error type for repeating a message or moving backward.
    nonmonotonic: ErrorType,
}

const POLL_RULES: ProgressRules = ProgressRules {
    messages: |op| &op.polls,
    may_advance_position: |kind| kind == Kind::Ok,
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
    may_advance_position: |kind| kind != Kind::Fail,
    is_reset_by_assignment: false,
    within_operation: JumpErrors {
        skip: Some(ErrorType::IntSendSkip),
        nonmonotonic: ErrorType::IntNonmonotonicSend,
    },
    between_operations: JumpErrors {
        // Skips are allowed, because other processes may append messages between two sends of this
        // process.
        skip: None,
        nonmonotonic: ErrorType::NonmonotonicSend,
    },
};

/// A process's position in a log: the last operation that the process performed on the log, and the
/// last message of that operation. The message is `None` if the operation was an empty poll.
type Position = (OpId, Option<Message>);

/// Finds all jumps, both within and between operations. `orders` holds the order of the messages in
/// each log.
pub(super) fn find_jumps(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    anomalies: &mut Anomalies,
) {
    let is_jepsen = parsed.rules == Rules::Jepsen;
    for progress_rules in [POLL_RULES, SEND_RULES] {
        let mut positions_by_process: BTreeMap<Process, BTreeMap<Key, Position>> = BTreeMap::new();
        for (id, op) in parsed.ops.iter().enumerate() {
            let positions = positions_by_process
                .entry(op.completion.process)
                .or_default();
            // After an assignment, the process keeps its positions only for the assigned keys.
            // Under `Rules::Definition`, an assignment clears all positions if it rewinds the
            // process to the beginning of the logs. An assignment that definitely failed has no
            // effect.
            if let Some(keys) = &op.assigned_keys
                && op.kind != Kind::Fail
                && (progress_rules.is_reset_by_assignment || is_jepsen)
            {
                let keeps_positions = is_jepsen || !op.seeks_to_beginning();
                if keeps_positions {
                    let keys: BTreeSet<&Key> = keys.iter().collect();
                    positions.retain(|key, _| keys.contains(key));
                } else {
                    positions.clear();
                }
            }
            for (key, records) in (progress_rules.messages)(op) {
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
                        let messages = vec![previous, next];
                        let ops = vec![from.0, to.0];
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
                        &progress_rules.within_operation,
                    );
                }
                let first = records.first().map_or((id, None), position_of);
                let last = records.last().map_or((id, None), position_of);
                if !(progress_rules.may_advance_position)(op.kind) {
                    continue;
                }
                if let Some(previous_position) = positions.get(key) {
                    check_step(
                        *previous_position,
                        first,
                        &progress_rules.between_operations,
                    );
                }
                // Under `Rules::Definition`, an operation updates the position only if it succeeded
                // and has messages. Jepsen also updates the position after an empty poll or a send
                // with an unknown outcome. As a result, Jepsen can miss a jump across such an
                // operation. Jepsen also reports a false anomaly if a send with an unknown outcome
                // takes effect after the process's next send.
                if is_jepsen || (op.kind == Kind::Ok && !records.is_empty()) {
                    positions.insert(*key, last);
                }
            }
        }
    }
}

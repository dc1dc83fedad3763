//! Checks that processes move through a Kafka-style log one message at a time, without going
//! backward or skipping messages.
//!
//! The check compares consecutive messages within each poll. It also compares the last message of a
//! poll with the first message of the same process's next poll. Sends are checked like polls, both
//! within and between operations. A message is ignored if its place in the log is unknown.
//!
//! There are two variants of the check. `Variant::Jepsen` imitates Jepsen's checker.
//! `Variant::Definition` strictly follows the definitions of the anomalies. The two differ because
//! Jepsen's checker sometimes deviates from those definitions.

use std::collections::{BTreeMap, BTreeSet};

use super::Variant;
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
    /// position. `Variant::Jepsen` ignores this field and always allows the reset.
    is_reset_by_assignment: bool,
    within_operation: JumpErrors,
    between_operations: JumpErrors,
}

/// The error types to report when a process *jumps*, that is, moves to any message other than the
/// next one. In the name of an `ErrorType`, the prefix `Int` (internal) means that the jump is
/// within one operation.
#[derive(Clone, Copy)]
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

/// A process's position in a log.
#[derive(Clone, Copy)]
struct Position {
    /// The operation that reached this position.
    op: OpId,
    /// The message at this position, or `None` if the operation was an empty poll.
    message: Option<Message>,
}

/// Finds all jumps, both within and between operations. `orders` holds the order of the messages in
/// each log.
pub(super) fn find_jumps(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    anomalies: &mut Anomalies,
) {
    for progress_rules in [POLL_RULES, SEND_RULES] {
        let mut checker = JumpChecker {
            parsed,
            orders,
            progress_rules,
            anomalies,
        };
        let mut positions_by_process: BTreeMap<Process, BTreeMap<Key, Position>> = BTreeMap::new();
        for (id, op) in parsed.ops.iter().enumerate() {
            let positions = positions_by_process
                .entry(op.completion.process)
                .or_default();
            checker.apply_assignment(op, positions);
            checker.check_operation(id, positions);
        }
    }
}

/// Finds the jumps of either polls or sends.
struct JumpChecker<'a, 'h> {
    parsed: &'a ParsedHistory<'h>,
    orders: &'a [VersionOrder],
    progress_rules: ProgressRules,
    anomalies: &'a mut Anomalies,
}

impl JumpChecker<'_, '_> {
    fn is_jepsen(&self) -> bool {
        self.parsed.rules == Variant::Jepsen
    }

    /// Updates a process's positions if `op` is an assignment. The process keeps its positions only
    /// for the assigned keys. Under `Variant::Definition`, an assignment clears all positions if it
    /// rewinds the process to the beginning of the logs.
    fn apply_assignment(&self, op: &LogOp<'_>, positions: &mut BTreeMap<Key, Position>) {
        let Some(keys) = &op.assigned_keys else {
            return;
        };
        let may_reset = self.progress_rules.is_reset_by_assignment || self.is_jepsen();
        if op.kind == Kind::Fail || !may_reset {
            return;
        }
        if !self.is_jepsen() && op.seeks_to_beginning() {
            positions.clear();
        } else {
            let assigned: BTreeSet<&Key> = keys.iter().collect();
            positions.retain(|key, _| assigned.contains(key));
        }
    }

    /// Checks the steps within an operation, and the steps from the process's `positions` to that
    /// operation. Then advances the positions.
    fn check_operation(&mut self, id: OpId, positions: &mut BTreeMap<Key, Position>) {
        let op = &self.parsed.ops[id];
        let position_of = |record: Option<&Record>| Position {
            op: id,
            message: record.map(|record| record.message),
        };
        for (key, records) in (self.progress_rules.messages)(op) {
            for pair in records.windows(2) {
                let from = position_of(pair.first());
                let to = position_of(pair.last());
                self.check_step(*key, from, to, self.progress_rules.within_operation);
            }
            if !(self.progress_rules.may_advance_position)(op.kind) {
                continue;
            }
            if let Some(&previous) = positions.get(key) {
                let first = position_of(records.first());
                self.check_step(
                    *key,
                    previous,
                    first,
                    self.progress_rules.between_operations,
                );
            }
            // Under `Variant::Definition`, an operation updates the position only if it succeeded and
            // has messages. Jepsen also updates the position after an empty poll or a send with an
            // unknown outcome. As a result, Jepsen can miss a jump across such an operation. Jepsen
            // also reports a false anomaly if a send with an unknown outcome takes effect after the
            // process's next send.
            let has_definitely_moved = op.kind == Kind::Ok && !records.is_empty();
            if self.is_jepsen() || has_definitely_moved {
                positions.insert(*key, position_of(records.last()));
            }
        }
    }

    /// Reports the step between two positions in the log of `key` if that step is a jump.
    fn check_step(&mut self, key: Key, from: Position, to: Position, errors: JumpErrors) {
        let (Some(previous), Some(next)) = (from.message, to.message) else {
            return;
        };
        let Some(delta) = self.orders[key].distance(previous, next) else {
            return;
        };
        let error = match delta {
            ..=0 => Some(errors.nonmonotonic),
            1 => None,
            2.. => errors.skip,
        };
        if let Some(error) = error {
            let messages = vec![previous, next];
            let ops = vec![from.op, to.op];
            let kind = ViolationKind::Jump { delta };
            self.anomalies
                .add_violation(error, key, messages, ops, kind);
        }
    }
}

//! Checks that processes move through a log one message at a time, without a step back or a gap.
//!
//! There are four sequences: the messages within one poll, the last message of a process's poll
//! and the first of its next one, and the same two for sends. A message whose place in the log is
//! unknown is passed over.

use std::collections::{BTreeMap, BTreeSet};

use super::Rules;
use super::anomaly::{ErrorType, Findings, What};
use super::order::VersionOrder;
use super::parsed::{Key, Logs, Message, ParsedHistory, Record, Step, StepId};
use crate::history::{Kind, Process};

/// One of the ways in which processes move through logs.
struct Walk {
    /// The messages of an operation, by key.
    messages: for<'s> fn(&'s Step<'_>) -> &'s Logs,
    /// Whether an operation that ended so moves its process.
    moves: fn(Kind) -> bool,
    /// Whether an assignment can move a process.
    follows_assignments: bool,
    within: Names,
    between: Names,
}

/// What a step of more than one, and one of less than one, is called.
struct Names {
    skip: Option<ErrorType>,
    nonmonotonic: ErrorType,
}

const POLLS: Walk = Walk {
    messages: |step| &step.polls,
    moves: |kind| kind == Kind::Ok,
    follows_assignments: true,
    within: Names {
        skip: Some(ErrorType::IntPollSkip),
        nonmonotonic: ErrorType::IntNonmonotonicPoll,
    },
    between: Names {
        skip: Some(ErrorType::PollSkip),
        nonmonotonic: ErrorType::NonmonotonicPoll,
    },
};

const SENDS: Walk = Walk {
    messages: |step| &step.sends,
    moves: |kind| kind != Kind::Fail,
    follows_assignments: false,
    within: Names {
        skip: Some(ErrorType::IntSendSkip),
        nonmonotonic: ErrorType::IntNonmonotonicSend,
    },
    between: Names {
        // Between two sends of one process others may send at will.
        skip: None,
        nonmonotonic: ErrorType::NonmonotonicSend,
    },
};

/// Where a process is in a log: its last operation there, and the last message of that one
/// (none, if a poll came back empty).
type Position = (StepId, Option<Message>);

/// Finds messages left out, and steps back, within operations and from one operation to the next.
pub(super) fn find_jumps(parsed: &ParsedHistory, orders: &[VersionOrder], findings: &mut Findings) {
    let is_jepsen = parsed.rules == Rules::Jepsen;
    for walk in [POLLS, SENDS] {
        let mut processes: BTreeMap<Process, BTreeMap<Key, Position>> = BTreeMap::new();
        for (id, step) in parsed.steps.iter().enumerate() {
            let positions = processes.entry(step.completion.process).or_default();
            // An assignment that took effect, or may have, leaves a process the positions of the keys that it lists.
            if let Some(keys) = &step.assigned
                && step.kind != Kind::Fail
                && (walk.follows_assignments || is_jepsen)
            {
                let is_kept = is_jepsen || !step.seeks();
                let keys: BTreeSet<&Key> = keys.iter().filter(|_| is_kept).collect();
                positions.retain(|key, _| keys.contains(key));
            }
            for (key, records) in (walk.messages)(step) {
                let mut compare = |from: Position, to: Position, names: &Names| {
                    let (Some(sent), Some(next)) = (from.1, to.1) else {
                        return;
                    };
                    let delta = orders[*key].distance(sent, next);
                    let error = match delta {
                        None | Some(1) => None,
                        Some(2..) => names.skip,
                        Some(_) => Some(names.nonmonotonic),
                    };
                    if let (Some(error), Some(delta)) = (error, delta) {
                        let (messages, steps) = (vec![sent, next], vec![from.0, to.0]);
                        findings.add_fault(error, *key, messages, steps, What::Jump { delta });
                    }
                };
                let place = |record: &Record| (id, Some(record.message));
                for pair in records.windows(2) {
                    compare(place(&pair[0]), place(&pair[1]), &walk.within);
                }
                let first = records.first().map_or((id, None), place);
                let last = records.last().map_or((id, None), place);
                if !(walk.moves)(step.kind) {
                    continue;
                }
                if let Some(before) = positions.get(key) {
                    compare(*before, first, &walk.between);
                }
                // In Jepsen, an empty poll or an indeterminate send replaces the position too. That hides a jump across
                // it, and reports a send that took effect late.
                if is_jepsen || (step.kind == Kind::Ok && !records.is_empty()) {
                    positions.insert(*key, last);
                }
            }
        }
    }
}

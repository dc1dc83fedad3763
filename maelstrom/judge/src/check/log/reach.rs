//! Whether the readers of the final phase got everything.
//!
//! In the end every client begins anew at the start of each log, and polls until it has all of it. A client that gets
//! nothing more, although there is more, talks to a node that lacks messages. The polls of others do not show that:
//! for them nothing is lost.

use std::collections::BTreeMap;

use super::anomaly::{ErrorType, Findings, What};
use super::order::VersionOrder;
use super::parsed::{Key, Message, ParsedHistory, StepId};
use crate::history::{Kind, Process};

/// The number of empty polls in a row by which a reader has come to the end of what its node has.
const EMPTY_POLLS: usize = 3;

/// A process that reads from the beginning.
struct Reader {
    /// The assignment with which it began.
    begun: StepId,
    /// For each key the index up to which it has read, if it got anything.
    positions: BTreeMap<Key, Option<usize>>,
    /// The number of empty polls since the last message.
    empty_polls: usize,
    last_poll: StepId,
}

/// Finds what the readers of the final phase did not get, although it was acknowledged before they began.
pub(super) fn find_unreached(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    findings: &mut Findings,
) {
    let mut readers: BTreeMap<Process, Reader> = BTreeMap::new();
    for (id, step) in parsed.steps.iter().enumerate() {
        let process = step.completion.process;
        if let Some(keys) = &step.assigned {
            readers.remove(&process);
            if step.kind == Kind::Ok && step.seeks() {
                let reader = Reader {
                    begun: id,
                    positions: keys.iter().map(|key| (*key, None)).collect(),
                    empty_polls: 0,
                    last_poll: id,
                };
                readers.insert(process, reader);
            }
        } else if step.kind == Kind::Ok
            && step.completion.f == "poll"
            && let Some(reader) = readers.get_mut(&process)
        {
            reader.last_poll = id;
            reader.empty_polls += 1;
            for (key, records) in &step.polls {
                if let Some(last) = records.last() {
                    reader.empty_polls = 0;
                    let index = orders[*key].last[last.message];
                    reader.positions.insert(*key, index);
                }
            }
        }
    }
    for reader in readers.values() {
        if reader.empty_polls >= EMPTY_POLLS {
            reader.find_missing(parsed, orders, findings);
        }
    }
}

impl Reader {
    fn find_missing(
        &self,
        parsed: &ParsedHistory,
        orders: &[VersionOrder],
        findings: &mut Findings,
    ) {
        let begun = &parsed.steps[self.begun];
        for (&key, &position) in &self.positions {
            let (facts, order) = (&parsed.keys[key].messages, &orders[key]);
            let writer = |message: Message| parsed.writer(key, message);
            let is_missing = |&message: &Message| {
                let was_there = parsed.steps[writer(message)].precedes(begun);
                facts[message].read.is_some() && was_there && order.first[message] > position
            };
            let mut messages: Vec<Message> = (0..facts.len()).filter(is_missing).collect();
            // In the order of the log.
            messages.sort_by_key(|&message| order.first[message]);
            if let Some(&first) = messages.first() {
                let steps = vec![writer(first), self.last_poll];
                findings.add_fault(ErrorType::Unreached, key, messages, steps, What::Unreached);
            }
        }
    }
}

//! Checks that every reader in the final phase received all messages.
//!
//! In the final phase, at the end of a run, every client polls each log again from the beginning.
//! If a client stops receiving messages before the end of the log, its node is missing messages.
//! The other checks cannot detect this, because other clients did poll those messages.

use std::collections::BTreeMap;

use super::anomaly::{Anomalies, ErrorType, ViolationKind};
use super::order::VersionOrder;
use super::parsed::{Key, Message, OpId, ParsedHistory};
use crate::history::{Kind, Process};

/// The number of consecutive empty polls after which a reader is assumed to have read all of its
/// node's messages.
const EMPTY_POLLS_MIN: usize = 3;

/// A process that reads the logs from the beginning.
struct Reader {
    /// The `assign` operation that moved the reader to the beginning.
    assignment: OpId,
    /// For each key, the log index (the rank of the offset) of the last message that the reader
    /// received, or `None` if it has received none.
    positions: BTreeMap<Key, Option<usize>>,
    /// The number of empty polls since the last message.
    empty_polls: usize,
    last_poll: OpId,
}

/// Finds messages that were acknowledged before a final-phase reader started, but that the reader
/// never received.
pub(super) fn find_unreached(
    parsed: &ParsedHistory,
    orders: &[VersionOrder],
    anomalies: &mut Anomalies,
) {
    let mut readers: BTreeMap<Process, Reader> = BTreeMap::new();
    for (id, op) in parsed.ops.iter().enumerate() {
        let process = op.completion.process;
        if let Some(keys) = &op.assigned_keys {
            readers.remove(&process);
            if op.kind == Kind::Ok && op.seeks_to_beginning() {
                let reader = Reader {
                    assignment: id,
                    positions: keys.iter().map(|key| (*key, None)).collect(),
                    empty_polls: 0,
                    last_poll: id,
                };
                readers.insert(process, reader);
            }
        } else if op.kind == Kind::Ok
            && op.completion.f == "poll"
            && let Some(reader) = readers.get_mut(&process)
        {
            reader.last_poll = id;
            reader.empty_polls += 1;
            for (key, records) in &op.polls {
                if let Some(last) = records.last() {
                    reader.empty_polls = 0;
                    let index = orders[*key].last_index[last.message];
                    reader.positions.insert(*key, index);
                }
            }
        }
    }
    for reader in readers.values() {
        if reader.empty_polls >= EMPTY_POLLS_MIN {
            reader.find_missing(parsed, orders, anomalies);
        }
    }
}

impl Reader {
    /// Reports the messages beyond this reader's positions that were acknowledged before the reader
    /// started, and that some client polled.
    fn find_missing(
        &self,
        parsed: &ParsedHistory,
        orders: &[VersionOrder],
        anomalies: &mut Anomalies,
    ) {
        let assignment = &parsed.ops[self.assignment];
        for (&key, &position) in &self.positions {
            let (info, order) = (&parsed.keys[key].messages, &orders[key]);
            let writer = |message: Message| parsed.writer(key, message);
            let is_missing = |&message: &Message| {
                let was_acknowledged = parsed.ops[writer(message)].precedes(assignment);
                info[message].first_read.is_some()
                    && was_acknowledged
                    && order.first_index[message] > position
            };
            let mut messages: Vec<Message> = (0..info.len()).filter(is_missing).collect();
            messages.sort_by_key(|&message| order.first_index[message]);
            if let Some(&first) = messages.first() {
                let ops = vec![writer(first), self.last_poll];
                anomalies.add_violation(
                    ErrorType::Unreached,
                    key,
                    messages,
                    ops,
                    ViolationKind::Unreached,
                );
            }
        }
    }
}

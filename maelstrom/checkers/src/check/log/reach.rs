//! Checks that every client reaches the end of each Kafka-style log in the final phase of a run.
//!
//! In the final phase, every client polls each log again from the beginning. If a client's polls
//! come back empty before it has reached the end of a log, then the client's node is missing
//! messages. These messages are called *unreached*. They do not count as lost, because other
//! clients did receive them.

use std::collections::BTreeMap;

use super::anomaly::{Anomalies, ErrorType, ViolationKind};
use super::order::VersionOrder;
use super::parsed::{Key, Message, OpId, ParsedHistory};
use crate::history::{Kind, Process};

/// After this many consecutive empty polls, a client is assumed to have read all the messages that
/// its node has.
const EMPTY_POLLS_MIN: usize = 3;

/// A client that reads the logs from the beginning.
struct Reader {
    /// The `assign` operation that reset the reader to the beginning of the logs.
    assignment: OpId,
    /// For each key, the position of the last message that the reader received, or `None` if it has
    /// received no message. A position is an index into the key's sorted offsets, so positions have
    /// no gaps even if offsets do.
    positions: BTreeMap<Key, Option<usize>>,
    /// The number of empty polls since the reader last received a message.
    empty_poll_count: usize,
    last_poll: OpId,
}

/// Adds the unreached messages of each reader to `anomalies`. For each key, `orders` holds the
/// positions of the messages in that key's log.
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
                    empty_poll_count: 0,
                    last_poll: id,
                };
                readers.insert(process, reader);
            }
        } else if op.kind == Kind::Ok
            && op.completion.f == "poll"
            && let Some(reader) = readers.get_mut(&process)
        {
            reader.last_poll = id;
            reader.empty_poll_count += 1;
            for (key, records) in &op.polls {
                if let Some(last) = records.last() {
                    reader.empty_poll_count = 0;
                    let index = orders[*key].last_index[last.message];
                    reader.positions.insert(*key, index);
                }
            }
        }
    }
    for reader in readers.values() {
        if reader.empty_poll_count >= EMPTY_POLLS_MIN {
            reader.report_unreached(parsed, orders, anomalies);
        }
    }
}

impl Reader {
    /// Reports this reader's unreached messages. A message is unreached if it meets three
    /// conditions: its send was acknowledged before the reader started, some client's poll returned
    /// it, and it lies beyond the reader's last position.
    fn report_unreached(
        &self,
        parsed: &ParsedHistory,
        orders: &[VersionOrder],
        anomalies: &mut Anomalies,
    ) {
        let assignment = &parsed.ops[self.assignment];
        for (&key, &position) in &self.positions {
            let message_details = &parsed.keys[key].messages;
            let order = &orders[key];
            let writer = |message: Message| parsed.writer(key, message);
            let is_unreached = |&message: &Message| {
                let was_acknowledged = parsed.ops[writer(message)].precedes(assignment);
                message_details[message].first_read.is_some()
                    && was_acknowledged
                    && order.first_index[message] > position
            };
            let mut messages: Vec<Message> =
                (0..message_details.len()).filter(is_unreached).collect();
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

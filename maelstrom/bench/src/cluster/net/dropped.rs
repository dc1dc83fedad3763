//! Stores the messages that faults have dropped, so that a nemesis can still deliver them later.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::backlog::queued_bytes;
use super::message::Message;

/// The memory limit for stored messages. Beyond this limit, the oldest messages are discarded. For comparison, the
/// dropped messages of a three-node Raft cluster add up to about 200 kB per minute. If nodes gossip their whole state,
/// the volume can be a thousand times higher.
const MAX_BYTES: usize = 4 << 20;

/// A message that a fault dropped.
#[derive(Debug)]
pub(crate) struct DroppedMessage {
    /// The time at which the message was dropped, on the network's clock.
    pub at: Duration,
    pub message: Message,
}

/// The dropped messages of a run. Each can be delivered at most once.
#[derive(Debug, Default)]
pub(crate) struct DroppedMessages {
    /// The dropped messages that have not been scheduled for late delivery, oldest first.
    messages: VecDeque<DroppedMessage>,
    /// The total size of `messages`.
    bytes: usize,
    /// The messages scheduled for late delivery, keyed by arrival time and sequence number.
    late_deliveries: BTreeMap<(Duration, u64), Message>,
    next_sequence: u64,
}

impl DroppedMessages {
    pub(super) fn push(&mut self, at: Duration, message: Message) {
        self.bytes += queued_bytes(&message.body);
        self.messages.push_back(DroppedMessage { at, message });
        while self.bytes > MAX_BYTES
            && let Some(oldest) = self.messages.pop_front()
        {
            self.bytes -= queued_bytes(&oldest.message.body);
        }
    }

    /// Schedules dropped messages for late delivery. Calls `arrival_time` for each message, oldest first. If the
    /// closure returns a time, the message arrives when the network's clock reaches that time, regardless of faults. If
    /// the closure returns `None`, the message remains stored, and a later call can still schedule it.
    pub fn deliver_late(
        &mut self,
        mut arrival_time: impl FnMut(&DroppedMessage) -> Option<Duration>,
    ) {
        for dropped in std::mem::take(&mut self.messages) {
            let Some(at) = arrival_time(&dropped) else {
                self.messages.push_back(dropped);
                continue;
            };
            self.bytes -= queued_bytes(&dropped.message.body);
            self.late_deliveries
                .insert((at, self.next_sequence), dropped.message);
            self.next_sequence += 1;
        }
    }

    /// Returns the dropped messages that have not been scheduled for late delivery, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &DroppedMessage> {
        self.messages.iter()
    }

    /// Returns the arrival time of the next scheduled message.
    pub(super) fn next_due(&self) -> Option<Duration> {
        self.late_deliveries
            .first_key_value()
            .map(|((at, _), _)| *at)
    }

    /// Removes the next scheduled message if it is due by `now`, and returns it with its arrival time.
    pub(super) fn take_due(&mut self, now: Duration) -> Option<(Duration, Message)> {
        let at = self.next_due().filter(|at| *at <= now)?;
        self.late_deliveries
            .pop_first()
            .map(|(_, message)| (at, message))
    }
}

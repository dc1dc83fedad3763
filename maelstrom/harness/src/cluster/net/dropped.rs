//! Stores the messages that were dropped by injected faults, so that a nemesis can still deliver them later.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::message::{Message, size_in_memory};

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

/// The messages that were dropped during a run. A nemesis can deliver each message at most once.
#[derive(Debug, Default)]
pub(crate) struct DroppedMessages {
    /// The dropped messages that have not been scheduled for late delivery, oldest first.
    messages: VecDeque<DroppedMessage>,
    /// The total size of `messages`.
    bytes: usize,
    /// The messages that are scheduled for late delivery. The key is the arrival time, followed by a sequence number
    /// that breaks ties.
    late_deliveries: BTreeMap<(Duration, u64), Message>,
    next_sequence: u64,
}

impl DroppedMessages {
    pub(super) fn push(&mut self, at: Duration, message: Message) {
        self.bytes += size_in_memory(&message.body);
        self.messages.push_back(DroppedMessage { at, message });
        while self.bytes > MAX_BYTES
            && let Some(oldest) = self.messages.pop_front()
        {
            self.bytes -= size_in_memory(&oldest.message.body);
        }
    }

    /// Schedules dropped messages for late delivery. The callback `arrival_time` is called for each message, oldest
    /// first. If it returns a time, the message arrives at that time on the network's clock, regardless of faults. If
    /// it returns `None`, the message remains stored, and can still be scheduled later.
    pub(crate) fn deliver_late(
        &mut self,
        mut arrival_time: impl FnMut(&DroppedMessage) -> Option<Duration>,
    ) {
        for dropped in std::mem::take(&mut self.messages) {
            let Some(at) = arrival_time(&dropped) else {
                self.messages.push_back(dropped);
                continue;
            };
            self.bytes -= size_in_memory(&dropped.message.body);
            self.late_deliveries
                .insert((at, self.next_sequence), dropped.message);
            self.next_sequence += 1;
        }
    }

    /// Returns the dropped messages that have not been scheduled for late delivery, oldest first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &DroppedMessage> {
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

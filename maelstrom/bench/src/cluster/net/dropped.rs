//! Messages that a fault dropped, kept so that they can still be delivered late.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::backlog::queued_bytes;
use super::message::Message;

/// The memory limit for kept messages, beyond which the oldest are discarded. A three-node Raft cluster drops about 200
/// kB per minute, and a cluster that gossips its whole state can drop a thousand times more.
const BYTES_MAX: usize = 4 << 20;

/// A message that a fault dropped.
#[derive(Debug)]
pub(crate) struct DroppedMessage {
    /// When it was dropped, on the network's clock.
    pub at: Duration,
    pub message: Message,
}

/// The dropped messages of a run. Each can be delivered at most once.
#[derive(Debug, Default)]
pub(crate) struct Dropped {
    /// The dropped messages, oldest first.
    kept: VecDeque<DroppedMessage>,
    bytes: usize,
    /// The messages scheduled for late delivery, keyed by arrival time and sequence number.
    late: BTreeMap<(Duration, u64), Message>,
    late_count: u64,
}

impl Dropped {
    pub(super) fn keep(&mut self, at: Duration, message: Message) {
        self.bytes += queued_bytes(&message.body);
        self.kept.push_back(DroppedMessage { at, message });
        while self.bytes > BYTES_MAX
            && let Some(oldest) = self.kept.pop_front()
        {
            self.bytes -= queued_bytes(&oldest.message.body);
        }
    }

    /// Calls `arrival` for each dropped message, oldest first. If it returns a time on the network's clock, the message
    /// is delivered at that time, regardless of faults.
    pub fn deliver_late(&mut self, mut arrival: impl FnMut(&DroppedMessage) -> Option<Duration>) {
        for dropped in std::mem::take(&mut self.kept) {
            let Some(at) = arrival(&dropped) else {
                self.kept.push_back(dropped);
                continue;
            };
            self.bytes -= queued_bytes(&dropped.message.body);
            self.late.insert((at, self.late_count), dropped.message);
            self.late_count += 1;
        }
    }

    /// Returns the messages that can be delivered late, the oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &DroppedMessage> {
        self.kept.iter()
    }

    /// Returns when the next late message arrives.
    pub(super) fn next_due(&self) -> Option<Duration> {
        self.late.first_key_value().map(|((at, _), _)| *at)
    }

    /// Takes the first late message that is due by `now`, with its time of arrival.
    pub(super) fn take_due(&mut self, now: Duration) -> Option<(Duration, Message)> {
        let at = self.next_due().filter(|at| *at <= now)?;
        self.late.pop_first().map(|(_, message)| (at, message))
    }
}

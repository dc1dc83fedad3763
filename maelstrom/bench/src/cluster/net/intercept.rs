//! The network under an adversary, which catches messages in flight and may deliver them later.

use std::time::Duration;

use super::{Fate, InFlight, Message, Net};

/// The minimum latency under an adversary. The adversary recognizes a broadcast only at its second message, and must
/// still be able to catch the first.
const TIME_TO_INTERCEPT: Duration = Duration::from_millis(2);

impl Net {
    /// Turns interception on or off. While it is on, partitions drop messages on arrival instead of when they are sent,
    /// and dropped messages are kept. After the first call, messages between servers are always delivered
    /// independently.
    pub(crate) fn intercept(&mut self, intercepts: bool) {
        self.intercepts = intercepts;
        self.in_flight.get_or_insert_default();
    }

    pub(super) fn time_to_intercept(&self) -> Duration {
        TIME_TO_INTERCEPT * u32::from(self.intercepts)
    }

    pub(super) fn drop_message(&mut self, now: Duration, message: Message, fate: Fate) {
        self.journal.log_fate(now, message.id, fate);
        if self.intercepts {
            self.faults.borrow_mut().dropped.keep(now, message);
        }
    }

    /// Takes the next independently delivered message that is due by `now`, with its arrival time.
    pub(super) fn take_due(
        &mut self,
        in_flight: &InFlight,
        now: Duration,
    ) -> Option<(Duration, Message)> {
        if let Some(late) = self.faults.borrow_mut().dropped.take_due(now) {
            return Some(late);
        }
        loop {
            let (at, message) = in_flight.take_due(now)?;
            let mut faults = self.faults.borrow_mut();
            let is_droppable = self.intercepts && message.id >= faults.first_droppable_id;
            if !(is_droppable && faults.is_partitioned(now, &message)) {
                return Some((at, message));
            }
            drop(faults);
            self.drop_message(now, message, Fate::Partitioned);
        }
    }
}

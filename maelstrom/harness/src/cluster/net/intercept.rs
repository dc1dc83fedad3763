//! Network support for the adversary, a nemesis that intercepts messages in flight and may deliver them later.

use std::time::Duration;

use super::{EndpointId, Fate, InFlight, Message, Net};

/// The minimum latency between servers while an adversary is active. When a server sends the same kind of message to
/// several peers at once, the adversary does not recognize the broadcast until it sees the second message. The minimum
/// latency keeps the first message in flight until then, so that the adversary can still intercept it.
const INTERCEPT_DELAY: Duration = Duration::from_millis(2);

impl Net {
    /// Turns interception on or off. While interception is on, the network checks for a partition when a message
    /// arrives, instead of when the message is sent. The network also keeps any messages that it drops, so that the
    /// adversary can deliver them late.
    ///
    /// The first call also sets `self.in_flight`, which permanently switches the network to *reordering mode*. In that
    /// mode, messages between servers can overtake each other.
    pub(crate) fn intercept(&mut self, is_intercepting: bool) {
        self.is_intercepting = is_intercepting;
        self.in_flight.get_or_insert_default();
    }

    /// Returns the minimum latency that interception requires, which is zero while interception is off.
    pub(super) fn intercept_delay(&self) -> Duration {
        if self.is_intercepting {
            INTERCEPT_DELAY
        } else {
            Duration::ZERO
        }
    }

    /// Drops the messages that `sender` has written to other servers, and that have not arrived.
    pub(crate) fn lose_messages_from(&mut self, sender: EndpointId) {
        let Some(in_flight) = &self.in_flight else {
            return;
        };
        for (number, message) in in_flight.list() {
            if message.writer == sender {
                in_flight.drop_message(number);
            }
        }
    }

    pub(super) fn drop_message(&mut self, now: Duration, message: Message, fate: Fate) {
        self.journal.log_fate(now, message.id, fate);
        if self.is_intercepting {
            self.faults.borrow_mut().dropped.push(now, message);
        }
    }

    /// Removes the next message that is due by `now`, and returns it with its arrival time. The adversary may have
    /// scheduled dropped messages for late delivery. Those messages take precedence over the messages in `in_flight`.
    pub(super) fn take_due(
        &mut self,
        in_flight: &InFlight,
        now: Duration,
    ) -> Option<(Duration, Message)> {
        if let Some(late_delivery) = self.faults.borrow_mut().dropped.take_due(now) {
            return Some(late_delivery);
        }
        loop {
            let (at, message) = in_flight.take_due(now)?;
            let mut faults = self.faults.borrow_mut();
            let is_droppable = self.is_intercepting && message.id >= faults.first_droppable_id;
            if !(is_droppable && faults.is_dropped_by_partition(now, &message)) {
                return Some((at, message));
            }
            drop(faults);
            self.drop_message(now, message, Fate::Partitioned);
        }
    }
}

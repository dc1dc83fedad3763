//! When a hub sends its rounds.
//!
//! A *round* is one message from the hub to each leaf. Rounds are at least one interval apart, so an idle hub sends
//! a value on at once, and a busy hub keeps a fixed schedule.

use std::time::Duration;

use tokio::time::Instant;

use crate::timing::STARTUP;

/// The schedule of a hub.
pub(crate) struct Rounds {
    interval: Duration,
    /// When the last round departed.
    last_at: Option<Instant>,
    /// The earliest time of the next round.
    next_at: Instant,
}

impl Rounds {
    pub(crate) fn new(interval: Duration, now: Instant) -> Self {
        Self {
            interval,
            last_at: None,
            // The first values of a new cluster share a round, which arrives before the hellos are due.
            next_at: now + interval.min(STARTUP / 2),
        }
    }

    /// Returns the earliest time of the next round.
    pub(crate) fn due_at(&self) -> Instant {
        self.next_at
    }

    pub(crate) fn depart(&mut self, now: Instant) {
        self.last_at = Some(now);
        self.next_at = now + self.interval;
    }

    /// Moves the next round to a time that depends on the last one.
    pub(crate) fn reschedule(&mut self, next_at: impl FnOnce(Instant) -> Instant) {
        self.next_at = self.last_at.map_or(self.next_at, next_at);
    }

    /// Returns the time until the next round, or `None` if the hub would send a value on at once.
    pub(crate) fn next_in(&self, now: Instant) -> Option<Duration> {
        (now < self.next_at).then(|| self.next_at - now)
    }
}

//! When a leaf sends its values to the hub.
//!
//! A value that reaches the hub early waits there for the next round. It might as well wait at its origin, where later
//! values can share its message. If the hub announces its rounds, a leaf therefore holds its values until a fixed margin
//! before the last moment. Otherwise it sends each value at once.

use std::time::Duration;

use tokio::time::Instant;

use crate::timing::holding_margin;

/// The resolution of the times in a message, and of timers.
const TICK: Duration = Duration::from_millis(1);

/// The values that a leaf is holding back, and what it knows about the hub's rounds.
#[derive(Default)]
pub(crate) struct Uplink {
    timetable: Option<Timetable>,
    held: Option<Held>,
}

struct Held {
    since: Instant,
    send_at: Instant,
}

impl Uplink {
    /// Records new values for the hub. They join any values that are already held.
    pub(crate) fn hold(&mut self, now: Instant) {
        let send_at = self
            .timetable
            .map_or(now, |timetable| timetable.send_at(now));
        self.held.get_or_insert(Held {
            since: now,
            send_at,
        });
    }

    /// Replaces the timetable, and reschedules the held values. However the schedule shifts, they wait for at most one interval.
    pub(crate) fn set_timetable(&mut self, timetable: Option<Timetable>, now: Instant) {
        self.timetable = timetable;
        if let Some(held) = self.held.as_mut().filter(|held| held.send_at > now) {
            held.send_at = timetable.map_or(now, |timetable| {
                (held.since + timetable.interval).clamp(now, timetable.send_at(now))
            });
        }
    }

    /// Returns when to send the held values, or `None` if there are none.
    pub(crate) fn send_at(&self) -> Option<Instant> {
        self.held.as_ref().map(|held| held.send_at)
    }

    /// Records that the held values are being sent.
    pub(crate) fn release(&mut self) {
        self.held = None;
    }
}

/// A hub's schedule, as one leaf sees it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timetable {
    /// When the last round arrived.
    pub(crate) received_at: Instant,
    /// How long after that the next round will arrive.
    pub(crate) next_round_in: Duration,
    pub(crate) interval: Duration,
    pub(crate) rtt: Duration,
}

impl Timetable {
    /// Returns when to send a value that is published now: one round trip plus the margin before a round arrives here.
    /// The value is never held after the announcement has expired.
    fn send_at(&self, now: Instant) -> Instant {
        let margin = holding_margin(self.interval);
        let lead = self.rtt + margin;
        let expires_at = self.received_at + self.interval + margin;
        if now >= expires_at {
            return now;
        }
        let mut round_arrives_at = self.received_at + self.next_round_in;
        while round_arrives_at < now + lead {
            round_arrives_at += self.interval.max(TICK);
        }
        (round_arrives_at - lead).min(expires_at)
    }
}

#[cfg(test)]
mod tests;

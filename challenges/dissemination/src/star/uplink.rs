//! When a leaf sends its values to the hub.
//!
//! A value that reaches the hub early waits there for the next round. It might as well wait at its origin, where later
//! values can share its message. A leaf therefore sends as late as it safely can, which adds no latency.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::Schedule;
use crate::timing::{MARGIN, SHORT_ROUND};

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

    /// Records that the held values are being sent, and returns how long they have waited.
    pub(crate) fn release(&mut self, now: Instant) -> Duration {
        self.held
            .take()
            .map_or(Duration::ZERO, |held| now - held.since)
    }
}

/// A hub's schedule, as one leaf sees it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timetable {
    pub(crate) schedule: Schedule,
    /// When the schedule arrived. The next round therefore arrives `schedule.next` after this time.
    pub(crate) received_at: Instant,
    pub(crate) interval: Duration,
    pub(crate) rtt: Duration,
}

impl Timetable {
    /// Returns when to send a value that is published now: in good time for the first round that it can catch, or at once
    /// if that time has passed. The value is never held after the hub must be idle, because an idle hub sends it on at once.
    fn send_at(&self, now: Instant) -> Instant {
        let idle_at = self.received_at + self.interval + MARGIN + self.jitter();
        if now >= idle_at {
            return now;
        }
        let round = self.first_round_to_arrive_from(now + self.least_lead());
        let spare_time = (round - now).saturating_sub(self.safe_lead());
        (now + spare_time).min(idle_at)
    }

    /// Returns when the first round arrives here, at or after `earliest`.
    fn first_round_to_arrive_from(&self, earliest: Instant) -> Instant {
        let mut arrival = self.received_at + Duration::from_millis(self.schedule.next);
        while arrival < earliest {
            arrival += self.interval.max(TICK);
        }
        arrival
    }

    /// Returns how long before a round's arrival here a message must leave to be sure of catching that round.
    fn safe_lead(&self) -> Duration {
        // The machine's next pause may be longer than the last one, and it may also delay this node's timer.
        self.rtt + MARGIN + 2 * self.jitter()
    }

    /// Returns the least lead with which a message still tries to catch a round. A short round is not worth the risk of a
    /// wasted message.
    fn least_lead(&self) -> Duration {
        if self.interval <= SHORT_ROUND {
            self.safe_lead()
        } else {
            (self.rtt + TICK).saturating_sub(self.jitter())
        }
    }

    fn jitter(&self) -> Duration {
        Duration::from_millis(self.schedule.jitter)
    }
}

#[cfg(test)]
mod tests;

//! When a hub sends its rounds.
//!
//! A *round* is one message from the hub to each leaf. Rounds are at least one interval apart, so an idle hub sends
//! a value on at once, and a busy hub keeps a fixed schedule. The hub announces that schedule, and its leaves
//! [time their messages](super::uplink) to arrive just before a round.
//!
//! A value that has waited at its origin and then misses its round would wait twice. The hub sends an *extra round* for
//! it. That costs a message to every leaf, so the hub also announces how unpunctual messages have been.

use std::time::Duration;

use tokio::time::Instant;

use super::Sample;
use crate::gossip::Schedule;
use crate::timing::{MARGIN, SHORT_ROUND, STARTUP, to_ms};

/// The time constant with which the announced jitter decays. With less, a busy machine causes more extra rounds. With
/// more, leaves send early for longer after one late message.
const JITTER_LIFETIME: Duration = Duration::from_secs(6);

/// The schedule of a hub.
pub(crate) struct Rounds {
    interval: Duration,
    /// When the last scheduled round departed.
    last_at: Option<Instant>,
    /// The earliest time of the next scheduled round.
    next_at: Instant,
    /// When the most urgent value is due.
    overdue_at: Option<Instant>,
    /// The largest recent deviation of any leaf's round trip. One late leaf is enough to cause an extra round,
    /// so an average would be too low, and so would the few samples that a leaf has of its own link.
    jitter: Duration,
    warm_up: Option<WarmUp>,
}

impl Rounds {
    pub(crate) fn new(interval: Duration, now: Instant) -> Self {
        Self {
            interval,
            last_at: None,
            // The first values of a new cluster share a round, which arrives before the hellos are due.
            next_at: now + interval.min(STARTUP / 2),
            overdue_at: None,
            jitter: Duration::ZERO,
            warm_up: Some(WarmUp::default()),
        }
    }

    /// Returns the earliest time of the next round, whether scheduled or extra.
    pub(crate) fn due_at(&self) -> Instant {
        self.overdue_at
            .filter(|&at| at + MARGIN < self.next_at)
            .unwrap_or(self.next_at)
    }

    /// Records that a round departs. An extra round leaves the announced schedule as it is.
    pub(crate) fn depart(&mut self, now: Instant) {
        self.overdue_at = None;
        if now < self.next_at {
            return;
        }
        self.warm_up.take_if(|warm_up| warm_up.ends_with_round(now));
        let divisor = if self.warm_up.is_some() { 2 } else { 1 };
        self.next_at = now + self.interval / divisor;
        // The delays of a busy machine recur, so the jitter fades slowly.
        let elapsed = now - self.last_at.replace(now).unwrap_or(now);
        let faded = elapsed.div_duration_f64(JITTER_LIFETIME).min(1.0);
        self.jitter = self.jitter.mul_f64(1.0 - faded);
    }

    /// Moves the next scheduled round to a time that depends on the last one.
    pub(crate) fn reschedule(&mut self, next_at: impl FnOnce(Instant) -> Instant) {
        self.next_at = self.last_at.map_or(self.next_at, next_at);
    }

    /// Records new values that must depart within `due_in`, in an extra round if necessary.
    pub(crate) fn hurry(&mut self, due_in: Option<Duration>, now: Instant) {
        if self.interval <= SHORT_ROUND {
            return;
        }
        let Some(due_in) = due_in else {
            return;
        };
        // Late values tend to arrive together. The margin lets them share one round.
        let overdue_at = now + due_in.max(MARGIN);
        self.overdue_at = Some(self.overdue_at.map_or(overdue_at, |at| at.min(overdue_at)));
    }

    /// Records a round trip to a leaf.
    pub(crate) fn record_rtt(&mut self, sample: Sample) {
        if let Some(warm_up) = &mut self.warm_up {
            warm_up.samples.push(sample.rtt);
        }
        if self.interval > SHORT_ROUND {
            self.jitter = self.jitter.max(sample.deviation).min(self.interval);
        }
    }

    /// Returns the schedule to announce, or `None` if leaves should send their values at once.
    pub(crate) fn schedule(&self, now: Instant) -> Option<Schedule> {
        (self.warm_up.is_none() && now < self.next_at).then(|| Schedule {
            next: to_ms(self.next_at - now),
            jitter: to_ms(self.jitter),
        })
    }
}

/// A hub's first rounds. On a machine that is still starting the cluster, a hop can take twice as long as usual. The hub
/// makes up for that with rounds at half the interval, until the round trips are steady.
#[derive(Default)]
struct WarmUp {
    first_round_at: Option<Instant>,
    samples: Vec<Duration>,
}

impl WarmUp {
    /// The number of consecutive, nearly equal round trips that end the warm-up.
    const STEADY_SAMPLES: usize = 8;

    fn ends_with_round(&mut self, now: Instant) -> bool {
        let is_steady = self
            .samples
            .last_chunk::<{ Self::STEADY_SAMPLES }>()
            .is_some_and(|latest| {
                latest
                    .iter()
                    .all(|sample| sample.abs_diff(latest[0]) <= 2 * MARGIN)
            });
        // Some networks never become steady.
        is_steady || now >= *self.first_round_at.get_or_insert(now) + STARTUP * 2
    }
}

#[cfg(test)]
mod tests;

//! Congestion control for the link to one peer.
//!
//! Acknowledgements and heartbeats queue behind data, so a node that sends more than a link carries looks as if it had
//! failed. The *congestion limit* keeps that queue short. It allows as many bytes in flight as the link has just
//! delivered in the time that the queue may take. A link that goes idle returns to the lowest limit.

use std::time::Duration;

use tokio::time::Instant;

/// The lowest congestion limit, in bytes. A link of 50 kB/s carries this and one more entry in about the lowest lag
/// limit, so a higher value would cause takeovers on faster links. With a lower one, a burst would need more round trips
/// to reach full speed.
pub(crate) const MIN_LIMIT: usize = 16 * 1024;

/// The interval between probes. A restarted node must not send anything until it has received a message (see
/// `Context::wait_for_cluster`), so a longer interval delays its return. A shorter one costs more messages during an
/// outage.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_millis(100);

/// How long data may take beyond two of the link's fastest round trips. If both directions are busy, an acknowledgement
/// can wait twice as long, which must stay below the lowest lag limit of 600 ms. A shorter time would keep the limit
/// from growing on a network with jitter.
const MAX_QUEUE_DELAY: Duration = Duration::from_millis(250);

/// The most that one round trip multiplies the limit by. Four reaches a window in three round trips. With more, a link
/// that is fast only for short bursts would be flooded.
const MAX_GROWTH: f64 = 4.0;

/// How long a link stays full at the lowest limit before it forgets its fastest round trip. The time must include a
/// moment at which both directions are nearly empty, or a queue would count as latency. A longer time would throttle a
/// link whose latency has risen for longer.
const STALL_DURATION: Duration = Duration::from_secs(1);

/// The bytes in flight on one link, and their limit.
#[derive(Debug)]
pub(crate) struct Congestion {
    limit: usize,
    sent_bytes: usize,
    acked_bytes: usize,
    /// When the link began to deliver the bytes in flight: at the latest acknowledgement, or when it was last idle.
    delivering_since: Instant,
    min_round_trip: Duration,
    stall: Option<Stall>,
}

/// A period in which the link is full at the lowest limit. Either its bandwidth is low, or its latency has risen. Probes
/// tell which, because a probe that is sent as a queue ends comes back quickly.
#[derive(Clone, Copy, Debug)]
struct Stall {
    since: Instant,
    min_round_trip: Duration,
}

/// What was in flight just after a batch was sent. The batch's acknowledgement shows how long its delivery took.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Flight {
    sent_bytes: usize,
    acked_bytes: usize,
    delivering_since: Instant,
}

impl Congestion {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            limit: MIN_LIMIT,
            sent_bytes: 0,
            acked_bytes: 0,
            delivering_since: now,
            min_round_trip: Duration::MAX,
            stall: None,
        }
    }

    /// Returns whether further data has to wait for an acknowledgement.
    pub(crate) fn is_full(&self) -> bool {
        self.sent_bytes - self.acked_bytes >= self.limit
    }

    /// Returns whether the link is full at the lowest limit, and so needs probes.
    pub(crate) fn is_stalled(&self) -> bool {
        self.limit == MIN_LIMIT && self.is_full()
    }

    /// Counts data that is about to be sent.
    pub(super) fn add(&mut self, bytes: usize, now: Instant) {
        if self.sent_bytes == self.acked_bytes {
            self.delivering_since = now;
        }
        self.sent_bytes += bytes;
    }

    /// Returns what is in flight now.
    pub(crate) fn flight(&self) -> Flight {
        Flight {
            sent_bytes: self.sent_bytes,
            acked_bytes: self.acked_bytes,
            delivering_since: self.delivering_since,
        }
    }

    /// Sets the limit from the rate at which `flight` was delivered. Its last batch took `round_trip`.
    pub(crate) fn on_ack(&mut self, flight: Flight, round_trip: Duration, now: Instant) {
        self.min_round_trip = self.min_round_trip.min(round_trip);
        let allowed_time = MAX_QUEUE_DELAY + 2 * self.min_round_trip;
        let growth = allowed_time
            .div_duration_f64(now - flight.delivering_since)
            .min(MAX_GROWTH);
        let delivered_bytes = flight.sent_bytes - flight.acked_bytes;
        self.limit = MIN_LIMIT.max((delivered_bytes as f64 * growth) as usize);
        self.acked_bytes = flight.sent_bytes;
        self.delivering_since = now;

        if self.limit > MIN_LIMIT || delivered_bytes < MIN_LIMIT {
            self.stall = None;
            return;
        }
        let stall = self.stall.get_or_insert(Stall {
            since: now,
            min_round_trip: round_trip,
        });
        stall.min_round_trip = stall.min_round_trip.min(round_trip);
        if let Some(stall) = self
            .stall
            .take_if(|stall| now >= stall.since + STALL_DURATION)
        {
            // Even the luckiest probe may have queued for one interval.
            let unqueued = stall.min_round_trip.saturating_sub(PROBE_INTERVAL);
            self.min_round_trip = self.min_round_trip.max(unqueued);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_follows_the_delivery_rate_and_is_lowest_on_an_idle_link() {
        let mut now = Instant::now();
        let mut congestion = Congestion::new(now);
        let mut limit_after = |bytes, elapsed_ms| {
            let elapsed = Duration::from_millis(elapsed_ms);
            congestion.add(bytes, now);
            now += elapsed;
            congestion.on_ack(congestion.flight(), elapsed, now);
            congestion.limit
        };
        assert_eq!(limit_after(100_000, 0), 400_000);
        assert_eq!(limit_after(400_000, 500), 200_000);
        assert_eq!(limit_after(0, 1), MIN_LIMIT);
    }
}

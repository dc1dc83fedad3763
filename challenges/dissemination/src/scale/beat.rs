//! The schedule that all hubs share, so that a value waits only once on its three hops.
//!
//! ```text
//!  leaves send ──► exchange: hubs send to hubs ──► each hub sends its round
//!                  ╰─────────────── lead ──────────╯
//! ```

use std::time::Duration;

use tokio::time::Instant;

/// How long a hub waits for the exchanged values beyond one hop, because a process can run late.
///
/// With less, values miss their round. With more, every value waits longer.
const MARGIN: Duration = Duration::from_millis(8);

/// The times of the exchanges, which are those of the root's rounds to the other hubs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Beat {
    /// When the exchanged values have arrived, so that a hub can send its round. This recurs once per interval.
    round_at: Instant,
    /// The time from an exchange to the round that follows it.
    lead: Duration,
    interval: Duration,
    announced_at: Instant,
}

impl Beat {
    /// Derives the beat from the time until the root's `next` round. `age` is how long ago the root announced it, and
    /// `hop` is the one-way delay between hubs.
    pub(super) fn new(
        next: Duration,
        age: Duration,
        hop: Duration,
        interval: Duration,
        now: Instant,
    ) -> Self {
        let lead = hop + MARGIN;
        let round_at = now + (next + lead).saturating_sub(age);
        Self {
            round_at,
            lead,
            interval,
            announced_at: now,
        }
    }

    /// Returns whether the root is still sending rounds. If not, there is no exchange to wait for.
    pub(super) fn is_current(&self, now: Instant) -> bool {
        now < self.announced_at + self.interval + self.lead
    }

    /// Returns the first exchange at or after `earliest`.
    pub(super) fn exchange_at(&self, earliest: Instant) -> Instant {
        self.round_at(earliest + self.lead) - self.lead
    }

    /// Returns the first time at or after `earliest` at which a hub should send its round.
    pub(super) fn round_at(&self, earliest: Instant) -> Instant {
        let period = self.interval.as_nanos().max(1) as i128;
        let ahead = (self.round_at - earliest).as_nanos() as i128;
        let behind = (earliest - self.round_at).as_nanos() as i128;
        // One of the two is zero, because subtracting instants saturates.
        earliest + Duration::from_nanos((ahead - behind).rem_euclid(period) as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::ms;

    #[test]
    fn rounds_follow_exchanges_by_one_hop_plus_the_margin() {
        let now = Instant::now();
        let beat = Beat::new(ms(400), ms(100), ms(100), ms(400), now);
        assert_eq!(beat.exchange_at(now), now + ms(300));
        assert_eq!(beat.exchange_at(now + ms(301)), now + ms(700));
        assert_eq!(beat.round_at(now), now + ms(8));
        assert_eq!(beat.round_at(now + ms(9)), now + ms(408));
    }
}

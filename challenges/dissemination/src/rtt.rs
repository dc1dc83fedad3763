//! Decides when a message is late, from *samples*, which are single measured round trips.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use crate::timing::{INITIAL_TIMEOUT, MAX_ALLOWANCE, SLACK};

/// The number of samples that decide the timeout. With more, it would adapt too slowly to a slower network.
const RECENT_SAMPLES: usize = 8;

/// The allowance, as a multiple of the mean distance from the shortest sample. With less, a network with random latencies
/// makes leaves turn to their peers. With more, they do so later in a fault.
const SPREAD_FACTOR: u32 = 6;

/// A node's recent round trips to all of its peers.
///
/// Lateness is relative. If one peer answers slowly while others answer in time, that peer is late, and its samples do
/// not count. If all answer slowly, the network is slow, and the timeout grows.
#[derive(Debug, Default)]
pub(crate) struct Rtt {
    recent: VecDeque<Duration>,
    /// When the last timely reply arrived.
    last_timely_at: Option<Instant>,
}

impl Rtt {
    /// Records a round trip that has ended now. Returns whether it is timely, given all that is known now.
    pub(crate) fn add(&mut self, sample: Duration, now: Instant) -> bool {
        if sample <= self.timeout() {
            self.last_timely_at = Some(now);
        } else if self.last_timely_at.is_some_and(|at| now - at < sample) {
            return false;
        }
        self.recent.push_front(sample);
        self.recent.truncate(RECENT_SAMPLES);
        sample <= self.timeout()
    }

    /// Returns how long to wait for a reply before it counts as overdue.
    pub(crate) fn timeout(&self) -> Duration {
        match self.recent.len() {
            0 => INITIAL_TIMEOUT,
            // A few samples say little about the spread.
            1..4 => self.shortest() + self.allowance() + SLACK,
            _ => self.shortest() + self.allowance(),
        }
    }

    /// Returns how far a round trip may exceed the shortest. That grows with the spread of the samples.
    pub(crate) fn allowance(&self) -> Duration {
        let shortest = self.shortest();
        let excess: Duration = self.recent.iter().map(|&sample| sample - shortest).sum();
        let mean_excess = excess / self.recent.len().max(1) as u32;
        (mean_excess * SPREAD_FACTOR).clamp(SLACK, MAX_ALLOWANCE.max(shortest * 4))
    }

    fn shortest(&self) -> Duration {
        self.recent.iter().copied().min().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::ms;

    /// Returns the timeout after these round trips, each given as its end and its length.
    fn timeout_after(samples: impl IntoIterator<Item = (u64, u64)>) -> Duration {
        let start = Instant::now();
        let mut rtt = Rtt::default();
        for (end, length) in samples {
            rtt.add(ms(length), start + ms(end));
        }
        rtt.timeout()
    }

    #[test]
    fn steady_link_times_out_after_one_round_trip_plus_the_slack() {
        assert_eq!(timeout_after([(200, 200); 4]), ms(200) + SLACK);
    }

    #[test]
    fn slow_peer_among_fast_ones_does_not_raise_the_timeout() {
        let slow = (0..20).map(|index| (5000 + index, 5000));
        let samples = [(4000, 200); 4].into_iter().chain(slow);
        assert_eq!(timeout_after(samples), ms(200) + SLACK);
    }

    #[test]
    fn timeout_follows_a_network_that_slows_down_and_recovers() {
        let slow = (0..8).map(|index| (5000 + index, 2000));
        let samples = [(200, 200)].into_iter().chain(slow);
        assert_eq!(timeout_after(samples.clone()), ms(2000) + SLACK);
        let fast = (0..8).map(|index| (6000 + index, 200));
        assert_eq!(timeout_after(samples.chain(fast)), ms(200) + SLACK);
    }
}

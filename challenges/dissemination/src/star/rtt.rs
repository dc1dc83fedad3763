//! Estimates the round-trip time of a link from *samples*, which are single measured round trips.

use std::collections::VecDeque;
use std::time::Duration;

use crate::timing::{INITIAL_TIMEOUT, SLACK};

/// The number of samples that [`Rtt::shortest`] considers. With more, it would adapt too slowly to a slower network.
const RECENT_SAMPLES: usize = 4;

/// The smoothed round-trip time, its deviation, and the latest samples. The smoothing follows RFC 6298.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rtt {
    mean: Duration,
    deviation: Duration,
    recent: VecDeque<Duration>,
}

impl Rtt {
    pub(crate) fn add(&mut self, sample: Duration) {
        if self.recent.is_empty() {
            self.mean = sample;
        }
        self.deviation = (self.deviation * 3 + self.mean.abs_diff(sample)) / 4;
        self.mean = (self.mean * 7 + sample) / 8;
        self.recent.push_front(sample);
        self.recent.truncate(RECENT_SAMPLES);
    }

    /// Returns the shortest recent round trip, which is the one least affected by a busy machine. Returns `None` before
    /// the first sample.
    pub(crate) fn shortest(&self) -> Option<Duration> {
        self.recent.iter().copied().min()
    }

    /// Returns how far a round trip can exceed the mean. The result is capped, because a paused peer produces one sample
    /// of many seconds, which says nothing about later messages.
    pub(crate) fn variation(&self) -> Duration {
        (self.deviation * 4).min(self.mean.max(INITIAL_TIMEOUT / 2))
    }

    /// Returns how long to wait for a reply before it counts as overdue.
    pub(crate) fn timeout(&self) -> Duration {
        if self.recent.is_empty() {
            INITIAL_TIMEOUT
        } else {
            self.mean + self.variation().max(SLACK)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::ms;

    fn rtt(samples_ms: &[u64]) -> Rtt {
        let mut rtt = Rtt::default();
        for &sample in samples_ms {
            rtt.add(ms(sample));
        }
        rtt
    }

    #[test]
    fn shortest_considers_the_last_four_samples() {
        assert_eq!(rtt(&[]).shortest(), None);
        assert_eq!(rtt(&[100, 203, 201, 202]).shortest(), Some(ms(100)));
        assert_eq!(rtt(&[100, 203, 201, 202, 204]).shortest(), Some(ms(201)));
    }

    #[test]
    fn steady_link_times_out_after_one_round_trip_plus_the_slack() {
        assert_eq!(rtt(&[200, 200]).timeout(), ms(200) + SLACK);
    }

    #[test]
    fn variation_is_capped_after_a_pause() {
        assert!(rtt(&[64, 64, 12_000]).variation() < ms(2000));
    }
}

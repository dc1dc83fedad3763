//! Estimates the round-trip time of a link. A *sample* is one measured round trip: a node sends a timestamp, and its
//! peer echoes the timestamp back.

use std::time::Duration;

/// How long to wait for a reply on a link that has no samples yet.
const INITIAL_TIMEOUT: Duration = Duration::from_secs(2);
/// The jitter to assume for a link that has no samples yet. The *jitter* is an estimate of how far a round-trip time
/// can exceed the mean.
const INITIAL_JITTER: Duration = Duration::from_millis(250);

/// The lower limit for the slack. The *slack* is how far a round-trip time may exceed the mean before the reply counts
/// as late.
const MIN_SLACK: Duration = Duration::from_millis(150);

/// The jitter is capped at this value or at the mean round-trip time, whichever is larger. Without a cap, a paused peer
/// would inflate the jitter: the pause produces a sample of many seconds, which says nothing about later messages.
const MAX_JITTER: Duration = Duration::from_secs(1);

/// The number of recent samples that are kept.
const RECENT_SAMPLES: usize = 8;

/// The minimum number of samples that `recent_range` needs. Callers use that range to predict when a message will
/// arrive. One sample is not enough, because it may be an outlier.
const MIN_RANGE_SAMPLES: usize = 2;

/// The maximum number of samples that `recent_range` uses. With more samples, the range would adapt too slowly when the
/// network becomes faster.
const MAX_RANGE_SAMPLES: usize = 4;

/// Latency counts as steady if the recent samples differ by at most this much.
const STEADY_SPREAD: Duration = Duration::from_millis(25);

/// The smoothed round-trip time, its deviation, and the most recent samples. The smoothing follows Jacobson and Karels,
/// "Congestion avoidance and control" (1988), and RFC 6298.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Rtt {
    /// The smoothed mean and the mean deviation, both in milliseconds. This is `None` before the first sample.
    estimate: Option<(f64, f64)>,
    /// A ring buffer of samples in milliseconds.
    recent_samples: [f64; RECENT_SAMPLES],
    /// The number of samples ever added to the ring buffer.
    total_sample_count: usize,
}

/// The shortest and the longest of several round-trip times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RttRange {
    pub(crate) shortest: Duration,
    pub(crate) longest: Duration,
}

impl RttRange {
    /// Returns the difference between the longest and the shortest round-trip time.
    pub(crate) fn spread(self) -> Duration {
        self.longest - self.shortest
    }
}

impl Rtt {
    /// Updates the smoothed mean and the deviation with a sample. Does not change the buffer of recent samples.
    pub(crate) fn add_to_mean(&mut self, sample_ms: f64) {
        self.estimate = Some(match self.estimate {
            // The deviation cannot be estimated from one sample. Start with a small guess, which later samples soon
            // correct.
            None => (sample_ms, sample_ms / 32.0),
            Some((mean, deviation)) => (
                mean + (sample_ms - mean) / 8.0,
                deviation + ((sample_ms - mean).abs() - deviation) / 4.0,
            ),
        });
    }

    /// Adds a sample to the buffer of recent samples. Does not change the mean.
    pub(crate) fn add_to_recent(&mut self, sample_ms: f64) {
        self.recent_samples[self.total_sample_count % RECENT_SAMPLES] = sample_ms;
        self.total_sample_count += 1;
    }

    /// Returns the smoothed mean, or `None` before the first sample.
    pub(crate) fn mean(&self) -> Option<Duration> {
        self.estimate.map(|(mean, _)| from_ms(mean))
    }

    /// Returns the jitter. Round trips rarely take longer than the mean plus the jitter.
    pub(crate) fn jitter(&self) -> Duration {
        self.estimate.map_or(INITIAL_JITTER, |(mean, deviation)| {
            from_ms(4.0 * deviation).min(MAX_JITTER.max(from_ms(mean)))
        })
    }

    /// Returns the slack, which is the jitter or [`MIN_SLACK`], whichever is larger.
    pub(crate) fn slack(&self) -> Duration {
        self.jitter().max(MIN_SLACK)
    }

    /// Returns how long to wait for a reply before it counts as late: the mean plus the slack.
    pub(crate) fn timeout(&self) -> Duration {
        self.mean()
            .map_or(INITIAL_TIMEOUT, |mean| mean + self.slack())
    }

    /// Returns the shortest and the longest round-trip time among the last [`MAX_RANGE_SAMPLES`] samples. Returns
    /// `None` if there are fewer than [`MIN_RANGE_SAMPLES`] samples.
    pub(crate) fn recent_range(&self) -> Option<RttRange> {
        let count = self.total_sample_count.min(MAX_RANGE_SAMPLES);
        (count >= MIN_RANGE_SAMPLES).then(|| self.range_of_last(count))
    }

    /// Returns whether the buffer of recent samples is full and all samples are nearly equal.
    pub(crate) fn is_steady(&self) -> bool {
        self.total_sample_count >= RECENT_SAMPLES
            && self.range_of_last(RECENT_SAMPLES).spread() <= STEADY_SPREAD
    }

    fn range_of_last(&self, count: usize) -> RttRange {
        let samples = (self.total_sample_count - count..self.total_sample_count)
            .map(|index| self.recent_samples[index % RECENT_SAMPLES]);
        RttRange {
            shortest: from_ms(samples.clone().fold(f64::INFINITY, f64::min)),
            longest: from_ms(samples.fold(0.0, f64::max)),
        }
    }
}

fn from_ms(ms: f64) -> Duration {
    Duration::from_secs_f64(ms / 1000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_range_uses_last_four_samples() {
        let mut rtt = Rtt::default();
        rtt.add_to_recent(300.0);
        assert_eq!(rtt.recent_range(), None, "one sample is too few");
        for ms in [200.0, 201.0, 202.0] {
            rtt.add_to_recent(ms);
        }
        assert_eq!(
            rtt.recent_range().map(RttRange::spread),
            Some(from_ms(100.0))
        );
        rtt.add_to_recent(200.0);
        assert_eq!(rtt.recent_range().map(RttRange::spread), Some(from_ms(2.0)));
    }

    #[test]
    fn jitter_is_capped_after_peer_pause() {
        let mut rtt = Rtt::default();
        rtt.add_to_mean(64.0);
        rtt.add_to_mean(64.0);
        assert!(rtt.jitter() < from_ms(10.0));
        rtt.add_to_mean(12_000.0);
        let mean = rtt.mean().expect("there are samples");
        assert_eq!(rtt.jitter(), mean.max(MAX_JITTER));
        assert!(rtt.jitter() < Duration::from_secs(2), "{:?}", rtt.jitter());
    }

    #[test]
    fn network_is_steady_after_eight_equal_samples() {
        let mut rtt = Rtt::default();
        rtt.add_to_recent(260.0);
        for _ in 0..7 {
            rtt.add_to_recent(200.0);
            assert!(!rtt.is_steady());
        }
        rtt.add_to_recent(200.0);
        assert!(rtt.is_steady());
    }
}

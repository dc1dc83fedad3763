//! The protocol's timeouts and intervals, all derived from the lease duration.

use std::time::Duration;

/// The largest relative difference between the clock rates of two nodes that leases tolerate: 1%.
///
/// Ordinary crystals differ by at most 0.02%, and ntpd adjusts the rate by at most 0.05%. The chrony daemon may adjust
/// the rate by 8.3% unless its `maxslewrate` is lowered.
pub const CLOCK_RATE_ERROR: f64 = 0.01;

/// The protocol's timeouts and intervals.
#[derive(Clone, Debug)]
pub struct Timing {
    /// How long a leader may lead after sending a renewal that a majority acknowledged. Measured on the leader's clock.
    pub lease: Duration,
    /// How long a voter refuses to vote for another node after receiving a renewal. Measured on the voter's
    /// clock. It exceeds the lease by [`CLOCK_RATE_ERROR`].
    pub promise: Duration,
    /// The interval between renewals. A shorter interval costs more messages, and a longer one leaves less
    /// time for a round trip before the lease expires.
    pub renew_interval: Duration,
    /// How long the leader waits for a majority to acknowledge a renewal. It then resends the renewal to
    /// every voter that has not replied.
    pub retry_interval: Duration,
    /// The minimum time that a candidate waits for a majority. A voter that grants a vote or pre-vote postpones its own
    /// candidacy for the same time. Random jitter of up to the same duration is added.
    pub election_timeout: Duration,
    /// The delay between the candidacies of successive nodes after a lease has expired. It exceeds the network latency,
    /// so that the first candidate's request arrives before the next node becomes a candidate.
    pub stagger: Duration,
}

impl Timing {
    /// Derives all timeouts and intervals from a lease duration.
    ///
    /// With a 1 s lease, renewals every 0.7 s cost less than two messages per node per second in a five-node
    /// cluster. The remaining 0.3 s allow two attempts, so a lease survives a lost message if round trips
    /// take up to about 0.15 s.
    pub fn of_lease(lease: Duration) -> Self {
        Self {
            lease,
            promise: lease.mul_f64(1.0 + CLOCK_RATE_ERROR),
            renew_interval: lease.mul_f64(0.70),
            retry_interval: lease.mul_f64(0.15),
            election_timeout: lease.mul_f64(0.30),
            stagger: lease.mul_f64(0.04),
        }
    }
}

impl Default for Timing {
    /// Returns the timing for a one-second lease.
    fn default() -> Self {
        Self::of_lease(Duration::from_secs(1))
    }
}

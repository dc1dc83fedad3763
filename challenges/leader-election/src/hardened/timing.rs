//! The timeouts and intervals of the leader election protocol. All of them are derived from the lease duration.

use std::time::Duration;

/// The maximum relative difference between two nodes' clock rates: 1%. Leases are safe only within this limit.
///
/// Ordinary quartz clocks differ by at most 0.02%, and ntpd adjusts a clock's rate by at most 0.05%. However, chrony
/// may adjust the rate by 8.3%, which exceeds the limit, so its `maxslewrate` setting must be lowered.
pub(super) const CLOCK_RATE_ERROR: f64 = 0.01;

/// The protocol's timeouts and intervals.
#[derive(Clone, Debug)]
pub struct Timing {
    /// How long a lease lasts, measured on the leader's clock. The lease starts when the leader sends a renewal, and is
    /// valid once a majority has acknowledged that renewal.
    pub lease: Duration,
    /// How long a promise lasts, measured on the voter's clock. A voter that receives a renewal promises not to vote
    /// for another node. The promise is 1% (`CLOCK_RATE_ERROR`) longer than the lease.
    pub promise: Duration,
    /// The interval between renewals. A shorter interval costs more messages, and a longer one leaves less
    /// time for a round trip before the lease expires.
    pub renew_interval: Duration,
    /// How long the leader waits for a majority to acknowledge a renewal. It then resends the renewal to
    /// every voter that has not replied.
    pub retry_interval: Duration,
    /// The minimum time that a candidate waits for a majority. The actual wait is random, and up to twice as long.
    /// After granting a vote or a pre-vote, a voter uses the same random wait before it becomes a candidate itself.
    pub election_timeout: Duration,
    /// After a lease expires, the nodes become candidates one at a time, with this delay between them. The delay
    /// exceeds the network latency, so that the first candidate's request reaches the next node before that node
    /// becomes a candidate too.
    pub stagger: Duration,
}

impl Timing {
    /// Derives all timeouts and intervals from a lease duration.
    ///
    /// For example, a 1 s lease is renewed every 0.7 s. In a five-node cluster, that costs fewer than two messages per
    /// node per second. The remaining 0.3 s of the lease leave time for two renewal attempts. The lease therefore
    /// survives one lost message, as long as a round trip takes at most about 0.15 s.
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

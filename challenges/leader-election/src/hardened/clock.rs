//! A node's monotonic clock, with an adjustable rate so that tests can simulate drift.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// A monotonic clock. Its rate is 1 unless a test makes it run fast or slow. Leader leases are safe only if the nodes'
/// clock rates are within 1% of each other. Tests vary the rates to check that limit.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: Instant,
    rate: f64,
}

impl Clock {
    /// Creates a clock that starts at zero and advances by `rate` seconds per real second.
    pub fn at_rate(rate: f64) -> Self {
        Self {
            start: Instant::now(),
            rate,
        }
    }

    /// Returns the time since the clock started, as this clock measures it.
    pub(super) fn now(&self) -> Duration {
        self.start.elapsed().mul_f64(self.rate)
    }

    /// Sleeps until this clock reaches `deadline`, but for at most one hour. A caller with a later deadline must sleep
    /// again.
    pub(super) async fn sleep_until(&self, deadline: Duration) {
        let deadline = deadline.min(self.now() + Duration::from_hours(1));
        // Add 1 µs to make up for rounding, so that the clock has reached `deadline` when the sleep ends.
        let real_time = deadline.div_f64(self.rate) + Duration::from_micros(1);
        sleep_until(self.start + real_time).await;
    }
}

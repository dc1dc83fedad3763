//! Limits how often a busy node reports its state. In challenge 5b, a report after every message would cost more than
//! handling the messages.

use std::time::Duration;

use tokio::time::Instant;

/// The average time between the reports of a busy node. No viewer can follow faster changes. It must be shorter than
/// the broker's review interval, whose timer makes up for a skipped report.
const INTERVAL: Duration = Duration::from_millis(10);

/// How many reports may come in quick succession, so that a node under light load reports every change at once.
const BURST: u32 = 100;

/// A token bucket that holds `BURST` tokens, and gains one per `INTERVAL`.
pub(crate) struct Throttle {
    full_at: Instant,
}

impl Throttle {
    pub(crate) fn new(now: Instant) -> Self {
        Self { full_at: now }
    }

    /// Takes a token, and returns whether there was one.
    pub(super) fn take_token(&mut self, now: Instant) -> bool {
        let full_at = self.full_at.max(now) + INTERVAL;
        let has_token = full_at <= now + INTERVAL * BURST;
        if has_token {
            self.full_at = full_at;
        }
        has_token
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_refill_at_a_fixed_rate_up_to_the_burst() {
        let start = Instant::now();
        let mut throttle = Throttle::new(start);
        let token_counts = [0, 50, 60_000].map(|elapsed_ms| {
            let now = start + Duration::from_millis(elapsed_ms);
            (0..1000).filter(|_| throttle.take_token(now)).count()
        });
        assert_eq!(token_counts, [100, 5, 100]);
    }
}

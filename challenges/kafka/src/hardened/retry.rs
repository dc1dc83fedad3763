//! Retransmission timers.

use std::time::Duration;

use tokio::time::Instant;

/// The backoff before the first retry. A peer may delay acknowledgements in order to batch them, so this value must
/// exceed the longest such delay.
const INITIAL_BACKOFF: Duration = Duration::from_millis(250);

/// The cap on the exponential backoff. The timer waits for the backoff plus two round trips.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// A retransmission timer with exponential backoff. Each stream of data has its own timer, so that an acknowledgement
/// for one stream does not postpone the retries of another.
#[derive(Clone, Copy, Debug, Default)]
pub struct RetryTimer {
    fires_at: Option<Instant>,
    /// The number of times that the timer has fired since the backoff was last reset.
    fired_count: u32,
}

impl RetryTimer {
    /// Starts or stops the timer. The timer runs only while some data is unacknowledged (`has_unacked`).
    /// `made_progress` means that more data has been acknowledged, which resets the backoff.
    pub fn update(
        &mut self,
        has_unacked: bool,
        made_progress: bool,
        round_trip: Duration,
        now: Instant,
    ) {
        if made_progress || !has_unacked {
            *self = Self::default();
        }
        if has_unacked && self.fires_at.is_none() {
            let backoff = INITIAL_BACKOFF * 2_u32.pow(self.fired_count.min(8));
            self.fires_at = Some(now + backoff.min(MAX_BACKOFF) + 2 * round_trip);
        }
    }

    /// Returns whether the timer has fired. If it has, this method also stops the timer, so each firing is reported
    /// only once.
    pub fn take_fired(&mut self, now: Instant) -> bool {
        let has_fired = self.fires_at.is_some_and(|deadline| deadline <= now);
        if has_fired {
            self.fires_at = None;
            self.fired_count += 1;
        }
        has_fired
    }

    /// Returns the timer's deadline, or `None` if the timer is stopped.
    pub fn fires_at(&self) -> Option<Instant> {
        self.fires_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timer_backs_off_until_there_is_progress() {
        let mut timer = RetryTimer::default();
        let mut now = Instant::now();
        let mut delays = Vec::new();
        for _ in 0..4 {
            timer.update(true, false, Duration::ZERO, now);
            let deadline = timer.fires_at().expect("the timer is running");
            assert!(!timer.take_fired(now));
            assert!(timer.take_fired(deadline));
            assert!(!timer.take_fired(deadline));
            delays.push((deadline - now).as_millis());
            now = deadline;
        }
        assert_eq!(delays, [250, 500, 1000, 1000]);
        // Some data is acknowledged, which resets the backoff.
        timer.update(true, true, Duration::ZERO, now);
        assert_eq!(timer.fires_at(), Some(now + INITIAL_BACKOFF));
        // All data is acknowledged, which stops the timer.
        timer.update(false, true, Duration::ZERO, now);
        assert_eq!(timer.fires_at(), None);
    }
}

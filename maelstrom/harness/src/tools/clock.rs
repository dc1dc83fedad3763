//! A clock that runs faster or slower than another clock, the *base clock*. A *base time* is a time on the base clock,
//! and a *reading* is a time on this clock.

use std::time::Duration;

/// The margin that is added when a reading is converted to a base time. It ensures that a rounding error never makes a
/// timer fire just before its deadline.
const ROUNDING_MARGIN: Duration = Duration::from_micros(1);

/// A clock whose speed can change while it runs. Initially it equals the base clock.
pub(crate) struct Clock {
    /// The seconds that pass on this clock per second of the base clock.
    speed: f64,
    /// The base time of the last speed change.
    base_time_at_change: Duration,
    /// This clock's reading at the last speed change.
    reading_at_change: Duration,
}

impl Default for Clock {
    fn default() -> Clock {
        Clock {
            speed: 1.0,
            base_time_at_change: Duration::ZERO,
            reading_at_change: Duration::ZERO,
        }
    }
}

impl Clock {
    pub(crate) fn speed(&self) -> f64 {
        self.speed
    }

    /// Sets the speed from `base_time` onward.
    pub(crate) fn set_speed(&mut self, base_time: Duration, speed: f64) {
        self.reading_at_change = self.reading_at(base_time);
        self.base_time_at_change = base_time;
        self.speed = speed;
    }

    /// Returns this clock's reading at `base_time`.
    pub(crate) fn reading_at(&self, base_time: Duration) -> Duration {
        let elapsed = base_time.saturating_sub(self.base_time_at_change);
        self.reading_at_change + scale_duration(elapsed, self.speed)
    }

    /// Returns the base time at which this clock reads `reading`. If the clock has stopped (speed 0) and will never
    /// reach `reading`, the result is far in the future.
    pub(crate) fn base_time_at(&self, reading: Duration) -> Duration {
        match reading.checked_sub(self.reading_at_change) {
            Some(remaining) if self.speed == 1.0 => self.base_time_at_change + remaining,
            Some(remaining) => {
                self.base_time_at_change
                    + scale_duration(remaining, 1.0 / self.speed)
                    + ROUNDING_MARGIN
            }
            // The clock had already passed `reading` at the last speed change, so a timer for that reading is already
            // due. The result therefore does not have to be exact, as long as it is in the past.
            None if self.speed == 1.0 => self
                .base_time_at_change
                .saturating_sub(self.reading_at_change - reading),
            None => self.base_time_at_change,
        }
    }
}

/// Multiplies a duration by `factor`. The result is exact for a factor of 1. On overflow, returns a quarter of
/// `Duration::MAX`, so that callers can still add to the result.
fn scale_duration(duration: Duration, factor: f64) -> Duration {
    match factor {
        1.0 => duration,
        _ => Duration::try_from_secs_f64(duration.as_secs_f64() * factor)
            .unwrap_or(Duration::MAX / 4),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_converts_times_at_each_speed() {
        let secs = Duration::from_secs;
        let mut clock = Clock::default();
        clock.set_speed(secs(6), 0.1);
        let wake_time = clock.base_time_at(secs(7));
        assert!(wake_time >= secs(16) && clock.reading_at(wake_time) >= secs(7));
        clock.set_speed(secs(16), 0.0);
        assert_eq!(clock.reading_at(secs(3600)), secs(7));
        assert!(
            clock.base_time_at(secs(8)) > secs(1_000_000),
            "the clock is stopped"
        );
        clock.set_speed(secs(3600), 1.0);
        assert_eq!(clock.base_time_at(secs(8)), secs(3601));
    }
}

//! A clock that runs faster or slower than a base clock.

use std::time::Duration;

/// The margin added to converted times, so that rounding never causes a wake-up just before the deadline.
const ROUNDING: Duration = Duration::from_micros(1);

/// A clock whose speed can change while it runs. Initially it equals the base clock.
pub(crate) struct Clock {
    /// The seconds that pass on this clock per second of the base clock.
    speed: f64,
    /// The base time at which the speed was set.
    since: Duration,
    /// This clock's reading when the speed was set.
    reading: Duration,
}

impl Default for Clock {
    fn default() -> Clock {
        Clock {
            speed: 1.0,
            since: Duration::ZERO,
            reading: Duration::ZERO,
        }
    }
}

impl Clock {
    pub(crate) fn speed(&self) -> f64 {
        self.speed
    }

    /// Sets the speed, starting at the base time `time`.
    pub(crate) fn set_speed(&mut self, time: Duration, speed: f64) {
        self.reading = self.reading_at(time);
        (self.since, self.speed) = (time, speed);
    }

    /// Returns this clock's reading at the base time `time`.
    pub(crate) fn reading_at(&self, time: Duration) -> Duration {
        let passed = time.saturating_sub(self.since);
        self.reading + scaled(passed, self.speed)
    }

    /// Returns the base time at which this clock reads `reading`. The result is far in the future if the clock is
    /// stopped.
    pub(crate) fn time_of(&self, reading: Duration) -> Duration {
        match reading.checked_sub(self.reading) {
            Some(ahead) if self.speed == 1.0 => self.since + ahead,
            Some(ahead) => self.since + scaled(ahead, 1.0 / self.speed) + ROUNDING,
            // A reading from before the speed change is in the past, so its deadline is already due.
            None if self.speed == 1.0 => self.since.saturating_sub(self.reading - reading),
            None => self.since,
        }
    }
}

/// Multiplies a duration. The result is exact for a factor of 1.
fn scaled(duration: Duration, factor: f64) -> Duration {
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
        let reached = clock.time_of(secs(7));
        assert!(reached >= secs(16) && clock.reading_at(reached) >= secs(7));
        clock.set_speed(secs(16), 0.0);
        assert_eq!(clock.reading_at(secs(3600)), secs(7));
        assert!(
            clock.time_of(secs(8)) > secs(1_000_000),
            "the clock is stopped"
        );
        clock.set_speed(secs(3600), 1.0);
        assert_eq!(clock.time_of(secs(8)), secs(3601));
    }
}

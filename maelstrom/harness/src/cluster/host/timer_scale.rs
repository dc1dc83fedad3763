//! The ratio between a test's clock and the clock of its nodes.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

/// The accepted factors. In real time, the lowest makes a test of 30 s take ten minutes, and the
/// highest multiplies its request rate by 20.
const FACTORS: RangeInclusive<f64> = 0.05..=20.0;

const MILLION: u32 = 1_000_000;

/// The number of seconds that pass in a test during one second of its nodes. At 0.5, the nodes'
/// timers seem half as long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimerScale {
    /// An integer keeps the conversions exact, so that a factor of 1 changes no run.
    millionths: u32,
}

impl TimerScale {
    /// The scale that changes nothing.
    pub const ONE: TimerScale = TimerScale::percent(100);

    /// Returns the scale with a factor of `percent` / 100, for 5 to 2,000 percent.
    pub const fn percent(percent: u32) -> TimerScale {
        TimerScale {
            millionths: percent * (MILLION / 100),
        }
    }

    /// Returns the factor, such as 0.5.
    pub fn factor(self) -> f64 {
        f64::from(self.millionths) / f64::from(MILLION)
    }

    /// Converts a time of the nodes to the test's time, rounding down.
    pub fn to_test_time(self, time: Duration) -> Duration {
        from_nanos(time.as_nanos() * u128::from(self.millionths) / u128::from(MILLION))
    }

    /// Converts a time of the test to the nodes' time. It rounds up, because a deadline would
    /// otherwise still lie ahead after a host has waited for it.
    pub fn to_node_time(self, time: Duration) -> Duration {
        from_nanos((time.as_nanos() * u128::from(MILLION)).div_ceil(self.millionths.into()))
    }
}

fn from_nanos(nanos: u128) -> Duration {
    Duration::from_nanos(nanos.try_into().unwrap_or(u64::MAX))
}

impl FromStr for TimerScale {
    type Err = String;

    fn from_str(text: &str) -> Result<TimerScale, String> {
        match text.parse::<f64>() {
            Ok(factor) if FACTORS.contains(&factor) => Ok(TimerScale {
                millionths: (factor * f64::from(MILLION)).round() as u32,
            }),
            _ => Err(format!(
                "must be a factor from {} to {}, such as 0.5 for timers that are half as long",
                FACTORS.start(),
                FACTORS.end()
            )),
        }
    }
}

impl fmt::Display for TimerScale {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.factor().fmt(f)
    }
}

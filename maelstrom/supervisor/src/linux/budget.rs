//! Limits the CPU time that a guest may use in one virtual second.
//!
//! The watchdog ends a guest that stops virtual time. A loop that reads a clock now and then, as a
//! garbage collector does, escapes it: time advances, but so slowly that a run would take hours.

use std::path::Path;
use std::time::{Duration, Instant};

use super::guest::Guest;
use super::watchdog::cpu_time;
use crate::Error;

/// The CPU time that a guest may use in one virtual second. A program that needs this much is far
/// from keeping up in real time too. A higher limit would only delay the error.
const MAX_PER_SECOND: Duration = Duration::from_secs(8);

/// The same while a guest starts, because a runtime may load or compile the program. The start ends
/// with the first output, or after one virtual second.
const MAX_AT_START: Duration = Duration::from_secs(60);

/// The real time after which counting starts. Reading the CPU time is slow, and nearly all virtual
/// seconds are over sooner.
const UNCOUNTED: Duration = Duration::from_millis(500);

/// The account of the current virtual second.
pub struct Budget {
    /// The virtual time at which the second ends.
    end: Duration,
    limit: Duration,
    /// The real time at which the CPU time is read next.
    next_reading: Instant,
    /// The CPU time of the guest when counting started.
    baseline: Option<Duration>,
}

impl Budget {
    /// Returns the budget of a guest that starts at the virtual time `now`.
    pub fn at_start(now: Duration) -> Budget {
        Budget::new(now, MAX_AT_START)
    }

    fn new(now: Duration, limit: Duration) -> Budget {
        Budget {
            end: now + Duration::from_secs(1),
            limit,
            next_reading: real_now() + UNCOUNTED,
            baseline: None,
        }
    }
}

impl Guest {
    /// Fails if the guest has used up the CPU time of the current virtual second.
    pub(super) fn check_budget(&mut self) -> Result<(), Error> {
        let has_started =
            self.budget.limit == MAX_AT_START && !self.streams.outputs[0].bytes.is_empty();
        if has_started || self.clock.now() >= self.budget.end {
            self.budget = Budget::new(self.clock.now(), MAX_PER_SECOND);
        }
        if real_now() < self.budget.next_reading {
            return Ok(());
        }
        let total = self.cpu_time();
        let cpu_time = total.saturating_sub(*self.budget.baseline.get_or_insert(total));
        let Some(left) = self.budget.limit.checked_sub(cpu_time) else {
            return Err(Error::Busy { cpu_time });
        };
        // A guest runs on one core, so it cannot use up the rest any sooner.
        self.budget.next_reading = real_now() + left;
        Ok(())
    }

    /// Returns the CPU time of the processes that are alive. A compiler that has ended does not count.
    fn cpu_time(&self) -> Duration {
        self.processes
            .values()
            .filter(|process| process.status.is_none())
            .filter_map(|process| cpu_time(&Path::new("/proc").join(process.leader.0.to_string())))
            .sum()
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "it decides only when the limit is checked"
)]
fn real_now() -> Instant {
    Instant::now()
}

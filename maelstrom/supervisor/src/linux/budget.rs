//! Limits the CPU time that a *guest* (a supervised program) may use per *virtual second* (a second of simulated time).
//!
//! The `watchdog` module aborts a guest that keeps virtual time from advancing at all. The watchdog does not catch a
//! busy loop that occasionally reads a clock (for example, whenever the garbage collector runs). Each of these reads
//! advances the clock by a tiny amount. Virtual time then passes so slowly that a run would take hours.

use std::path::Path;
use std::time::{Duration, Instant};

use super::guest::Guest;
use super::watchdog::cpu_time;
use crate::Error;

// Each of the following factors is multiplied by `max_cpu_time` (4 s by default). That setting limits how much CPU time
// a guest thread may use before it returns control to the supervisor.

/// The CPU time limit per virtual second, as a multiple of `max_cpu_time`. By default, the limit is 8 s. A program that
/// needs this much could not keep up in real time either, so a higher limit would only delay the error.
const LIMIT_FACTOR: f64 = 2.0;

/// Replaces `LIMIT_FACTOR` during startup, when a language runtime may need extra time to load or compile the program.
/// Startup ends when the guest first writes to stdout, or after one virtual second.
const STARTUP_LIMIT_FACTOR: f64 = 15.0;

/// In each virtual second, the supervisor lets some real time pass before it first measures the CPU time. This constant
/// is that delay, as a multiple of `max_cpu_time`.
///
/// Measuring is slow. Nearly all virtual seconds end before the delay expires, so they need no measurement.
const FIRST_MEASUREMENT_DELAY_FACTOR: f64 = 0.125;

/// The CPU budget for the current virtual second.
pub(crate) struct Budget {
    /// The virtual time at which the current virtual second ends.
    end: Duration,
    limit: Duration,
    is_in_startup: bool,
    /// The real time at which the CPU time is next measured.
    next_measurement: Instant,
    /// The guest's total CPU time at the first measurement in this virtual second, or `None` before that measurement.
    baseline: Option<Duration>,
}

impl Budget {
    /// Returns the budget of a guest that starts at the virtual time `now`.
    pub(crate) fn at_start(now: Duration, max_cpu_time: Duration) -> Budget {
        Budget {
            limit: max_cpu_time.mul_f64(STARTUP_LIMIT_FACTOR),
            is_in_startup: true,
            ..Budget::new(now, max_cpu_time)
        }
    }

    pub(crate) fn new(now: Duration, max_cpu_time: Duration) -> Budget {
        Budget {
            end: now + Duration::from_secs(1),
            limit: max_cpu_time.mul_f64(LIMIT_FACTOR),
            is_in_startup: false,
            next_measurement: real_now() + max_cpu_time.mul_f64(FIRST_MEASUREMENT_DELAY_FACTOR),
            baseline: None,
        }
    }
}

impl Guest {
    /// Returns an error if the guest has exceeded its CPU budget for the current virtual second.
    pub(super) fn check_budget(&mut self) -> Result<(), Error> {
        let has_finished_startup = self.budget.is_in_startup && self.streams.has_buffered_stdout();
        if has_finished_startup || self.clock.now() >= self.budget.end {
            self.budget = Budget::new(self.clock.now(), self.shared.max_cpu_time);
        }
        if real_now() < self.budget.next_measurement {
            return Ok(());
        }
        let total = self.cpu_time();
        let cpu_time = total.saturating_sub(*self.budget.baseline.get_or_insert(total));
        let Some(remaining) = self.budget.limit.checked_sub(cpu_time) else {
            return Err(Error::Busy { cpu_time });
        };
        // A guest runs on one core, so it cannot use CPU time faster than real time passes. The budget therefore cannot
        // run out before `real_now() + remaining`, and no earlier measurement is needed.
        self.budget.next_measurement = real_now() + remaining;
        Ok(())
    }

    /// Returns the total CPU time of the guest's live processes. Processes that have exited (such as a compiler that
    /// ran during startup) do not count.
    fn cpu_time(&self) -> Duration {
        self.processes
            .values()
            .filter(|process| process.status.is_none())
            // `leader` is the process's main thread, whose ID is also the process ID.
            .map(|process| Path::new("/proc").join(process.leader.real_id().to_string()))
            .filter_map(|proc_dir| cpu_time(&proc_dir))
            .sum()
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "real time determines only when the CPU time is measured"
)]
fn real_now() -> Instant {
    Instant::now()
}

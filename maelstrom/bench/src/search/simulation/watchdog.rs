//! Detects a seed that never finishes.
//!
//! The simulated host detects a node that spins or never yields. The watchdog catches other hangs, such as a scenario
//! that waits for an event that never happens.
//!
//! The watchdog counts checks instead of reading a clock, so that a suspended process is not mistaken for a hung one.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// The interval between checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The number of checks after which a seed is considered stuck. This amounts to ten minutes, and a seed normally takes
/// seconds.
const MAX_CHECKS: u32 = 120;

/// Tracks the running seeds of a scenario, with the number of checks since each seed started.
#[derive(Default)]
pub(super) struct Watchdog(Mutex<BTreeMap<u64, u32>>);

impl Watchdog {
    /// Starts watching a seed.
    pub(super) fn begin(&self, seed: u64) {
        self.running_seeds().insert(seed, 0);
    }

    /// Stops watching a seed that finished or panicked.
    pub(super) fn end(&self, seed: u64) {
        self.running_seeds().remove(&seed);
    }

    /// Waits until a seed is stuck and returns it. Returns `None` once the sender of `done` is dropped.
    pub(super) fn watch(&self, done: Receiver<()>) -> Option<u64> {
        while done.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if let Some(seed) = self.check() {
                return Some(seed);
            }
        }
        None
    }

    /// Counts a check. Returns a seed that has run for too long.
    fn check(&self) -> Option<u64> {
        let mut running_seeds = self.running_seeds();
        running_seeds.values_mut().for_each(|checks| *checks += 1);
        let stuck = running_seeds
            .iter()
            .find(|(_, checks)| **checks > MAX_CHECKS);
        stuck.map(|(seed, _)| *seed)
    }

    fn running_seeds(&self) -> MutexGuard<'_, BTreeMap<u64, u32>> {
        self.0.lock().expect("watching does not panic")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_is_stuck_when_it_has_run_for_too_long() {
        let watchdog = Watchdog::default();
        watchdog.begin(7);
        for _ in 0..MAX_CHECKS {
            assert_eq!(watchdog.check(), None);
        }
        watchdog.begin(8);
        assert_eq!(watchdog.check(), Some(7));
        watchdog.end(7);
        assert_eq!(watchdog.check(), None);
    }
}

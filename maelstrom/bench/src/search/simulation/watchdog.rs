//! Detects a seed that never finishes.
//!
//! The simulated host detects a node that spins or never yields. The watchdog catches other hangs, such as a scenario
//! that waits for an event that never happens.
//!
//! The watchdog counts its periodic checks instead of reading a clock, so that a suspended process is not mistaken for
//! a hung one.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// The interval between checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The number of checks after which a seed is considered stuck. This amounts to ten minutes, whereas a seed normally
/// takes a few seconds.
const MAX_CHECKS: u32 = 120;

/// Tracks the running seeds of a scenario, with the number of checks since each seed started.
#[derive(Default)]
pub(super) struct Watchdog(Mutex<BTreeMap<u64, u32>>);

impl Watchdog {
    /// Starts watching a seed.
    pub(super) fn add_seed(&self, seed: u64) {
        self.running_seeds().insert(seed, 0);
    }

    /// Stops watching a seed that finished or panicked.
    pub(super) fn remove_seed(&self, seed: u64) {
        self.running_seeds().remove(&seed);
    }

    /// Waits until a seed is stuck and returns it. Returns `None` once the sender of `done_receiver` is dropped.
    pub(super) fn wait_for_stuck_seed(&self, done_receiver: Receiver<()>) -> Option<u64> {
        while done_receiver.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if let Some(seed) = self.tick() {
                return Some(seed);
            }
        }
        None
    }

    /// Increments the check count of every running seed. Returns a seed that has exceeded the limit, if any.
    fn tick(&self) -> Option<u64> {
        let mut running_seeds = self.running_seeds();
        running_seeds.values_mut().for_each(|checks| *checks += 1);
        let stuck_entry = running_seeds
            .iter()
            .find(|(_, checks)| **checks > MAX_CHECKS);
        stuck_entry.map(|(seed, _)| *seed)
    }

    fn running_seeds(&self) -> MutexGuard<'_, BTreeMap<u64, u32>> {
        self.0.lock().expect("watching does not panic")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_is_stuck_after_max_checks() {
        let watchdog = Watchdog::default();
        watchdog.add_seed(7);
        for _ in 0..MAX_CHECKS {
            assert_eq!(watchdog.tick(), None);
        }
        watchdog.add_seed(8);
        assert_eq!(watchdog.tick(), Some(7));
        watchdog.remove_seed(7);
        assert_eq!(watchdog.tick(), None);
    }
}

//! Notices a seed that never ends.
//!
//! A node that spins, or never yields, is noticed by the simulated host. This is for whatever else
//! may hang: a scenario that waits for something that never happens, say.
//!
//! It counts its checks, and does not read a clock: a process that was suspended for an hour did not hang
//! for an hour.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// The interval at which seeds are looked at.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The number of checks, ten minutes, after which a seed is stuck. Seeds take seconds, on any machine.
const MAX_CHECKS: u32 = 120;

/// Watches the seeds of a scenario: the number of checks that each has seen since it began.
#[derive(Default)]
pub(super) struct Watchdog(Mutex<BTreeMap<u64, u32>>);

impl Watchdog {
    /// Begins to watch a seed.
    pub(super) fn begin(&self, seed: u64) {
        self.begun().insert(seed, 0);
    }

    /// Ends the watch of a seed, which ended or panicked.
    pub(super) fn end(&self, seed: u64) {
        self.begun().remove(&seed);
    }

    /// Waits until a seed is stuck, which is returned, or until the other end of the channel is dropped.
    pub(super) fn watch(&self, over: Receiver<()>) -> Option<u64> {
        while over.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if let Some(seed) = self.check() {
                return Some(seed);
            }
        }
        None
    }

    /// Counts a check. Returns a seed that has run for too long.
    fn check(&self) -> Option<u64> {
        let mut begun = self.begun();
        begun.values_mut().for_each(|checks| *checks += 1);
        let stuck = begun.iter().find(|(_, checks)| **checks > MAX_CHECKS);
        stuck.map(|(seed, _)| *seed)
    }

    fn begun(&self) -> MutexGuard<'_, BTreeMap<u64, u32>> {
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

//! A watchdog that detects when a test's run with one seed never finishes.
//!
//! The simulated host detects a node that spins or never yields. The watchdog catches other hangs, such as test code
//! that waits for an event that never happens.
//!
//! The watchdog counts its periodic checks instead of reading a clock, so that a suspended process is not mistaken for
//! a hung one.

use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

/// The interval between checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The number of checks after which a seed is considered stuck. This amounts to ten minutes, whereas a seed normally
/// takes a few seconds.
const MAX_CHECKS: u32 = 120;

/// Calls `work`. If `work` seems stuck, calls `on_hang` on another thread.
pub(super) fn watch<T>(work: impl FnOnce() -> T, on_hang: impl FnOnce() + Send) -> T {
    let (done_sender, done_receiver) = channel();
    thread::scope(|scope| {
        scope.spawn(move || is_stuck(&done_receiver, CHECK_INTERVAL).then(on_hang));
        // Dropping the sender ends the watch, even if `work` panics.
        let _done_sender = done_sender;
        work()
    })
}

/// Waits until the sender of `done_receiver` is dropped. Gives up and returns `true` if the sender still exists after
/// [`MAX_CHECKS`] checks.
fn is_stuck(done_receiver: &Receiver<()>, interval: Duration) -> bool {
    (0..=MAX_CHECKS).all(|_| done_receiver.recv_timeout(interval) == Err(RecvTimeoutError::Timeout))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_is_stuck_after_max_checks_unless_it_is_done() {
        let (done_sender, done_receiver) = channel();
        assert!(is_stuck(&done_receiver, Duration::ZERO));
        drop(done_sender);
        assert!(!is_stuck(&done_receiver, CHECK_INTERVAL));
    }
}

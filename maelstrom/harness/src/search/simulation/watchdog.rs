//! A watchdog that detects a hung test. A test runs once per random seed, and each of these runs is timed separately.
//!
//! The simulator itself detects a node that spins or never yields. The watchdog catches other hangs. For example, the
//! test's own code may wait for an event that never happens.
//!
//! The watchdog checks the test periodically, and measures time by counting these checks. A clock would be unsuitable,
//! because it keeps running while the process is suspended, and so could make a healthy test look hung.

use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

/// The interval between checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The number of checks after which a test is considered stuck. The checks add up to ten minutes, whereas a test
/// normally takes a few seconds per seed.
const MAX_CHECKS: u32 = 120;

/// Calls `work` and returns its result. If `work` is still running after `MAX_CHECKS` checks, calls `on_hang` on
/// another thread.
pub(super) fn watch<T>(work: impl FnOnce() -> T, on_hang: impl FnOnce() + Send) -> T {
    let (done_sender, done_receiver) = channel();
    thread::scope(|scope| {
        scope.spawn(move || is_stuck(&done_receiver, CHECK_INTERVAL).then(on_hang));
        // The sender is dropped when `work` returns or panics, which stops the watchdog thread.
        let _done_sender = done_sender;
        work()
    })
}

/// Waits for the channel's sender to be dropped, which signals that the work is done. Returns `false` as soon as that
/// happens, or `true` if it has not happened after [`MAX_CHECKS`] checks.
fn is_stuck(done_receiver: &Receiver<()>, interval: Duration) -> bool {
    (0..=MAX_CHECKS).all(|_| done_receiver.recv_timeout(interval) == Err(RecvTimeoutError::Timeout))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unfinished_work_is_reported_as_stuck() {
        let (done_sender, done_receiver) = channel();
        assert!(is_stuck(&done_receiver, Duration::ZERO));
        drop(done_sender);
        assert!(!is_stuck(&done_receiver, CHECK_INTERVAL));
    }
}

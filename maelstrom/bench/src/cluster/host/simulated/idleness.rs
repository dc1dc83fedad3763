//! Detects when all tasks are idle.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

/// Detects when all tasks are idle. Tokio calls a hook just before it parks its thread and advances the paused clock.
/// Waking a task from that hook keeps the clock from advancing. Tokio does not document that the hook runs before the
/// clock advances, so a test of the simulated host checks this.
#[derive(Default)]
pub(super) struct IdleDetector {
    was_idle: AtomicBool,
    waker: Mutex<Option<Waker>>,
}

impl IdleDetector {
    /// Resets the detector and registers `waker`, which is woken the next time that all tasks are idle. `None` turns
    /// detection off.
    pub(super) fn arm(&self, waker: Option<Waker>) {
        self.was_idle.store(false, Ordering::Relaxed);
        *self.waker() = waker;
    }

    /// Records that all tasks are idle, and wakes the registered waker. Does nothing if no waker is registered.
    pub(super) fn record_idle(&self) {
        if let Some(waker) = self.waker().take() {
            self.was_idle.store(true, Ordering::Relaxed);
            waker.wake();
        }
    }

    /// Returns whether all tasks were idle at some point since the last call to [`arm`](IdleDetector::arm).
    pub(super) fn was_idle(&self) -> bool {
        self.was_idle.load(Ordering::Relaxed)
    }

    fn waker(&self) -> std::sync::MutexGuard<'_, Option<Waker>> {
        self.waker.lock().expect("storing a waker does not panic")
    }
}

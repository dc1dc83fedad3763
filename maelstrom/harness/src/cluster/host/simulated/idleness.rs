//! Detects when all tasks of a simulation are idle.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

/// Wakes a waiting task as soon as all tasks are idle, before simulated time advances.
///
/// When all tasks are idle, Tokio parks its thread and advances the simulated clock. Just before parking, Tokio runs a
/// hook, which calls `record_idle`. If the hook wakes a task, the clock does not advance. Tokio does not document this
/// behavior, so a test of the simulated host verifies it.
#[derive(Default)]
pub(super) struct IdleDetector {
    was_idle: AtomicBool,
    waker: Mutex<Option<Waker>>,
}

impl IdleDetector {
    /// Resets the detector and registers `waker`, which will be woken the next time that all tasks are idle. Passing
    /// `None` turns detection off.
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

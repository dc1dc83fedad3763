//! Detects when all tasks are idle.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

/// Detects when all tasks are idle. Tokio calls a hook just before it parks its thread and advances the paused clock.
/// Waking a task from that hook keeps the clock from advancing. This order is undocumented, so a test of the simulated
/// host checks it.
#[derive(Default)]
pub(super) struct Idleness {
    was_idle: AtomicBool,
    watcher: Mutex<Option<Waker>>,
}

impl Idleness {
    /// Wakes `watcher` the next time that all tasks are idle.
    pub(super) fn watch(&self, watcher: Option<Waker>) {
        self.was_idle.store(false, Ordering::Relaxed);
        *self.watcher() = watcher;
    }

    /// Records that all tasks are idle.
    pub(super) fn record_idle(&self) {
        if let Some(watcher) = self.watcher().take() {
            self.was_idle.store(true, Ordering::Relaxed);
            watcher.wake();
        }
    }

    /// Returns whether all tasks were idle since the last [`watch`](Idleness::watch).
    pub(super) fn was_idle(&self) -> bool {
        self.was_idle.load(Ordering::Relaxed)
    }

    fn watcher(&self) -> std::sync::MutexGuard<'_, Option<Waker>> {
        self.watcher.lock().expect("storing a waker does not panic")
    }
}

//! Gives each run a thread of its own, and stops waiting for it soon after a signal.
//!
//! A canceled run stops its nodes at once. But checking, explaining and storing a large run can take half a minute, and
//! those steps cannot stop halfway. The scheduler abandons them, and their threads end with the process.

#![expect(clippy::disallowed_methods, reason = "a user waits in real time")]

use std::cell::OnceCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use eddy_harness::cluster::host::{CancelReason, Cancellation};
use rustix::time::{ClockId, clock_gettime};

/// The stack size of a worker. The checkers recurse into the values that nodes return, and those values can be deeply
/// nested. Each run therefore gets as much stack as the main thread.
const STACK_BYTES: usize = 8 << 20;

/// How long workers may take after a signal.
const GRACE_PERIOD: Duration = Duration::from_millis(1500);

/// The CPU time that they get in any case, so that a busy machine does not cost a small run its report.
const GRACE_CPU_TIME: Duration = Duration::from_millis(750);

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Threads that each produce a `T`.
pub(super) struct Workers<T> {
    sender: Sender<thread::Result<T>>,
    receiver: Receiver<thread::Result<T>>,
    cancellation: Cancellation,
    /// The real time and the CPU time at which a signal was noticed.
    signaled_at: OnceCell<(Instant, Duration)>,
}

impl<T: Send + 'static> Workers<T> {
    pub(super) fn new(cancellation: Cancellation) -> Workers<T> {
        let (sender, receiver) = mpsc::channel();
        Workers {
            sender,
            receiver,
            cancellation,
            signaled_at: OnceCell::new(),
        }
    }

    pub(super) fn spawn(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<()> {
        let sender = self.sender.clone();
        // The send fails if the worker has been abandoned.
        let report = move || drop(sender.send(catch_unwind(AssertUnwindSafe(work))));
        thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn(report)
            .context("cannot start the thread of a run")?;
        Ok(())
    }

    /// Returns the product of a worker that ends within `timeout`. Resumes its panic, if it had one.
    pub(super) fn poll(&self, timeout: Duration) -> Option<T> {
        let product = self.receiver.recv_timeout(timeout).ok()?;
        Some(product.unwrap_or_else(|panic| resume_unwind(panic)))
    }

    /// Waits for the product of a worker. Returns `None` once the grace period is over.
    pub(super) fn wait(&self) -> Option<T> {
        loop {
            if let Some(product) = self.poll(POLL_INTERVAL) {
                return Some(product);
            }
            if self.is_overdue() {
                return None;
            }
        }
    }

    /// Returns whether the grace period is over. It begins when this method first notices a signal.
    fn is_overdue(&self) -> bool {
        if self.cancellation.reason() != Some(CancelReason::Signal) {
            return false;
        }
        let (time, cpu_time_then) = self
            .signaled_at
            .get_or_init(|| (Instant::now(), cpu_time()));
        time.elapsed() >= GRACE_PERIOD && cpu_time() - *cpu_time_then >= GRACE_CPU_TIME
    }
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}

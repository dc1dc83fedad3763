//! Keeps the monitor thread of Go's runtime (`sysmon`) asleep while the program is idle.
//!
//! The monitor thread preempts goroutines, and reassigns the work of threads that block in a system call. It runs in a
//! loop with short sleeps. If it finds the program idle after a sleep, it waits on a futex. The program's next system
//! call must then wake the monitor. This costs an extra wake-up for every message that arrives while the program is
//! idle.
//!
//! This module avoids that cost. The supervisor uses ptrace to control the program (the `Guest`). While all other
//! threads are waiting for work, the supervisor extends the monitor's current sleep, up to a limit. The monitor thus
//! does not notice that the program is idle, and does not wait on the futex.

use std::time::Duration;

use syscalls::Sysno;

use super::fast_paths::SHORT_SLEEP_NANOS;
use crate::platform::clock::Deadline;
use crate::platform::guest::Guest;
use crate::platform::thread::{Id, Thread};

/// The maximum extension of a sleep. The monitor starts a garbage collection every two minutes, and a higher value
/// would delay that collection more. A lower value would wake the monitor more often, and each wake-up costs three
/// ptrace stops.
const MAX_EXTENSION: Duration = Duration::from_secs(1);

/// The ID of the monitor thread, once it has been identified.
#[derive(Default)]
pub(crate) struct Monitor {
    id: Option<Id>,
}

impl Guest {
    /// Tries to identify the monitor thread when thread `id` starts a sleep. The monitor is assumed to be the first
    /// thread that sleeps for exactly 20 µs, which is the monitor's shortest sleep.
    ///
    /// This applies only to a Go program that uses Go's network poller to wait for its input. For any other program,
    /// `self.poller` is `None`.
    pub(in crate::platform) fn record_sleep(&mut self, id: Id, length: Duration) {
        if let Some(poller) = &mut self.poller
            && length == Duration::from_nanos(SHORT_SLEEP_NANOS.into())
        {
            poller.monitor.id.get_or_insert(id);
        }
    }

    /// Returns the time at which a blocked thread's wait times out, or `None` if it has no timeout. For the monitor
    /// thread, the result includes any extension of its sleep.
    pub(in crate::platform) fn wait_deadline(&self, id: Id, thread: &Thread) -> Option<Deadline> {
        let deadline = thread.current_wait()?.deadline?;
        let monitor = self.poller.as_ref().and_then(|poller| poller.monitor.id);
        let is_extended = monitor == Some(id)
            && thread.registers.call() == Some(Sysno::nanosleep)
            && self
                .threads
                .iter()
                .all(|(other, thread)| *other == id || is_waiting_for_work(thread));
        if is_extended {
            return Some(Deadline::Virtual(
                self.clock.time_of(deadline) + MAX_EXTENSION,
            ));
        }
        Some(deadline)
    }
}

/// Returns whether a thread is waiting for work, judging by its last system call. An idle thread of Go's runtime blocks
/// either in `epoll_pwait` or on a futex.
fn is_waiting_for_work(thread: &Thread) -> bool {
    let futex_operation = || thread.registers.arguments()[1] as i32;
    match thread.registers.call() {
        Some(Sysno::epoll_pwait) => true,
        Some(Sysno::futex) => futex_operation() == libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG,
        _ => false,
    }
}

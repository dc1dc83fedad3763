//! Keeps the monitor thread of Go's runtime (`sysmon`) asleep while the program is idle.
//!
//! The monitor preempts goroutines, and reassigns the work of threads that block in a system call. It runs in a loop
//! with short sleeps. If it wakes up and finds the program idle, it waits on a futex, and the program's next system
//! call has to wake it. To avoid this wake-up for each message, the supervisor extends the monitor's sleep (up to a
//! limit) while all other threads wait for work. The monitor then does not reach the futex.

use std::time::Duration;

use syscalls::Sysno;

use super::fast_paths::SHORT_SLEEP_NANOS;
use crate::platform::clock::Deadline;
use crate::platform::guest::Guest;
use crate::platform::thread::{Id, Thread};

/// The maximum extension of a sleep. The monitor also starts a garbage collection every two minutes, and the extension
/// delays that collection by at most this much. Each time that an extended sleep expires, it costs three ptrace stops.
const MAX_EXTENSION: Duration = Duration::from_secs(1);

/// The ID of the monitor thread, once it has been identified.
#[derive(Default)]
pub struct Monitor(Option<Id>);

impl Guest {
    /// Records a `nanosleep`. The first thread that sleeps for exactly 20 µs, the monitor's minimum interval, is taken
    /// to be the monitor. This applies only while the program waits for input in Go's network poller (`self.poller`).
    pub(in crate::platform) fn record_sleep(&mut self, id: Id, length: Duration) {
        if let Some(poller) = &mut self.poller
            && length == Duration::from_nanos(SHORT_SLEEP_NANOS.into())
        {
            poller.monitor.0.get_or_insert(id);
        }
    }

    /// Returns the deadline of a blocked thread, including any extension of the monitor's sleep.
    pub(in crate::platform) fn wait_deadline(&self, id: Id, thread: &Thread) -> Option<Deadline> {
        let deadline = thread.current_wait()?.deadline?;
        let monitor = self.poller.as_ref().and_then(|poller| poller.monitor.0);
        let is_extended = monitor == Some(id)
            && thread.registers.call() == Some(Sysno::nanosleep)
            && (self.threads.iter()).all(|(other, thread)| *other == id || is_parked(thread));
        if is_extended {
            return Some(Deadline::Virtual(
                self.clock.time_of(deadline) + MAX_EXTENSION,
            ));
        }
        Some(deadline)
    }
}

/// Returns whether a thread's last system call was `epoll_pwait` or a futex wait. The runtime uses these calls to wait
/// for work.
fn is_parked(thread: &Thread) -> bool {
    let operation = thread.registers.arguments()[1] as i32;
    match thread.registers.call() {
        Some(Sysno::epoll_pwait) => true,
        Some(Sysno::futex) => operation == libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG,
        _ => false,
    }
}

//! Handles the system calls for sleeping and for reading clocks.
//!
//! A *guest* is a supervised program. In each handler, `id` identifies the thread that made the system call.

use std::time::Duration;

use syscalls::Sysno;

use crate::platform::clock::{Deadline, RESOLUTION};
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, Event, HandlerResult, Id, Resume, Transition, Wait};

/// The maximum number of seconds in a guest's `timespec` or `timeval`. Larger values are clamped, so that adding two
/// times cannot overflow.
const MAX_SECONDS: u64 = 1 << 33;

impl Guest {
    /// Handles `clock_gettime`, `gettimeofday` or `time`.
    ///
    /// A guest normally reads its clocks through the vDSO, without a system call. The supervisor sees a system call in
    /// two cases:
    ///
    /// - The guest has bypassed the vDSO.
    /// - The guest has exhausted its allowance of clock reads while virtual time stood still, so the vDSO has fallen
    ///   back to a system call. The supervisor then assumes that the thread is spinning, and delays the thread so that
    ///   virtual time advances.
    pub(super) fn read_clock(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, [first, second, ..]) = self.tracee_and_arguments(id);
        let mut result = 0;
        if call == Sysno::clock_gettime {
            tracee.write_words(second, timespec(self.clock.read(first as i32)))?;
        } else if call == Sysno::gettimeofday {
            tracee.write_words(first, timeval(self.clock.read(libc::CLOCK_REALTIME)))?;
            tracee.write_words(second, [0])?;
        } else {
            result = self.clock.read(libc::CLOCK_REALTIME).as_secs();
            tracee.write_words(first, [result])?;
        }
        let resume = Resume::Return(result as i64);
        if self.clock.reset_reads_if_exhausted() {
            let delay = self.record_idle_poll(id).unwrap_or(RESOLUTION / 2);
            return Ok(self.delay_thread(delay, resume));
        }
        Ok(Transition::Continue(resume))
    }

    pub(super) fn handle_sleep(&mut self, id: Id, call: Sysno) -> HandlerResult {
        // The signatures are `nanosleep(request, remaining)` and `clock_nanosleep(clock, flags, request, remaining)`.
        let (tracee, [first, second, third, fourth, ..]) = self.tracee_and_arguments(id);
        let (request_address, remaining_address) = if call == Sysno::nanosleep {
            (first, second)
        } else {
            (third, fourth)
        };
        let time = read_timespec(tracee, request_address)?.ok_or(Abort::Errno(libc::EFAULT))?;
        self.record_sleep(id, time);
        let is_absolute =
            call == Sysno::clock_nanosleep && second as i32 & libc::TIMER_ABSTIME != 0;
        let deadline = if is_absolute {
            Deadline::on_clock(first as i32, time)
        } else {
            self.clock.deadline_after(time)
        };
        let end = self.clock.time_of(deadline);
        if time.is_zero() || end <= self.clock.now() {
            return self.yield_now(id, Resume::Return(0));
        }
        // If a relative sleep is interrupted, it stores its remaining time at `address`. An absolute sleep stores
        // nothing, so its `address` is null.
        let address = if is_absolute { 0 } else { remaining_address };
        let wait = Wait::new(Event::Never, Resume::Return(0))
            .until(Some(deadline), Resume::Return(0))
            .on_signal(Some(Resume::InterruptSleep { end, address }));
        self.block_thread(id, wait)
    }

    /// Interrupts a sleep that would have lasted until `end`. Stores the remaining time at `address` in the guest's
    /// memory, unless `address` is null.
    pub(in crate::platform) fn interrupt_sleep(
        &mut self,
        id: Id,
        end: Duration,
        address: u64,
    ) -> HandlerResult {
        let remaining_time = timespec(end.saturating_sub(self.clock.now()));
        self.thread(id)
            .tracee
            .write_words(address, remaining_time)?;
        Err(Abort::Errno(libc::EINTR))
    }
}

/// Reads a `struct timespec`. Returns `None` if the address is null.
pub(super) fn read_timespec(tracee: Tracee, address: u64) -> Result<Option<Duration>, Abort> {
    if address == 0 {
        return Ok(None);
    }
    let [seconds, nanoseconds] = tracee.read_words(address)?;
    if (seconds as i64) < 0 || nanoseconds >= 1_000_000_000 {
        return Err(Abort::Errno(libc::EINVAL));
    }
    let seconds = seconds.min(MAX_SECONDS);
    Ok(Some(Duration::new(seconds, nanoseconds as u32)))
}

/// Reads a `struct timeval`. Returns `None` if the address is null.
pub(super) fn read_timeval(tracee: Tracee, address: u64) -> Result<Option<Duration>, Abort> {
    if address == 0 {
        return Ok(None);
    }
    let [seconds, microseconds] = tracee.read_words(address)?;
    if (seconds as i64) < 0 || (microseconds as i64) < 0 {
        return Err(Abort::Errno(libc::EINVAL));
    }
    Ok(Some(
        Duration::from_secs(seconds.min(MAX_SECONDS)) + Duration::from_micros(microseconds),
    ))
}

pub(super) fn timespec(time: Duration) -> [u64; 2] {
    [time.as_secs(), time.subsec_nanos().into()]
}

pub(super) fn timeval(time: Duration) -> [u64; 2] {
    [time.as_secs(), time.subsec_micros().into()]
}

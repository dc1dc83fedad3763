//! Fast paths that let Go's runtime wake a thread or sleep very briefly without a ptrace stop.
//!
//! For each message, Go's monitor thread is woken, sleeps twice for 20 µs, and then wakes another thread to run the
//! handler. These four system calls cause half of a Go program's ptrace stops. The first time that the runtime makes
//! such a call, the supervisor patches the call site to use a fast path, which is code in memory that the supervisor
//! shares with the guest (the supervised program).
//!
//! One fast path only records a futex wake-up, which the supervisor performs at the thread's next stop. The other skips
//! a sleep by advancing the guest's clocks. A *time slice* is the period for which a thread runs before it yields or
//! blocks.

use std::io;

use crate::platform::arch;
use crate::platform::clock::READS_LEFT_OFFSET;
use crate::platform::guest::Guest;
use crate::platform::thread::Id;

// The following offsets locate values in the shared memory, after the clocks.

/// The number of short sleeps that the running thread may still skip by advancing its clocks.
pub const SLEEPS_LEFT_OFFSET: usize = READS_LEFT_OFFSET + 8;
/// The number of futex wake-ups that the running thread has recorded, and that the supervisor has not performed yet.
pub const WAKE_COUNT_OFFSET: usize = SLEEPS_LEFT_OFFSET + 8;
/// The futex addresses of the recorded wake-ups.
pub const WAKE_ADDRESSES_OFFSET: usize = WAKE_COUNT_OFFSET + 8;

/// The maximum number of recorded wake-ups. Any further wake-up makes a system call.
pub const MAX_WAKES: usize = 8;

/// The longest sleep that is skipped, in nanoseconds. It is the monitor thread's minimum interval.
pub const SHORT_SLEEP_NANOS: u32 = 20_000;

/// The number of sleeps that a thread may skip per time slice. The monitor thread needs two. Each skipped sleep puts
/// the guest's clocks further ahead of virtual time.
const MAX_SKIPPED_SLEEPS: i64 = 2;

impl Guest {
    /// Patches the call site of the thread's current system call to use a fast path, if the site is in Go's
    /// `runtime.futex` or `runtime.usleep`.
    pub(in crate::platform) fn install_fast_path(&mut self, id: Id) -> io::Result<()> {
        let thread = &self.threads[&id];
        let call_site_end = thread.registers.instruction_pointer();
        let process = self.processes.get_mut(&thread.process);
        if !process.is_some_and(|process| process.inspected_call_sites.insert(call_site_end)) {
            return Ok(());
        }
        let mut code = [0; arch::CALL_SITE_SIZE];
        if thread
            .tracee
            .read(call_site_end - code.len() as u64, &mut code)
            .is_ok()
            && let Some((address, patch)) = arch::fast_path_patch(&code, call_site_end)
        {
            thread.tracee.patch(address, &patch)?;
        }
        Ok(())
    }

    /// Resets the fast paths at the start of a thread's time slice. A sleep may be skipped only if no other thread is
    /// runnable. Sleeps are never skipped while the program waits for input in Go's network poller, because that
    /// optimization relies on the monitor thread staying asleep.
    pub(in crate::platform) fn reset_fast_paths(&self, is_only_runnable: bool) {
        let may_skip = is_only_runnable && self.poller.is_none();
        let sleeps = if may_skip { MAX_SKIPPED_SLEEPS } else { 0 };
        self.clock.memory.store(SLEEPS_LEFT_OFFSET, sleeps);
        self.clock.memory.store(WAKE_COUNT_OFFSET, 0);
    }

    /// Performs the wake-ups that the running thread has recorded, and clears the record.
    pub(in crate::platform) fn apply_recorded_wakes(&mut self, process: Id) {
        let count = (self.clock.memory.load(WAKE_COUNT_OFFSET) as usize).min(MAX_WAKES);
        if count == 0 {
            return;
        }
        for index in 0..count {
            let address = self.clock.memory.load(WAKE_ADDRESSES_OFFSET + 8 * index) as u64;
            self.wake_futex(process, address, u32::MAX, 1);
        }
        self.reset_fast_paths(false);
    }
}

//! Fast paths that let Go's runtime wake a thread or sleep very briefly without a system call.
//!
//! The supervisor traces a program (the *guest*) with ptrace. Each system call that it intercepts stops the calling
//! thread, and these stops are slow.
//!
//! When a Go program receives a message, its runtime makes four system calls that a fast path can replace. One call
//! wakes the runtime's monitor thread (`sysmon`), two put the monitor to sleep for 20 µs, and one wakes the thread that
//! handles the message. These calls cause half of a Go program's stops.
//!
//! When the runtime first makes one of these calls, the supervisor patches the call site to use a fast path instead.
//! The fast path's code is in a memory region that the supervisor shares with the guest.
//!
//! There are two fast paths. The futex fast path records a wake-up instead of performing it. The supervisor then
//! performs the wake-up the next time that the calling thread stops. The sleep fast path advances the guest's clocks
//! instead of sleeping.

use std::io;

use crate::platform::arch;
use crate::platform::clock::READS_LEFT_OFFSET;
use crate::platform::guest::Guest;
use crate::platform::thread::Id;

// The following constants are byte offsets into the shared memory. The fields at these offsets come after the guest's
// clock data, which ends with the counter at `READS_LEFT_OFFSET`.

/// The offset of a counter: how many more short sleeps the running thread may skip.
pub(crate) const SLEEPS_LEFT_OFFSET: usize = READS_LEFT_OFFSET + 8;
/// The offset of a counter: how many recorded wake-ups the supervisor still has to perform.
pub(crate) const WAKE_COUNT_OFFSET: usize = SLEEPS_LEFT_OFFSET + 8;
/// The offset of an array that holds the futex address of each recorded wake-up.
pub(crate) const WAKE_ADDRESSES_OFFSET: usize = WAKE_COUNT_OFFSET + 8;

/// The maximum number of recorded wake-ups. Once the array is full, the fast path falls back to a system call.
pub(crate) const MAX_WAKES: usize = 8;

/// The longest sleep that may be skipped, in nanoseconds. It equals the monitor thread's shortest sleep.
pub(crate) const SHORT_SLEEP_NANOS: u32 = 20_000;

/// The number of sleeps that a thread may skip per *time slice*. A time slice lasts until the thread yields or blocks.
/// The monitor thread needs to skip two sleeps. A higher limit would do harm, because each skipped sleep moves the
/// guest's clocks further ahead of the simulation's time.
const MAX_SKIPPED_SLEEPS: i64 = 2;

impl Guest {
    /// Patches the code that made thread `id`'s current system call, so that later calls take a fast path. Only call
    /// sites in Go's `runtime.futex` and `runtime.usleep` are patched.
    pub(in crate::platform) fn install_fast_path(&mut self, id: Id) -> io::Result<()> {
        let thread = &self.threads[&id];
        let call_site_end = thread.registers.instruction_pointer();
        let Some(process) = self.processes.get_mut(&thread.process) else {
            return Ok(());
        };
        let is_new_site = process.inspected_call_sites.insert(call_site_end);
        if !is_new_site {
            return Ok(());
        }
        let mut code = [0; arch::CALL_SITE_SIZE];
        let code_address = call_site_end - code.len() as u64;
        if thread.tracee.read(code_address, &mut code).is_ok()
            && let Some((address, patch)) = arch::fast_path_patch(&code, call_site_end)
        {
            thread.tracee.patch(address, &patch)?;
        }
        Ok(())
    }

    /// Resets the fast paths at the start of a thread's time slice.
    ///
    /// The thread may skip sleeps only if no other thread is runnable. Skipping is also disabled while module `poller`
    /// is active, because that module relies on the monitor thread staying asleep.
    pub(in crate::platform) fn reset_fast_paths(&self, is_only_runnable_thread: bool) {
        let may_skip = is_only_runnable_thread && self.poller.is_none();
        let sleeps = if may_skip { MAX_SKIPPED_SLEEPS } else { 0 };
        self.clock.memory.store(SLEEPS_LEFT_OFFSET, sleeps);
        self.clock.memory.store(WAKE_COUNT_OFFSET, 0);
    }

    /// Performs the wake-ups that the running thread has recorded, and then clears them.
    pub(in crate::platform) fn apply_recorded_wakes(&mut self, process: Id) {
        let count = (self.clock.memory.load(WAKE_COUNT_OFFSET) as usize).min(MAX_WAKES);
        if count == 0 {
            return;
        }
        for index in 0..count {
            let address = self.clock.memory.load(WAKE_ADDRESSES_OFFSET + 8 * index) as u64;
            // Wake one waiter. The bitset `u32::MAX` matches any waiter.
            self.wake_futex(process, address, u32::MAX, 1);
        }
        // The woken threads may now be runnable, so the running thread must not skip any more sleeps.
        self.reset_fast_paths(false);
    }
}

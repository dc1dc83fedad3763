//! Emulates the `futex` system call for a *guest*, which is a program that the *supervisor* traces and runs in virtual
//! time. A guest's threads never wait on a futex in the kernel. Instead, the supervisor maintains the wait queues.
//!
//! In this file, the parameter `id` identifies the guest thread that made the system call.

use std::time::Duration;

use super::time::read_timespec;
use crate::platform::clock::Deadline;
use crate::platform::guest::Guest;
use crate::platform::thread::{
    Abort, Event, Futex, HandlerResult, Id, Resume, State, Thread, Transition, Wait,
};

const MATCH_ANY_BITSET: u32 = u32::MAX;

/// The bits of a priority-inheritance (PI) futex that hold the owner's thread ID.
const OWNER_MASK: i32 = 0x3fff_ffff;
/// The bit of a PI futex that is set if other threads may be waiting for the lock.
const WAITERS_BIT: i32 = i32::MIN;

impl Guest {
    pub(super) fn handle_futex(&mut self, id: Id) -> HandlerResult {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        let [
            address,
            operation,
            value,
            timeout_or_value2,
            second_address,
            value3,
        ] = arguments;
        let operation = operation as i32;
        let value = value as i32;
        let process = self.thread(id).process;
        let is_shared = operation & libc::FUTEX_PRIVATE_FLAG == 0;
        let clock = if operation & libc::FUTEX_CLOCK_REALTIME == 0 {
            libc::CLOCK_MONOTONIC
        } else {
            libc::CLOCK_REALTIME
        };
        let mut futex = Futex {
            address,
            value,
            bitset: MATCH_ANY_BITSET,
            is_shared,
            // The waiter with the lowest ticket is woken first, so a later waiter needs a higher ticket. `self.stops`
            // counts the ptrace stops so far, so it grows with every intercepted call.
            ticket: self.stops,
        };
        match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT => {
                let timeout = read_timespec(tracee, timeout_or_value2)?;
                let deadline = timeout.map(|duration| match duration {
                    Duration::ZERO => Deadline::Virtual(self.clock.now()),
                    _ => self.clock.deadline_after(duration),
                });
                self.wait_on_futex(id, futex, deadline)
            }
            libc::FUTEX_WAIT_BITSET => {
                futex.bitset = value3 as u32;
                let end = read_timespec(tracee, timeout_or_value2)?;
                self.wait_on_futex(id, futex, end.map(|end| Deadline::on_clock(clock, end)))
            }
            command @ (libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET) => {
                if command == libc::FUTEX_WAKE_BITSET {
                    futex.bitset = value3 as u32;
                }
                let limit = value.max(1) as usize;
                let mut woken_count = self.wake_futex(process, address, futex.bitset, limit);
                if is_shared {
                    woken_count += self.wake_other_processes(process);
                }
                Ok(Transition::Yield(Resume::Return(
                    woken_count.min(limit) as i64
                )))
            }
            command @ (libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE) => {
                if command == libc::FUTEX_CMP_REQUEUE && tracee.read_i32(address)? != value3 as i32
                {
                    return Err(Abort::Errno(libc::EAGAIN));
                }
                let woken_count =
                    self.wake_futex(process, address, MATCH_ANY_BITSET, value as usize);
                let limit = timeout_or_value2 as u32 as usize;
                let moved_count = self.requeue_waiters(process, address, second_address, limit);
                Ok(Transition::Yield(Resume::Return(
                    (woken_count + moved_count) as i64,
                )))
            }
            libc::FUTEX_TRYLOCK_PI if tracee.read_i32(address)? & OWNER_MASK != 0 => {
                Err(Abort::Errno(libc::EAGAIN))
            }
            libc::FUTEX_TRYLOCK_PI => self.lock_pi(id, futex, None),
            libc::FUTEX_LOCK_PI => {
                let end = read_timespec(tracee, timeout_or_value2)?;
                self.lock_pi(id, futex, end.map(Deadline::Wall))
            }
            libc::FUTEX_UNLOCK_PI => self.unlock_pi(id, address),
            _ => self.refuse_call("futex with a rare operation"),
        }
    }

    fn wait_on_futex(&mut self, id: Id, futex: Futex, deadline: Option<Deadline>) -> HandlerResult {
        if self.thread(id).tracee.read_i32(futex.address)? != futex.value {
            return Err(Abort::Errno(libc::EAGAIN));
        }
        let on_timeout = Resume::error(libc::ETIMEDOUT);
        let wait = Wait::new(Event::Futex(futex), Resume::Return(0));
        match deadline {
            None => self.block_thread(id, wait),
            Some(end) if self.clock.time_of(end) <= self.clock.now() => {
                self.yield_now(id, on_timeout)
            }
            // If a signal interrupts this wait, the supervisor itself returns `EINTR`. It cannot hand the interrupted
            // call to the kernel as it usually does, because the kernel would compare the virtual deadline with the
            // real clock.
            Some(_) => self.block_thread(
                id,
                wait.until(deadline, on_timeout)
                    .on_signal(Some(Resume::error(libc::EINTR))),
            ),
        }
    }

    /// Wakes at most `limit` waiters, and returns the number woken.
    pub(in crate::platform) fn wake_futex(
        &mut self,
        process: Id,
        address: u64,
        bitset: u32,
        limit: usize,
    ) -> usize {
        let mut waiters = self.futex_waiters(process, address, bitset);
        waiters.truncate(limit);
        for waiter in &waiters {
            self.thread(*waiter).wake();
        }
        waiters.len()
    }

    /// Moves at most `limit` waiters to the futex at `new_address`, and returns the number moved.
    fn requeue_waiters(
        &mut self,
        process: Id,
        address: u64,
        new_address: u64,
        limit: usize,
    ) -> usize {
        let waiters = self.futex_waiters(process, address, MATCH_ANY_BITSET);
        let mut count = 0;
        for waiter in waiters.into_iter().take(limit) {
            if let State::Waiting(wait) = &mut self.thread(waiter).state
                && let Event::Futex(futex) = &mut wait.event
            {
                futex.address = new_address;
                count += 1;
            }
        }
        count
    }

    /// Wakes each thread outside `process` that is waiting on a shared futex, if the value of that futex has changed.
    /// Returns the number of threads woken.
    ///
    /// A futex in shared memory can have a different address in each process, so matching by address would require
    /// resolving the memory mappings. Checking for changed values is simpler. It can cause spurious wake-ups, but futex
    /// users must tolerate those anyway.
    fn wake_other_processes(&mut self, process: Id) -> usize {
        let has_changed = |thread: &Thread| {
            awaited_futex(thread).is_some_and(|futex| {
                futex.is_shared && thread.tracee.read_i32(futex.address).ok() != Some(futex.value)
            })
        };
        let mut count = 0;
        for thread in self.threads.values_mut() {
            if thread.process != process && has_changed(thread) {
                thread.wake();
                count += 1;
            }
        }
        count
    }

    /// Returns the waiters on a futex in FIFO order.
    fn futex_waiters(&self, process: Id, address: u64, bitset: u32) -> Vec<Id> {
        let mut waiters: Vec<(u64, Id)> = self
            .threads
            .iter()
            .filter(|(_, thread)| thread.process == process)
            .filter_map(|(id, thread)| Some((awaited_futex(thread)?, *id)))
            .filter(|(futex, _)| futex.address == address && futex.bitset & bitset != 0)
            .map(|(futex, id)| (futex.ticket, id))
            .collect();
        waiters.sort_unstable();
        waiters.into_iter().map(|(_, id)| id).collect()
    }

    fn lock_pi(&mut self, id: Id, futex: Futex, deadline: Option<Deadline>) -> HandlerResult {
        let tracee = self.thread(id).tracee;
        let word = tracee.read_i32(futex.address)?;
        if word & OWNER_MASK == 0 {
            tracee.write_i32(futex.address, word | id)?;
            return Ok(Transition::returning(0));
        }
        if word & OWNER_MASK == id {
            return Err(Abort::Errno(libc::EDEADLK));
        }
        tracee.write_i32(futex.address, word | WAITERS_BIT)?;
        let futex = Futex {
            is_shared: false,
            ..futex
        };
        let wait = Wait::new(Event::Futex(futex), Resume::Return(0))
            .until(deadline, Resume::error(libc::ETIMEDOUT))
            .on_signal(Some(Resume::Restart));
        self.block_thread(id, wait)
    }

    /// Unlocks a PI futex, and hands the lock to the thread that has waited longest.
    fn unlock_pi(&mut self, id: Id, address: u64) -> HandlerResult {
        let Thread {
            tracee, process, ..
        } = *self.thread(id);
        if tracee.read_i32(address)? & OWNER_MASK != id {
            return Err(Abort::Errno(libc::EPERM));
        }
        let next_owner = self
            .futex_waiters(process, address, MATCH_ANY_BITSET)
            .first()
            .copied();
        tracee.write_i32(
            address,
            next_owner.map_or(0, |next_owner| next_owner | WAITERS_BIT),
        )?;
        self.wake_futex(process, address, MATCH_ANY_BITSET, 1);
        Ok(Transition::Yield(Resume::Return(0)))
    }
}

fn awaited_futex(thread: &Thread) -> Option<&Futex> {
    match &thread.current_wait()?.event {
        Event::Futex(futex) => Some(futex),
        _ => None,
    }
}

//! Handles the system calls that wait on several file descriptors: `epoll`, `poll` and `select`.
//!
//! The supervisor runs a program, the *guest*, in virtual time. Throughout this file, `id` identifies the guest thread
//! that made the system call. With `Resume::Proceed`, that thread continues, and the kernel executes its call.

use std::mem::offset_of;
use std::time::Duration;

use rustix::event::PollFlags;
use syscalls::Sysno;

use super::signals::read_mask;
use super::time::{read_timespec, read_timeval, timespec, timeval};
use crate::platform::descriptor::Descriptor;
use crate::platform::guest::Guest;
use crate::platform::thread::{Abort, Event, HandlerResult, Id, Resume, Transition, Wait};

/// The maximum number of descriptors in one call. The value is Linux's default for `fs.nr_open`.
const MAX_FILES: usize = 1 << 20;

/// The events to poll for in each of the three `select` sets: read, write and exception.
const SELECT_POLLED_EVENTS: [PollFlags; 3] = [PollFlags::IN, PollFlags::OUT, PollFlags::PRI];

/// For each set, the events that make a descriptor ready. Errors and hang-ups do not make a descriptor ready in the
/// exception set.
const SELECT_READY_EVENTS: [PollFlags; 3] = [
    PollFlags::IN.union(PollFlags::HUP).union(PollFlags::ERR),
    PollFlags::OUT.union(PollFlags::ERR),
    PollFlags::PRI,
];

/// A descriptor in one of the sets of `select`.
struct SelectEntry {
    /// The index of the set: 0 for read, 1 for write and 2 for exception.
    set: usize,
    fd: usize,
    file: Descriptor,
    /// The events that were reported when the descriptor was polled.
    events: PollFlags,
}

impl SelectEntry {
    fn is_ready(&self) -> bool {
        self.events.intersects(SELECT_READY_EVENTS[self.set])
    }
}

impl Guest {
    pub(super) fn handle_epoll(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, [fd, _, _, timeout, mask, _]) = self.tracee_and_arguments(id);
        let timeout = match call {
            Sysno::epoll_pwait2 => read_timespec(tracee, timeout)?,
            // The Go runtime rounds its timeouts down, and `poller_timeout` compensates for that.
            _ => timeout_from_millis(timeout).map(|duration| self.poller_timeout(fd, duration)),
        };
        let mask = read_mask(tracee, mask)?;
        self.await_files(id, timeout, |guest| {
            // An epoll descriptor becomes readable when it has events to report, so wait until it is readable.
            let event = Event::Files(match guest.runtime_epoll(fd) {
                Some(epoll) => epoll.duplicate.clone(),
                None => [(guest.descriptor(id, fd)?, PollFlags::IN)].into(),
            });
            // The call returns 0 if it times out. The deadline is `None` here, because `await_files` fills it in.
            Ok(Wait::new(event, Resume::Proceed)
                .until(None, Resume::Return(0))
                .with_signal_mask(mask))
        })
    }

    pub(super) fn handle_poll(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, [address, count, timeout, mask, ..]) = self.tracee_and_arguments(id);
        let (timeout, mask) = match call {
            Sysno::ppoll => (read_timespec(tracee, timeout)?, read_mask(tracee, mask)?),
            _ => (timeout_from_millis(timeout), None),
        };
        if count as usize > MAX_FILES {
            return Err(Abort::Errno(libc::EINVAL));
        }
        self.await_files(id, timeout, |guest| {
            Ok(guest
                .poll_wait(id, address, count as usize)?
                .with_signal_mask(mask))
        })
    }

    /// Builds the wait for a `poll` call from the `count` entries (`struct pollfd`) at `address`.
    fn poll_wait(&self, id: Id, address: u64, count: usize) -> Result<Wait, Abort> {
        let tracee = self.threads[&id].tracee;
        let mut entries = vec![[0; size_of::<libc::pollfd>()]; count];
        tracee.read(address, entries.as_flattened_mut())?;
        let mut files = Vec::new();
        let mut has_invalid_fd = false;
        for entry in &mut entries {
            // The kernel normally clears `revents`, but it never sees a call that times out.
            entry[offset_of!(libc::pollfd, revents)..].fill(0);
            let Some((fd, events)) = parse_pollfd(*entry) else {
                continue;
            };
            match self.descriptor(id, fd) {
                Ok(file) => files.push((file, events)),
                Err(error) if error.raw_os_error() == Some(libc::EBADF) => has_invalid_fd = true,
                Err(error) => return Err(error.into()),
            }
        }
        tracee.write(address, entries.as_flattened())?;

        let wait = Wait::new(Event::Files(files.into()), Resume::Proceed);
        if has_invalid_fd {
            // Let the kernel execute the call right away. It reports `POLLNVAL` without blocking.
            let deadline = self.clock.deadline_after(Duration::ZERO);
            return Ok(wait.until(Some(deadline), Resume::Proceed));
        }
        Ok(wait.until(None, Resume::Return(0)))
    }

    pub(super) fn handle_select(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, [.., timeout, mask]) = self.tracee_and_arguments(id);
        let (timeout, mask) = match call {
            Sysno::pselect6 if mask == 0 => (read_timespec(tracee, timeout)?, 0),
            Sysno::pselect6 => (
                read_timespec(tracee, timeout)?,
                tracee.read_words::<1>(mask)?[0],
            ),
            _ => (read_timeval(tracee, timeout)?, 0),
        };
        let mask = read_mask(tracee, mask)?;
        let end = timeout.map(|duration| self.clock.now() + duration);
        let on_signal = end.map_or(Resume::Proceed, |end| Resume::InterruptSelect { end });
        // A `select` must write the remaining time into its timeout argument. The kernel would write real time instead
        // of virtual time, so the supervisor completes the call itself.
        let resume = Resume::FinishSelect { end };
        self.await_files(id, timeout, |guest| {
            let files = guest
                .read_select_entries(id)?
                .into_iter()
                // Some events, such as a hang-up in the exception set, do not make a descriptor ready. Skip a
                // descriptor with such an event, because the event would end every wait immediately.
                .filter(|entry| entry.events.is_empty() || entry.is_ready())
                .map(|entry| (entry.file, SELECT_POLLED_EVENTS[entry.set]))
                .collect();
            Ok(Wait::new(Event::Files(files), resume)
                .on_signal(Some(on_signal))
                .with_signal_mask(mask))
        })
    }

    /// Completes a `select` by writing the ready descriptors into its sets. `end` is the virtual time at which the call
    /// times out, or `None` if it has no timeout.
    pub(in crate::platform) fn finish_select(
        &mut self,
        id: Id,
        end: Option<Duration>,
    ) -> HandlerResult {
        let (tracee, [nfds, read, write, except, ..]) = self.tracee_and_arguments(id);
        if let Some(end) = end {
            self.write_remaining_timeout(id, end);
        }
        let mut sets = [(); 3].map(|()| vec![0u8; fd_set_bytes(nfds)]);
        let mut count = 0;
        for SelectEntry { set, fd, .. } in self
            .read_select_entries(id)?
            .into_iter()
            .filter(SelectEntry::is_ready)
        {
            sets[set][fd / 8] |= 1 << (fd % 8);
            count += 1;
        }
        if count == 0 && end.is_none_or(|end| end > self.clock.now()) {
            return Ok(Transition::Continue(Resume::RerunHandler));
        }
        for (address, set) in [read, write, except].into_iter().zip(sets) {
            if address != 0 {
                tracee.write(address, &set)?;
            }
        }
        Ok(Transition::returning(count))
    }

    /// Interrupts a `select` because a signal is pending. The kernel executes the call, sees the signal, and writes the
    /// remaining real time into the timeout argument. This method then overwrites that value with the virtual time left
    /// until `end`.
    pub(in crate::platform) fn interrupt_select(&mut self, id: Id, end: Duration) -> HandlerResult {
        let tracee = self.thread(id).tracee;
        self.finish_call(tracee)?;
        self.write_remaining_timeout(id, end);
        Ok(Transition::PROCEED)
    }

    /// Overwrites the timeout argument of a `select` with the time remaining until `end`.
    fn write_remaining_timeout(&self, id: Id, end: Duration) {
        let (tracee, [.., timeout, _]) = self.tracee_and_arguments(id);
        let remaining = end.saturating_sub(self.clock.now());
        let words = match self.threads[&id].registers.call() {
            Some(Sysno::pselect6) => timespec(remaining),
            _ => timeval(remaining),
        };
        // Like Linux, ignore the error if the timeout argument points to memory that is not writable.
        let _ = tracee.write_words(timeout, words);
    }

    fn read_select_entries(&self, id: Id) -> Result<Vec<SelectEntry>, Abort> {
        let (tracee, [nfds, read, write, except, ..]) = self.tracee_and_arguments(id);
        let mut entries = Vec::new();
        for (set, address) in [read, write, except].into_iter().enumerate() {
            if address == 0 {
                continue;
            }
            let mut bits = vec![0; fd_set_bytes(nfds)];
            tracee.read(address, &mut bits)?;
            for fd in 0..(nfds as u32 as usize).min(MAX_FILES) {
                if bits[fd / 8] >> (fd % 8) & 1 == 1 {
                    let file = self.descriptor(id, fd as u64)?;
                    let events = file.poll(SELECT_POLLED_EVENTS[set])?;
                    entries.push(SelectEntry {
                        set,
                        fd,
                        file,
                        events,
                    });
                }
            }
        }
        Ok(entries)
    }

    /// Blocks the thread. `build_wait` returns a `Wait`, which describes what the thread waits for. If that `Wait` has
    /// no deadline, `timeout` determines the deadline.
    ///
    /// With a zero timeout, the call normally proceeds at once. But if the thread keeps polling in a busy loop, it is
    /// blocked briefly so that virtual time advances.
    fn await_files(
        &mut self,
        id: Id,
        timeout: Option<Duration>,
        build_wait: impl FnOnce(&Guest) -> Result<Wait, Abort>,
    ) -> HandlerResult {
        let timeout = if timeout == Some(Duration::ZERO) {
            let Some(duration) = self.record_idle_poll(id) else {
                return Ok(Transition::PROCEED);
            };
            Some(duration)
        } else {
            self.thread(id).idle_polls = 0;
            timeout
        };
        let mut wait = build_wait(self)?;
        wait.deadline = wait
            .deadline
            .or(timeout.map(|duration| self.clock.deadline_after(duration)));
        Ok(Transition::Wait(wait))
    }
}

/// Returns the descriptor and the events in a `struct pollfd`, or `None` for a negative descriptor.
fn parse_pollfd(entry: [u8; size_of::<libc::pollfd>()]) -> Option<(u64, PollFlags)> {
    let [fd @ .., events_0, events_1, _, _] = entry;
    let fd = u64::try_from(i32::from_ne_bytes(fd)).ok()?;
    let events = u16::from_ne_bytes([events_0, events_1]);
    Some((fd, PollFlags::from_bits_retain(events)))
}

/// Returns the size in bytes of a `select` set with `nfds` descriptors.
fn fd_set_bytes(nfds: u64) -> usize {
    (nfds as u32 as usize).min(MAX_FILES).div_ceil(64) * 8
}

/// Converts a timeout argument from milliseconds to a `Duration`. Returns `None` for a negative value, which means no
/// timeout.
fn timeout_from_millis(argument: u64) -> Option<Duration> {
    u64::try_from(argument as i32)
        .ok()
        .map(Duration::from_millis)
}

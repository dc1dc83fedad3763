//! Handles the calls that wait on several descriptors: `epoll`, `poll` and `select`.

use std::time::Duration;

use rustix::event::PollFlags;
use syscalls::Sysno;

use super::signals::read_mask;
use super::time::{read_timespec, read_timeval, timespec, timeval};
use crate::platform::descriptor::Descriptor;
use crate::platform::guest::Guest;
use crate::platform::thread::{Abort, Event, Handled, Id, Outcome, Resume, Wait};

/// The maximum number of descriptors in one call, which is Linux's default for `fs.nr_open`.
const MAX_FILES: usize = 1 << 20;

/// The events to poll for each of the three `select` sets: read, write and exception.
const SELECT_EVENTS: [PollFlags; 3] = [PollFlags::IN, PollFlags::OUT, PollFlags::PRI];

/// The events that make a descriptor ready in each set. Errors and hang-ups do not count for the exception set.
const SELECT_RESULTS: [PollFlags; 3] = [
    PollFlags::IN.union(PollFlags::HUP).union(PollFlags::ERR),
    PollFlags::OUT.union(PollFlags::ERR),
    PollFlags::PRI,
];

/// A descriptor in one of the sets of `select`.
struct Selected {
    set: usize,
    number: usize,
    file: Descriptor,
    events: PollFlags,
}

impl Selected {
    fn is_ready(&self) -> bool {
        self.events.intersects(SELECT_RESULTS[self.set])
    }
}

impl Guest {
    pub(super) fn epoll(&mut self, id: Id, call: Sysno) -> Handled {
        let (tracee, [number, _, _, timeout, mask, _]) = self.call_of(id);
        let timeout = match call {
            Sysno::epoll_pwait2 => read_timespec(tracee, timeout)?,
            _ => milliseconds(timeout).map(|length| self.poller_timeout(number, length)),
        };
        let mask = read_mask(tracee, mask)?;
        self.await_files(id, timeout, |guest| {
            // An epoll descriptor is readable exactly when it has events.
            let event = Event::Files(vec![(guest.descriptor(id, number)?, PollFlags::IN)]);
            Ok(Wait::new(event, Resume::Proceed)
                .until(None, Resume::Return(0))
                .with_signal_mask(mask))
        })
    }

    pub(super) fn poll(&mut self, id: Id, call: Sysno) -> Handled {
        let (tracee, [address, count, timeout, mask, ..]) = self.call_of(id);
        let (timeout, mask) = match call {
            Sysno::ppoll => (read_timespec(tracee, timeout)?, read_mask(tracee, mask)?),
            _ => (milliseconds(timeout), None),
        };
        if count as usize > MAX_FILES {
            return Err(Abort::Errno(libc::EINVAL));
        }
        self.await_files(id, timeout, |guest| {
            let mut entries = vec![[0; size_of::<libc::pollfd>()]; count as usize];
            tracee.read(address, entries.as_flattened_mut())?;
            let mut files = Vec::new();
            let mut has_invalid = false;
            for entry in &mut entries {
                let [a, b, c, d, low, high, ..] = *entry;
                // Clear `revents` here, because the call never reaches the kernel if it times out.
                entry[6..].fill(0);
                let Ok(number) = u64::try_from(i32::from_ne_bytes([a, b, c, d])) else {
                    continue;
                };
                let events = PollFlags::from_bits_retain(u16::from_ne_bytes([low, high]));
                match guest.descriptor(id, number) {
                    Ok(file) => files.push((file, events)),
                    Err(error) if error.raw_os_error() == Some(libc::EBADF) => has_invalid = true,
                    Err(error) => return Err(error.into()),
                }
            }
            tracee.write(address, entries.as_flattened())?;
            let wait = Wait::new(Event::Files(files), Resume::Proceed).with_signal_mask(mask);
            Ok(if has_invalid {
                // The kernel reports POLLNVAL without blocking.
                wait.until(Some(guest.clock.after(Duration::ZERO)), Resume::Proceed)
            } else {
                wait.until(None, Resume::Return(0))
            })
        })
    }

    pub(super) fn select(&mut self, id: Id, call: Sysno) -> Handled {
        let (tracee, [.., timeout, mask]) = self.call_of(id);
        let (timeout, mask) = match call {
            Sysno::pselect6 if mask == 0 => (read_timespec(tracee, timeout)?, 0),
            Sysno::pselect6 => (
                read_timespec(tracee, timeout)?,
                tracee.read_words::<1>(mask)?[0],
            ),
            _ => (read_timeval(tracee, timeout)?, 0),
        };
        let mask = read_mask(tracee, mask)?;
        let end = timeout.map(|length| self.clock.now() + length);
        let on_signal = end.map_or(Resume::Proceed, |end| Resume::InterruptSelect { end });
        // Complete the call in the supervisor, because the kernel would overwrite the timeout with the remaining real
        // time.
        let finish = Resume::FinishSelect { end };
        self.await_files(id, timeout, |guest| {
            let files = guest
                .selected(id)?
                .into_iter()
                // Skip a descriptor if it has a hang-up that its set does not report. Otherwise, the hang-up would end
                // every wait immediately.
                .filter(|selected| selected.events.is_empty() || selected.is_ready())
                .map(|selected| (selected.file, SELECT_EVENTS[selected.set]))
                .collect();
            Ok(Wait::new(Event::Files(files), finish)
                .on_signal(Some(on_signal))
                .with_signal_mask(mask))
        })
    }

    /// Completes a `select` by writing the ready descriptors into its sets. `end` is the call's deadline.
    pub(in crate::platform) fn finish_select(&mut self, id: Id, end: Option<Duration>) -> Handled {
        let (tracee, [limit, read, write, except, ..]) = self.call_of(id);
        if let Some(end) = end {
            self.store_remaining(id, end);
        }
        let mut sets = [(); 3].map(|()| vec![0u8; set_size(limit)]);
        let mut count = 0;
        for Selected { set, number, .. } in
            self.selected(id)?.into_iter().filter(Selected::is_ready)
        {
            sets[set][number / 8] |= 1 << (number % 8);
            count += 1;
        }
        if count == 0 && end.is_none_or(|end| end > self.clock.now()) {
            return Ok(Outcome::Continue(Resume::Retry));
        }
        for (address, set) in [read, write, except].into_iter().zip(sets) {
            if address != 0 {
                tracee.write(address, &set)?;
            }
        }
        Ok(Outcome::returning(count))
    }

    /// Lets the kernel interrupt a `select`. `end` is the call's deadline.
    pub(in crate::platform) fn interrupt_select(&mut self, id: Id, end: Duration) -> Handled {
        let tracee = self.thread(id).tracee;
        self.finish_call(tracee)?;
        self.store_remaining(id, end);
        Ok(Outcome::PROCEED)
    }

    /// Overwrites the timeout argument of a `select` with the time remaining until `end`.
    fn store_remaining(&self, id: Id, end: Duration) {
        let (tracee, [.., timeout, _]) = self.call_of(id);
        let remaining = end.saturating_sub(self.clock.now());
        let words = match self.threads[&id].registers.call() {
            Some(Sysno::pselect6) => timespec(remaining),
            _ => timeval(remaining),
        };
        // Linux ignores a timeout that is not writable.
        let _ = tracee.write_words(timeout, words);
    }

    fn selected(&self, id: Id) -> Result<Vec<Selected>, Abort> {
        let (tracee, [limit, read, write, except, ..]) = self.call_of(id);
        let mut selected = Vec::new();
        for (set, address) in [read, write, except].into_iter().enumerate() {
            if address == 0 {
                continue;
            }
            let mut bits = vec![0; set_size(limit)];
            tracee.read(address, &mut bits)?;
            for number in 0..(limit as u32 as usize).min(MAX_FILES) {
                if bits[number / 8] >> (number % 8) & 1 == 1 {
                    let file = self.descriptor(id, number as u64)?;
                    let events = file.poll(SELECT_EVENTS[set])?;
                    selected.push(Selected {
                        set,
                        number,
                        file,
                        events,
                    });
                }
            }
        }
        Ok(selected)
    }

    /// Blocks the thread on the `Wait` returned by `build_wait`. If the timeout is zero, the thread blocks only if it
    /// is in a busy loop.
    fn await_files(
        &mut self,
        id: Id,
        timeout: Option<Duration>,
        build_wait: impl FnOnce(&Guest) -> Result<Wait, Abort>,
    ) -> Handled {
        let timeout = if timeout == Some(Duration::ZERO) {
            let Some(length) = self.busy_wait(id) else {
                return Ok(Outcome::PROCEED);
            };
            Some(length)
        } else {
            self.thread(id).idle_polls = 0;
            timeout
        };
        let mut wait = build_wait(self)?;
        wait.deadline = wait
            .deadline
            .or(timeout.map(|length| self.clock.after(length)));
        Ok(Outcome::Wait(wait))
    }
}

/// Returns the size in bytes of a `select` set with `limit` descriptors.
fn set_size(limit: u64) -> usize {
    (limit as u32 as usize).min(MAX_FILES).div_ceil(64) * 8
}

/// Converts a timeout argument in milliseconds. Returns `None` for a negative value, which means no timeout.
fn milliseconds(argument: u64) -> Option<Duration> {
    u64::try_from(argument as i32)
        .ok()
        .map(Duration::from_millis)
}

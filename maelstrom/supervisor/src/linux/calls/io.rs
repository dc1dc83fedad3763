//! Handles reads, writes and file locks. A call is passed to the kernel only once it is known not to block.

use std::os::fd::AsFd;
use std::time::Duration;

use rustix::event::PollFlags;
use rustix::fs::FileType;
use syscalls::Sysno;

use super::sockets::is_internet;
use crate::platform::descriptor::Descriptor;
use crate::platform::guest::Guest;
use crate::platform::kernel::socket;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, Event, Handled, Id, Outcome, Resume, Wait};

/// The maximum number of bytes that the supervisor copies for one call. Linux has a similar limit of about 2 GiB.
const MAX_TRANSFER: usize = 1 << 30;

/// The virtual time between attempts to take a file lock.
const LOCK_RETRY: Duration = Duration::from_millis(1);

/// A buffer in the guest's memory.
struct Span {
    address: u64,
    length: usize,
}

impl Guest {
    pub(super) fn read(&mut self, id: Id, call: Sysno) -> Handled {
        let (tracee, arguments) = self.call_of(id);
        let file = self.descriptor(id, arguments[0])?;
        if file.is_random_device() && matches!(call, Sysno::read | Sysno::readv) {
            let mut total = 0;
            for span in spans(tracee, call, arguments)? {
                total += self.fill_randomly(tracee, span.address, span.length)?;
            }
            return Ok(Outcome::returning(total));
        }
        let is_empty = call == Sysno::read && arguments[2] == 0;
        if is_empty
            || file.file_type() == FileType::RegularFile
            || !file.poll(PollFlags::IN)?.is_empty()
        {
            return Ok(Outcome::PROCEED);
        }
        self.await_file(id, call, file, PollFlags::IN)
    }

    /// Handles `FIONREAD`, which a program may call in a busy loop, like `poll`.
    pub(super) fn count_unread(&mut self, id: Id) -> Handled {
        let file = self.descriptor(id, self.call_of(id).1[0])?;
        if !file.poll(PollFlags::IN)?.is_empty() {
            return Ok(Outcome::PROCEED);
        }
        self.proceed_unless_busy(id, file, PollFlags::IN)
    }

    pub(super) fn write(&mut self, id: Id, call: Sysno) -> Handled {
        let (tracee, arguments) = self.call_of(id);
        let file = self.descriptor(id, arguments[0])?;
        let is_plain = matches!(call, Sysno::write | Sysno::writev | Sysno::sendto)
            && (call != Sysno::sendto || arguments[4] == 0);
        if is_plain && let Some(output) = self.streams.output_of(&file) {
            let bytes = gather(tracee, &spans(tracee, call, arguments)?, 0, MAX_TRANSFER)?;
            // Drain the pipe first to preserve the order, because it may still hold earlier untraced writes.
            output.drain();
            output.bytes.extend(&bytes);
            return Ok(Outcome::Yield(Resume::Return(bytes.len() as i64)));
        }
        match file.file_type() {
            // A guest cannot connect an Internet socket, so only calls that can carry an address have to be rejected.
            FileType::Socket if !is_plain && is_internet(&file)? => {
                return Err(Abort::Errno(libc::ENETUNREACH));
            }
            FileType::Fifo | FileType::Socket => {}
            _ => return Ok(self.note_write(&file)),
        }
        if is_plain && may_block(&file, call, arguments)? {
            return self.write_in_chunks(id, file, &spans(tracee, call, arguments)?);
        }
        if file.poll(PollFlags::OUT)?.is_empty() {
            return self.await_file(id, call, file, PollFlags::OUT);
        }
        Ok(Outcome::PROCEED)
    }

    /// Performs a blocking write on behalf of the guest. The data may not fit into the pipe, so the reader has to run
    /// between chunks.
    fn write_in_chunks(&mut self, id: Id, file: Descriptor, spans: &[Span]) -> Handled {
        let tracee = self.thread(id).tracee;
        let total: usize = spans.iter().map(|span| span.length).sum();
        let mut written = std::mem::take(&mut self.thread(id).written);
        loop {
            let events = file.poll(PollFlags::OUT)?;
            if events.is_empty() {
                self.thread(id).written = written;
                let event = Event::Files(vec![(file, PollFlags::OUT)]);
                let on_signal = (written == 0).then_some(Resume::Proceed);
                return self.block(id, Wait::new(event, Resume::Retry).on_signal(on_signal));
            }
            let result = if events != PollFlags::OUT {
                None
            } else if file.file_type() == FileType::Socket {
                socket::send(file.as_fd(), &gather(tracee, spans, written, MAX_TRANSFER)?).ok()
            } else {
                rustix::io::write(&file, &gather(tracee, spans, written, libc::PIPE_BUF)?).ok()
            };
            match result {
                Some(count) if written + count < total => written += count,
                Some(_) => return Ok(Outcome::Yield(Resume::Return(total as i64))),
                // Let the kernel perform the guest's call, so that it reports the error and raises SIGPIPE.
                None if written == 0 => return Ok(Outcome::PROCEED),
                None => return Ok(Outcome::returning(written as i64)),
            }
        }
    }

    /// Handles a call on a descriptor that is not ready.
    fn await_file(&mut self, id: Id, call: Sysno, file: Descriptor, events: PollFlags) -> Handled {
        if may_block(&file, call, self.call_of(id).1)? {
            let event = Event::Files(vec![(file, events)]);
            return self.block(id, Wait::new(event, Resume::Proceed));
        }
        self.proceed_unless_busy(id, file, events)
    }

    /// Handles a non-blocking call on a descriptor. If the thread is in a busy loop, it is delayed briefly.
    fn proceed_unless_busy(&mut self, id: Id, file: Descriptor, events: PollFlags) -> Handled {
        let Some(length) = self.busy_wait(id) else {
            return Ok(Outcome::PROCEED);
        };
        let wait = Wait::new(Event::Files(vec![(file, events)]), Resume::Proceed)
            .until(Some(self.clock.after(length)), Resume::Proceed);
        Ok(Outcome::Wait(wait))
    }

    /// Handles `flock` and the blocking lock commands of `fcntl` by retrying their non-blocking variants.
    pub(super) fn lock_file(&mut self, id: Id, call: Sysno) -> Handled {
        let (_, [number, command, lock, ..]) = self.call_of(id);
        let attempt = match (call, command as i32) {
            (Sysno::flock, operation) => operation | libc::LOCK_NB,
            (_, libc::F_SETLKW) => libc::F_SETLK,
            _ => libc::F_OFD_SETLK,
        };
        let result = self.perform(id, call, &[number, attempt as u64, lock])?;
        if attempt != command as i32 && result == -i64::from(libc::EAGAIN) {
            let wait = Wait::new(Event::Never, Resume::Restart)
                .until(Some(self.clock.after(LOCK_RETRY)), Resume::Restart)
                .on_signal(Some(Resume::InterruptPerformed));
            return Ok(Outcome::Wait(wait));
        }
        Ok(Outcome::returning(result))
    }
}

fn may_block(file: &Descriptor, call: Sysno, arguments: [u64; 6]) -> Result<bool, Abort> {
    let flags = match call {
        Sysno::recvmsg | Sysno::sendmsg => arguments[2],
        Sysno::recvfrom | Sysno::sendto | Sysno::recvmmsg | Sysno::sendmmsg => arguments[3],
        _ => 0,
    };
    Ok(flags as i32 & libc::MSG_DONTWAIT == 0 && file.is_blocking()?)
}

/// Returns the buffers of a read or write.
fn spans(tracee: Tracee, call: Sysno, arguments: [u64; 6]) -> Result<Vec<Span>, Abort> {
    let [_, address, count, ..] = arguments;
    let span = |address, length: u64| Span {
        address,
        length: (length as usize).min(MAX_TRANSFER),
    };
    if !matches!(call, Sysno::readv | Sysno::writev) {
        return Ok(vec![span(address, count)]);
    }
    if count > libc::UIO_MAXIOV as u64 {
        return Err(Abort::Errno(libc::EINVAL));
    }
    let mut vector = vec![[[0; 8]; 2]; count as usize];
    tracee.read(address, vector.as_flattened_mut().as_flattened_mut())?;
    Ok(vector
        .into_iter()
        .map(|[address, length]| span(u64::from_ne_bytes(address), u64::from_ne_bytes(length)))
        .collect())
}

/// Copies up to `limit` bytes from the guest's buffers, skipping the first `skipped` bytes.
fn gather(
    tracee: Tracee,
    spans: &[Span],
    mut skipped: usize,
    limit: usize,
) -> Result<Vec<u8>, Abort> {
    let mut bytes = Vec::new();
    for span in spans {
        let offset = skipped.min(span.length);
        skipped -= offset;
        let start = bytes.len();
        bytes.resize((start + span.length - offset).min(limit), 0);
        tracee.read(
            span.address.wrapping_add(offset as u64),
            &mut bytes[start..],
        )?;
    }
    Ok(bytes)
}

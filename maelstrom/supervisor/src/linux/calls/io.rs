//! Handles the system calls for reads, writes and file locks. The supervisor passes a call on to the kernel only when
//! the call cannot block.
//!
//! A *guest* is a program that the supervisor runs under ptrace, in virtual (simulated) time. The parameter `id`
//! identifies the guest thread that made the call.

use std::os::fd::AsFd;
use std::time::Duration;

use rustix::event::PollFlags;
use rustix::fs::FileType;
use syscalls::Sysno;

use super::sockets::is_internet_socket;
use crate::platform::descriptor::Descriptor;
use crate::platform::file_watch::Change;
use crate::platform::guest::Guest;
use crate::platform::kernel::socket;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, Event, HandlerResult, Id, Resume, Transition, Wait};

/// The maximum number of bytes that the supervisor copies for one call. Linux has a similar limit of about 2 GiB.
const MAX_TRANSFER_BYTES: usize = 1 << 30;

/// The virtual time between attempts to take a file lock.
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(1);

/// A buffer in the guest's memory.
struct GuestBuffer {
    address: u64,
    length: usize,
}

impl Guest {
    pub(super) fn handle_read(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        let [fd, _, length, ..] = arguments;
        let file = self.descriptor(id, fd)?;
        if file.is_random_device() && matches!(call, Sysno::read | Sysno::readv) {
            let mut total = 0;
            for buffer in guest_buffers(tracee, call, arguments)? {
                total += self.fill_with_random_bytes(tracee, buffer.address, buffer.length)?;
            }
            return Ok(Transition::returning(total));
        }
        let is_zero_length = call == Sysno::read && length == 0;
        if is_zero_length
            || file.file_type() == FileType::RegularFile
            || !file.poll(PollFlags::IN)?.is_empty()
        {
            return Ok(Transition::PROCEED);
        }
        self.handle_unready_descriptor(id, call, file, PollFlags::IN)
    }

    /// Handles the `FIONREAD` ioctl. A program may call it in a busy loop to wait for input, so the supervisor treats
    /// it like a non-blocking `poll`.
    pub(super) fn handle_fionread(&mut self, id: Id) -> HandlerResult {
        let (_, [fd, ..]) = self.tracee_and_arguments(id);
        let file = self.descriptor(id, fd)?;
        if !file.poll(PollFlags::IN)?.is_empty() {
            return Ok(Transition::PROCEED);
        }
        self.handle_nonblocking_call(id, file, PollFlags::IN)
    }

    pub(super) fn handle_write(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        let [fd, _, _, _, destination, _] = arguments;
        let file = self.descriptor(id, fd)?;
        // A write is "simple" if it has no destination address and no control messages.
        let is_simple_write = match call {
            Sysno::write | Sysno::writev => true,
            Sysno::sendto => destination == 0,
            _ => false,
        };
        if is_simple_write && let Some(output) = self.streams.find_output_stream(&file) {
            let buffers = guest_buffers(tracee, call, arguments)?;
            let bytes = gather_bytes(tracee, &buffers, 0, MAX_TRANSFER_BYTES)?;
            // The guest is writing to standard output or standard error, so append the bytes directly to the
            // supervisor's buffer. Small writes bypass this handler and go through a pipe, which may still hold earlier
            // output. Drain the pipe first to preserve the order.
            output.drain();
            output.bytes.extend(&bytes);
            return Ok(Transition::Yield(Resume::Return(bytes.len() as i64)));
        }
        match file.file_type() {
            // A guest must not reach the network. Its Internet sockets are never connected, so the kernel already
            // rejects simple writes to them. Other writes can carry their own destination address, so they must be
            // rejected here.
            FileType::Socket if !is_simple_write && is_internet_socket(&file)? => {
                return Err(Abort::Errno(libc::ENETUNREACH));
            }
            FileType::Fifo | FileType::Socket => {}
            _ => return Ok(self.change_file(&file, Change::Write)),
        }
        if is_simple_write && may_block(&file, call, arguments)? {
            return self.write_in_chunks(id, file, &guest_buffers(tracee, call, arguments)?);
        }
        if file.poll(PollFlags::OUT)?.is_empty() {
            return self.handle_unready_descriptor(id, call, file, PollFlags::OUT);
        }
        Ok(Transition::PROCEED)
    }

    /// Performs a blocking write on behalf of the guest. The data may not fit into the pipe or socket at once, so it is
    /// written in chunks. Between chunks, the thread at the receiving end gets a chance to read.
    fn write_in_chunks(
        &mut self,
        id: Id,
        file: Descriptor,
        buffers: &[GuestBuffer],
    ) -> HandlerResult {
        let tracee = self.thread(id).tracee;
        let total: usize = buffers.iter().map(|buffer| buffer.length).sum();
        let mut bytes_written = std::mem::take(&mut self.thread(id).bytes_written);
        loop {
            let events = file.poll(PollFlags::OUT)?;
            if events.is_empty() {
                self.thread(id).bytes_written = bytes_written;
                let event = Event::Files([(file, PollFlags::OUT)].into());
                let on_signal = (bytes_written == 0).then_some(Resume::Proceed);
                return self.block_thread(
                    id,
                    Wait::new(event, Resume::RerunHandler).on_signal(on_signal),
                );
            }
            let result = if events == PollFlags::OUT {
                write_chunk(tracee, &file, buffers, bytes_written)?
            } else {
                None
            };
            match result {
                Some(count) if bytes_written + count < total => bytes_written += count,
                Some(_) => return Ok(Transition::Yield(Resume::Return(total as i64))),
                // The write failed. Let the kernel run the guest's original call, so that the guest gets the error and
                // SIGPIPE.
                None if bytes_written == 0 => return Ok(Transition::PROCEED),
                None => return Ok(Transition::returning(bytes_written as i64)),
            }
        }
    }

    /// Handles a read or write when the descriptor is not ready. A blocking call waits for `events`.
    fn handle_unready_descriptor(
        &mut self,
        id: Id,
        call: Sysno,
        file: Descriptor,
        events: PollFlags,
    ) -> HandlerResult {
        let (_, arguments) = self.tracee_and_arguments(id);
        if may_block(&file, call, arguments)? {
            let event = Event::Files([(file, events)].into());
            return self.block_thread(id, Wait::new(event, Resume::Proceed));
        }
        self.handle_nonblocking_call(id, file, events)
    }

    /// Handles a non-blocking call on a descriptor. The call normally proceeds at once. If the thread is polling in a
    /// busy loop, the supervisor delays the call briefly, so that virtual time advances.
    fn handle_nonblocking_call(
        &mut self,
        id: Id,
        file: Descriptor,
        events: PollFlags,
    ) -> HandlerResult {
        let Some(delay) = self.record_idle_poll(id) else {
            return Ok(Transition::PROCEED);
        };
        let wait = Wait::new(Event::Files([(file, events)].into()), Resume::Proceed)
            .until(Some(self.clock.deadline_after(delay)), Resume::Proceed);
        Ok(Transition::Wait(wait))
    }

    /// Handles `flock` and the blocking lock commands of `fcntl`. To emulate blocking, the supervisor retries the
    /// non-blocking variant of the call until the lock is free.
    pub(super) fn lock_file(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let (_, [fd, command, lock, ..]) = self.tracee_and_arguments(id);
        let nonblocking_command = match (call, command as i32) {
            (Sysno::flock, operation) => operation | libc::LOCK_NB,
            (_, libc::F_SETLKW) => libc::F_SETLK,
            _ => libc::F_OFD_SETLK,
        };
        let result = self.execute_call(id, call, &[fd, nonblocking_command as u64, lock])?;
        if nonblocking_command != command as i32 && result == -i64::from(libc::EAGAIN) {
            let wait = Wait::new(Event::Never, Resume::Restart)
                .until(
                    Some(self.clock.deadline_after(LOCK_RETRY_INTERVAL)),
                    Resume::Restart,
                )
                .on_signal(Some(Resume::InterruptAfterAttempt));
            return Ok(Transition::Wait(wait));
        }
        Ok(Transition::returning(result))
    }
}

/// Writes the next chunk of `buffers` to a pipe or socket that is ready. Returns the number of
/// bytes written, or `None` if the write failed.
fn write_chunk(
    tracee: Tracee,
    file: &Descriptor,
    buffers: &[GuestBuffer],
    bytes_to_skip: usize,
) -> Result<Option<usize>, Abort> {
    if file.file_type() == FileType::Socket {
        let chunk = gather_bytes(tracee, buffers, bytes_to_skip, MAX_TRANSFER_BYTES)?;
        Ok(socket::send(file.as_fd(), &chunk).ok())
    } else {
        let chunk = gather_bytes(tracee, buffers, bytes_to_skip, libc::PIPE_BUF)?;
        Ok(rustix::io::write(file, &chunk).ok())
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

/// Returns the buffers that the guest passed to a read or write call.
fn guest_buffers(
    tracee: Tracee,
    call: Sysno,
    arguments: [u64; 6],
) -> Result<Vec<GuestBuffer>, Abort> {
    let [_, address, count, ..] = arguments;
    let buffer = |address, length: u64| GuestBuffer {
        address,
        length: (length as usize).min(MAX_TRANSFER_BYTES),
    };
    if !matches!(call, Sysno::readv | Sysno::writev) {
        return Ok(vec![buffer(address, count)]);
    }
    if count > libc::UIO_MAXIOV as u64 {
        return Err(Abort::Errno(libc::EINVAL));
    }
    let mut iovecs = vec![[[0; 8]; 2]; count as usize];
    tracee.read(address, iovecs.as_flattened_mut().as_flattened_mut())?;
    Ok(iovecs
        .into_iter()
        .map(|[address, length]| buffer(u64::from_ne_bytes(address), u64::from_ne_bytes(length)))
        .collect())
}

/// Copies up to `limit` bytes from the guest's buffers, starting after the first `bytes_to_skip` bytes.
fn gather_bytes(
    tracee: Tracee,
    buffers: &[GuestBuffer],
    mut bytes_to_skip: usize,
    limit: usize,
) -> Result<Vec<u8>, Abort> {
    let mut bytes = Vec::new();
    for buffer in buffers {
        let offset = bytes_to_skip.min(buffer.length);
        bytes_to_skip -= offset;
        let start = bytes.len();
        bytes.resize((start + buffer.length - offset).min(limit), 0);
        tracee.read(
            buffer.address.wrapping_add(offset as u64),
            &mut bytes[start..],
        )?;
    }
    Ok(bytes)
}

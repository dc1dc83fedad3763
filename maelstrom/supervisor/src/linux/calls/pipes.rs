//! Handles the system calls for pipes. Every pipe that a guest creates has the same fixed capacity.
//!
//! A *guest* is a program that runs under the supervisor. In each handler, `id` identifies the guest thread that made
//! the system call.

use std::fs::File;
use std::os::fd::AsFd;
use std::path::Path;

use syscalls::Sysno;

use super::paths::PathCall;
use crate::platform::descriptor::Descriptor;
use crate::platform::guest::Guest;
use crate::platform::kernel::pipe;
use crate::platform::mounts::Inode;
use crate::platform::thread::{
    Abort, Event, FifoEnd, HandlerResult, Id, Resume, Thread, Transition, Wait,
};

impl Guest {
    pub(super) fn create_pipe(&mut self, id: Id) -> HandlerResult {
        let (tracee, arguments) = self.tracee_and_arguments(id);
        let result = self.execute_call(id, Sysno::pipe2, &arguments)?;
        if result == 0 {
            let end = self.descriptor(id, tracee.read_i32(arguments[0])? as u64)?;
            pipe::shrink(end.as_fd());
        }
        Ok(Transition::returning(result))
    }

    /// Handles `F_GETPIPE_SZ` and `F_SETPIPE_SZ`. An attempt to grow a pipe fails, as if the user had exceeded the
    /// kernel's pipe quota. The pipes for standard output and standard error are in fact larger than the other pipes,
    /// but this handler reports the same capacity for all pipes.
    pub(super) fn handle_pipe_size(&mut self, id: Id) -> HandlerResult {
        let (_, [fd, command, size, ..]) = self.tracee_and_arguments(id);
        if command as i32 == libc::F_SETPIPE_SZ && size as u32 as usize > pipe::capacity() {
            return Err(Abort::Errno(libc::EPERM));
        }
        let file = self.descriptor(id, fd)?;
        Ok(match self.streams.find_output_stream(&file) {
            Some(_) => Transition::returning(pipe::capacity() as i64),
            None => Transition::PROCEED,
        })
    }

    /// Handles `F_SETFL` and `FIONBIO`. For standard output and standard error, the call succeeds but leaves the pipe
    /// in blocking mode. In non-blocking mode, a write could fail with `EAGAIN`, which would reveal the pipe's real
    /// capacity. Blocking mode is harmless, because a write to these pipes takes no simulated time.
    pub(super) fn set_status_flags(&mut self, id: Id) -> HandlerResult {
        let (_, [fd, ..]) = self.tracee_and_arguments(id);
        let file = self.descriptor(id, fd)?;
        Ok(match self.streams.find_output_stream(&file) {
            Some(_) => Transition::returning(0),
            None => Transition::PROCEED,
        })
    }

    /// Handles an `openat` call for the named pipe at `path`. The supervisor suspends the thread until the other end is
    /// opened. The wait may never end: .NET's debugger thread, for example, waits like this for the whole run.
    pub(super) fn open_fifo(
        &mut self,
        id: Id,
        call: &PathCall,
        path: &Path,
        inode: Inode,
    ) -> HandlerResult {
        // If the thread's `fifo` field is set, this call is a retry. The thread was waiting, and another thread has
        // since opened the other end.
        if let Some(_both_ends) = self.thread(id).fifo.take() {
            return self
                .execute_call(id, Sysno::openat, &call.arguments)
                .map(Transition::returning);
        }
        let flags = call.arguments[2] as i32;
        let access = flags & libc::O_ACCMODE;
        if flags & (libc::O_NONBLOCK | libc::O_PATH) != 0 || access == libc::O_RDWR {
            return self.forward_call(id, Sysno::openat, call);
        }

        let end = FifoEnd {
            inode,
            is_writer: access == libc::O_WRONLY,
        };
        let peer = self
            .threads
            .values_mut()
            .find(|thread| waits_at_opposite_end(thread, &end));
        if let Some(peer) = peer {
            // Open both ends in the supervisor, so that neither thread's `openat` blocks in the kernel.
            let both_ends = File::options().read(true).write(true).open(path)?;
            pipe::shrink(both_ends.as_fd());
            peer.fifo = Some(Descriptor::new(both_ends.into())?);
            peer.wake();
        } else if !self.has_file_open(inode) {
            let wait = Wait::new(Event::FifoPeer(end), Resume::RerunHandler);
            return self.block_thread(id, wait.on_signal(Some(Resume::Interrupt)));
        }
        self.forward_call(id, Sysno::openat, call)
    }

    /// Returns whether any of the guest's processes has the file with this inode open.
    fn has_file_open(&self, inode: Inode) -> bool {
        self.processes
            .values()
            .flat_map(|process| std::fs::read_dir(format!("/proc/{}/fd", process.leader.real_id())))
            .flatten()
            .flat_map(|entry| entry?.path().metadata())
            .any(|metadata| Inode::from(&metadata) == inode)
    }
}

/// Returns whether `thread` is waiting to open the other end of the same named pipe.
fn waits_at_opposite_end(thread: &Thread, end: &FifoEnd) -> bool {
    match thread.current_wait().map(|wait| &wait.event) {
        Some(Event::FifoPeer(other)) => {
            other.inode == end.inode && other.is_writer != end.is_writer
        }
        _ => false,
    }
}

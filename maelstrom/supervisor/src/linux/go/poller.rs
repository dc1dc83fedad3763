//! Lets a Go program wait for its standard input in the runtime's network poller.
//!
//! Package `os` uses the poller if the descriptor is non-blocking when the program starts. Reads
//! then never block, so they need no stop, and one thread reads a message and handles it.
//!
//! `os.Stdin` hides the non-blocking flag from the program. Child processes and direct uses of the descriptor would see
//! the flag, so the supervisor switches back to a blocking descriptor before they can.

use std::io;
use std::time::Duration;

use syscalls::Sysno;

use super::monitor::Monitor;
use super::symbols::Function;
use crate::platform::arch::Registers;
use crate::platform::failed;
use crate::platform::filter::Filter;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::thread::{Abort, Id};

/// The state of a guest that is a single Go process, and that uses only `os.Stdin` for its input.
pub struct Poller {
    /// The function that creates `os.Stdin`.
    opener: Function,
    /// The function through which `os.Stdin` reads.
    reader: Function,
    stage: Stage,
    /// The number of the runtime's epoll descriptor, once `os.Stdin` has registered with it.
    epoll: Option<u64>,
    pub(super) monitor: Monitor,
}

#[derive(Clone, Copy)]
enum Stage {
    /// `os.Stdin` does not exist yet.
    Starting,
    /// The program has not read its input yet.
    Opened,
    Reading,
}

impl Poller {
    /// Returns the state for a program that has just started, if the program is suitable.
    pub fn new(tracee: Tracee) -> Option<Poller> {
        let [opener, reader] = Function::find(tracee, ["os.init", "internal/poll.(*FD).Read"])?;
        Some(Poller {
            opener,
            reader,
            stage: Stage::Starting,
            epoll: None,
            monitor: Monitor::default(),
        })
    }

    /// Returns whether untraced calls have to stop too, so that the first read can be examined.
    pub fn needs_every_call(&self) -> bool {
        matches!(self.stage, Stage::Opened)
    }
}

impl Guest {
    /// Examines a call that a thread is entering. Returns whether the call forced the supervisor to make
    /// standard input blocking again. The thread must then continue with `Restart`.
    pub(in crate::platform) fn guard_stdin(
        &mut self,
        id: Id,
        registers: Registers,
    ) -> Result<bool, Abort> {
        let (Some(poller), Some(call)) = (&mut self.poller, registers.call()) else {
            return Ok(false);
        };
        let thread = &self.threads[&id];
        let (tracee, is_busy) = (thread.tracee, thread.is_in_busy_loop());
        let [first, second, third, ..] = registers.arguments();
        let accesses_flags = matches!(second as i32, libc::F_GETFL | libc::F_SETFL);
        let could_see_flag = match (call, poller.stage) {
            (Sysno::fcntl, Stage::Starting) if first == 0 && accesses_flags => {
                let is_opening = poller.opener.is_caller(tracee, registers);
                if is_opening {
                    poller.stage = Stage::Opened;
                    self.set_stdin_blocking(id, false)?;
                }
                !is_opening
            }
            (Sysno::fcntl, _) if first == 0 && accesses_flags => {
                !poller.opener.is_caller(tracee, registers)
            }
            (Sysno::epoll_ctl, Stage::Opened) if third == 0 => {
                poller.epoll = Some(first);
                false
            }
            (Sysno::read, Stage::Opened) if first == 0 => {
                let is_polled = poller.reader.is_caller(tracee, registers);
                if is_polled {
                    poller.stage = Stage::Reading;
                }
                !is_polled
            }
            (Sysno::readv, _) => first == 0,
            (Sysno::clone, _) => first as i32 & libc::CLONE_THREAD == 0,
            (Sysno::execve | Sysno::execveat, _) => true,
            _ => false,
        };
        // Also stop using the poller in a busy loop. A runtime that is never idle checks its poller only
        // every 10 ms, which would delay input.
        let must_leave_poller = could_see_flag || is_busy;
        if must_leave_poller {
            self.thread(id).registers = registers;
            self.leave_poller(id)?;
        }
        Ok(must_leave_poller)
    }

    /// Returns the time that an `epoll_pwait` on the descriptor `epoll` waits.
    ///
    /// The runtime rounds the time until its next timer down to milliseconds. It therefore wakes too
    /// early, and waits for one more millisecond. Adding that millisecond here replaces both waits with
    /// one.
    pub(in crate::platform) fn poller_timeout(&self, epoll: u64, timeout: Duration) -> Duration {
        const ROUNDING: Duration = Duration::from_millis(1);
        let is_runtime = self
            .poller
            .as_ref()
            .is_some_and(|poller| poller.epoll == Some(epoll));
        if is_runtime && timeout > ROUNDING {
            timeout + ROUNDING
        } else {
            timeout
        }
    }

    /// Makes standard input blocking again, and traces reads from it. `os.Stdin` works either way.
    fn leave_poller(&mut self, id: Id) -> Result<(), Abort> {
        let poller = self.poller.take();
        self.set_stdin_blocking(id, true)?;
        let tracee = self.thread(id).tracee;
        let result = self.perform(id, Sysno::seccomp, &Filter::Standard.load(tracee)?)?;
        if result != 0 {
            let error = io::Error::from_raw_os_error(-result as i32);
            return Err(failed("add a seccomp filter")(error).into());
        }
        // Remove standard input from the epoll set, because the program may want to register it itself.
        // After the first read, keep the registration, because a goroutine may be waiting on it.
        if let Some(Poller {
            stage: Stage::Opened,
            epoll: Some(epoll),
            ..
        }) = poller
        {
            let arguments = [epoll, libc::EPOLL_CTL_DEL as u64, 0, 0];
            self.perform_another(id, Sysno::epoll_ctl, &arguments)?;
        }
        Ok(())
    }

    /// Sets the blocking mode of standard input, unless the program has closed or replaced it.
    fn set_stdin_blocking(&mut self, id: Id, is_blocking: bool) -> Result<(), Abort> {
        match self.descriptor(id, 0) {
            Ok(file) if self.streams.is_stdin(&file) => Ok(file.set_blocking(is_blocking)?),
            Err(error) if error.raw_os_error() != Some(libc::EBADF) => Err(error.into()),
            _ => Ok(()),
        }
    }
}

//! Lets a Go program wait for its standard input in the runtime's network poller.
//!
//! Go's `os` package uses the poller if the descriptor is non-blocking when the program starts. Reads then never block,
//! so they need no ptrace stop, and the same thread can read a message and handle it.
//!
//! `os.Stdin` hides the non-blocking flag from the program. The flag would be visible to child processes and to code
//! that uses the descriptor directly, so the supervisor restores blocking mode before either can observe it.

use std::io;
use std::time::Duration;

use syscalls::Sysno;

use super::monitor::Monitor;
use super::symbols::Function;
use crate::platform::arch::Registers;
use crate::platform::filter::Filter;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::system_error;
use crate::platform::thread::{Abort, Id};

/// The state of this optimization. It applies while the guest (the supervised program) is a single Go process that
/// reads its input only through `os.Stdin`.
pub struct Poller {
    /// The function that creates `os.Stdin`.
    open_function: Function,
    /// The function through which `os.Stdin` reads.
    read_function: Function,
    stage: Stage,
    /// The runtime's epoll descriptor, once `os.Stdin` has been registered with it.
    epoll: Option<u64>,
    pub(super) monitor: Monitor,
}

#[derive(Clone, Copy)]
enum Stage {
    /// `os.Stdin` does not exist yet.
    Starting,
    /// `os.Stdin` exists, but the program has not read from it yet.
    Opened,
    /// The program has read its input through `os.Stdin`.
    Reading,
}

impl Poller {
    /// Returns the initial state for a newly started program, or `None` if the optimization does not apply to it.
    pub fn new(tracee: Tracee) -> Option<Poller> {
        let [open_function, read_function] =
            Function::find(tracee, ["os.init", "internal/poll.(*FD).Read"])?;
        Some(Poller {
            open_function,
            read_function,
            stage: Stage::Starting,
            epoll: None,
            monitor: Monitor::default(),
        })
    }

    /// Returns whether every system call must be traced for now, so that the supervisor can check whether the first
    /// read goes through `os.Stdin`.
    pub fn must_trace_all_calls(&self) -> bool {
        matches!(self.stage, Stage::Opened)
    }
}

impl Guest {
    /// Inspects the system call that a thread is entering, and restores blocking mode on standard input if necessary.
    /// Returns whether blocking mode was restored, in which case the thread must be resumed with `Resume::Restart`.
    pub(in crate::platform) fn restore_blocking_stdin_if_needed(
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
                let is_opening = poller.open_function.is_on_call_stack(tracee, registers);
                if is_opening {
                    poller.stage = Stage::Opened;
                    self.set_stdin_blocking(id, false)?;
                }
                !is_opening
            }
            (Sysno::fcntl, _) if first == 0 && accesses_flags => {
                !poller.open_function.is_on_call_stack(tracee, registers)
            }
            (Sysno::epoll_ctl, Stage::Opened) if third == 0 => {
                poller.epoll = Some(first);
                false
            }
            (Sysno::read, Stage::Opened) if first == 0 => {
                let is_polled = poller.read_function.is_on_call_stack(tracee, registers);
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

    /// Returns the effective timeout for an `epoll_pwait` on the descriptor `epoll`.
    ///
    /// The runtime rounds the time until its next timer down to whole milliseconds. It therefore wakes too early, and
    /// has to wait for one more millisecond. Adding that millisecond here merges the two waits into one.
    pub(in crate::platform) fn poller_timeout(&self, epoll: u64, timeout: Duration) -> Duration {
        const ROUNDING: Duration = Duration::from_millis(1);
        let is_runtime_poller = self
            .poller
            .as_ref()
            .is_some_and(|poller| poller.epoll == Some(epoll));
        if is_runtime_poller && timeout > ROUNDING {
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
        let result =
            self.execute_call(id, Sysno::seccomp, &Filter::Standard.copy_to_guest(tracee)?)?;
        if result != 0 {
            let error = io::Error::from_raw_os_error(-result as i32);
            return Err(system_error("add a seccomp filter")(error).into());
        }
        // If the program has not read yet, remove standard input from the epoll set, because the program may want to
        // register the descriptor itself. After the first read, keep the registration, because a goroutine may be
        // waiting for input.
        if let Some(Poller {
            stage: Stage::Opened,
            epoll: Some(epoll),
            ..
        }) = poller
        {
            let arguments = [epoll, libc::EPOLL_CTL_DEL as u64, 0, 0];
            self.execute_extra_call(id, Sysno::epoll_ctl, &arguments)?;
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

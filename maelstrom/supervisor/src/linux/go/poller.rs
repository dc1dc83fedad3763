//! An optimization for Go programs: the program waits for standard input in the Go runtime's network poller, instead of
//! in a blocking read.
//!
//! The supervisor traces the program with ptrace, and must normally intercept every read that might block. To avoid
//! this cost, it sets the `O_NONBLOCK` flag on standard input at startup. Go's `os` package sees this flag and
//! registers the descriptor with the poller. Reads then never block, so they need no interception. As a further
//! benefit, a message can be read and handled on the same thread.
//!
//! A program that uses only `os.Stdin` cannot tell that the descriptor is non-blocking. A child process could tell, and
//! so could code that uses the descriptor directly. The supervisor therefore restores blocking mode before either of
//! them can see the flag.

use std::io;
use std::time::Duration;

use rustix::event::PollFlags;
use syscalls::Sysno;

use super::monitor::Monitor;
use super::symbols::Function;
use crate::platform::arch::Registers;
use crate::platform::descriptor::Descriptor;
use crate::platform::filter::Filter;
use crate::platform::guest::Guest;
use crate::platform::kernel::tracee::Tracee;
use crate::platform::system_error;
use crate::platform::thread::{Abort, AwaitedFiles, Id};

/// The state of this optimization for one *guest* (a supervised program). The optimization stays active as long as the
/// guest is a single Go process and reads its input only through `os.Stdin`.
pub(crate) struct Poller {
    /// The function that creates `os.Stdin`.
    stdin_constructor: Function,
    /// The function that `os.Stdin` calls to read from its descriptor.
    read_function: Function,
    stage: Stage,
    /// The Go runtime's epoll descriptor, or `None` until `os.Stdin` has been registered with the poller.
    epoll: Option<RuntimeEpoll>,
    /// The state of a related optimization, which keeps the runtime's monitor thread (`sysmon`) asleep.
    pub(super) monitor: Monitor,
}

/// The epoll descriptor of Go's runtime.
pub(crate) struct RuntimeEpoll {
    fd: u64,
    /// The runtime never closes the descriptor, so all waits can use one duplicate. That saves three of the supervisor's
    /// ten system calls per message.
    pub duplicate: AwaitedFiles,
}

#[derive(Clone, Copy)]
enum Stage {
    /// `os.Stdin` does not exist yet.
    Starting,
    /// `os.Stdin` exists, but the program has not read from it yet.
    Created,
    /// The program has started to read through `os.Stdin`.
    Reading,
}

impl Poller {
    /// Returns the initial state for a newly started program, or `None` if the optimization does not apply to that
    /// program.
    pub(crate) fn new(tracee: Tracee) -> Option<Poller> {
        let [stdin_constructor, read_function] =
            Function::find(tracee, ["os.init", "internal/poll.(*FD).Read"])?;
        Some(Poller {
            stdin_constructor,
            read_function,
            stage: Stage::Starting,
            epoll: None,
            monitor: Monitor::default(),
        })
    }

    /// Returns whether the supervisor must currently trace every system call. This is necessary from the creation of
    /// `os.Stdin` until the first read from standard input. The supervisor has to check that this read goes through
    /// `os.Stdin`.
    pub(crate) fn must_trace_all_calls(&self) -> bool {
        matches!(self.stage, Stage::Created)
    }
}

impl Guest {
    /// Inspects the system call that thread `id` is entering. Makes standard input blocking again if the call could
    /// reveal the non-blocking flag, or if the thread is in a busy loop. Returns `true` if blocking mode was restored.
    /// The caller must then restart the system call with `Resume::Restart`.
    pub(in crate::platform) fn restore_blocking_stdin_if_needed(
        &mut self,
        id: Id,
        registers: Registers,
    ) -> Result<bool, Abort> {
        let (Some(poller), Some(call)) = (&mut self.poller, registers.call()) else {
            return Ok(false);
        };
        let thread = &self.threads[&id];
        let tracee = thread.tracee;
        let is_busy = thread.is_in_busy_loop();
        // In the comparisons below, 0 is the descriptor of standard input.
        let [arg0, arg1, arg2, ..] = registers.arguments();
        let accesses_flags = matches!(arg1 as i32, libc::F_GETFL | libc::F_SETFL);
        let could_see_flag = match (call, poller.stage) {
            (Sysno::fcntl, Stage::Starting) if arg0 == 0 && accesses_flags => {
                let is_creating_stdin =
                    poller.stdin_constructor.is_on_call_stack(tracee, registers);
                if is_creating_stdin {
                    poller.stage = Stage::Created;
                    self.set_stdin_blocking(id, false)?;
                }
                !is_creating_stdin
            }
            (Sysno::fcntl, _) if arg0 == 0 && accesses_flags => {
                !poller.stdin_constructor.is_on_call_stack(tracee, registers)
            }
            // Only the first registration is the runtime's. The program may have an epoll descriptor of its own.
            (Sysno::epoll_ctl, Stage::Created) if arg2 == 0 && poller.epoll.is_none() => {
                let file =
                    Descriptor::duplicate(&self.processes[&thread.process].pidfd, arg0 as i32)?;
                poller.epoll = Some(RuntimeEpoll {
                    fd: arg0,
                    duplicate: [(file, PollFlags::IN)].into(),
                });
                false
            }
            (Sysno::read, Stage::Created) if arg0 == 0 => {
                let is_through_os_stdin = poller.read_function.is_on_call_stack(tracee, registers);
                if is_through_os_stdin {
                    poller.stage = Stage::Reading;
                }
                !is_through_os_stdin
            }
            (Sysno::readv, _) => arg0 == 0,
            (Sysno::clone, _) => arg0 as i32 & libc::CLONE_THREAD == 0,
            (Sysno::execve | Sysno::execveat, _) => true,
            _ => false,
        };
        // Also stop using the poller if the thread is in a busy loop. The poller would then delay input, because a busy
        // Go runtime checks it only every 10 ms.
        let must_leave_poller = could_see_flag || is_busy;
        if must_leave_poller {
            self.thread(id).registers = registers;
            self.leave_poller(id)?;
        }
        Ok(must_leave_poller)
    }

    /// Returns the epoll descriptor of Go's runtime, if its number is `fd`.
    pub(in crate::platform) fn runtime_epoll(&self, fd: u64) -> Option<&RuntimeEpoll> {
        self.poller
            .as_ref()?
            .epoll
            .as_ref()
            .filter(|epoll| epoll.fd == fd)
    }

    /// Returns the timeout to use when the guest calls `epoll_pwait` on the descriptor `epoll`.
    ///
    /// The Go runtime sets `timeout` to the time until its next timer, rounded down to whole milliseconds. It therefore
    /// wakes too early, and has to wait again for one more millisecond. This method adds that millisecond, so that a
    /// single wait is enough.
    pub(in crate::platform) fn poller_timeout(&self, epoll: u64, timeout: Duration) -> Duration {
        const ROUNDING: Duration = Duration::from_millis(1);
        if self.runtime_epoll(epoll).is_some() && timeout > ROUNDING {
            timeout + ROUNDING
        } else {
            timeout
        }
    }

    /// Ends the optimization: makes standard input blocking again, and starts to trace reads from it. `os.Stdin` also
    /// works with a blocking descriptor.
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
        // If the program has not read from `os.Stdin` yet, remove standard input from the epoll set, because the
        // program may want to register the descriptor itself. Otherwise leave the descriptor in the set, because a
        // goroutine may be waiting for input.
        if let Some(Poller {
            stage: Stage::Created,
            epoll: Some(epoll),
            ..
        }) = poller
        {
            let arguments = [epoll.fd, libc::EPOLL_CTL_DEL as u64, 0, 0];
            self.execute_extra_call(id, Sysno::epoll_ctl, &arguments)?;
        }
        Ok(())
    }

    /// Makes standard input blocking or non-blocking. Does nothing if the program has closed or replaced descriptor 0.
    fn set_stdin_blocking(&mut self, id: Id, is_blocking: bool) -> Result<(), Abort> {
        match self.descriptor(id, 0) {
            Ok(file) if self.streams.is_stdin(&file) => Ok(file.set_blocking(is_blocking)?),
            Err(error) if error.raw_os_error() != Some(libc::EBADF) => Err(error.into()),
            _ => Ok(()),
        }
    }
}

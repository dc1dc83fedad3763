//! The threads and processes of a guest, and what a thread can wait for.

use std::collections::BTreeSet;
use std::io;
use std::os::fd::OwnedFd;
use std::process::ExitStatus;
use std::time::Duration;

use rustix::event::PollFlags;

use super::arch::Registers;
use super::clock::Deadline;
use super::descriptor::Descriptor;
use super::kernel::tracee::Tracee;
use super::mounts::Inode;
use super::preempt::Pause;
use super::preempt::breakpoints::Breakpoints;
use crate::Error;

/// A virtual thread or process ID, as the guest sees it.
pub type Id = i32;

pub struct Process {
    /// The first thread, whose real ID is the process ID.
    pub leader: Tracee,
    pub pidfd: OwnedFd,
    pub parent: Id,
    pub group: Id,
    /// Set from the end of the process until its parent has waited for it.
    pub status: Option<ExitStatus>,
    /// The addresses of the system calls that were checked for a fast path.
    pub examined_calls: BTreeSet<u64>,
    pub breakpoints: Breakpoints,
    /// Whether a signal was sent to the process since the scheduler last chose a thread.
    pub has_new_signal: bool,
}

pub struct Thread {
    pub tracee: Tracee,
    pub process: Id,
    /// The registers at the entry of its current system call.
    pub registers: Registers,
    pub state: State,
    pub signals: Pending,
    /// The address of the futex that the kernel clears when the thread ends.
    pub exit_futex: u64,
    /// How often it has polled or yielded since it last waited.
    pub idle_polls: u32,
    /// The number of bytes that its current `write` has already transferred.
    pub written: usize,
    /// Both ends of the named pipe that it is opening, once its peer has arrived.
    pub fifo: Option<Descriptor>,
    pub pause: Option<Pause>,
}

impl Thread {
    pub fn new(tracee: Tracee, process: Id) -> Thread {
        Thread {
            tracee,
            process,
            registers: Registers::default(),
            state: State::Ready(Resume::Proceed),
            signals: Pending::None,
            exit_futex: 0,
            idle_polls: 0,
            written: 0,
            fifo: None,
            pause: None,
        }
    }

    pub fn wait(&self) -> Option<&Wait> {
        match &self.state {
            State::Ready(_) => None,
            State::Waiting(wait) => Some(wait),
        }
    }

    /// Returns whether the thread waits until it can write to a descriptor.
    pub fn is_waiting_to_write(&self) -> bool {
        matches!(self.wait().map(|wait| &wait.event), Some(Event::Files(files))
            if files.iter().any(|(_, events)| events.contains(PollFlags::OUT)))
    }

    /// Ends the thread's wait because its event has occurred.
    pub fn wake(&mut self) {
        if let Some(wait) = self.wait() {
            self.state = State::Ready(wait.on_event);
        }
    }
}

/// The cached state of a thread's pending signals. Querying the kernel is slow.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pending {
    None,
    Possible,
    /// All pending signals are blocked, which cannot change until the thread runs.
    Blocked,
}

pub enum State {
    Ready(Resume),
    Waiting(Wait),
}

/// How a stopped thread continues.
#[derive(Clone, Copy)]
pub enum Resume {
    /// The kernel performs the thread's system call, if it is at one.
    Proceed,
    /// The system call returns this result.
    Return(i64),
    /// The supervisor handles the system call again.
    Retry,
    /// The thread executes its system call instruction again.
    Restart,
    /// A sleep fails with `EINTR`, and stores the time until its `end` at `address`.
    InterruptSleep { end: Duration, address: u64 },
    /// The call is not performed. A signal makes it fail or restart, depending on the handler's flags.
    Interrupt,
    /// Like `Interrupt`, for a call that the kernel has already performed without success.
    InterruptPerformed,
    /// A `select` reports the descriptors that are ready now, and the time until its `end`.
    FinishSelect { end: Option<Duration> },
    /// The kernel interrupts a `select`, which then stores the time until its `end`.
    InterruptSelect { end: Duration },
    /// The kernel completes a `clone`, whose result is replaced by this virtual ID.
    FinishClone(Id),
    /// The thread executes the instruction that the breakpoint at this address replaces.
    PassBreakpoint(u64),
    /// The thread continues a spin loop, at whichever instruction the watchdog has interrupted it.
    Spin,
}

impl Resume {
    pub fn error(errno: i32) -> Resume {
        Resume::Return(-i64::from(errno))
    }
}

/// A wait, and how the thread continues after each of the three ways in which it can end.
pub struct Wait {
    pub event: Event,
    pub on_event: Resume,
    pub deadline: Option<Deadline>,
    pub on_timeout: Resume,
    /// `None` if signals do not end the wait. With [`Resume::Proceed`], the kernel finds the signal
    /// and interrupts or restarts the real call by its usual rules.
    pub on_signal: Option<Resume>,
    /// The signals that are blocked during the wait, if the call replaces the thread's mask.
    pub signal_mask: Option<u64>,
}

impl Wait {
    /// Returns a wait that only `event` or a signal ends.
    pub fn new(event: Event, on_event: Resume) -> Wait {
        Wait {
            event,
            on_event,
            deadline: None,
            on_timeout: on_event,
            on_signal: Some(Resume::Proceed),
            signal_mask: None,
        }
    }

    pub fn until(self, deadline: Option<Deadline>, on_timeout: Resume) -> Wait {
        Wait {
            deadline,
            on_timeout,
            ..self
        }
    }

    pub fn on_signal(self, on_signal: Option<Resume>) -> Wait {
        Wait { on_signal, ..self }
    }

    pub fn with_signal_mask(self, signal_mask: Option<u64>) -> Wait {
        Wait {
            signal_mask,
            ..self
        }
    }
}

pub enum Event {
    /// Only the deadline or a signal ends the wait.
    Never,
    Futex(Futex),
    /// One of the descriptors is ready.
    Files(Vec<(Descriptor, PollFlags)>),
    /// One of the signals in this mask is pending, even if it is blocked.
    Signals(u64),
    /// Another thread opens the other end of a named pipe.
    FifoPeer(FifoEnd),
    ChildExit,
    /// All other threads of the process have ended.
    LastThread,
    /// This child of a `vfork` executes a program or ends.
    VforkDone(Id),
}

pub struct FifoEnd {
    pub inode: Inode,
    pub is_writer: bool,
}

#[derive(Clone, Copy)]
pub struct Futex {
    pub address: u64,
    /// The value of the word when the wait began.
    pub value: i32,
    pub bitset: u32,
    /// Whether other processes may wake it.
    pub is_shared: bool,
    /// The position in the queue. Like Linux, the supervisor wakes waiters in FIFO order.
    pub ticket: u64,
}

/// The result of handling a stop.
pub enum Outcome {
    /// The thread keeps running.
    Continue(Resume),
    /// The thread is ready, but the scheduler may run another one first.
    Yield(Resume),
    Wait(Wait),
    /// The thread no longer exists.
    Gone,
}

impl Outcome {
    pub const PROCEED: Outcome = Outcome::Continue(Resume::Proceed);

    pub fn returning(result: impl Into<i64>) -> Outcome {
        Outcome::Continue(Resume::Return(result.into()))
    }
}

/// Why handling a stop ended early.
pub enum Abort {
    /// The guest's system call fails with this `errno`.
    Errno(i32),
    /// The thread's process is exiting.
    Exiting,
    Fatal(Error),
}

pub type Handled = Result<Outcome, Abort>;

impl From<Error> for Abort {
    fn from(error: Error) -> Abort {
        Abort::Fatal(error)
    }
}

impl From<io::Error> for Abort {
    fn from(source: io::Error) -> Abort {
        match source.raw_os_error() {
            // The guest passed a bad pointer or descriptor.
            Some(errno @ (libc::EFAULT | libc::EBADF | libc::ENOTSOCK)) => Abort::Errno(errno),
            // A stopped thread disappears only when its process is killed.
            Some(libc::ESRCH) => Abort::Exiting,
            _ => Abort::Fatal(Error::System {
                action: "control a thread",
                source,
            }),
        }
    }
}

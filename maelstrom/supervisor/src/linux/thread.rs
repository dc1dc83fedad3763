//! The threads and processes of a guest (a supervised program), and the events that a thread can wait for.

use std::collections::BTreeSet;
use std::io;
use std::os::fd::OwnedFd;
use std::process::ExitStatus;
use std::rc::Rc;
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

/// A virtual thread or process ID, which the guest sees instead of the kernel's real ID.
pub(crate) type Id = i32;

pub(crate) struct Process {
    /// The main thread, which Linux calls the thread group leader. The kernel uses this thread's ID as the process ID.
    pub leader: Tracee,
    pub pidfd: OwnedFd,
    pub parent: Id,
    pub group: Id,
    /// The exit status, or `None` if the process is still running. An exited process is kept until its parent waits for
    /// it.
    pub status: Option<ExitStatus>,
    /// The addresses of the system call instructions that the supervisor has already inspected. The supervisor checks
    /// each instruction once, to see whether it belongs to Go's runtime and can be patched to run faster.
    pub inspected_call_sites: BTreeSet<u64>,
    pub breakpoints: Breakpoints,
    /// Whether a signal has been sent to the process since the scheduler last chose a thread to run.
    pub has_new_signal: bool,
}

pub(crate) struct Thread {
    pub tracee: Tracee,
    pub process: Id,
    /// The registers as they were when the thread entered its current system call.
    pub registers: Registers,
    pub state: State,
    pub pending_signals: PendingSignals,
    /// The address of the futex that the kernel clears when the thread exits, or 0 if there is none.
    pub exit_futex: u64,
    /// The number of times that the thread has polled or yielded since it last blocked.
    pub idle_polls: u32,
    /// The number of bytes that the thread's current `write` has already transferred.
    pub bytes_written: usize,
    /// A descriptor for the named pipe that this thread is waiting to open. Once another thread opens the opposite end,
    /// the supervisor opens both ends and stores the descriptor here. This thread's `open` then does not block in the
    /// kernel.
    pub fifo: Option<Descriptor>,
    /// The thread's most recent pause. The supervisor pauses threads to simulate preemption. This field stays set after
    /// the pause has ended.
    pub pause: Option<Pause>,
}

impl Thread {
    pub(crate) fn new(tracee: Tracee, process: Id) -> Thread {
        Thread {
            tracee,
            process,
            registers: Registers::default(),
            state: State::Ready(Resume::Proceed),
            pending_signals: PendingSignals::None,
            exit_futex: 0,
            idle_polls: 0,
            bytes_written: 0,
            fifo: None,
            pause: None,
        }
    }

    /// Returns what the thread is waiting for, or `None` if the thread is ready to run.
    pub(crate) fn current_wait(&self) -> Option<&Wait> {
        match &self.state {
            State::Ready(_) => None,
            State::Waiting(wait) => Some(wait),
        }
    }

    /// Returns the descriptors that the thread is waiting for, each with its events.
    pub(crate) fn awaited_files(&self) -> &[(Descriptor, PollFlags)] {
        match self.current_wait().map(|wait| &wait.event) {
            Some(Event::Files(files)) => files,
            _ => &[],
        }
    }

    /// Marks the thread as ready to run. Call this when the event that the thread is waiting for has occurred.
    pub(crate) fn wake(&mut self) {
        if let Some(wait) = self.current_wait() {
            self.state = State::Ready(wait.on_event);
        }
    }
}

/// What the supervisor knows about a thread's pending signals. This is cached because querying the kernel is slow.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PendingSignals {
    /// No signal is pending.
    None,
    /// A signal may be pending, so the kernel has to be queried.
    Possible,
    /// The thread's signal mask blocks all pending signals. This stays true until the thread runs, because only the
    /// thread itself can change its mask.
    Blocked,
}

pub(crate) enum State {
    Ready(Resume),
    Waiting(Wait),
}

/// The way in which a stopped thread is resumed.
#[derive(Clone, Copy)]
pub(crate) enum Resume {
    /// The thread continues unchanged. If it is entering a system call, the kernel executes that call.
    Proceed,
    /// The system call returns this result.
    Return(i64),
    /// The thread stays stopped, and the supervisor's handler for the system call runs again.
    RerunHandler,
    /// The thread is rewound, so that it executes its system call instruction again.
    Restart,
    /// The thread's sleep fails with `EINTR`. The sleep would have lasted until `end`, and the remaining time is
    /// written to `address`.
    InterruptSleep { end: Duration, address: u64 },
    /// A signal interrupts the call before the call is executed. The call restarts if the signal handler has the flag
    /// `SA_RESTART`, and fails otherwise.
    Interrupt,
    /// Like `Interrupt`, but for a call that the kernel has already attempted without success.
    InterruptAfterAttempt,
    /// The thread's `select` returns the descriptors that are ready now. Its timeout argument is set to the time
    /// remaining until `end`.
    FinishSelect { end: Option<Duration> },
    /// A signal interrupts the thread's `select`. Its timeout argument is set to the time remaining until `end`.
    InterruptSelect { end: Duration },
    /// The kernel completes a `clone`, and the supervisor replaces the result with this virtual ID.
    FinishClone(Id),
    /// The thread has hit the breakpoint at this address. The thread now executes the original instruction there.
    StepOverBreakpoint(u64),
    /// The supervisor interrupted the thread in a spin loop, not at a system call. The thread continues from there.
    ContinueSpinning,
}

impl Resume {
    pub(crate) fn error(errno: i32) -> Resume {
        Resume::Return(-i64::from(errno))
    }
}

/// The state of a blocked thread. A wait can end in three ways: the event occurs, the deadline expires, or a signal
/// arrives. Each case has its own `Resume`.
pub(crate) struct Wait {
    pub event: Event,
    pub on_event: Resume,
    pub deadline: Option<Deadline>,
    pub on_timeout: Resume,
    /// How to resume the thread after a signal, or `None` if signals do not end the wait. With [`Resume::Proceed`], the
    /// kernel executes the system call, notices the pending signal, and interrupts or restarts the call as usual.
    pub on_signal: Option<Resume>,
    /// The temporary signal mask that a system call such as `ppoll` has specified for this wait, if any.
    pub signal_mask: Option<u64>,
}

impl Wait {
    /// Returns a wait that has no deadline. It ends when `event` occurs or a signal arrives.
    pub(crate) fn new(event: Event, on_event: Resume) -> Wait {
        Wait {
            event,
            on_event,
            deadline: None,
            on_timeout: on_event,
            on_signal: Some(Resume::Proceed),
            signal_mask: None,
        }
    }

    pub(crate) fn until(self, deadline: Option<Deadline>, on_timeout: Resume) -> Wait {
        Wait {
            deadline,
            on_timeout,
            ..self
        }
    }

    pub(crate) fn on_signal(self, on_signal: Option<Resume>) -> Wait {
        Wait { on_signal, ..self }
    }

    pub(crate) fn with_signal_mask(self, signal_mask: Option<u64>) -> Wait {
        Wait {
            signal_mask,
            ..self
        }
    }
}

pub(crate) enum Event {
    /// There is no event to wait for, as in `sleep`. Only the deadline or a signal ends the wait.
    Never,
    Futex(Futex),
    /// One of the descriptors is ready.
    Files(AwaitedFiles),
    /// One of the signals in this set is pending. Blocked signals count too.
    Signals(u64),
    /// Another thread opens the other end of a named pipe.
    FifoPeer(FifoEnd),
    ChildExit,
    /// All other threads of the process have exited.
    OtherThreadsExited,
    /// The `vfork` child with this ID calls `execve` or exits.
    VforkDone(Id),
}

/// Descriptors, each with the events to wait for. Several waits can share the list.
pub(crate) type AwaitedFiles = Rc<[(Descriptor, PollFlags)]>;

pub(crate) struct FifoEnd {
    pub inode: Inode,
    pub is_writer: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Futex {
    pub address: u64,
    /// The value of the futex word when the wait began.
    pub value: i32,
    pub bitset: u32,
    /// Whether other processes may wake the waiter.
    pub is_shared: bool,
    /// The waiter's position in the futex's queue. Like Linux, the supervisor wakes waiters in FIFO order.
    pub ticket: u64,
}

/// What a thread does next, once its ptrace stop has been handled.
pub(crate) enum Transition {
    /// The thread keeps running.
    Continue(Resume),
    /// The thread is ready to run, but the scheduler may run another thread first.
    Yield(Resume),
    Wait(Wait),
    /// The thread no longer exists.
    Gone,
}

impl Transition {
    pub(crate) const PROCEED: Transition = Transition::Continue(Resume::Proceed);

    pub(crate) fn returning(result: impl Into<i64>) -> Transition {
        Transition::Continue(Resume::Return(result.into()))
    }
}

/// The reason why the handler of a ptrace stop returned early.
pub(crate) enum Abort {
    /// The guest's system call fails with this `errno`.
    Errno(i32),
    /// The thread's process is exiting.
    Exiting,
    /// The guest cannot be simulated any further.
    Fatal(Error),
}

pub(crate) type HandlerResult = Result<Transition, Abort>;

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
            // `ESRCH` means that the thread no longer exists. A stopped thread can disappear only if its process is
            // killed.
            Some(libc::ESRCH) => Abort::Exiting,
            _ => Abort::Fatal(Error::System {
                action: "control a thread",
                source,
            }),
        }
    }
}

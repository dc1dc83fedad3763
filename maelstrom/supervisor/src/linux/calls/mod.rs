//! Dispatches each intercepted system call to its handler.
//!
//! The supervisor runs a program, called the *guest*, deterministically by intercepting its system calls. In every
//! handler, the parameter `id` identifies the guest thread that made the call.

mod files;
mod futex;
mod io;
mod machine;
mod paths;
mod pipes;
mod poll;
mod process;
mod signals;
mod sockets;
mod time;
pub(crate) mod timers;

use syscalls::Sysno::{self, *};

use super::arch::{self, FSTATAT, LegacyCall};
use super::file_watch::Change;
use super::guest::Guest;
use super::thread::{Abort, HandlerResult, Id, Resume, Transition};
use super::unsupported_error;

/// The lowest-numbered system call that was added in Linux 5.1. Starting with this call, system call numbers are the
/// same on every architecture.
const FIRST_UNIFIED_CALL: Sysno = pidfd_send_signal;

impl Guest {
    /// Handles the system call that a thread is entering.
    // The patterns below are variants of `Sysno`. If this architecture lacks one of those variants, Rust treats its
    // name as a variable that matches every call. The later arms then become unreachable, and the `deny` attribute
    // turns that into a compile error.
    #[deny(unreachable_patterns)]
    pub(super) fn handle_call(&mut self, id: Id) -> HandlerResult {
        let registers = self.thread(id).registers;
        let Some(call) = registers.call() else {
            return self.refuse_call("a call with an unknown number");
        };
        // If Go's runtime made this call, patch the call site so that later calls can often bypass the supervisor.
        if matches!(call, futex | nanosleep) {
            self.install_fast_path(id)?;
        }
        let [first_arg, second_arg, ..] = registers.arguments();
        match call {
            futex => self.handle_futex(id),
            sched_yield => self.yield_now(id, Resume::Return(0)),

            read | readv | recvfrom | recvmsg | recvmmsg | accept | accept4 => {
                self.handle_read(id, call)
            }
            write | writev | sendto | sendmsg | sendmmsg => self.handle_write(id, call),
            pipe2 => self.create_pipe(id),
            flock => self.lock_file(id, call),
            fcntl => match second_arg as i32 {
                libc::F_SETLKW | libc::F_OFD_SETLKW => self.lock_file(id, call),
                libc::F_GETPIPE_SZ | libc::F_SETPIPE_SZ => self.handle_pipe_size(id),
                libc::F_SETFL => self.set_status_flags(id),
                _ => Ok(Transition::PROCEED),
            },
            ioctl if second_arg as u32 == libc::FIONREAD as u32 => self.handle_fionread(id),
            // The only other `ioctl` request that the supervisor intercepts is FIONBIO.
            ioctl => self.set_status_flags(id),

            bind => self.handle_bind(id),
            connect => self.handle_connect(id),
            getsockname => self.handle_getsockname(id),
            listen => {
                self.has_listened = true;
                Ok(Transition::PROCEED)
            }

            epoll_pwait | epoll_pwait2 => self.handle_epoll(id, call),
            ppoll => self.handle_poll(id, call),
            pselect6 => self.handle_select(id, call),

            clock_gettime | gettimeofday => self.read_clock(id, call),
            nanosleep | clock_nanosleep => self.handle_sleep(id, call),
            setitimer | getitimer => self.handle_interval_timer(id, call),
            timer_create => self.create_posix_timer(id),
            timer_settime | timer_gettime | timer_getoverrun | timer_delete => {
                self.handle_posix_timer(id, call)
            }
            timerfd_create => self.create_timerfd(id),
            timerfd_settime | timerfd_gettime => self.handle_timerfd(id, call),

            clone => self.handle_clone(id),
            execve | execveat => self.handle_execve(id, call),
            exit => self.exit_thread(id),
            wait4 | waitid => self.wait_for_child(id, call),
            getpid | gettid | getppid | set_tid_address | getpgid | setpgid | getsid | setsid => {
                self.handle_id_call(id, call)
            }
            prlimit64 => self.handle_prlimit(id),
            personality => self.set_personality(id),

            kill | tkill | tgkill | rt_sigqueueinfo | rt_tgsigqueueinfo => {
                self.send_signal(id, call)
            }
            rt_sigsuspend | rt_sigtimedwait => self.await_signal(id, call),

            openat => self.handle_open(id),
            fstat | FSTATAT | statx => self.handle_stat(id, call),
            getdents64 => self.handle_getdents(id),
            getcwd | readlinkat => self.handle_path_query(id, call),
            utimensat => self.handle_utimensat(id),
            pwrite64 | pwritev | fallocate => self.handle_file_change(id, first_arg, Change::Write),
            ftruncate => self.handle_file_change(id, first_arg, Change::Truncate),
            sendfile => self.handle_sendfile(id),
            mkdirat | mknodat | linkat | symlinkat | renameat | renameat2 | unlinkat | truncate => {
                self.handle_path_change(id, call)
            }
            _ if !paths::path_indices(call).is_empty() => self.translate_and_forward(id, call),
            // Skip these calls to save time. Unsynced data stays in the page cache, so it survives even if the guest is
            // killed.
            fsync | fdatasync | sync | syncfs | sync_file_range => Ok(Transition::returning(0)),

            mmap => self.handle_executable_mmap(id),
            getrandom => self.get_random(id),
            sched_getaffinity | sched_getparam | getcpu | getpriority | sysinfo | getrusage
            | times => self.handle_machine_query(id, call),
            // Ignore the scheduling calls, because the supervisor does the scheduling. The only `prctl` option that
            // reaches this arm is `PR_SET_DUMPABLE`. Ignore it too, because it could block the supervisor's access to
            // the process.
            sched_setaffinity | sched_setscheduler | sched_getscheduler | sched_setparam
            | setpriority | ioprio_set | prctl => Ok(Transition::returning(0)),

            // Libraries try these calls first, and on `ENOSYS` they fall back to calls that the supervisor simulates.
            // The failure is therefore harmless, and there is no need to record it with `refuse_call`.
            clone3 | rseq | openat2 | preadv2 | pwritev2 | splice | tee | copy_file_range
            | pidfd_open | sched_getattr | sched_setattr => Err(Abort::Errno(libc::ENOSYS)),
            // Refuse these calls. Some real kernels lack them too, so portable programs already have a fallback.
            io_setup | signalfd4 | perf_event_open | userfaultfd | bpf | seccomp | add_key
            | keyctl | kcmp | name_to_handle_at | fanotify_init | process_vm_readv
            | process_vm_writev | vmsplice | move_pages | migrate_pages => {
                self.refuse_call(call.name())
            }
            // Also refuse any other call that was added in Linux 5.1 or later.
            _ if call.id() >= FIRST_UNIFIED_CALL.id() => self.refuse_call(call.name()),

            ptrace => Err(unsupported_error("a debugger (the system call ptrace)").into()),
            _ => match arch::legacy_call(call) {
                Some(LegacyCall::Alarm) => self.handle_alarm_call(id),
                Some(LegacyCall::Poll) => self.handle_poll(id, call),
                Some(LegacyCall::Select) => self.handle_select(id, call),
                Some(LegacyCall::Time) => self.read_clock(id, call),
                _ => Err(unsupported_error(format!("the system call {}", call.name())).into()),
            },
        }
    }

    /// Fails a call with `ENOSYS`, as if the kernel did not implement it. Also records the call's name in
    /// `refused_calls`. If the guest later exits because it needed the call, the recorded name helps explain the exit.
    fn refuse_call(&mut self, name: &'static str) -> HandlerResult {
        self.refused_calls.insert(name);
        Err(Abort::Errno(libc::ENOSYS))
    }
}

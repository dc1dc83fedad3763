//! Decides what happens at each system call that stops a guest.

mod fifo;
mod futex;
mod io;
mod machine;
mod poll;
mod process;
mod signals;
mod time;
pub mod timers;

use syscalls::Sysno::*;

use super::guest::Guest;
use super::thread::{Abort, Handled, Id, Outcome, Resume};
use super::unsupported;

impl Guest {
    /// Handles the system call that a thread is entering.
    pub(super) fn handle_call(&mut self, id: Id) -> Handled {
        let registers = self.thread(id).registers;
        let Some(call) = registers.call() else {
            let number = registers.call_number();
            return Err(unsupported(format!("the unknown system call {number}")).into());
        };
        if matches!(call, futex | nanosleep) {
            self.install_shortcut(id)?;
        }
        match call {
            futex => self.futex(id),
            sched_yield => self.yield_now(id, Resume::Return(0)),

            read | readv | recvfrom | recvmsg | recvmmsg | accept | accept4 => self.read(id, call),
            write | writev | sendto | sendmsg | sendmmsg => self.write(id, call),
            connect => self.connect(id),
            listen => {
                self.has_listened = true;
                Ok(Outcome::PROCEED)
            }
            fcntl if !io::awaits_lock(registers.arguments()[1]) => Ok(Outcome::PROCEED),
            flock | fcntl => self.lock_file(id, call),
            // Killing a guest does not lose the page cache, so flushing it would only cost time.
            fsync | fdatasync | sync | syncfs | sync_file_range => Ok(Outcome::returning(0)),

            epoll_wait | epoll_pwait | epoll_pwait2 => self.epoll(id, call),
            poll | ppoll => self.poll(id, call),
            select | pselect6 => self.select(id, call),

            clock_gettime | gettimeofday | time => self.read_clock(id, call),
            nanosleep | clock_nanosleep => self.sleep(id, call),
            alarm | setitimer | getitimer => self.interval_timer(id, call),
            timer_create => self.create_posix_timer(id),
            timer_settime | timer_gettime | timer_getoverrun | timer_delete => {
                self.posix_timer(id, call)
            }
            timerfd_create | timerfd_settime | timerfd_gettime => self.timer_file(id, call),

            clone | fork | vfork => self.clone_thread(id, call),
            execve | execveat => self.execute(id),
            exit => self.exit_thread(id),
            wait4 | waitid => self.wait_for_child(id, call),
            getpid | gettid | getppid | set_tid_address | getpgrp | getpgid | setpgid | getsid
            | setsid => self.identity(id, call),
            prlimit64 => self.resource_limit(id),

            kill | tkill | tgkill => self.send_signal(id, call),
            pause | rt_sigsuspend | rt_sigtimedwait => self.await_signal(id, call),

            mmap => self.map_code(id),
            open | openat => self.open(id, call),
            getrandom => self.get_random(id),
            sched_getaffinity | sched_getparam | getcpu | getpriority | sysinfo | getrusage
            | times => self.describe_machine(id, call),
            // The supervisor does the scheduling. The only traced `prctl` is PR_SET_DUMPABLE, which
            // would lock the supervisor out of the process.
            sched_setaffinity | sched_setscheduler | sched_getscheduler | sched_setparam
            | setpriority | prctl => Ok(Outcome::returning(0)),

            // Libraries probe for these calls, and fall back to ones that are simulated.
            clone3 | rseq | openat2 | preadv2 | pwritev2 | sendfile | splice | tee
            | copy_file_range | pidfd_open | sched_getattr | sched_setattr => {
                Err(Abort::Errno(libc::ENOSYS))
            }
            // Most programs fall back from these too, but some cannot.
            io_uring_setup | io_setup | signalfd | signalfd4 | futex_waitv | perf_event_open
            | userfaultfd => {
                self.refused.insert(call.name());
                Err(Abort::Errno(libc::ENOSYS))
            }
            _ => Err(unsupported(format!("the system call {}", call.name())).into()),
        }
    }
}

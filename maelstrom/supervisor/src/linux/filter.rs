//! The seccomp filter, which selects the system calls that the supervisor intercepts. The *supervisor* runs a program
//! (the *guest*) deterministically under ptrace.
//!
//! *Untraced* calls go straight to the kernel. They do not normally block, and they do not expose clocks, randomness,
//! real process IDs or real paths. Every other call is *traced*: it causes a ptrace stop, and the supervisor decides
//! how to handle it. An unexpected call therefore cannot bypass the supervisor.

use std::collections::BTreeMap;
use std::io;
use std::sync::LazyLock;

use seccompiler::SeccompCmpOp::{Eq, Le, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use syscalls::Sysno::{self, *};

use super::arch::{self, FSTATAT, SECCOMP_ARCH, SHARED_ADDRESS};
use super::clock::SCRATCH_OFFSET;
use super::kernel::tracee::Tracee;

#[rustfmt::skip]
const UNTRACED: &[Sysno] = &[
    // Memory
    brk, munmap, mremap, mprotect, madvise, msync, mincore, mlock, mlock2, munlock, mlockall,
    munlockall, mbind, get_mempolicy, set_mempolicy, membarrier, memfd_create, pkey_alloc,
    pkey_free, pkey_mprotect, shmget, shmat, shmdt, shmctl,
    // Descriptors
    close, close_range, dup, dup3, eventfd2, epoll_create1, epoll_ctl, inotify_init1,
    inotify_rm_watch,
    // Files
    lseek, pread64, preadv, fstatfs, fchdir, fchmod, fchown, umask, fadvise64, readahead, fgetxattr,
    flistxattr, fsetxattr, fremovexattr,
    // Sockets
    socket, socketpair, shutdown, getpeername, getsockopt, setsockopt,
    // Signals
    rt_sigaction, rt_sigprocmask, rt_sigpending, rt_sigreturn, sigaltstack, restart_syscall,
    // Attributes of the process
    set_robust_list, uname, getrlimit, setrlimit, capget, getuid, geteuid, getgid,
    getegid, getresuid, getresgid, getgroups, setuid, setgid, setreuid, setregid, setresuid,
    setresgid, setgroups, sched_get_priority_min, sched_get_priority_max, clock_getres, exit_group,
];

/// The two variants of the filter. If a process has installed both, a call is traced if either filter traces it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Filter {
    Standard,
    /// The filter to use if the supervisor has made the guest's standard input non-blocking. Reads from standard input
    /// are untraced. `fcntl` calls on standard input are traced, because they could reveal the non-blocking mode to the
    /// guest.
    PolledStdin,
}

impl Filter {
    /// Copies the filter into a guest's memory. Returns the arguments for a `seccomp` call that installs the filter in
    /// all of the guest's threads.
    pub(crate) fn copy_to_guest(self, tracee: Tracee) -> io::Result<[u64; 3]> {
        static STANDARD: LazyLock<Vec<u8>> = LazyLock::new(|| encode(Filter::Standard));
        static POLLED_STDIN: LazyLock<Vec<u8>> = LazyLock::new(|| encode(Filter::PolledStdin));
        let program: &[u8] = match self {
            Filter::Standard => &STANDARD,
            Filter::PolledStdin => &POLLED_STDIN,
        };
        // The header is a 16-byte `struct sock_fprog`, which holds the program's length and address. The program
        // follows the header.
        let header_address = SHARED_ADDRESS + SCRATCH_OFFSET as u64;
        let length = program.len() / size_of::<libc::sock_filter>();
        tracee.write_words(header_address, [length as u64, header_address + 16])?;
        tracee.write(header_address + 16, program)?;
        // By default, seccomp enables slow mitigations against speculative-execution attacks. The filter is not meant
        // as a sandbox, so `SPEC_ALLOW` turns the mitigations off.
        let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW | libc::SECCOMP_FILTER_FLAG_TSYNC;
        Ok([libc::SECCOMP_SET_MODE_FILTER.into(), flags, header_address])
    }
}

/// Encodes a filter as an array of `struct sock_filter`.
fn encode(filter: Filter) -> Vec<u8> {
    let mut bytes = Vec::new();
    for instruction in compile(filter).expect("the rules are valid") {
        bytes.extend(instruction.code.to_ne_bytes());
        bytes.extend([instruction.jt, instruction.jf]);
        bytes.extend(instruction.k.to_ne_bytes());
    }
    bytes
}

fn compile(filter: Filter) -> Result<BpfProgram, BackendError> {
    // Builds a condition that compares a call's argument at `index` with `value`.
    let argument = |index, comparison, value: i32| {
        SeccompCondition::new(index, SeccompCmpArgLen::Dword, comparison, value as u64)
    };
    let mut untraced_fcntl_conditions = vec![
        argument(1, Ne, libc::F_SETLKW)?,
        argument(1, Ne, libc::F_OFD_SETLKW)?,
        argument(1, Ne, libc::F_GETPIPE_SZ)?,
        argument(1, Ne, libc::F_SETPIPE_SZ)?,
        argument(1, Ne, libc::F_SETFL)?,
    ];
    // Each of these calls is untraced if all of its conditions hold. Descriptors 0 to 2 are the standard streams.
    let mut conditional_rules = vec![
        // Do not trace small writes to a standard stream. Guests send their messages that way, so tracing would add
        // several ptrace stops per message. Such a write blocks if the pipe is full, but the supervisor's watchdog
        // thread then interrupts it. This is safe, because a write of at most `PIPE_BUF` bytes is atomic.
        (
            write,
            vec![argument(0, Le, 2)?, argument(2, Le, libc::PIPE_BUF as i32)?],
        ),
        (
            mmap,
            vec![argument(2, MaskedEq(libc::PROT_EXEC as u64), 0)?],
        ),
        (
            ioctl,
            vec![
                argument(1, Ne, libc::FIONREAD as i32)?,
                argument(1, Ne, libc::FIONBIO as i32)?,
            ],
        ),
        // Do not trace `fstat` on the standard streams, because Java calls `fstat` before each read.
        (fstat, vec![argument(0, Le, 2)?]),
        (
            FSTATAT,
            vec![argument(0, Le, 2)?, argument(3, Eq, libc::AT_EMPTY_PATH)?],
        ),
        (prctl, vec![argument(0, Ne, libc::PR_SET_DUMPABLE)?]),
        (prlimit64, vec![argument(0, Eq, 0)?]),
    ];
    if filter == Filter::PolledStdin {
        untraced_fcntl_conditions.push(argument(0, Ne, 0)?);
        conditional_rules.push((read, vec![argument(0, Eq, 0)?]));
        // Do not trace `epoll_pwait` if its timeout is zero. Go's runtime makes such a call before each blocking wait.
        conditional_rules.push((epoll_pwait, vec![argument(3, Eq, 0)?]));
    }
    conditional_rules.push((fcntl, untraced_fcntl_conditions));

    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = UNTRACED
        .iter()
        .chain(arch::UNTRACED)
        .map(|call| (call.id().into(), Vec::new()))
        .collect();
    for (call, conditions) in conditional_rules {
        rules.insert(call.id().into(), vec![SeccompRule::new(conditions)?]);
    }
    let on_mismatch = SeccompAction::Trace(0);
    let on_match = SeccompAction::Allow;
    SeccompFilter::new(rules, on_mismatch, on_match, SECCOMP_ARCH)?.try_into()
}

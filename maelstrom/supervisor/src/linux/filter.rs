//! The seccomp filter: the system calls that go to the kernel without a stop.
//!
//! These calls do not wait, and do not reveal time, randomness or real ids. Every other call stops,
//! so a call that nobody has thought about is reported instead of being performed.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use seccompiler::SeccompCmpOp::{Eq, Le, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use syscalls::Sysno::{self, *};

use super::arch::SECCOMP_ARCH;

#[rustfmt::skip]
const UNTRACED: &[Sysno] = &[
    // Memory
    brk, munmap, mremap, mprotect, madvise, msync, mincore, mlock, mlock2, munlock, mlockall,
    munlockall, mbind, get_mempolicy, set_mempolicy, membarrier, memfd_create, pkey_alloc,
    pkey_free, pkey_mprotect, shmget, shmat, shmdt, shmctl,
    // Descriptors
    close, close_range, dup, dup2, dup3, pipe, pipe2, ioctl, eventfd, eventfd2, epoll_create,
    epoll_create1, epoll_ctl, inotify_init, inotify_init1, inotify_add_watch, inotify_rm_watch,
    // Files
    creat, lseek, pread64, preadv, pwrite64, pwritev, stat, lstat, fstat, newfstatat, statx, statfs,
    fstatfs, access, faccessat, faccessat2, getdents, getdents64, getcwd, chdir, fchdir, readlink,
    readlinkat, rename, renameat, renameat2, mkdir, mkdirat, rmdir, link, linkat, symlink,
    symlinkat, unlink, unlinkat, mknod, mknodat, chmod, fchmod, fchmodat, fchmodat2, chown, fchown,
    lchown, fchownat, umask, truncate, ftruncate, fallocate, fadvise64, readahead, utime, utimes,
    utimensat, futimesat, getxattr, lgetxattr, fgetxattr, listxattr, llistxattr, flistxattr,
    setxattr, lsetxattr, fsetxattr, removexattr, lremovexattr, fremovexattr,
    // Sockets
    socket, socketpair, bind, shutdown, getsockname, getpeername, getsockopt, setsockopt,
    // Signals
    rt_sigaction, rt_sigprocmask, rt_sigpending, rt_sigreturn, sigaltstack, restart_syscall,
    // Attributes of the process
    arch_prctl, set_robust_list, uname, getrlimit, setrlimit, capget, getuid, geteuid, getgid,
    getegid, getresuid, getresgid, getgroups, setuid, setgid, setreuid, setregid, setresuid,
    setresgid, setgroups, sched_get_priority_min, sched_get_priority_max, clock_getres, exit_group,
];

/// The filter as an array of `struct sock_filter`.
pub static PROGRAM: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut bytes = Vec::new();
    for instruction in compile().expect("the rules are valid") {
        bytes.extend(instruction.code.to_ne_bytes());
        bytes.extend([instruction.jt, instruction.jf]);
        bytes.extend(instruction.k.to_ne_bytes());
    }
    bytes
});

fn compile() -> Result<BpfProgram, BackendError> {
    let argument = |index, comparison, value: i32| {
        SeccompCondition::new(index, SeccompCmpArgLen::Dword, comparison, value as u64)
    };
    let conditional = [
        // A short write to a standard stream is atomic, so the watchdog can interrupt it without a
        // trace if the pipe is full. Tracing these writes would add several stops per message.
        (
            write,
            vec![argument(0, Le, 2)?, argument(2, Le, libc::PIPE_BUF as i32)?],
        ),
        (
            fcntl,
            vec![
                argument(1, Ne, libc::F_SETLKW)?,
                argument(1, Ne, libc::F_OFD_SETLKW)?,
            ],
        ),
        (
            mmap,
            vec![argument(2, MaskedEq(libc::PROT_EXEC as u64), 0)?],
        ),
        (prctl, vec![argument(0, Ne, libc::PR_SET_DUMPABLE)?]),
        (prlimit64, vec![argument(0, Eq, 0)?]),
    ];

    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = UNTRACED
        .iter()
        .map(|call| (call.id().into(), Vec::new()))
        .collect();
    for (call, conditions) in conditional {
        rules.insert(call.id().into(), vec![SeccompRule::new(conditions)?]);
    }
    let (otherwise, on_match) = (SeccompAction::Trace(0), SeccompAction::Allow);
    SeccompFilter::new(rules, otherwise, on_match, SECCOMP_ARCH)?.try_into()
}

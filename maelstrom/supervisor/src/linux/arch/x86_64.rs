//! Registers, system calls and machine code of x86-64.
//!
//! The *supervisor* runs a program, the *guest*, under ptrace. The supervisor maps a *shared memory* region into each
//! guest process. That region holds the guest's virtual clocks and a copy of this file's assembly code.

use std::io;

use seccompiler::TargetArch;
use syscalls::Sysno;

use super::{FUNCTION_SIZE, LegacyCall, WALL_CLOCK_MASK};
use crate::platform::clock;
use crate::platform::go::fast_paths;
use crate::platform::kernel::tracee::Tracee;

pub(crate) const SECCOMP_ARCH: TargetArch = TargetArch::x86_64;

/// The address of the shared memory in every guest process. Nothing else is mapped there, because linkers place
/// programs at higher addresses.
pub(crate) const SHARED_ADDRESS: u64 = 0x10_0000;

/// Whether every kernel version can trap reads of the CPU's timestamp counter. A trapped read raises `SIGSEGV`.
pub(crate) const CAN_ALWAYS_TRAP_COUNTER: bool = true;

/// The CPU feature bits in `AT_HWCAP2` that are hidden from a guest. On x86-64, none need to be hidden.
pub(crate) const HIDDEN_HWCAP2: u64 = 0;

pub(crate) const FSTATAT: Sysno = Sysno::newfstatat;

/// The architecture-specific system calls that go straight to the kernel, without a ptrace stop.
pub(crate) const UNTRACED: &[Sysno] = &[
    Sysno::arch_prctl,
    Sysno::dup2,
    Sysno::epoll_create,
    Sysno::eventfd,
    Sysno::getdents,
    Sysno::inotify_init,
];

/// `int3`: stops the thread with `SIGTRAP`.
pub(crate) const TRAP: [u8; 1] = [0xcc];

/// `syscall; int3`: performs one system call and stops.
pub(crate) const CALL_AND_TRAP: [u8; 3] = [0x0f, 0x05, 0xcc];

/// Machine code that replaces the function behind libstdc++'s `std::random_device`. The original function uses the
/// `rdseed` instruction, which the supervisor cannot trap. The replacement instead returns 32 bits from `getrandom`:
/// `push rax; mov rdi, rsp; mov esi, 4; xor edx, edx; mov eax, 318; syscall; pop rax; mov eax, eax; ret`.
pub(crate) const RANDOM_DEVICE_REPLACEMENT: Option<&[u8]> = Some(&[
    0x50, 0x48, 0x89, 0xe7, 0xbe, 4, 0, 0, 0, 0x31, 0xd2, 0xb8, 0x3e, 1, 0, 0, 0x0f, 0x05, 0x58,
    0x89, 0xc0, 0xc3,
]);

/// The vDSO functions that are replaced. The assembly code below defines the replacements in the same order.
pub(crate) const VDSO_FUNCTIONS: [&str; 5] = [
    "__vdso_clock_gettime",
    "__vdso_gettimeofday",
    "__vdso_time",
    "__vdso_getcpu",
    "__vdso_getrandom",
];

/// The machine code of the system call sites in Go's `runtime.futex` and `runtime.usleep`. Each site loads the call's
/// last argument, and ends with `mov eax, number; syscall`, where `number` is the system call number.
///
/// The supervisor redirects these sites to *fast paths*, which handle common cases without a system call. In the
/// assembly code below, the fast paths come after the vDSO functions.
#[rustfmt::skip]
const GO_CALL_SITES: [&[u8]; 2] = [
    &[0x44, 0x8b, 0x4c, 0x24, 0x28, 0xb8, 202, 0, 0, 0, 0x0f, 0x05],
    &[0x48, 0x89, 0xe7, 0xbe, 0, 0, 0, 0, 0xb8, 35, 0, 0, 0, 0x0f, 0x05],
];

/// The number of functions in the assembly code below.
pub(super) const FUNCTION_COUNT: usize = VDSO_FUNCTIONS.len() + GO_CALL_SITES.len();

// The supervisor stores this code as data, and only guests execute it. Each `.org` directive pads a function to
// `FUNCTION_SIZE` bytes, and causes a build error if the function is longer than that.
//
// Each clock read decrements the counter `reads_left`. Once that counter is negative, the clock functions make the real
// system call. This lets the supervisor detect a thread that spins on the clock.
std::arch::global_asm!(
    ".pushsection .rodata",
    ".globl eddy_supervisor_code",
    ".hidden eddy_supervisor_code",
    "eddy_supervisor_code:",
    // clock_gettime
    "dec qword ptr [{reads_left}]; js 4f",
    "cmp edi, 11; ja 2f",
    "mov eax, {wall_clocks}; bt eax, edi; jnc 2f",
    "add qword ptr [{wall}], {tick}; mov rax, qword ptr [{wall}]; jmp 3f",
    "2: add qword ptr [{monotonic}], {tick}; mov rax, qword ptr [{monotonic}]",
    "3: xor edx, edx; mov ecx, 1000000000; div rcx",
    "mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret",
    "4: mov eax, 228; syscall; ret",
    ".org eddy_supervisor_code + {size}",
    // gettimeofday
    "dec qword ptr [{reads_left}]; js 2f",
    "test rdi, rdi; jz 2f",
    "test rsi, rsi; jnz 2f",
    "add qword ptr [{wall}], {tick}; mov rax, qword ptr [{wall}]",
    "xor edx, edx; mov ecx, 1000000000; div rcx; mov [rdi], rax",
    "mov eax, edx; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax",
    "xor eax, eax; ret",
    "2: mov eax, 96; syscall; ret",
    ".org eddy_supervisor_code + 2 * {size}",
    // time
    "dec qword ptr [{reads_left}]; js 3f",
    "mov rax, qword ptr [{wall}]; xor edx, edx; mov ecx, 1000000000; div rcx",
    "test rdi, rdi; jz 2f",
    "mov [rdi], rax",
    "2: ret",
    "3: mov eax, 201; syscall; ret",
    ".org eddy_supervisor_code + 3 * {size}",
    // getcpu
    "xor eax, eax; test rdi, rdi; jz 2f",
    "mov [rdi], eax",
    "2: test rsi, rsi; jz 3f",
    "mov [rsi], eax",
    "3: ret",
    ".org eddy_supervisor_code + 4 * {size}",
    // getrandom: return -ENOSYS, so that callers fall back to the real system call.
    "mov rax, -38; ret",
    ".org eddy_supervisor_code + 5 * {size}",
    // The fast paths for Go. At a patched call site, a `call` has replaced `mov eax, number`. If a fast path can handle
    // the request, it skips the `syscall` instruction that follows the `call`. Otherwise, it sets `eax` and returns to
    // that instruction.
    //
    // futex: if the request is a FUTEX_WAKE_PRIVATE for one thread, record it. The supervisor performs the wake-up
    // later.
    "cmp esi, 129; jne 2f",
    "cmp edx, 1; jne 2f",
    "mov rax, qword ptr [{wake_count}]; cmp rax, {max_wakes}; jae 2f",
    "mov qword ptr [8 * rax + {wakes}], rdi; inc qword ptr [{wake_count}]",
    "xor eax, eax; add qword ptr [rsp], 2; ret",
    "2: mov eax, 202; ret",
    ".org eddy_supervisor_code + 6 * {size}",
    // nanosleep: skip a short sleep by advancing the clocks. If a recorded futex wake-up is still pending, make the
    // real system call instead.
    "cmp qword ptr [{wake_count}], 0; jne 2f",
    "cmp qword ptr [rdi], 0; jne 2f",
    "mov rax, [rdi + 8]; cmp rax, {short_sleep}; ja 2f",
    "dec qword ptr [{sleeps_left}]; js 2f",
    "add qword ptr [{wall}], rax; add qword ptr [{monotonic}], rax",
    "xor eax, eax; add qword ptr [rsp], 2; ret",
    "2: mov eax, 35; ret",
    ".org eddy_supervisor_code + 7 * {size}",
    ".popsection",
    sleeps_left = const SHARED_ADDRESS + fast_paths::SLEEPS_LEFT_OFFSET as u64,
    wake_count = const SHARED_ADDRESS + fast_paths::WAKE_COUNT_OFFSET as u64,
    wakes = const SHARED_ADDRESS + fast_paths::WAKE_ADDRESSES_OFFSET as u64,
    max_wakes = const fast_paths::MAX_WAKES,
    short_sleep = const fast_paths::SHORT_SLEEP_NANOS,
    size = const FUNCTION_SIZE,
    wall_clocks = const WALL_CLOCK_MASK,
    wall = const SHARED_ADDRESS + clock::WALL_CLOCK_SHM_OFFSET as u64,
    monotonic = const SHARED_ADDRESS + clock::MONOTONIC_CLOCK_SHM_OFFSET as u64,
    reads_left = const SHARED_ADDRESS + clock::READS_LEFT_OFFSET as u64,
    tick = const clock::TICK_NANOS,
);

/// Returns the machine code for `mov eax, address; jmp rax`. The jump leads to the replacement for
/// `VDSO_FUNCTIONS[index]` in the shared memory.
pub(crate) fn jump_to_shared(index: usize) -> Vec<u8> {
    let address = SHARED_ADDRESS as usize + index * FUNCTION_SIZE;
    let [a, b, c, d] = (address as u32).to_le_bytes();
    vec![0xb8, a, b, c, d, 0xff, 0xe0]
}

/// Builds a patch that redirects a call site to its fast path. Returns the address to patch and the bytes to write
/// there. `code` is the machine code just before the address `end`.
///
/// Returns `None` if `code` does not end with a known call site. Also returns `None` for position-independent programs,
/// which are loaded too far from the shared memory for a relative call.
pub(crate) fn fast_path_patch(code: &[u8], end: u64) -> Option<(u64, Vec<u8>)> {
    let index = GO_CALL_SITES.iter().position(|site| code.ends_with(site))?;
    let target = SHARED_ADDRESS as usize + (VDSO_FUNCTIONS.len() + index) * FUNCTION_SIZE;
    let syscall_address = end - 2;
    let distance = i32::try_from(target as i64 - syscall_address as i64).ok()?;
    let [a, b, c, d] = distance.to_le_bytes();
    Some((syscall_address - 5, vec![0xe8, a, b, c, d]))
}

/// Recognizes the legacy system calls that `modern_equivalent` cannot translate, because no modern call takes the same
/// arguments. Returns `None` for any other call.
pub(crate) fn legacy_call(call: Sysno) -> Option<LegacyCall> {
    Some(match call {
        Sysno::alarm => LegacyCall::Alarm,
        Sysno::poll => LegacyCall::Poll,
        Sysno::select => LegacyCall::Select,
        Sysno::time => LegacyCall::Time,
        // `SetTimes` holds the index of the call's path argument.
        Sysno::utime | Sysno::utimes => LegacyCall::SetTimes(0),
        Sysno::futimesat => LegacyCall::SetTimes(1),
        _ => return None,
    })
}

/// Translates a legacy system call, such as `open`, to an equivalent that exists on every architecture, such as
/// `openat`. Other calls are returned unchanged.
fn modern_equivalent(call: Sysno, arguments: [u64; 6]) -> (Sysno, [u64; 6]) {
    use Sysno::*;
    const CURRENT_DIRECTORY: u64 = libc::AT_FDCWD as u64;
    const NO_FOLLOW: u64 = libc::AT_SYMLINK_NOFOLLOW as u64;
    const CREATE: u64 = (libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC) as u64;
    const FORK: u64 = libc::SIGCHLD as u64;
    const VFORK: u64 = FORK | (libc::CLONE_VM | libc::CLONE_VFORK) as u64;
    let [a, b, c, d, ..] = arguments;
    match call {
        access => (faccessat, [CURRENT_DIRECTORY, a, b, 0, 0, 0]),
        chmod => (fchmodat, [CURRENT_DIRECTORY, a, b, 0, 0, 0]),
        chown => (fchownat, [CURRENT_DIRECTORY, a, b, c, 0, 0]),
        creat => (openat, [CURRENT_DIRECTORY, a, CREATE, b, 0, 0]),
        epoll_wait => (epoll_pwait, [a, b, c, d, 0, 0]),
        fork => (clone, [FORK, 0, 0, 0, 0, 0]),
        getpgrp => (getpgid, [0; 6]),
        lchown => (fchownat, [CURRENT_DIRECTORY, a, b, c, NO_FOLLOW, 0]),
        link => (linkat, [CURRENT_DIRECTORY, a, CURRENT_DIRECTORY, b, 0, 0]),
        lstat => (newfstatat, [CURRENT_DIRECTORY, a, b, NO_FOLLOW, 0, 0]),
        mkdir => (mkdirat, [CURRENT_DIRECTORY, a, b, 0, 0, 0]),
        mknod => (mknodat, [CURRENT_DIRECTORY, a, b, c, 0, 0]),
        open => (openat, [CURRENT_DIRECTORY, a, b, c, 0, 0]),
        pause => (ppoll, [0; 6]),
        pipe => (pipe2, [a, 0, 0, 0, 0, 0]),
        readlink => (readlinkat, [CURRENT_DIRECTORY, a, b, c, 0, 0]),
        rename => (renameat, [CURRENT_DIRECTORY, a, CURRENT_DIRECTORY, b, 0, 0]),
        rmdir => (
            unlinkat,
            [CURRENT_DIRECTORY, a, libc::AT_REMOVEDIR as u64, 0, 0, 0],
        ),
        signalfd => (signalfd4, [a, b, c, 0, 0, 0]),
        stat => (newfstatat, [CURRENT_DIRECTORY, a, b, 0, 0, 0]),
        symlink => (symlinkat, [a, CURRENT_DIRECTORY, b, 0, 0, 0]),
        unlink => (unlinkat, [CURRENT_DIRECTORY, a, 0, 0, 0, 0]),
        vfork => (clone, [VFORK, 0, 0, 0, 0, 0]),
        _ => (call, arguments),
    }
}

/// The registers of a stopped thread.
#[derive(Clone, Copy)]
pub(crate) struct Registers {
    /// The register set `NT_PRSTATUS`.
    pub general: libc::user_regs_struct,
}

impl Registers {
    /// Returns `None` on x86-64. On aarch64, this method returns the ID and the value of a second register set, which
    /// must be written along with the general registers.
    pub(crate) fn extra_register_set(&self) -> Option<(i32, i32)> {
        None
    }

    /// Returns the current system call and its arguments, with a legacy call translated to its modern equivalent.
    /// Returns `None` if the call's number is unknown.
    pub(super) fn portable_call(&self) -> Option<(Sysno, [u64; 6])> {
        let r = &self.general;
        let arguments = [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9];
        Some(modern_equivalent(
            Sysno::new(r.orig_rax as usize)?,
            arguments,
        ))
    }

    pub(crate) fn result(&self) -> i64 {
        self.general.rax as i64
    }

    pub(crate) fn instruction_pointer(&self) -> u64 {
        self.general.rip
    }

    pub(crate) fn stack_pointer(&self) -> u64 {
        self.general.rsp
    }

    pub(crate) fn frame_pointer(&self) -> u64 {
        self.general.rbp
    }

    /// Returns the address of the [`TRAP`] that has just stopped the thread.
    pub(crate) fn trap_address(&self) -> u64 {
        self.general.rip.wrapping_sub(TRAP.len() as u64)
    }

    /// Reads the current function's return address. The thread must be at the function's first instruction.
    pub(crate) fn return_address(&self, tracee: Tracee) -> io::Result<u64> {
        tracee.read_words(self.general.rsp).map(|[address]| address)
    }

    /// Sets the registers to continue execution at `address`. The thread must not be in a system call.
    pub(crate) fn with_jump_to(mut self, address: u64) -> Registers {
        self.general.rip = address;
        self
    }

    /// Sets the registers so that the thread makes the system call `call`. `arguments` is padded with zeros to six
    /// values.
    pub(crate) fn with_call(mut self, call: Sysno, arguments: &[u64]) -> Registers {
        let r = &mut self.general;
        r.rax = call.id() as u64;
        r.orig_rax = call.id() as u64;
        [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9] =
            std::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0));
        self
    }

    /// Sets the result register of the current system call, and nothing else. The kernel may still restart the call. To
    /// prevent a restart, use `with_return`.
    pub(crate) fn with_result(mut self, result: i64) -> Registers {
        self.general.rax = result as u64;
        self
    }

    /// Sets the registers so that the current system call returns `result`. If the call has not run yet, the kernel
    /// skips it.
    pub(crate) fn with_return(mut self, result: i64) -> Registers {
        self.general.orig_rax = u64::MAX;
        self.with_result(result)
    }

    /// Sets the registers to execute the current `syscall` instruction again.
    pub(crate) fn with_restart(mut self) -> Registers {
        self.general.rip -= 2;
        self.with_return(self.general.orig_rax as i64)
    }

    /// Emulates the instruction at the start of `code` if it is `rdtsc` or `rdtscp`. `counter` is the emulated
    /// timestamp counter, which counts nanoseconds. Returns the resulting registers, or `None` for any other
    /// instruction.
    pub(crate) fn after_counter_read(mut self, code: [u8; 4], counter: u64) -> Option<Registers> {
        let r = &mut self.general;
        match code {
            [0x0f, 0x31, ..] => r.rip += 2,
            [0x0f, 0x01, 0xf9, _] => (r.rip, r.rcx) = (r.rip + 3, 0),
            _ => return None,
        }
        r.rax = counter & 0xffff_ffff;
        r.rdx = counter >> 32;
        Some(self)
    }
}

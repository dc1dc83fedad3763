//! Registers, system calls and machine code of x86-64.
//!
//! A *guest* is a supervised program. The supervisor maps a *shared memory* region into each guest process. That region
//! holds the virtual clocks and the assembly code in this file.

use std::io;

use seccompiler::TargetArch;
use syscalls::Sysno;

use super::{FUNCTION_SIZE, LegacyCall, WALL_CLOCK_MASK};
use crate::platform::clock;
use crate::platform::go::fast_paths;
use crate::platform::kernel::tracee::Tracee;

pub const SECCOMP_ARCH: TargetArch = TargetArch::x86_64;

/// The address of the shared memory in every guest process. It is lower than the load addresses that linkers choose.
pub const SHARED_ADDRESS: u64 = 0x10_0000;

/// Whether every kernel version can trap reads of the CPU's timestamp counter with `SIGSEGV`.
pub const CAN_ALWAYS_TRAP_COUNTER: bool = true;

/// The bits of `AT_HWCAP2` that a guest must not see.
pub const HIDDEN_HWCAP2: u64 = 0;

pub const FSTATAT: Sysno = Sysno::newfstatat;

/// The architecture-specific system calls that go straight to the kernel, without a ptrace stop.
pub const UNTRACED: &[Sysno] = &[
    Sysno::arch_prctl,
    Sysno::dup2,
    Sysno::epoll_create,
    Sysno::eventfd,
    Sysno::getdents,
    Sysno::inotify_init,
];

/// `int3`: stops the thread with `SIGTRAP`.
pub const TRAP: [u8; 1] = [0xcc];

/// `syscall; int3`: performs one system call and stops.
pub const CALL_AND_TRAP: [u8; 3] = [0x0f, 0x05, 0xcc];

/// The replacement for a libstdc++ function that uses `rdseed`, which cannot be trapped. The replacement returns 32
/// bits from `getrandom`:
/// `push rax; mov rdi, rsp; mov esi, 4; xor edx, edx; mov eax, 318; syscall; pop rax; mov eax, eax; ret`.
pub const RANDOM_FUNCTION: Option<&[u8]> = Some(&[
    0x50, 0x48, 0x89, 0xe7, 0xbe, 4, 0, 0, 0, 0x31, 0xd2, 0xb8, 0x3e, 1, 0, 0, 0x0f, 0x05, 0x58,
    0x89, 0xc0, 0xc3,
]);

/// The vDSO functions that the assembly code below replaces, in the order of their replacements.
pub const VDSO_FUNCTIONS: [&str; 5] = [
    "__vdso_clock_gettime",
    "__vdso_gettimeofday",
    "__vdso_time",
    "__vdso_getcpu",
    "__vdso_getrandom",
];

/// The machine code of the call sites in Go's `runtime.futex` and `runtime.usleep`. Each sequence loads the last
/// argument, and ends with `mov eax, number; syscall`. The supervisor patches these call sites to call *fast paths*,
/// which handle common cases without a system call. In the assembly code below, the fast paths come after the vDSO
/// functions.
#[rustfmt::skip]
const GO_CALL_SITES: [&[u8]; 2] = [
    &[0x44, 0x8b, 0x4c, 0x24, 0x28, 0xb8, 202, 0, 0, 0, 0x0f, 0x05],
    &[0x48, 0x89, 0xe7, 0xbe, 0, 0, 0, 0, 0xb8, 35, 0, 0, 0, 0x0f, 0x05],
];

/// The number of functions in the assembly code below.
pub(super) const FUNCTION_COUNT: usize = VDSO_FUNCTIONS.len() + GO_CALL_SITES.len();

// The supervisor stores this code as data, and only guests execute it. `.org` fails if a function is too long.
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
    // getrandom fails with ENOSYS, so that its callers use the system call.
    "mov rax, -38; ret",
    ".org eddy_supervisor_code + 5 * {size}",
    // A call to a fast path replaces `mov eax, number`. The fast path either returns to the `syscall` or skips it. The
    // first fast path records a private FUTEX_WAKE of one thread, which the supervisor performs later.
    "cmp esi, 129; jne 2f",
    "cmp edx, 1; jne 2f",
    "mov rax, qword ptr [{wake_count}]; cmp rax, {max_wakes}; jae 2f",
    "mov qword ptr [8 * rax + {wakes}], rdi; inc qword ptr [{wake_count}]",
    "xor eax, eax; add qword ptr [rsp], 2; ret",
    "2: mov eax, 202; ret",
    ".org eddy_supervisor_code + 6 * {size}",
    // The second fast path skips a short nanosleep, unless the thread has woken another thread.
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

/// Returns `mov eax, address; jmp rax`, which jumps to the replacement for the function with this index in
/// [`VDSO_FUNCTIONS`].
pub fn jump_to_shared(index: usize) -> Vec<u8> {
    let address = SHARED_ADDRESS as usize + index * FUNCTION_SIZE;
    let [a, b, c, d] = (address as u32).to_le_bytes();
    vec![0xb8, a, b, c, d, 0xff, 0xe0]
}

/// Returns the address and the bytes of a patch that calls a fast path, if `code` is a known call site.
/// `code` ends at the address `end`. Returns `None` for position-independent programs, which are loaded
/// too far away for a relative call.
pub fn fast_path_patch(code: &[u8], end: u64) -> Option<(u64, Vec<u8>)> {
    let index = GO_CALL_SITES.iter().position(|site| code.ends_with(site))?;
    let target = SHARED_ADDRESS as usize + (VDSO_FUNCTIONS.len() + index) * FUNCTION_SIZE;
    let syscall = end - 2;
    let distance = i32::try_from(target as i64 - syscall as i64).ok()?;
    let [a, b, c, d] = distance.to_le_bytes();
    Some((syscall - 5, vec![0xe8, a, b, c, d]))
}

/// Classifies a legacy call that has no equivalent with the same arguments. Returns `None` for any other call.
pub fn legacy_call(call: Sysno) -> Option<LegacyCall> {
    Some(match call {
        Sysno::alarm => LegacyCall::Alarm,
        Sysno::poll => LegacyCall::Poll,
        Sysno::select => LegacyCall::Select,
        Sysno::time => LegacyCall::Time,
        Sysno::utime | Sysno::utimes => LegacyCall::SetTimes(0),
        Sysno::futimesat => LegacyCall::SetTimes(1),
        _ => return None,
    })
}

/// Translates a legacy call to the equivalent call that every architecture has.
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
pub struct Registers {
    /// The register set `NT_PRSTATUS`.
    pub general: libc::user_regs_struct,
}

impl Registers {
    /// Returns the type and the value of any register set that has to be written in addition to the general registers.
    pub fn extra_register_set(&self) -> Option<(i32, i32)> {
        None
    }

    /// Returns the current system call and its arguments in the form that all architectures share, or `None` if the
    /// call's number is unknown.
    pub(super) fn portable_call(&self) -> Option<(Sysno, [u64; 6])> {
        let r = &self.general;
        let arguments = [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9];
        Some(modern_equivalent(
            Sysno::new(r.orig_rax as usize)?,
            arguments,
        ))
    }

    pub fn result(&self) -> i64 {
        self.general.rax as i64
    }

    pub fn instruction_pointer(&self) -> u64 {
        self.general.rip
    }

    pub fn stack_pointer(&self) -> u64 {
        self.general.rsp
    }

    pub fn frame_pointer(&self) -> u64 {
        self.general.rbp
    }

    /// Returns the address of the [`TRAP`] that has just stopped the thread.
    pub fn trap_address(&self) -> u64 {
        self.general.rip.wrapping_sub(TRAP.len() as u64)
    }

    /// Returns the return address of a function. The thread must be at the function's first instruction.
    pub fn return_address(&self, tracee: Tracee) -> io::Result<u64> {
        tracee.read_words(self.general.rsp).map(|[address]| address)
    }

    /// Sets the registers to continue execution at `address`. The thread must not be in a system call.
    pub fn with_jump_to(mut self, address: u64) -> Registers {
        self.general.rip = address;
        self
    }

    /// Sets the registers to make this system call. Missing arguments are zero.
    pub fn with_call(mut self, call: Sysno, arguments: &[u64]) -> Registers {
        let r = &mut self.general;
        (r.rax, r.orig_rax) = (call.id() as u64, call.id() as u64);
        [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9] =
            std::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0));
        self
    }

    /// Sets only the result register of the current system call. Unlike `with_return`, this still lets the kernel
    /// restart the call.
    pub fn with_result(mut self, result: i64) -> Registers {
        self.general.rax = result as u64;
        self
    }

    /// Sets the registers to return `result` from the current system call, skipping the call if it has not run yet.
    pub fn with_return(mut self, result: i64) -> Registers {
        self.general.orig_rax = u64::MAX;
        self.with_result(result)
    }

    /// Sets the registers to execute the current `syscall` instruction again.
    pub fn with_restart(mut self) -> Registers {
        self.general.rip -= 2;
        self.with_return(self.general.orig_rax as i64)
    }

    /// Emulates the instruction at the start of `code` if it is `rdtsc` or `rdtscp`. `counter` is the value to read, in
    /// nanoseconds. Returns the resulting registers, or `None` for any other instruction.
    pub fn after_counter_read(mut self, code: [u8; 4], counter: u64) -> Option<Registers> {
        let r = &mut self.general;
        match code {
            [0x0f, 0x31, ..] => r.rip += 2,
            [0x0f, 0x01, 0xf9, _] => (r.rip, r.rcx) = (r.rip + 3, 0),
            _ => return None,
        }
        (r.rax, r.rdx) = (counter & 0xffff_ffff, counter >> 32);
        Some(self)
    }
}

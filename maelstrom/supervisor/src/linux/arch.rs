//! Registers and machine code of x86-64.

use seccompiler::TargetArch;
use syscalls::Sysno;

use super::clock;
use super::go::shortcuts;

pub const SECCOMP_ARCH: TargetArch = TargetArch::x86_64;

/// The address of the shared memory in every guest process, below where linkers place programs.
pub const SHARED_ADDRESS: u64 = 0x10_0000;

/// `syscall; int3`: performs one system call and stops.
pub const CALL_AND_TRAP: [u8; 3] = [0x0f, 0x05, 0xcc];

/// A function that returns 32 bits from `getrandom`:
/// `push rax; mov rdi, rsp; mov esi, 4; xor edx, edx; mov eax, 318; syscall; pop rax; mov eax, eax; ret`.
pub const RANDOM_FUNCTION: [u8; 22] = [
    0x50, 0x48, 0x89, 0xe7, 0xbe, 4, 0, 0, 0, 0x31, 0xd2, 0xb8, 0x3e, 1, 0, 0, 0x0f, 0x05, 0x58,
    0x89, 0xc0, 0xc3,
];

/// The functions of the vDSO that [`shared_code`] replaces, in its order.
pub const VDSO_FUNCTIONS: [&str; 5] = [
    "__vdso_clock_gettime",
    "__vdso_gettimeofday",
    "__vdso_time",
    "__vdso_getcpu",
    "__vdso_getrandom",
];

/// The ends of Go's `runtime.futex` and `runtime.usleep`: the last argument, `mov eax, number` and
/// `syscall`. Their shortcuts follow the vDSO functions in [`shared_code`].
#[rustfmt::skip]
const GO_CALL_SITES: [&[u8]; 2] = [
    &[0x44, 0x8b, 0x4c, 0x24, 0x28, 0xb8, 202, 0, 0, 0, 0x0f, 0x05],
    &[0x48, 0x89, 0xe7, 0xbe, 0, 0, 0, 0, 0xb8, 35, 0, 0, 0, 0x0f, 0x05],
];

/// The bytes of code that [`shortcut`] needs.
pub const CALL_SITE_SIZE: usize = 16;

/// The distance between the functions of [`shared_code`], in bytes.
const FUNCTION_SIZE: usize = 128;
const CODE_SIZE: usize = FUNCTION_SIZE * (VDSO_FUNCTIONS.len() + GO_CALL_SITES.len());

// The replacement for the vDSO, and the shortcuts. The code is data here, and runs only in guests.
std::arch::global_asm!(
    ".pushsection .rodata",
    ".p2align 7",
    ".globl eddy_supervisor_code",
    ".hidden eddy_supervisor_code",
    "eddy_supervisor_code:",
    // clock_gettime. The mask has the bits of the four clock ids that show the wall clock.
    "dec qword ptr [{reads_left}]; js 4f",
    "cmp edi, 11; ja 2f",
    "mov eax, 0x921; bt eax, edi; jnc 2f",
    "add qword ptr [{wall}], {tick}; mov rax, qword ptr [{wall}]; jmp 3f",
    "2: add qword ptr [{monotonic}], {tick}; mov rax, qword ptr [{monotonic}]",
    "3: xor edx, edx; mov ecx, 1000000000; div rcx",
    "mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret",
    "4: mov eax, 228; syscall; ret",
    ".p2align 7",
    // gettimeofday
    "dec qword ptr [{reads_left}]; js 2f",
    "test rdi, rdi; jz 2f",
    "test rsi, rsi; jnz 2f",
    "add qword ptr [{wall}], {tick}; mov rax, qword ptr [{wall}]",
    "xor edx, edx; mov ecx, 1000000000; div rcx; mov [rdi], rax",
    "mov eax, edx; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax",
    "xor eax, eax; ret",
    "2: mov eax, 96; syscall; ret",
    ".p2align 7",
    // time
    "dec qword ptr [{reads_left}]; js 3f",
    "mov rax, qword ptr [{wall}]; xor edx, edx; mov ecx, 1000000000; div rcx",
    "test rdi, rdi; jz 2f",
    "mov [rdi], rax",
    "2: ret",
    "3: mov eax, 201; syscall; ret",
    ".p2align 7",
    // getcpu
    "xor eax, eax; test rdi, rdi; jz 2f",
    "mov [rdi], eax",
    "2: test rsi, rsi; jz 3f",
    "mov [rsi], eax",
    "3: ret",
    ".p2align 7",
    // getrandom fails with ENOSYS, so that its callers use the system call.
    "mov rax, -38; ret",
    ".p2align 7",
    // The shortcuts are called in place of `mov eax, number`. They return to the `syscall`, or
    // past it. This one records a private FUTEX_WAKE of one thread.
    "cmp esi, 129; jne 2f",
    "cmp edx, 1; jne 2f",
    "mov rax, qword ptr [{wake_count}]; cmp rax, {max_wakes}; jae 2f",
    "mov qword ptr [8 * rax + {wakes}], rdi; inc qword ptr [{wake_count}]",
    "xor eax, eax; add qword ptr [rsp], 2; ret",
    "2: mov eax, 202; ret",
    ".p2align 7",
    // This one skips a short nanosleep, unless the thread has woken another one.
    "cmp qword ptr [{wake_count}], 0; jne 2f",
    "cmp qword ptr [rdi], 0; jne 2f",
    "mov rax, [rdi + 8]; cmp rax, {short_sleep}; ja 2f",
    "dec qword ptr [{sleeps_left}]; js 2f",
    "add qword ptr [{wall}], rax; add qword ptr [{monotonic}], rax",
    "xor eax, eax; add qword ptr [rsp], 2; ret",
    "2: mov eax, 35; ret",
    ".p2align 7",
    ".popsection",
    sleeps_left = const SHARED_ADDRESS + shortcuts::SLEEPS_LEFT as u64,
    wake_count = const SHARED_ADDRESS + shortcuts::WAKE_COUNT as u64,
    wakes = const SHARED_ADDRESS + shortcuts::WAKES as u64,
    max_wakes = const shortcuts::MAX_WAKES,
    short_sleep = const shortcuts::SHORT_SLEEP,
    wall = const SHARED_ADDRESS + clock::WALL as u64,
    monotonic = const SHARED_ADDRESS + clock::MONOTONIC as u64,
    reads_left = const SHARED_ADDRESS + clock::READS_LEFT as u64,
    tick = const clock::TICK,
);

// SAFETY: the assembly above defines the symbol as seven read-only blocks of 128 bytes.
unsafe extern "C" {
    safe static eddy_supervisor_code: [u8; CODE_SIZE];
}

/// Returns the code that belongs at [`SHARED_ADDRESS`].
pub fn shared_code() -> &'static [u8] {
    &eddy_supervisor_code
}

/// Returns `mov eax, address; jmp rax` for the function with this index in [`VDSO_FUNCTIONS`].
pub fn jump_to_shared(index: usize) -> [u8; 7] {
    let address = SHARED_ADDRESS as usize + index * FUNCTION_SIZE;
    let [a, b, c, d] = (address as u32).to_le_bytes();
    [0xb8, a, b, c, d, 0xff, 0xe0]
}

/// Returns the address and the bytes of a patch that calls a shortcut, if the `code` that ends at
/// the address `end` has one. Position-independent programs are too far away for the call.
pub fn shortcut(code: &[u8], end: u64) -> Option<(u64, [u8; 5])> {
    let index = GO_CALL_SITES.iter().position(|site| code.ends_with(site))?;
    let target = SHARED_ADDRESS as usize + (VDSO_FUNCTIONS.len() + index) * FUNCTION_SIZE;
    let syscall = end - 2;
    let distance = i32::try_from(target as i64 - syscall as i64).ok()?;
    let [a, b, c, d] = distance.to_le_bytes();
    Some((syscall - 5, [0xe8, a, b, c, d]))
}

/// The registers of a stopped thread, in the layout of `PTRACE_GETREGS`.
#[derive(Clone, Copy)]
#[repr(transparent)]
pub struct Registers(libc::user_regs_struct);

impl Default for Registers {
    fn default() -> Registers {
        // SAFETY: the struct consists of integers, for which zero is valid.
        Registers(unsafe { std::mem::zeroed() })
    }
}

impl Registers {
    pub fn call_number(&self) -> u64 {
        self.0.orig_rax
    }

    pub fn call(&self) -> Option<Sysno> {
        Sysno::new(self.0.orig_rax as usize)
    }

    pub fn arguments(&self) -> [u64; 6] {
        let r = &self.0;
        [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9]
    }

    pub fn result(&self) -> i64 {
        self.0.rax as i64
    }

    /// Returns whether a stop at a system call is at its entry rather than its exit.
    pub fn is_entering_call(&self) -> bool {
        self.result() == -i64::from(libc::ENOSYS)
    }

    pub fn instruction_pointer(&self) -> u64 {
        self.0.rip
    }

    pub fn stack_pointer(&self) -> u64 {
        self.0.rsp
    }

    pub fn frame_pointer(&self) -> u64 {
        self.0.rbp
    }

    /// Returns registers that perform this system call. Missing arguments keep their values.
    pub fn calling(mut self, call: Sysno, arguments: &[u64]) -> Registers {
        let r = &mut self.0;
        (r.rax, r.orig_rax) = (call.id() as u64, call.id() as u64);
        let slots = [
            &mut r.rdi, &mut r.rsi, &mut r.rdx, &mut r.r10, &mut r.r8, &mut r.r9,
        ];
        for (slot, value) in slots.into_iter().zip(arguments) {
            *slot = *value;
        }
        self
    }

    /// Returns registers at the exit of the current system call.
    pub fn with_result(mut self, result: i64) -> Registers {
        self.0.rax = result as u64;
        self
    }

    /// Returns registers that skip the current system call, or replace its result.
    pub fn returning(mut self, result: i64) -> Registers {
        (self.0.orig_rax, self.0.rax) = (u64::MAX, result as u64);
        self
    }

    /// Returns registers that execute the current `syscall` instruction again.
    pub fn restarting(mut self) -> Registers {
        self.0.rip -= 2;
        self.returning(self.0.orig_rax as i64)
    }

    /// Returns the registers after `code` if it starts with `rdtsc` or `rdtscp`.
    pub fn after_counter_read(mut self, code: [u8; 3], counter: u64) -> Option<Registers> {
        match code {
            [0x0f, 0x31, _] => self.0.rip += 2,
            [0x0f, 0x01, 0xf9] => (self.0.rip, self.0.rcx) = (self.0.rip + 3, 0),
            _ => return None,
        }
        (self.0.rax, self.0.rdx) = (counter & 0xffff_ffff, counter >> 32);
        Some(self)
    }
}

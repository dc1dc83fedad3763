//! Defines the registers, system calls and machine code that are specific to aarch64.
//!
//! A *guest* is a program that the supervisor runs under ptrace, in virtual time. The supervisor maps a *shared memory*
//! region into each guest process. That region holds the virtual clocks and a copy of this file's assembly code.

use std::io;

use seccompiler::TargetArch;
use syscalls::Sysno;

use super::{FUNCTION_SIZE, LegacyCall, WALL_CLOCK_MASK};
use crate::platform::clock;
use crate::platform::kernel::tracee::Tracee;

pub(crate) const SECCOMP_ARCH: TargetArch = TargetArch::aarch64;

/// The address of the shared memory in every guest process.
///
/// The region does not fit below the program's code, because Go places its code only 64 KiB into the address space. The
/// chosen address is above the JVM's compressed heap, and below both Go's heap and the shadow memory of
/// AddressSanitizer. The address is valid in a 39-bit address space and with any page size.
pub(crate) const SHARED_ADDRESS: u64 = 0xf_0000_0000;

/// Whether every kernel version can trap reads of the CPU's timestamp counter by raising `SIGSEGV`. On aarch64, this
/// requires Linux 6.12 or later.
pub(crate) const CAN_ALWAYS_TRAP_COUNTER: bool = false;

/// The CPU feature bits in `AT_HWCAP2` that are hidden from a guest. The only such bit is `HWCAP2_RNG`, which
/// advertises the random number instruction `rndr`. The supervisor cannot trap that instruction to make it
/// deterministic.
pub(crate) const HIDDEN_HWCAP2: u64 = 1 << 16;

pub(crate) const FSTATAT: Sysno = Sysno::fstatat;

/// The architecture-specific system calls that go straight to the kernel, without a ptrace stop.
pub(crate) const UNTRACED: &[Sysno] = &[];

/// `brk #0`: stops the thread with `SIGTRAP`.
pub(crate) const TRAP: [u8; 4] = [0, 0, 0x20, 0xd4];

/// `svc #0; brk #0`: performs one system call and stops.
pub(crate) const CALL_AND_TRAP: [u8; 8] = [0x01, 0, 0, 0xd4, 0, 0, 0x20, 0xd4];

/// The machine code that replaces libstdc++'s source of random numbers. No replacement is needed on aarch64, where
/// libstdc++ gets its random numbers from the kernel.
pub(crate) const RANDOM_DEVICE_REPLACEMENT: Option<&[u8]> = None;

/// The vDSO functions that the assembly code below replaces. The replacements are defined in this order.
pub(crate) const VDSO_FUNCTIONS: [&str; 3] = [
    "__kernel_clock_gettime",
    "__kernel_gettimeofday",
    "__kernel_getrandom",
];

/// The number of functions in the assembly code below.
pub(super) const FUNCTION_COUNT: usize = VDSO_FUNCTIONS.len();

/// The ID of the ptrace register set that holds the current system call number.
const NT_ARM_SYSTEM_CALL: i32 = 0x404;

/// The size of every instruction, in bytes.
const INSTRUCTION_SIZE: u64 = 4;

// The supervisor stores this code as data, and only guests execute it. Each function gets a slot of `FUNCTION_SIZE`
// bytes. If a function outgrows its slot, the `.org` directive after the function causes a build error.
std::arch::global_asm!(
    ".pushsection .rodata",
    ".p2align 2",
    ".globl eddy_supervisor_code",
    ".hidden eddy_supervisor_code",
    "eddy_supervisor_code:",
    // clock_gettime
    "mov x9, #{shared}",
    "ldr x10, [x9, #{reads_left}]; subs x10, x10, #1; str x10, [x9, #{reads_left}]; b.mi 3f",
    "mov x11, #{monotonic}",
    "cmp w0, #11; b.hi 2f",
    "mov w10, #{wall_clocks}; lsr w10, w10, w0; tbz w10, #0, 2f",
    "mov x11, #{wall}",
    "2: ldr x10, [x9, x11]; add x10, x10, #{tick}; str x10, [x9, x11]",
    "mov x11, #(1000000000 & 0xffff); movk x11, #(1000000000 >> 16), lsl #16",
    "udiv x12, x10, x11; msub x10, x12, x11, x10",
    "stp x12, x10, [x1]; mov x0, #0; ret",
    "3: mov x8, #113; svc #0; ret",
    ".org eddy_supervisor_code + {size}",
    // gettimeofday
    "mov x9, #{shared}",
    "ldr x10, [x9, #{reads_left}]; subs x10, x10, #1; str x10, [x9, #{reads_left}]; b.mi 2f",
    "cbz x0, 2f; cbnz x1, 2f",
    "ldr x10, [x9, #{wall}]; add x10, x10, #{tick}; str x10, [x9, #{wall}]",
    "mov x11, #(1000000000 & 0xffff); movk x11, #(1000000000 >> 16), lsl #16",
    "udiv x12, x10, x11; msub x10, x12, x11, x10",
    "mov x11, #1000; udiv x10, x10, x11",
    "stp x12, x10, [x0]; mov x0, #0; ret",
    "2: mov x8, #169; svc #0; ret",
    ".org eddy_supervisor_code + 2 * {size}",
    // getrandom: always returns ENOSYS, which makes its callers fall back to the system call.
    "mov x0, #-38; ret",
    ".org eddy_supervisor_code + 3 * {size}",
    ".popsection",
    size = const FUNCTION_SIZE,
    shared = const SHARED_ADDRESS,
    wall_clocks = const WALL_CLOCK_MASK,
    wall = const clock::WALL_CLOCK_SHM_OFFSET,
    monotonic = const clock::MONOTONIC_CLOCK_SHM_OFFSET,
    reads_left = const clock::READS_LEFT_OFFSET,
    tick = const clock::TICK_NANOS,
);

/// Returns machine code that jumps to the replacement function in the shared memory. `index` is the function's position
/// in [`VDSO_FUNCTIONS`].
pub(crate) fn jump_to_shared(index: usize) -> Vec<u8> {
    let high = (SHARED_ADDRESS >> 32) as u32;
    let low = (index * FUNCTION_SIZE) as u32;
    let instructions = [
        0xd503_245f,             // bti c (marks a valid target for an indirect call)
        0xd2c0_0010 | high << 5, // movz x16, high, lsl #32
        0xf280_0010 | low << 5,  // movk x16, low
        0xd61f_0200,             // br x16
    ];
    instructions.map(u32::to_le_bytes).concat()
}

/// Always returns `None` on aarch64. On x86-64, this returns a patch that replaces a system call in Go's runtime with a
/// call to a faster function. On aarch64 no such patch is possible, because Go's `runtime.futex` has no stack frame and
/// so cannot call another function.
pub(crate) fn fast_path_patch(_code: &[u8], _end: u64) -> Option<(u64, Vec<u8>)> {
    None
}

/// Always returns `None`, because aarch64 has no legacy system calls such as `poll` or `alarm`.
pub(crate) fn legacy_call(_: Sysno) -> Option<LegacyCall> {
    None
}

/// The registers of a stopped thread.
///
/// When a thread stops at the entry or exit of a system call, the kernel does not report the real `x7`. It reports an
/// entry/exit flag instead, and ignores writes to `x7`. If the registers were read at such a stop, do not write them
/// back at another kind of stop. Doing so would overwrite the real `x7` with the flag.
#[derive(Clone, Copy)]
pub(crate) struct Registers {
    /// The register set `NT_PRSTATUS`.
    pub general: libc::user_regs_struct,
    /// If true, the kernel is told that the thread is not in a system call. The kernel then neither executes nor
    /// restarts the call whose number is in `x8`.
    is_outside_call: bool,
}

impl Registers {
    /// Returns `(ID, value)` for an extra ptrace register set, which must be written along with the general registers.
    /// On aarch64, the value is the system call number, or -1 for no call.
    pub(crate) fn extra_register_set(&self) -> Option<(i32, i32)> {
        let number = if self.is_outside_call {
            -1
        } else {
            self.general.regs[8] as i32
        };
        Some((NT_ARM_SYSTEM_CALL, number))
    }

    /// Returns the current system call and its arguments. The arguments are always returned in the x86-64 order.
    /// Returns `None` if the call's number is unknown.
    pub(super) fn portable_call(&self) -> Option<(Sysno, [u64; 6])> {
        let [a, b, c, d, e, f, _, _, number, ..] = self.general.regs;
        Some(match Sysno::new(number as u32 as usize)? {
            // On x86-64, the child's TID pointer comes before the thread pointer, so swap these two arguments.
            Sysno::clone => (Sysno::clone, [a, b, c, e, d, f]),
            call => (call, [a, b, c, d, e, f]),
        })
    }

    pub(crate) fn result(&self) -> i64 {
        self.general.regs[0] as i64
    }

    pub(crate) fn instruction_pointer(&self) -> u64 {
        self.general.pc
    }

    pub(crate) fn stack_pointer(&self) -> u64 {
        self.general.sp
    }

    pub(crate) fn frame_pointer(&self) -> u64 {
        self.general.regs[29]
    }

    /// Returns the address of the [`TRAP`] that has just stopped the thread.
    pub(crate) fn trap_address(&self) -> u64 {
        self.general.pc
    }

    /// Returns the return address of a function. The thread must be at the function's first instruction.
    pub(crate) fn return_address(&self, _: Tracee) -> io::Result<u64> {
        Ok(self.general.regs[30])
    }

    /// Sets the registers to continue execution at `address`. The thread must not be in a system call.
    pub(crate) fn with_jump_to(mut self, address: u64) -> Registers {
        self.general.pc = address;
        self.is_outside_call = true;
        self
    }

    /// Sets the registers to make this system call. Missing arguments are zero.
    pub(crate) fn with_call(mut self, call: Sysno, arguments: &[u64]) -> Registers {
        self.general.regs[..6].fill(0);
        self.general.regs[..arguments.len()].copy_from_slice(arguments);
        self.general.regs[8] = call.id() as u64;
        self.is_outside_call = false;
        self
    }

    /// Sets the result register, and nothing else. The kernel may still restart the current system call. To prevent
    /// that, use `with_return`.
    pub(crate) fn with_result(mut self, result: i64) -> Registers {
        self.general.regs[0] = result as u64;
        self
    }

    /// Sets the registers to return `result` from the current system call, skipping the call if it has not run yet.
    pub(crate) fn with_return(mut self, result: i64) -> Registers {
        self.is_outside_call = true;
        self.with_result(result)
    }

    /// Sets the registers to execute the current `svc` instruction again.
    pub(crate) fn with_restart(mut self) -> Registers {
        self.general.pc -= INSTRUCTION_SIZE;
        self.is_outside_call = true;
        self
    }

    /// Emulates an instruction that reads the timestamp counter or the counter's frequency. A read of the counter
    /// yields `counter`, and a read of the frequency yields 1 GHz. Returns the resulting registers, or `None` if `code`
    /// is any other instruction.
    pub(crate) fn after_counter_read(mut self, code: [u8; 4], counter: u64) -> Option<Registers> {
        const MRS_CNTFRQ: u32 = 0xd53b_e000;
        const MRS_CNTVCT: u32 = 0xd53b_e040;
        const MRS_CNTVCTSS: u32 = 0xd53b_e0c0;
        const TARGET_REGISTER_MASK: u32 = 0x1f;
        let instruction = u32::from_le_bytes(code);
        let value = match instruction & !TARGET_REGISTER_MASK {
            MRS_CNTFRQ => 1_000_000_000,
            MRS_CNTVCT | MRS_CNTVCTSS => counter,
            _ => return None,
        };
        // Register 31 is the zero register, which ignores writes.
        if let Some(target) = self
            .general
            .regs
            .get_mut((instruction & TARGET_REGISTER_MASK) as usize)
        {
            *target = value;
        }
        self.general.pc += INSTRUCTION_SIZE;
        self.is_outside_call = true;
        Some(self)
    }
}

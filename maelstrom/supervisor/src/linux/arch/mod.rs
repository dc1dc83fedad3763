//! Everything that depends on the processor architecture. Each architecture must provide all the items that this module
//! re-exports.
//!
//! Some system calls exist only on certain architectures, and the argument order of others varies by architecture.
//! [`Registers::call`] translates such calls into portable equivalents, so that the rest of the supervisor can ignore
//! the differences. Only the calls in [`LegacyCall`] cannot be translated.

#[cfg_attr(target_arch = "aarch64", path = "aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "x86_64.rs")]
mod native;

#[cfg_attr(target_arch = "aarch64", path = "aarch64_atomics.rs")]
#[cfg_attr(target_arch = "x86_64", path = "x86_64_atomics.rs")]
mod atomics;

pub(crate) use atomics::points_around_atomics;
pub(crate) use native::{
    CALL_AND_TRAP, CAN_ALWAYS_TRAP_COUNTER, FSTATAT, HIDDEN_HWCAP2, RANDOM_DEVICE_REPLACEMENT,
    Registers, SECCOMP_ARCH, SHARED_ADDRESS, TRAP, UNTRACED, VDSO_FUNCTIONS, fast_path_patch,
    jump_to_shared, legacy_call,
};

/// A legacy system call that exists only on some architectures. It cannot be translated into its modern equivalent,
/// because the modern call expects different data structures in memory.
#[derive(Clone, Copy)]
#[cfg_attr(target_arch = "aarch64", expect(dead_code))]
pub(crate) enum LegacyCall {
    Alarm,
    Poll,
    Select,
    Time,
    /// `utime`, `utimes` or `futimesat`. The field is the index of the path argument.
    SetTimes(usize),
}

/// [`fast_path_patch`] examines this many bytes of machine code to recognize a place where Go's runtime makes a system
/// call. The patch redirects that call to a *fast path*, which handles common cases without making the system call.
pub(crate) const CALL_SITE_SIZE: usize = 16;

/// The number of bytes reserved for each function in [`shared_code`].
const FUNCTION_SIZE: usize = 256;
const CODE_SIZE: usize = FUNCTION_SIZE * native::FUNCTION_COUNT;

/// A bit mask in which bit *n* is set if clock ID *n* refers to the wall clock. The assembly code assumes that all
/// these IDs are at most 11.
const WALL_CLOCK_MASK: u32 = 1 << libc::CLOCK_REALTIME
    | 1 << libc::CLOCK_REALTIME_COARSE
    | 1 << libc::CLOCK_REALTIME_ALARM
    | 1 << libc::CLOCK_TAI;

// SAFETY: each architecture's assembly defines the symbol as `CODE_SIZE` read-only bytes.
unsafe extern "C" {
    safe static eddy_supervisor_code: [u8; CODE_SIZE];
}

/// Returns the machine code that is mapped at [`SHARED_ADDRESS`] in every supervised process. The code contains the
/// fast paths, as well as replacements for the [`VDSO_FUNCTIONS`].
pub(crate) fn shared_code() -> &'static [u8] {
    &eddy_supervisor_code
}

impl Registers {
    /// Returns the system call that the thread is making, or `None` if its number is unknown.
    pub(crate) fn call(&self) -> Option<syscalls::Sysno> {
        self.portable_call().map(|(call, _)| call)
    }

    /// Returns the arguments of the system call that [`call`](Registers::call) reports.
    pub(crate) fn arguments(&self) -> [u64; 6] {
        self.portable_call()
            .map_or([0; 6], |(_, arguments)| arguments)
    }
}

impl PartialEq for Registers {
    /// Compares only the general-purpose registers.
    fn eq(&self, other: &Registers) -> bool {
        type Words = [u64; size_of::<libc::user_regs_struct>() / 8];
        // SAFETY: `user_regs_struct` consists only of 64-bit integers.
        let words =
            |general| unsafe { std::mem::transmute::<libc::user_regs_struct, Words>(general) };
        words(self.general) == words(other.general)
    }
}

impl Default for Registers {
    fn default() -> Registers {
        // SAFETY: `Registers` consists of integers and booleans, for which zero is valid.
        unsafe { std::mem::zeroed() }
    }
}

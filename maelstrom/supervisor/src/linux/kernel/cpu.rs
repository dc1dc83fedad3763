//! Pins a supervisor to one core. A *supervisor* is a thread that starts and traces the programs under test, and those
//! programs inherit its CPU affinity. Switching between the supervisor and a program is faster if both are on the same
//! core, because the switch then needs no inter-processor interrupt.

use std::io;
use std::sync::{Mutex, PoisonError};

use super::check_errno;

const MAX_CORES: usize = libc::CPU_SETSIZE as usize;

/// A set of cores, in the layout of `cpu_set_t`.
type CpuSet = [u64; MAX_CORES / 64];

/// How many supervisors are pinned to each core. Only the supervisors of this process are counted.
static SUPERVISORS_PER_CORE: Mutex<[u32; MAX_CORES]> = Mutex::new([0; MAX_CORES]);

/// A guard that pins the calling thread to one core. Dropping the guard restores the previous affinity.
pub(crate) struct PinGuard {
    core: usize,
    previous_affinity: CpuSet,
}

impl PinGuard {
    /// Pins the calling thread to the core with the fewest supervisors, among the cores that the thread may use.
    pub(crate) fn pin_to_least_used_core() -> io::Result<PinGuard> {
        let mut previous_affinity = CpuSet::default();
        // SAFETY: the pointer refers to a whole `CpuSet`, and the kernel writes at most `size_of::<CpuSet>()` bytes.
        check_errno(unsafe {
            libc::sched_getaffinity(
                0,
                size_of::<CpuSet>(),
                previous_affinity.as_mut_ptr().cast(),
            )
        })?;
        // SAFETY: `sched_getcpu` has no preconditions.
        let current_core = unsafe { libc::sched_getcpu() } as usize;

        let mut supervisor_counts = SUPERVISORS_PER_CORE
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        // Break ties in favor of the current core. The counts cover only this process, so without this rule every
        // process would pick the lowest-numbered core. The kernel has already spread the processes across the cores,
        // and staying on the current core preserves that balance.
        let core = (0..MAX_CORES)
            .filter(|core| previous_affinity[core / 64] >> (core % 64) & 1 == 1)
            .min_by_key(|core| (supervisor_counts[*core], *core != current_core))
            .ok_or(io::ErrorKind::NotFound)?;
        let mut single_core = CpuSet::default();
        single_core[core / 64] = 1 << (core % 64);
        set_affinity(&single_core)?;
        supervisor_counts[core] += 1;
        Ok(PinGuard {
            core,
            previous_affinity,
        })
    }
}

impl Drop for PinGuard {
    fn drop(&mut self) {
        SUPERVISORS_PER_CORE
            .lock()
            .unwrap_or_else(PoisonError::into_inner)[self.core] -= 1;
        // Ignore an error. The thread then stays pinned, which can only make it slower.
        let _ = set_affinity(&self.previous_affinity);
    }
}

fn set_affinity(cores: &CpuSet) -> io::Result<()> {
    // SAFETY: the pointer refers to a whole `CpuSet`, and the kernel reads at most `size_of::<CpuSet>()` bytes.
    check_errno(unsafe { libc::sched_setaffinity(0, size_of::<CpuSet>(), cores.as_ptr().cast()) })
        .map(drop)
}

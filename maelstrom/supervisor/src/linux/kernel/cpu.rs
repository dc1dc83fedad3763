//! Pins a supervisor to one core. Switching to a guest on the same core is faster, because it needs no inter-processor
//! interrupt.

use std::io;
use std::sync::{Mutex, PoisonError};

use super::check;

const MAX_CORES: usize = libc::CPU_SETSIZE as usize;

/// A set of cores, in the layout of `cpu_set_t`.
type Cores = [u64; MAX_CORES / 64];

/// The number of supervisors in this process that are pinned to each core.
static USERS: Mutex<[u32; MAX_CORES]> = Mutex::new([0; MAX_CORES]);

/// A guard that pins the calling thread to one core. Dropping the guard restores the previous affinity.
pub struct Pin {
    core: usize,
    previous: Cores,
}

impl Pin {
    pub fn to_least_used_core() -> io::Result<Pin> {
        let mut previous = Cores::default();
        // SAFETY: the kernel writes at most the given size.
        check(unsafe {
            libc::sched_getaffinity(0, size_of::<Cores>(), previous.as_mut_ptr().cast())
        })?;
        // SAFETY: the function has no preconditions.
        let current = unsafe { libc::sched_getcpu() } as usize;

        let mut users = USERS.lock().unwrap_or_else(PoisonError::into_inner);
        // Prefer the current core in a tie, because the kernel already spreads separate processes across cores.
        let core = (0..MAX_CORES)
            .filter(|core| previous[core / 64] >> (core % 64) & 1 == 1)
            .min_by_key(|core| (users[*core], *core != current))
            .ok_or(io::ErrorKind::NotFound)?;
        let mut single_core = Cores::default();
        single_core[core / 64] = 1 << (core % 64);
        set_affinity(&single_core)?;
        users[core] += 1;
        Ok(Pin { core, previous })
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        USERS.lock().unwrap_or_else(PoisonError::into_inner)[self.core] -= 1;
        // Ignore errors, because a thread that stays pinned is only slower.
        let _ = set_affinity(&self.previous);
    }
}

fn set_affinity(cores: &Cores) -> io::Result<()> {
    // SAFETY: the kernel reads at most the given size.
    check(unsafe { libc::sched_setaffinity(0, size_of::<Cores>(), cores.as_ptr().cast()) })
        .map(drop)
}

//! Checks that the test harness stays well below its memory limit (`ulimit -v`).
//!
//! The harness keeps a run's whole history in memory. If an allocation failed, the harness would abort without a
//! report, so this module stops the run before that can happen. A fixed limit on the history's size would not work,
//! because the available memory varies between machines.

use anyhow::{Result, bail};
use rustix::process::{Resource, getrlimit};

/// A run may use only a quarter of the memory limit. The harness needs more memory after the run, to check the history
/// and render the reports. The allocator also reserves address space that it does not use.
const MEMORY_LIMIT_DIVISOR: u64 = 4;

/// Returns an error if the resident memory of this process exceeds a quarter of the memory limit. Always succeeds if
/// there is no limit, or if the system has no `/proc`.
pub(super) fn check_usage() -> Result<()> {
    if let Some(limit) = getrlimit(Resource::As).current
        && let Some(resident) = resident_bytes()
        && resident > limit / MEMORY_LIMIT_DIVISOR
    {
        bail!(
            "The run takes {} MiB of memory, and the rest of the limit of {} MiB (ulimit -v) is needed to \
             check it: lower --rate or --time-limit, or raise the limit.",
            resident >> 20,
            limit >> 20
        );
    }
    Ok(())
}

fn resident_bytes() -> Option<u64> {
    let statm = std::fs::read_to_string("/proc/self/statm").ok()?;
    let pages: u64 = statm.split(' ').nth(1)?.parse().ok()?;
    Some(pages * rustix::param::page_size() as u64)
}

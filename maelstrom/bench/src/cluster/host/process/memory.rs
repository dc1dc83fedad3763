//! Checks this process's memory use against `ulimit -v`.
//!
//! A run's history is kept in memory and has no fixed size limit, because the available memory varies between machines.
//! A failed allocation would abort Eddy without a report, so the run is stopped before that happens.

use anyhow::{Result, bail};
use rustix::process::{Resource, getrlimit};

/// The run may use `1 / ADDRESS_SPACE_DIVISOR` of the address space. The rest is for checking the history, rendering
/// the reports, and memory that the allocator reserves but does not use.
const ADDRESS_SPACE_DIVISOR: u64 = 4;

/// Returns an error if the address space is limited and the run has used up its share. The check is skipped on systems
/// without `/proc`.
pub(super) fn check_usage() -> Result<()> {
    if let Some(limit) = getrlimit(Resource::As).current
        && let Some(resident) = resident_bytes()
        && resident > limit / ADDRESS_SPACE_DIVISOR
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

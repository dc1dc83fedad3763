//! Checks that the test harness stays well below its memory limit (`ulimit -v`).
//!
//! The harness keeps a run's whole history in memory. The history has no fixed size limit, because the available memory
//! varies between machines. If an allocation failed, the harness would abort without a report. This check stops the run
//! before that can happen.

use anyhow::{Result, bail};
use rustix::process::{Resource, getrlimit};

/// A run may use only a quarter of the memory limit. The rest is needed to check the history and to render the reports,
/// and for address space that the allocator reserves but does not use.
const ADDRESS_SPACE_DIVISOR: u64 = 4;

/// Returns an error if the resident memory of this process exceeds the run's share of the limit. Always succeeds if
/// there is no limit, or if the system has no `/proc`.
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

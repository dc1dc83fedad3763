//! Shrinks the pipes of a guest (a supervised program) to two pages, so that their capacity is the same in every run.
//!
//! A new pipe normally holds 16 pages. But once an unprivileged user has about 1,000 pipes open, Linux gives each new
//! pipe only two pages (see `fs.pipe-user-pages-soft`). Many simulations that run in parallel can reach that limit,
//! while a replay of just one simulation does not. Without a fixed capacity, the replay could therefore behave
//! differently.

use std::os::fd::{AsRawFd, BorrowedFd};

/// Returns the capacity of a guest's pipes in bytes.
pub fn capacity() -> usize {
    2 * rustix::param::page_size()
}

/// Reduces the size of an empty pipe to [`capacity`].
pub fn shrink(pipe: BorrowedFd<'_>) {
    // SAFETY: `F_SETPIPE_SZ` takes an integer, not a pointer. The call fails only if the pipe is already smaller.
    unsafe { libc::fcntl(pipe.as_raw_fd(), libc::F_SETPIPE_SZ, capacity()) };
}

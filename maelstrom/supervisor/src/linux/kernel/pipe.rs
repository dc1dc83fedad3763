//! Shrinks the pipes of a guest (a supervised program) to two pages, so that their capacity is the same in every run.
//!
//! A new pipe normally holds 16 pages. But once an unprivileged user has about 1,000 pipes open, Linux gives each new
//! pipe only two pages (see `fs.pipe-user-pages-soft`). Running many simulations in parallel can reach that limit, but
//! replaying just one of them does not. Without a fixed capacity, the replay could therefore get larger pipes than the
//! original run, and behave differently.

use std::os::fd::{AsRawFd, BorrowedFd};

/// Returns the capacity of a guest's pipes in bytes.
pub(crate) fn capacity() -> usize {
    2 * rustix::param::page_size()
}

/// Reduces the size of an empty pipe to [`capacity`].
pub(crate) fn shrink(pipe: BorrowedFd<'_>) {
    // SAFETY: `F_SETPIPE_SZ` takes an integer, not a pointer. The result can be ignored, because the call fails only if
    // the pipe is already smaller than `capacity()`.
    unsafe { libc::fcntl(pipe.as_raw_fd(), libc::F_SETPIPE_SZ, capacity()) };
}

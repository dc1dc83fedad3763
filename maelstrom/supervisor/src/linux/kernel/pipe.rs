//! Shrinks the pipes of a guest (a supervised program) to two pages, the only capacity that Linux guarantees to every
//! user.
//!
//! A new pipe normally holds 16 pages. It holds only two if an unprivileged user already has about 1,000 pipes open
//! (`fs.pipe-user-pages-soft`). Running many simulations in parallel reaches that limit, but replaying one of them does
//! not. Without a fixed capacity, the replay could therefore behave differently.

use std::os::fd::{AsRawFd, BorrowedFd};

/// Returns the capacity of a guest's pipes in bytes.
pub fn capacity() -> usize {
    2 * rustix::param::page_size()
}

/// Reduces an empty pipe to [`capacity`].
pub fn shrink(pipe: BorrowedFd<'_>) {
    // SAFETY: the command takes an integer, not a pointer. It fails only if the pipe is already smaller.
    unsafe { libc::fcntl(pipe.as_raw_fd(), libc::F_SETPIPE_SZ, capacity()) };
}

//! Shrinks all pipes to the one capacity that Linux guarantees to every user.
//!
//! A new pipe normally holds 16 pages. It holds only two if an unprivileged user already has about 1,000 pipes open
//! (`fs.pipe-user-pages-soft`). Running many seeds in parallel reaches that limit, but replaying one seed does not, so
//! the replay could otherwise behave differently.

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

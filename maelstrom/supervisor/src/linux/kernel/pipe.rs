//! Gives pipes the one size that every user can have.
//!
//! A new pipe holds 16 pages, but only two if a user other than root has about 1,000 pipes open
//! (`fs.pipe-user-pages-soft`). Many seeds on many cores reach that number, and a replay does not.

use std::os::fd::{AsRawFd, BorrowedFd};

/// Returns the capacity of a guest's pipes in bytes.
pub fn capacity() -> usize {
    2 * rustix::param::page_size()
}

/// Reduces an empty pipe to [`capacity`].
pub fn shrink(pipe: BorrowedFd<'_>) {
    // SAFETY: the command takes a number. It fails only if the pipe is smaller already.
    unsafe { libc::fcntl(pipe.as_raw_fd(), libc::F_SETPIPE_SZ, capacity()) };
}

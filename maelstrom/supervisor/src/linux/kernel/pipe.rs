//! Gives all pipes the same size, which is available to every user.
//!
//! A new pipe holds 16 pages, but only two if a user other than root has about 1,000 pipes open
//! (`fs.pipe-user-pages-soft`). A parallel run of many seeds reaches that number, but a replay does not.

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

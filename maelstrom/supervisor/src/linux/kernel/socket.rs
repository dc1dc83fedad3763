//! Operations on sockets that the supervisor has duplicated from a supervised program.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd};

use super::check_errno;

/// Returns the value of an integer socket option at level `SOL_SOCKET`.
pub fn option(socket: BorrowedFd<'_>, name: i32) -> io::Result<i32> {
    let mut value = 0;
    let mut size = size_of::<i32>() as libc::socklen_t;
    // SAFETY: the kernel writes at most `size` bytes to `value`.
    check_errno(unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            libc::SOL_SOCKET,
            name,
            (&raw mut value).cast(),
            &raw mut size,
        )
    })?;
    Ok(value)
}

/// Sends as many bytes as fit without blocking, even if the socket is in blocking mode.
pub fn send(socket: BorrowedFd<'_>, bytes: &[u8]) -> io::Result<usize> {
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    // SAFETY: the kernel reads only the slice.
    check_errno(unsafe {
        libc::send(
            socket.as_raw_fd(),
            bytes.as_ptr().cast(),
            bytes.len(),
            flags,
        )
    })
    .map(|count| count as usize)
}

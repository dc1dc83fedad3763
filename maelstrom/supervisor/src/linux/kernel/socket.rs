//! Operations on a supervised program's sockets. The supervisor accesses each socket through a duplicate of the
//! program's file descriptor.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd};

use super::check_errno;

/// Returns the value of an integer socket option at level `SOL_SOCKET`.
pub(crate) fn option(socket: BorrowedFd<'_>, name: i32) -> io::Result<i32> {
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

/// Sends as many bytes as the socket's buffer can take, and returns the number of bytes sent. Never blocks, even if the
/// socket is in blocking mode.
pub(crate) fn send(socket: BorrowedFd<'_>, bytes: &[u8]) -> io::Result<usize> {
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    // SAFETY: the kernel reads at most `bytes.len()` bytes from `bytes`, and writes nothing to it.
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

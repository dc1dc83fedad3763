//! Safe wrappers for the kernel interfaces that rustix does not cover with the workspace's features.

pub mod cpu;
pub mod memory;
pub mod pipe;
pub mod socket;
pub mod spawn;
pub mod tracee;

use std::io;

/// Turns the -1 of a failed C function into its `errno`.
fn check<T: From<i8> + PartialEq>(result: T) -> io::Result<T> {
    if result == T::from(-1) {
        Err(io::Error::last_os_error())
    } else {
        Ok(result)
    }
}

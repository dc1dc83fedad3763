//! Safe wrappers for kernel interfaces that rustix lacks, or that need rustix features which this workspace does not
//! enable.

pub mod cpu;
pub mod memory;
pub mod pipe;
pub mod socket;
pub mod spawn;
pub mod tracee;

use std::io;

/// Converts the result of a C function: -1 becomes the error in `errno`.
fn check_errno<T: From<i8> + PartialEq>(result: T) -> io::Result<T> {
    if result == T::from(-1) {
        Err(io::Error::last_os_error())
    } else {
        Ok(result)
    }
}

//! Safe wrappers for kernel interfaces that this crate cannot get from rustix. Either rustix lacks the interface, or
//! the interface requires a rustix feature that this workspace does not enable.

pub(crate) mod cpu;
pub(crate) mod memory;
pub(crate) mod pipe;
pub(crate) mod socket;
pub(crate) mod spawn;
pub(crate) mod tracee;

use std::io;

/// Converts the return value of a C function into a `Result`. If the value is -1, returns the error that `errno` holds.
fn check_errno<T: From<i8> + PartialEq>(result: T) -> io::Result<T> {
    if result == T::from(-1) {
        Err(io::Error::last_os_error())
    } else {
        Ok(result)
    }
}

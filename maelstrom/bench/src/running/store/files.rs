//! Portable wrappers for file locks and symbolic links, which the standard library does not provide on every platform.

#[cfg(not(unix))]
pub(super) use stubs::{is_locked, link, lock};
#[cfg(unix)]
pub(super) use unix::{is_locked, link, lock};

#[cfg(unix)]
mod unix {
    use std::fs::File;
    use std::io;
    use std::os::unix::fs::symlink;
    use std::path::Path;

    use rustix::fs::{FlockOperation, flock};

    /// Locks a file until it is closed. Does nothing if locks are unsupported, as on some network file systems.
    pub fn lock(file: &File) {
        let _ = flock(file, FlockOperation::NonBlockingLockExclusive);
    }

    /// Returns whether another process has locked a file.
    pub(crate) fn is_locked(file: &File) -> bool {
        flock(file, FlockOperation::NonBlockingLockShared).is_err()
    }

    /// Creates a symbolic link.
    pub fn link(target: &Path, link: &Path) -> io::Result<()> {
        symlink(target, link)
    }
}

/// Stubs for WebAssembly, where runs are not stored.
#[cfg(not(unix))]
mod stubs {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    pub fn lock(_: &File) {}

    pub(crate) fn is_locked(_: &File) -> bool {
        false
    }

    pub fn link(_: &Path, _: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

//! Wrappers for file locks and symbolic links. On some platforms, the standard library does not support these features.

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

    /// Locks a file. The lock is released when the file is closed. Does nothing if the file system does not support
    /// locks, which is the case for some network file systems.
    pub fn lock(file: &File) {
        let _ = flock(file, FlockOperation::NonBlockingLockExclusive);
    }

    /// Returns whether another process has locked a file.
    pub(crate) fn is_locked(file: &File) -> bool {
        flock(file, FlockOperation::NonBlockingLockShared).is_err()
    }

    /// Creates a symbolic link at `link` that points to `target`.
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

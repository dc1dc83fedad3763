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
    use rustix::io::Errno;

    /// Locks a file. The lock is released when the file is closed. Does nothing if the file system does not support
    /// locks, which is the case for some network file systems.
    pub(crate) fn lock(file: &File) {
        let _ = flock(file, FlockOperation::NonBlockingLockExclusive);
    }

    /// Returns whether another process has locked a file. Returns false if the file cannot be locked at all.
    pub(crate) fn is_locked(file: &File) -> bool {
        flock(file, FlockOperation::NonBlockingLockShared) == Err(Errno::WOULDBLOCK)
    }

    /// Creates a symbolic link at `link` that points to `target`.
    pub(crate) fn link(target: &Path, link: &Path) -> io::Result<()> {
        symlink(target, link)
    }
}

/// Stubs for WebAssembly, where runs are not stored.
#[cfg(not(unix))]
mod stubs {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    pub(crate) fn lock(_: &File) {}

    pub(crate) fn is_locked(_: &File) -> bool {
        false
    }

    pub(crate) fn link(_: &Path, _: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::fs::File;

    use rustix::fs::{Mode, OFlags};

    use super::*;

    #[test]
    fn failure_to_lock_is_not_mistaken_for_a_lock() {
        let file = tempfile::NamedTempFile::new().unwrap();
        // `flock` fails on a descriptor that only names a path.
        let unlockable = rustix::fs::open(file.path(), OFlags::PATH, Mode::empty()).unwrap();
        assert!(!is_locked(&File::from(unlockable)));

        lock(file.as_file());
        assert!(is_locked(&file.reopen().unwrap()));
    }
}

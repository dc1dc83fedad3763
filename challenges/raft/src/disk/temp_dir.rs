//! The temporary data directory of a process that has not been given one.
//!
//! Test harnesses kill their nodes, so a process cannot remove its own directory. Instead, it locks the directory for as
//! long as it runs, and later processes remove the directories that are not locked. A process ID would not show whether
//! the owner is running, because simulations and containers number their processes themselves.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::node_dir::with_path;

/// The name of a directory is this prefix and a number.
const PREFIX: &str = "glomers-raft.";

/// Creates an empty directory in `root`. It is safe from [`remove_abandoned`] until the returned lock is closed.
pub(super) fn create(root: &Path) -> io::Result<(PathBuf, File)> {
    let mut number = 0_u64;
    loop {
        let dir = root.join(format!("{PREFIX}{number}"));
        match fs::create_dir(&dir).and_then(|()| lock(&dir)) {
            Ok(Some(lock)) => return Ok((dir, lock)),
            Err(e) if e.kind() != ErrorKind::AlreadyExists => return Err(with_path(&dir, &e)),
            // The name is taken, or another process found the new directory before it was locked.
            Ok(None) | Err(_) => number += 1,
        }
    }
}

/// Removes the directories of exited processes. Errors are ignored, because a leftover directory does no harm.
pub(super) fn remove_abandoned(root: &Path) {
    if !cfg!(unix) {
        return;
    }
    for entry in fs::read_dir(root).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let number = name.to_str().and_then(|name| name.strip_prefix(PREFIX));
        if number.is_some_and(|number| number.parse::<u64>().is_ok())
            && entry.file_type().is_ok_and(|kind| kind.is_dir())
            && let Ok(Some(_lock)) = lock(&entry.path())
        {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Locks a directory. Returns `None` if another process has locked, removed or replaced it.
#[cfg(unix)]
fn lock(dir: &Path) -> io::Result<Option<File>> {
    use std::os::unix::fs::MetadataExt;

    use rustix::fs::{FlockOperation, flock};

    let outcome = File::open(dir).and_then(|handle| {
        flock(&handle, FlockOperation::NonBlockingLockExclusive)?;
        let is_same_dir = handle.metadata()?.ino() == fs::symlink_metadata(dir)?.ino();
        Ok(is_same_dir.then_some(handle))
    });
    match outcome {
        Err(e) if matches!(e.kind(), ErrorKind::WouldBlock | ErrorKind::NotFound) => Ok(None),
        outcome => outcome,
    }
}

/// Only opens the directory. Without locks, no directory is ever removed.
#[cfg(not(unix))]
fn lock(dir: &Path) -> io::Result<Option<File>> {
    File::open(dir).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cleanup_removes_only_abandoned_directories() {
        let root = tempfile::tempdir().expect("a temporary directory");
        let (live, _lock) = create(root.path()).expect("it can be created");
        let (abandoned, _) = create(root.path()).expect("it can be created");
        let unrelated = root.path().join(format!("{PREFIX}notes"));
        fs::create_dir(&unrelated).expect("it can be created");
        remove_abandoned(root.path());
        assert!(live.exists() && unrelated.exists() && !abandoned.exists());
    }

    /// The threads share a process ID, as simulated nodes do.
    #[test]
    fn nodes_that_start_together_keep_their_own_directories() {
        let root = tempfile::tempdir().expect("a temporary directory");
        let run_nodes = || {
            let mut running = Vec::new();
            for _ in 0..20 {
                remove_abandoned(root.path());
                let (dir, lock) = create(root.path()).expect("it can be created");
                File::create_new(dir.join("log")).expect("the directory is there, and empty");
                running.push((dir, lock));
            }
            running
        };
        let nodes = std::thread::scope(|scope| {
            [(); 4]
                .map(|()| scope.spawn(run_nodes))
                .map(|thread| thread.join().expect("every node starts"))
        });
        assert!(
            nodes
                .iter()
                .flatten()
                .all(|(dir, _)| dir.join("log").exists())
        );
    }
}

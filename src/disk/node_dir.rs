//! A node's directory, which is private to its user and locked against other processes.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::platform;

/// The file that holds the lock on a system that cannot lock a directory.
pub(super) const LOCK_FILE: &str = ".lock";

/// How long to wait for the lock. If a process is killed during an `fsync`, it keeps its lock until that call finishes.
/// With a shorter timeout, a node that restarts immediately could fail to get the lock. A longer timeout would delay the
/// error when another process really is using the directory.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// How far a sync pushes the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Durability {
    /// Through the drive's cache, so that it survives a power loss.
    Flushed,
    /// As far as `fsync` does. On Linux, that is the same. On macOS, it skips the flush of the drive's cache, for which
    /// all nodes of a test would queue up.
    Synced,
    /// Nowhere. The kernel keeps the writes of a killed process, which is enough for data that ends with its test.
    Written,
}

impl Durability {
    /// Syncs a file or a directory.
    pub(super) fn sync(self, file: &File) -> io::Result<()> {
        match self {
            Self::Flushed => file.sync_all(),
            Self::Synced => platform::fsync(file),
            Self::Written => Ok(()),
        }
    }
}

/// A node's directory, which stays locked against other processes until this value is dropped.
pub(super) struct NodeDir {
    path: PathBuf,
    /// The open directory, which holds the lock. The operating system releases the lock when the process exits or is
    /// killed.
    handle: File,
    pub(super) durability: Durability,
}

impl NodeDir {
    /// Creates the directory if it is missing, and locks it.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::ResourceBusy`] if the directory is already locked.
    pub(super) fn lock(path: PathBuf, durability: Durability) -> io::Result<Self> {
        create_dir_durably(&path, durability)?;
        let handle = platform::open_dir(&path).map_err(|e| with_path(&path, &e))?;
        lock(&handle).map_err(|e| with_path(&path, &e))?;
        Ok(Self {
            path,
            handle,
            durability,
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Syncs the directory, which makes changes to its list of files durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        self.durability
            .sync(&self.handle)
            .map_err(|e| with_path(&self.path, &e))
    }

    /// Returns the path of an arbitrary file in the directory, or `None` if the directory contains no files.
    pub(super) fn find_any_file(&self) -> io::Result<Option<PathBuf>> {
        for entry in fs::read_dir(&self.path).map_err(|e| with_path(&self.path, &e))? {
            let path = entry?.path();
            if path.is_file() && !path.ends_with(LOCK_FILE) {
                return Ok(Some(path));
            }
        }
        Ok(None)
    }
}

/// Opens a file. If it is missing, creates it so that only this user can read it.
pub(super) fn open_private_file(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    platform::private(options)
        .create(true)
        .open(path)
        .map_err(|e| with_path(path, &e))
}

/// Creates a directory that only this user can enter.
pub(super) fn create_private_dir(path: &Path) -> io::Result<()> {
    platform::create_private_dir(path).map_err(|e| with_path(path, &e))
}

fn lock(dir: &File) -> io::Result<()> {
    let mut elapsed = Duration::ZERO;
    loop {
        match dir.try_lock() {
            Err(TryLockError::WouldBlock) if elapsed < LOCK_TIMEOUT => {
                std::thread::sleep(LOCK_RETRY_INTERVAL);
                elapsed += LOCK_RETRY_INTERVAL;
            }
            Err(TryLockError::WouldBlock) => {
                let text = "the directory is locked by another process; stop that process, or use another data directory";
                return Err(io::Error::new(ErrorKind::ResourceBusy, text));
            }
            outcome => return Ok(outcome?),
        }
    }
}

/// Creates a directory and any missing parents, and makes their directory entries durable. The parent is synced even if
/// the directory exists, because an earlier process may have crashed between creating the directory and syncing the
/// parent.
fn create_dir_durably(dir: &Path, durability: Durability) -> io::Result<()> {
    let parent = parent(dir);
    if !parent.is_dir() {
        create_dir_durably(parent, durability)?;
    }
    match create_private_dir(dir) {
        Err(e) if e.kind() != ErrorKind::AlreadyExists => return Err(e),
        Err(_) if !dir.is_dir() => return Err(with_path(dir, &ErrorKind::NotADirectory.into())),
        _ => {}
    }
    if cfg!(unix) {
        File::open(parent)
            .and_then(|parent| durability.sync(&parent))
            .map_err(|e| with_path(parent, &e))?;
    }
    Ok(())
}

/// Returns the parent of a path, or `.` for a bare file name.
fn parent(path: &Path) -> &Path {
    path.parent()
        .filter(|parent| *parent != Path::new(""))
        .unwrap_or(Path::new("."))
}

/// Returns a copy of `error` whose message starts with `path`.
pub(super) fn with_path(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

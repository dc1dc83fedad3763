//! Locks a node's directory, and tracks how much of the node's log is durable.
//!
//! A log can end early for two reasons. A crash may have torn the last write, which is normal. Or the log may have lost
//! synced data, which means that it is corrupt. To distinguish the two cases, the file `raft.synced` records the
//! *synced length*: how many bytes of the log are known to be durable.
//!
//! `raft.synced` is written only after the log has been synced. Even if a crash leaves an old value in the file, that
//! value is a valid lower bound. `raft.synced` itself therefore needs no sync when the length grows.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The file that stores the synced length as a `u64`, followed by a CRC-32 checksum. Both are little-endian.
const SYNCED_LENGTH_FILE: &str = "raft.synced";

/// A node's directory, which stays locked against other processes until this value is dropped.
pub(super) struct NodeDir {
    path: PathBuf,
    /// The open directory, which holds the lock. The operating system releases the lock when the process exits or is
    /// killed.
    handle: File,
}

impl NodeDir {
    /// Creates the directory if it is missing, and locks it.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::ResourceBusy`] if the directory is already locked.
    pub(super) fn lock(path: PathBuf) -> io::Result<Self> {
        create_dir_durably(&path)?;
        let handle = File::open(&path).map_err(|e| with_path(&path, &e))?;
        #[cfg(unix)]
        lock(&handle).map_err(|e| with_path(&path, &e))?;
        Ok(Self { path, handle })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Syncs the directory, which makes changes to its list of files durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        self.handle
            .sync_all()
            .map_err(|e| with_path(&self.path, &e))
    }

    /// Returns the path of an arbitrary file in the directory, or `None` if the directory contains no files.
    pub(super) fn find_any_file(&self) -> io::Result<Option<PathBuf>> {
        for entry in fs::read_dir(&self.path).map_err(|e| with_path(&self.path, &e))? {
            let path = entry?.path();
            if path.is_file() {
                return Ok(Some(path));
            }
        }
        Ok(None)
    }

    /// Returns the synced length of the log in bytes, or `None` if `raft.synced` is missing or damaged. Neither case is
    /// an error: earlier releases did not write the file, and a power loss can damage it.
    pub(super) fn synced_length(&self) -> io::Result<Option<u64>> {
        let path = self.path.join(SYNCED_LENGTH_FILE);
        match fs::read(&path) {
            Ok(bytes) => Ok(decode_length(&bytes)),
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            Err(e) => Err(with_path(&path, &e)),
        }
    }

    /// Records that the first `length` bytes of the log are durable.
    ///
    /// This method does not sync `raft.synced`, so a power loss may bring back the previous synced length. That is safe
    /// only if the length never decreases, so `length` must be at least the previous value.
    pub(super) fn raise_synced_length(&self, length: u64) -> io::Result<()> {
        self.write_synced_length(length).map(drop)
    }

    /// Durably records a synced length, which may be less than the previous one.
    pub(super) fn reset_synced_length(&self, length: u64) -> io::Result<()> {
        self.write_synced_length(length)?.sync_all()?;
        self.sync()
    }

    fn write_synced_length(&self, length: u64) -> io::Result<File> {
        let path = self.path.join(SYNCED_LENGTH_FILE);
        let write = || {
            // Overwrite the file without truncating it, so that killing the process cannot erase the stored length.
            let mut file = OpenOptions::new()
                .write(true)
                .create(true)
                .truncate(false)
                .open(&path)?;
            file.write_all(&encode_length(length))?;
            Ok(file)
        };
        write().map_err(|e| with_path(&path, &e))
    }
}

fn encode_length(length: u64) -> Vec<u8> {
    let length = length.to_le_bytes();
    [&length[..], &crc32fast::hash(&length).to_le_bytes()].concat()
}

fn decode_length(bytes: &[u8]) -> Option<u64> {
    let length = u64::from_le_bytes(*bytes.first_chunk()?);
    bytes.starts_with(&encode_length(length)).then_some(length)
}

/// Locks the directory itself, without using a lock file. Creating a lock file would modify the directory, and a node
/// that refuses to start must leave its directory unchanged.
#[cfg(unix)]
fn lock(dir: &File) -> io::Result<()> {
    use std::time::Duration;

    use rustix::fs::{FlockOperation, flock};
    use rustix::io::Errno;

    /// How long to wait for the lock. If a process is killed during an `fsync`, it keeps its lock until that call
    /// finishes. With a shorter timeout, a node that restarts immediately could fail to get the lock. A longer timeout
    /// would delay the error when another process really is using the directory.
    const LOCK_TIMEOUT: Duration = Duration::from_secs(1);
    const RETRY_INTERVAL: Duration = Duration::from_millis(10);

    let mut elapsed = Duration::ZERO;
    loop {
        match flock(dir, FlockOperation::NonBlockingLockExclusive) {
            Err(Errno::WOULDBLOCK) if elapsed < LOCK_TIMEOUT => {
                std::thread::sleep(RETRY_INTERVAL);
                elapsed += RETRY_INTERVAL;
            }
            Err(Errno::WOULDBLOCK) => {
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
fn create_dir_durably(dir: &Path) -> io::Result<()> {
    let parent = parent(dir);
    if !parent.is_dir() {
        create_dir_durably(parent)?;
    }
    match fs::create_dir(dir) {
        Err(e) if e.kind() != ErrorKind::AlreadyExists => return Err(with_path(dir, &e)),
        _ => {}
    }
    let sync_result = File::open(parent).and_then(|parent| parent.sync_all());
    sync_result.map_err(|e| with_path(parent, &e))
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

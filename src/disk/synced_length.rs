//! Tracks how much of a log is durable.
//!
//! A log can end early for two reasons. A crash may have torn the last write, which is normal. Or the log may have lost
//! synced data, which means that it is corrupt. To distinguish the two cases, a second file records the *synced length*:
//! how many bytes of the log are known to be durable. It holds a `u64` and its CRC-32, both little-endian.
//!
//! That file is written only after the log has been synced. Even if a crash leaves an old value in it, that value is a
//! valid lower bound. The file itself therefore needs no sync when the length grows.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Seek, Write};
use std::path::PathBuf;
use std::sync::OnceLock;

use super::node_dir::{NodeDir, open_private_file, with_path};

/// The file that records the synced length of a log.
pub(super) struct SyncedLength {
    path: PathBuf,
    /// The first write opens the file, because a node that refuses to start must not create it.
    file: OnceLock<File>,
}

impl SyncedLength {
    pub(super) fn new(path: PathBuf) -> Self {
        Self {
            path,
            file: OnceLock::new(),
        }
    }

    /// Returns the synced length in bytes, or `None` if the file is missing or damaged. Neither case is an error:
    /// release 0.1.0 did not write the file, and a power loss can damage it.
    pub(super) fn read(&self) -> io::Result<Option<u64>> {
        match fs::read(&self.path) {
            Ok(bytes) => Ok(decode(&bytes)),
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            Err(e) => Err(with_path(&self.path, &e)),
        }
    }

    /// Records that the first `length` bytes of the log are durable.
    ///
    /// This method does not sync the file, so a power loss may bring back the previous synced length. That is safe only
    /// if the length never decreases, so `length` must be at least the previous value.
    pub(super) fn raise(&self, length: u64) -> io::Result<()> {
        let mut file = self.file()?;
        file.rewind()
            .and_then(|()| file.write_all(&encode(length)))
            .map_err(|e| with_path(&self.path, &e))
    }

    /// Durably records a synced length, which may be less than the previous one.
    pub(super) fn reset(&self, length: u64, dir: &NodeDir) -> io::Result<()> {
        self.raise(length)?;
        dir.durability
            .sync(self.file()?)
            .map_err(|e| with_path(&self.path, &e))?;
        dir.sync()
    }

    fn file(&self) -> io::Result<&File> {
        if let Some(file) = self.file.get() {
            return Ok(file);
        }
        // The file is never truncated, so that killing the process cannot erase the stored length.
        let file = open_private_file(&self.path, OpenOptions::new().write(true))?;
        Ok(self.file.get_or_init(|| file))
    }
}

fn encode(length: u64) -> Vec<u8> {
    let length = length.to_le_bytes();
    [&length[..], &crc32fast::hash(&length).to_le_bytes()].concat()
}

fn decode(bytes: &[u8]) -> Option<u64> {
    let length = u64::from_le_bytes(*bytes.first_chunk()?);
    bytes.starts_with(&encode(length)).then_some(length)
}

//! Distinguishes a file with new contents from one that a build has only touched or rewritten.

use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// The state of a file at one time. The file need not exist.
#[derive(Debug)]
pub struct Snapshot {
    /// The file.
    pub path: PathBuf,
    stamp: Option<String>,
    pub(super) checksum: Option<u32>,
    /// The state of the file at the last check, so that a poll need not read an untouched file.
    latest: Mutex<Fingerprint>,
}

#[derive(Debug)]
struct Fingerprint {
    stamp: Option<String>,
    checksum: Option<u32>,
}

impl Snapshot {
    /// Reads the file.
    pub fn take(path: PathBuf) -> Snapshot {
        let stamp = file_stamp(&path);
        let checksum = checksum(&path);
        Snapshot {
            latest: Mutex::new(Fingerprint {
                stamp: stamp.clone(),
                checksum,
            }),
            path,
            stamp,
            checksum,
        }
    }

    /// Returns whether the file has been written since, possibly with the same contents.
    pub fn is_touched(&self) -> bool {
        file_stamp(&self.path) != self.stamp
    }

    /// Returns whether the file's contents have changed.
    pub fn has_changed(&self) -> bool {
        let mut latest = self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        let stamp = file_stamp(&self.path);
        if stamp != latest.stamp {
            *latest = Fingerprint {
                stamp,
                checksum: checksum(&self.path),
            };
        }
        latest.checksum != self.checksum
    }
}

/// Returns the *stamp* of a file, which holds its size and its modification time, or `None` if there is no such file.
pub fn file_stamp(path: &Path) -> Option<String> {
    let metadata = path.metadata().ok().filter(Metadata::is_file)?;
    let seconds = metadata.mtime();
    let nanoseconds = metadata.mtime_nsec();
    Some(format!("{}@{seconds}.{nanoseconds:09}", metadata.len()))
}

pub(super) fn checksum(path: &Path) -> Option<u32> {
    if !path.is_file() {
        return None;
    }
    let mut file = File::open(path).ok()?;
    let mut sink = flate2::CrcWriter::new(io::sink());
    io::copy(&mut file, &mut sink).ok()?;
    Some(sink.crc().sum())
}

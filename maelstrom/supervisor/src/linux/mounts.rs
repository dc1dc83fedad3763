//! Tracks mounted directories and the timestamps of their files. A *guest* is a program that runs under the supervisor,
//! in virtual time. A *mounted directory* is a real directory that guests see under a fixed path.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::Stat;

use super::WALL_CLOCK_ORIGIN;

const TMP: &str = "/tmp";

/// Identifies a file independently of its path.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Inode {
    pub device: u64,
    pub number: u64,
}

impl From<&Metadata> for Inode {
    fn from(file: &Metadata) -> Inode {
        Inode {
            device: file.dev(),
            number: file.ino(),
        }
    }
}

impl From<&Stat> for Inode {
    fn from(file: &Stat) -> Inode {
        Inode {
            device: file.st_dev,
            number: file.st_ino,
        }
    }
}

/// The virtual timestamps of a file, according to the guest's wall clock. Reading the file does not update them.
#[derive(Clone, Copy)]
pub(crate) struct Timestamps {
    pub created: Duration,
    pub accessed: Duration,
    /// The time of the last change to the file's contents (`mtime`).
    pub modified: Duration,
    /// The time of the last change to the file's contents or metadata (`ctime`).
    pub changed: Duration,
}

impl Timestamps {
    fn all(time: Duration) -> Timestamps {
        Timestamps {
            created: time,
            accessed: time,
            modified: time,
            changed: time,
        }
    }
}

struct Mount {
    guest_path: PathBuf,
    real_path: PathBuf,
}

#[derive(Default)]
pub(crate) struct Mounts {
    mounts: Vec<Mount>,
    /// When a guest creates a temporary file in `/tmp`, the file is *redirected* to this real directory. If this is
    /// `None`, no files are redirected.
    pub temporary_directory: Option<PathBuf>,
    /// The names of the redirected files.
    redirected_names: BTreeSet<OsString>,
    /// The timestamps of every file in the mounted directories. The timestamps of a deleted file remain in this map
    /// until a guest creates another file with the same inode.
    files: BTreeMap<Inode, Timestamps>,
}

impl Mounts {
    pub(crate) fn add(&mut self, real_path: &Path, guest_path: &Path) -> io::Result<()> {
        let real_path = real_path.canonicalize()?;
        self.register_existing_files(&real_path)?;
        let guest_path = guest_path.to_owned();
        self.mounts.push(Mount {
            guest_path,
            real_path,
        });
        Ok(())
    }

    /// Records timestamps for `path` and all files below it. Every timestamp is `WALL_CLOCK_ORIGIN`, the time that a
    /// guest's wall clock shows when virtual time starts.
    fn register_existing_files(&mut self, path: &Path) -> io::Result<()> {
        let file = path.symlink_metadata()?;
        self.files
            .insert(Inode::from(&file), Timestamps::all(WALL_CLOCK_ORIGIN));
        if file.is_dir() {
            for entry in fs::read_dir(path)? {
                self.register_existing_files(&entry?.path())?;
            }
        }
        Ok(())
    }

    /// Redirects `path` to `temporary_directory` if `path` is directly in `/tmp` and does not exist yet. Call this just
    /// before a guest creates a temporary file.
    pub(crate) fn redirect_temporary_file(&mut self, path: &Path) {
        if path.parent() == Some(Path::new(TMP))
            && path.symlink_metadata().is_err()
            && let Some(name) = path.file_name()
        {
            self.redirected_names.insert(name.to_owned());
        }
    }

    /// Translates a guest's path to the real path, if the path is in a mounted directory or has been redirected.
    /// Otherwise returns `None`.
    pub(crate) fn real_path(&self, path: &Path) -> Option<PathBuf> {
        let name = path
            .strip_prefix(TMP)
            .ok()
            .and_then(|rest| rest.iter().next());
        if name.is_some_and(|name| self.redirected_names.contains(name)) {
            return replace_prefix(path, Path::new(TMP), self.temporary_directory.as_ref()?);
        }
        self.mounts
            .iter()
            .find_map(|mount| replace_prefix(path, &mount.guest_path, &mount.real_path))
    }

    /// Translates a real path to the path that a guest sees. Returns `None` if the path is outside the mounted
    /// directories.
    pub(crate) fn guest_path(&self, path: &Path) -> Option<PathBuf> {
        self.mounts
            .iter()
            .find_map(|mount| replace_prefix(path, &mount.real_path, &mount.guest_path))
    }

    /// Returns the timestamps of a file, if it is in a mounted directory.
    pub(crate) fn times(&mut self, file: Inode) -> Option<&mut Timestamps> {
        self.files.get_mut(&file)
    }

    /// Records that the contents of a file have changed.
    pub(crate) fn record_write(&mut self, file: Inode, now: Duration) {
        if let Some(times) = self.times(file) {
            times.modified = now;
            times.changed = now;
        }
    }

    /// Records that `path` was added to or removed from its parent directory. Returns whether `path` is somewhere below
    /// a mounted directory.
    pub(crate) fn record_entry_change(&mut self, path: &Path, now: Duration) -> bool {
        let Some(directory) = path.parent().and_then(|parent| parent.metadata().ok()) else {
            return false;
        };
        self.record_write(Inode::from(&directory), now);
        self.files.contains_key(&Inode::from(&directory))
    }

    /// Records that a file was created at `path`. Returns whether it is in a mounted directory.
    pub(crate) fn record_creation(&mut self, path: &Path, now: Duration) -> bool {
        let is_mounted = self.record_entry_change(path, now);
        if let Ok(file) = path.symlink_metadata() {
            self.files.remove(&Inode::from(&file));
            if is_mounted {
                self.files.insert(Inode::from(&file), Timestamps::all(now));
            }
        }
        is_mounted
    }
}

/// Replaces the prefix `old` of `path` with `new`, or returns `None` if `path` does not have that prefix. Unlike
/// [`Path::strip_prefix`], this function keeps a trailing `/` or `/.`. That suffix tells the kernel that the path must
/// be a directory.
fn replace_prefix(path: &Path, old: &Path, new: &Path) -> Option<PathBuf> {
    let rest = path
        .as_os_str()
        .as_bytes()
        .strip_prefix(old.as_os_str().as_bytes())
        .filter(|rest| rest.is_empty() || rest.starts_with(b"/"))?;
    let mut new_path = new.as_os_str().to_owned();
    new_path.push(OsStr::from_bytes(rest));
    Some(new_path.into())
}

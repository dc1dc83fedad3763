//! A node's disk, on which the journal and Raft keep their logs.
//!
//! A [`Disk`] is a single file that supports two kinds of write: appending bytes, and replacing the
//! whole contents. Appended bytes are durable once [`sync`](Disk::sync) has completed. If the node
//! crashes before then, the file may keep all of those bytes, only a prefix, or none.
//!
//! - `file` is a real disk, and `memory` a simulated one, which can also lose power.
//! - `log` stores checksummed frames on either, and recovers from a torn write.
//! - `location` finds the directory of a real process, even under a harness that provides none.
//!
//! `docs/journal.md` describes the files, and what happens if they are damaged.

mod file;
mod location;
mod log;
mod memory;
mod node_dir;
mod platform;
mod synced_length;

use std::io;
use std::path::{Path, PathBuf};
use std::pin::Pin;

pub use self::file::FileDisk;
pub(crate) use self::location::find_disk;
pub use self::log::{Log, ScannedLog};
pub use self::memory::{Disks, Losses, MemoryDisk};
use crate::{Context, Error, Result};

/// A future that resolves when a disk write is durable.
pub type DiskWriteFuture<'a> = Pin<Box<dyn Future<Output = io::Result<()>> + 'a>>;

/// Opens a node's disk. This is the seam that a simulation replaces. Nothing calls it unless the
/// node stores something.
pub(crate) type OpenDisk = Box<dyn FnOnce(&Context, Format) -> Result<Box<dyn Disk>>>;

/// A file whose contents survive a process restart.
pub trait Disk: 'static {
    /// Returns the name that identifies this disk in diagnostic messages.
    fn name(&self) -> String;

    /// Returns the node's directory, in which the node may store other files. A simulated disk has none.
    fn dir(&self) -> Option<&Path> {
        None
    }

    /// Returns what is known about the disk's past.
    fn lifetime(&self) -> Lifetime;

    /// Reads the whole file. Called once, before anything is written.
    fn read(&mut self) -> io::Result<Vec<u8>>;

    /// Returns how many bytes at the start of the file are known to have been synced. Recovery fails if any of those
    /// bytes are damaged or missing.
    ///
    /// The default implementation returns 0. Recovery then treats any damage at the end of the file as a torn write.
    fn synced_length(&self) -> io::Result<u64> {
        Ok(0)
    }

    /// Truncates the file to `length` bytes, and makes the remaining contents durable. `length` may equal the current
    /// length. Called once, after recovery has read and validated the file.
    fn truncate(&mut self, length: u64) -> io::Result<()>;

    /// Appends bytes. They are durable after the next [`sync`](Self::sync).
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Makes all appended bytes durable.
    ///
    /// After an error, the contents of the disk are unknown and the disk must not be used again. A retry is unsafe,
    /// because a second sync may report success even though data was lost.
    fn sync(&mut self) -> DiskWriteFuture<'_>;

    /// Replaces the contents durably and atomically. After a crash, the file holds either the old or the new contents.
    fn replace(&mut self, contents: Vec<u8>) -> DiskWriteFuture<'_>;
}

/// How long a disk lasts, and therefore what it means if the disk is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifetime {
    /// An operator provides the disk. If it is empty, the node may be new, or may have lost its data.
    Unknown,
    /// The disk lasts exactly as long as a test. If it is empty, the node has never stored anything.
    Test,
    /// The disk takes the place of one that has vanished during a test.
    Replacement,
}

/// The name and the conventions of a log.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// The name of the files, without their extensions `.log` and `.synced`.
    pub name: &'static str,
    /// The first bytes of every frame.
    pub magic: [u8; 4],
    /// What the log holds, such as "votes or entries", for the error about a damaged log.
    pub contents: &'static str,
    /// The advice at the end of that error.
    pub replacement_hint: &'static str,
    /// Whether the node has work to do during a sync, which then runs on another thread. A node that holds back all
    /// its messages until the sync has ended would only pay for the switch between the threads.
    pub works_during_sync: bool,
}

impl Format {
    /// Returns the text of the error for a log that has lost data. `damage` names the file and the evidence.
    fn refusal(&self, damage: &str) -> String {
        format!(
            "{damage}: refusing to start, since {} may be missing. {}",
            self.contents, self.replacement_hint
        )
    }
}

impl Context {
    /// Keeps this node's [journal](crate#surviving-a-crash) in a subdirectory of `data_dir`, instead
    /// of a directory that lasts only as long as a test. Nodes can share `data_dir`.
    ///
    /// # Panics
    ///
    /// Panics if the node has already called [`recover`](Self::recover).
    pub fn set_data_dir(&self, data_dir: impl Into<PathBuf>) {
        let data_dir = data_dir.into();
        self.replace_disk(Box::new(move |cx, format| {
            location::open_in_data_dir(cx, &data_dir, format)
        }));
    }

    /// Gives the node a disk that a test has prepared.
    #[doc(hidden)]
    pub fn set_disk(&self, disk: impl Disk) {
        self.replace_disk(Box::new(|_, _| Ok(Box::new(disk))));
    }

    fn replace_disk(&self, open_disk: OpenDisk) {
        let unopened = self.shared.host.open_disk.replace(Some(open_disk));
        assert!(
            unopened.is_some(),
            "the disk must be chosen before `recover` opens it"
        );
    }

    /// Opens the node's disk. A node that calls this instead of [`recover`](Self::recover) must
    /// itself hold back its messages until its writes are durable.
    ///
    /// # Errors
    ///
    /// Returns an error unless this is the first call, from the node's constructor. Also fails if
    /// the directory cannot be used, and [stops the node](Self::fail) if another process has locked it.
    #[doc(hidden)]
    pub fn open_disk(&self, format: Format) -> Result<Box<dyn Disk>> {
        let host = &self.shared.host;
        match host.open_disk.take() {
            Some(open_disk) if host.is_creating_node() => open_disk(self, format),
            _ => Err(Error::crash(
                "call `recover` once, in the function that creates the node",
            )),
        }
    }
}

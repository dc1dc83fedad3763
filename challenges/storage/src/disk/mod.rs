//! A *disk* is a single file that supports two kinds of write: appending bytes, and replacing the whole contents.
//!
//! Appended bytes are durable once [`sync`](Disk::sync) has completed. If the node crashes before then, the file may
//! keep all of those bytes, only a prefix, or none.
//!
//! [`FileDisk`] uses a real file. [`MemoryDisk`] simulates a disk, including the effects of a power loss.

#[cfg(unix)]
mod file;
mod memory;
#[cfg(unix)]
mod node_dir;
mod start_mode;
#[cfg(unix)]
mod synced_length;

use std::io;
use std::path::Path;
use std::pin::Pin;

#[cfg(unix)]
pub use file::FileDisk;
pub use memory::{Disks, Losses, MemoryDisk};
#[cfg(unix)]
pub(crate) use node_dir::{Durability, create_private_dir};
pub use start_mode::StartMode;

/// A future that resolves when a disk write is durable.
pub type DiskWriteFuture<'a> = Pin<Box<dyn Future<Output = io::Result<()>> + 'a>>;

/// A file whose contents survive a process restart.
pub trait Disk: 'static {
    /// Returns the name that identifies this disk in diagnostic messages.
    fn name(&self) -> String;

    /// Returns the node's directory, in which the node may store other files. A simulated disk has none.
    fn dir(&self) -> Option<&Path> {
        None
    }

    /// Returns what the node should do if this disk is empty. The default implementation returns [`StartMode::Infer`].
    fn start_mode(&self) -> StartMode {
        StartMode::Infer
    }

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

impl<D: Disk> From<D> for Box<dyn Disk> {
    fn from(disk: D) -> Self {
        Box::new(disk)
    }
}

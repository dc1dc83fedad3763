//! The log, which stores checksummed frames on a disk.
//!
//! A *frame* holds all the data of one write, preceded by a length and a checksum. Each frame is synced before the next
//! is written, so a crash can tear only the last frame. A node sends no message that depends on a frame until that frame
//! is synced. Recovery can therefore safely discard a torn frame. A diagnostic message reports the discarded bytes.
//!
//! Recovery treats three cases as corruption rather than as a torn write:
//!
//! - A damaged frame is followed by an intact frame.
//! - A damaged frame begins in the part of the log that is known to have been synced. The disk records the size of that
//!   part as its [synced length](Disk::synced_length).
//! - The log is shorter than the synced length.
//!
//! In these cases, the node may have forgotten a promise. It therefore refuses to start and leaves the disk unchanged.

use std::fmt::Display;
use std::io;

use super::{Disk, Format};
use crate::{Error, Result};

/// Size of a frame's header. The header holds the [magic bytes](Format::magic), the length of the frame's contents, and
/// the CRC-32 of the contents. Both numbers are little-endian.
const HEADER_BYTES: usize = 12;

/// The log is due for compaction once it has grown by this factor since the last compaction. *Compaction* rewrites the
/// whole log as a single frame, without the data that is obsolete. A smaller factor causes more rewrites, and a larger
/// factor lengthens recovery. With a factor of 4, compaction increases the total bytes written by about a third.
const MAX_GROWTH_FACTOR: u64 = 4;

/// A log that is ready for writing.
pub struct Log {
    disk: Box<dyn Disk>,
    magic: [u8; 4],
    size_bytes: u64,
    /// The size of the log right after the last rewrite, or 0 if there has been no rewrite since the node started.
    bytes_after_rewrite: u64,
    /// A log smaller than this is never due for compaction.
    min_compaction_bytes: u64,
}

/// A log that has been read and validated, but not yet opened for writing.
pub struct ScannedLog {
    disk: Box<dyn Disk>,
    magic: [u8; 4],
    /// Number of bytes in intact frames.
    intact_bytes: u64,
    /// Number of bytes after the last intact frame.
    torn_bytes: usize,
}

impl ScannedLog {
    /// Returns whether the log has no intact frame. This is the case when a node starts for the first time.
    pub fn is_empty(&self) -> bool {
        self.intact_bytes == 0
    }

    /// Truncates any torn frame at the end. Returns the log, and a diagnostic message if there was a torn frame. A log
    /// smaller than `min_compaction_bytes` is never [due for compaction](Log::compaction_threshold).
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails.
    pub fn open(mut self, min_compaction_bytes: u64) -> Result<(Log, Option<String>)> {
        // Truncate even if nothing is torn, because truncation also syncs the file. The previous process may have been
        // killed before it synced its last frame, and the node is about to rely on that frame.
        self.disk.truncate(self.intact_bytes).map_err(to_error)?;
        let warning = (self.torn_bytes > 0).then(|| {
            format!(
                "{}: cut off {} bytes that were being written when the server crashed",
                self.disk.name(),
                self.torn_bytes
            )
        });
        let log = Log {
            disk: self.disk,
            magic: self.magic,
            size_bytes: self.intact_bytes,
            bytes_after_rewrite: 0,
            min_compaction_bytes,
        };
        Ok((log, warning))
    }
}

impl Log {
    /// Reads a disk without changing it, and passes the contents of each frame to `replay`, oldest first. The caller can
    /// still refuse to start before it [opens](ScannedLog::open) the log.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or is damaged, or if `replay` cannot parse a frame.
    pub fn scan<E: Display>(
        mut disk: Box<dyn Disk>,
        format: Format,
        mut replay: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<ScannedLog> {
        let name = disk.name();
        let magic = format.magic;
        let bytes = disk.read().map_err(to_error)?;
        let synced_bytes = disk.synced_length().map_err(to_error)?;
        let mut rest = &bytes[..];
        while let Some((contents, later_bytes)) = next_frame(rest, magic) {
            replay(contents).map_err(|e| {
                let offset = bytes.len() - rest.len();
                Error::crash(format!(
                    "{name}: the frame at byte {offset} is intact but has unknown contents ({e}). Was it written by \
                     another program, or with another type of record? Use that program, or move the directory away"
                ))
            })?;
            rest = later_bytes;
        }
        let intact_bytes = (bytes.len() - rest.len()) as u64;
        let damage = match rest {
            [] if intact_bytes < synced_bytes => {
                format!("has {intact_bytes} bytes, but {synced_bytes} were synced")
            }
            [_, tail @ ..] if contains_intact_frame(tail, magic) => {
                format!("is damaged at byte {intact_bytes}, before intact frames")
            }
            _ if intact_bytes < synced_bytes => {
                format!("is damaged at byte {intact_bytes}, in a frame that was synced")
            }
            torn_tail => {
                return Ok(ScannedLog {
                    disk,
                    magic,
                    intact_bytes,
                    torn_bytes: torn_tail.len(),
                });
            }
        };
        Err(Error::crash(format.refusal(&format!("{name} {damage}"))))
    }

    /// Appends a frame and makes it durable. `contents` must not be empty.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails. The disk must not be used again.
    pub async fn append(&mut self, contents: &[u8]) -> io::Result<()> {
        let frame = self.encode_frame(contents)?;
        self.size_bytes += frame.len() as u64;
        self.disk.append(&frame)?;
        self.disk.sync().await
    }

    /// Replaces all frames with one, atomically and durably. `contents` must not be empty.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails. The disk must not be used again.
    pub async fn rewrite(&mut self, contents: &[u8]) -> io::Result<()> {
        let frame = self.encode_frame(contents)?;
        self.size_bytes = frame.len() as u64;
        self.bytes_after_rewrite = self.size_bytes;
        self.disk.replace(frame).await
    }

    /// Returns the size of the log in bytes.
    pub fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    /// Returns the size in bytes above which the log should be [rewritten](Self::rewrite).
    pub fn compaction_threshold(&self) -> u64 {
        self.min_compaction_bytes
            .max(MAX_GROWTH_FACTOR * self.bytes_after_rewrite)
    }

    fn encode_frame(&self, contents: &[u8]) -> io::Result<Vec<u8>> {
        let length = u32::try_from(contents.len())
            .map_err(|_| io::Error::other("a frame cannot hold more than 4 GiB"))?;
        let checksum = crc32fast::hash(contents);
        Ok([
            &self.magic,
            &length.to_le_bytes(),
            &checksum.to_le_bytes(),
            contents,
        ]
        .concat())
    }
}

fn to_error(error: io::Error) -> Error {
    Error::crash(error.to_string())
}

/// Splits off the first frame, and returns `(frame contents, remaining bytes)`. Returns `None` if `bytes` does not
/// begin with an intact frame.
fn next_frame(bytes: &[u8], magic: [u8; 4]) -> Option<(&[u8], &[u8])> {
    let (header, after_header) = bytes.split_at_checked(HEADER_BYTES)?;
    let length = u32::from_le_bytes(header[4..8].try_into().ok()?);
    let checksum = u32::from_le_bytes(header[8..12].try_into().ok()?);
    let (contents, rest) = after_header.split_at_checked(length as usize)?;
    // Reject empty frames. A torn write may leave zeros after the magic bytes. Those zeros would look like an intact
    // empty frame, because the CRC-32 of empty contents is 0.
    let is_intact = header[..4] == magic && length > 0 && crc32fast::hash(contents) == checksum;
    is_intact.then_some((contents, rest))
}

/// Returns whether an intact frame begins anywhere in these bytes.
fn contains_intact_frame(bytes: &[u8], magic: [u8; 4]) -> bool {
    bytes
        .windows(magic.len())
        .enumerate()
        .any(|(start, window)| window == magic && next_frame(&bytes[start..], magic).is_some())
}

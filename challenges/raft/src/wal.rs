//! The write-ahead log, which stores records on a disk in checksummed frames.
//!
//! A *frame* holds all the data of one write, preceded by a length and a checksum. Each frame is synced before the next
//! is written, so a crash can tear only the last frame. The server sends no message that depends on a frame until that
//! frame is synced. Recovery can therefore safely discard a torn frame. A diagnostic message reports the discarded
//! bytes.
//!
//! Recovery treats three cases as corruption rather than as a torn write:
//!
//! - A damaged frame is followed by an intact frame.
//! - A damaged frame begins in the part of the log that is known to have been synced. The disk records the size of that
//!   part as its [synced length](Disk::synced_length).
//! - The log is shorter than the synced length.
//!
//! In these cases, votes and entries may be missing, which would endanger the whole cluster. The server therefore
//! refuses to start and leaves the disk unchanged.

use std::collections::BTreeMap;
use std::io;

use glomers::Error;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::admission::AdmissionState;
use crate::disk::{Disk, NODE_REPLACEMENT_HINT};
use crate::message::Command;
use crate::persistent::{Persistent, Record};

/// First bytes of every frame.
const MAGIC: [u8; 4] = *b"RAFT";

/// Size of a frame's header. The header holds the magic bytes, the length of the frame's contents, and the CRC-32 of
/// the contents. Both numbers are little-endian.
const HEADER_BYTES: usize = 12;

/// The log is due for compaction once it has grown by this factor since the last compaction. *Compaction* rewrites the
/// whole log as a single frame, using a snapshot in place of old entries. A smaller factor causes more snapshots, and a
/// larger factor lengthens recovery. With a factor of 4, compaction increases the total bytes written by about a third.
const MAX_GROWTH_FACTOR: u64 = 4;

/// A leader postpones compaction while a lagging follower still needs old entries. Once the log reaches this multiple
/// of the compaction threshold, the leader compacts it anyway.
///
/// The postponement gives the follower time to receive a snapshot. The follower can catch up as long as
/// `write_rate <= MAX_GROWTH_FACTOR * MAX_POSTPONEMENT_FACTOR * transfer_rate`. Here `write_rate` is how fast the
/// leader's log grows, and `transfer_rate` is how fast the snapshot is sent.
const MAX_POSTPONEMENT_FACTOR: u64 = 16;

/// Admission states, keyed by Raft group number. A server that starts with an empty disk may not vote until it has been
/// *admitted*, and its admission state records whether that has happened. A node can run one server in each of several
/// Raft groups. Those servers share one log.
type AdmissionStates = BTreeMap<u32, AdmissionState>;

/// The contents of a frame: the records of one write.
#[derive(Debug, Serialize, Deserialize)]
struct Frame<R> {
    /// The boot number: how many times this server has started.
    boot: u64,
    /// The application's [settings](Wal::store_settings), if it stores any. Only two kinds of frames contain the
    /// settings: the first frame after each start, and the frame that `Wal::rewrite` writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    settings: Option<Value>,
    /// The [admission states](Wal::store_admission_state) that have changed since the previous frame. `Wal::rewrite`
    /// stores all admission states, changed or not.
    #[serde(default, skip_serializing_if = "AdmissionStates::is_empty")]
    #[serde(rename = "standings")]
    admission_states: AdmissionStates,
    records: Vec<R>,
}

/// A server's write-ahead log.
pub struct Wal {
    disk: Box<dyn Disk>,
    boot: u64,
    settings: Option<Value>,
    admission_states: AdmissionStates,
    /// The admission states that the next write has to store.
    unwritten_admission_states: AdmissionStates,
    /// Whether the current boot number is on disk. It becomes true with the first write after the server starts.
    is_boot_durable: bool,
    size_bytes: u64,
    /// The size of the log right after the last rewrite, or 0 if there has been no rewrite since the server started.
    bytes_after_rewrite: u64,
    /// A log smaller than this is never due for compaction.
    min_compaction_bytes: u64,
}

/// The result of reading a disk.
pub struct Recovered<C> {
    /// The log, ready for appending.
    pub wal: Wal,
    /// The state that the server had made durable.
    pub persistent: Persistent<C>,
    /// A diagnostic message to log, if a torn frame was truncated.
    pub warning: Option<String>,
}

/// A log that has been read and validated, but not yet opened for writing.
pub struct Scanned {
    disk: Box<dyn Disk>,
    /// The boot number in the last frame.
    boot: u64,
    settings: Option<Value>,
    admission_states: AdmissionStates,
    /// Number of bytes in intact frames.
    intact_bytes: u64,
    /// Number of bytes after the last intact frame.
    torn_bytes: usize,
}

impl Scanned {
    /// Returns whether the log has no intact frame. This is the case when a server starts for the first time.
    pub fn is_empty(&self) -> bool {
        self.intact_bytes == 0
    }

    /// Returns the last [settings](Wal::store_settings) that the log contains, if any.
    pub fn settings(&self) -> Option<&Value> {
        self.settings.as_ref()
    }

    /// Truncates any torn frame at the end. Returns the log, and a diagnostic message if there was a torn frame. A log
    /// smaller than `min_compaction_bytes` is never [due for compaction](Wal::should_compact).
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails.
    pub fn open(mut self, min_compaction_bytes: u64) -> Result<(Wal, Option<String>), Error> {
        let name = self.disk.name();
        // Truncate even if nothing is torn, because truncation also syncs the file. The previous process may have been
        // killed before it synced its last frame, and the server is about to rely on that frame.
        self.disk
            .truncate(self.intact_bytes)
            .map_err(|e| Error::crash(format!("{name}: {e}")))?;
        let warning = (self.torn_bytes > 0).then(|| {
            format!(
                "{name}: cut off {} bytes that were being written when the server crashed",
                self.torn_bytes
            )
        });
        let wal = Wal {
            disk: self.disk,
            boot: self.boot + 1,
            settings: self.settings,
            admission_states: self.admission_states,
            unwritten_admission_states: AdmissionStates::new(),
            is_boot_durable: false,
            size_bytes: self.intact_bytes,
            bytes_after_rewrite: 0,
            min_compaction_bytes,
        };
        Ok((wal, warning))
    }
}

impl Wal {
    /// Reads a disk and truncates any torn frame at its end. A log smaller than `min_compaction_bytes` is never
    /// [due for compaction](Self::should_compact).
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read, is damaged, or was written by another program.
    pub fn recover<C>(disk: Box<dyn Disk>, min_compaction_bytes: u64) -> Result<Recovered<C>, Error>
    where
        C: Command + DeserializeOwned,
    {
        let mut persistent = Persistent::default();
        let replay = |record: Record<C>| persistent.replay(record);
        let (wal, warning) = Self::scan(disk, replay)?.open(min_compaction_bytes)?;
        Ok(Recovered {
            wal,
            persistent,
            warning,
        })
    }

    /// Reads a disk without changing it, and passes the records to `replay` in the order in which they were written. The
    /// caller chooses the record type `R`. With a suitable type, several servers can share one log.
    ///
    /// The records may refer to other files. The caller can check those files, and still refuse to start, before it
    /// [opens](Scanned::open) the log.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`recover`](Self::recover).
    pub fn scan<R: DeserializeOwned>(
        mut disk: Box<dyn Disk>,
        mut replay: impl FnMut(R),
    ) -> Result<Scanned, Error> {
        let name = disk.name();
        let to_error = |e: io::Error| Error::crash(format!("{name}: {e}"));
        let bytes = disk.read().map_err(to_error)?;
        let synced_bytes = disk.synced_length().map_err(to_error)?;
        let mut boot = 0;
        let mut settings = None;
        let mut admission_states = AdmissionStates::new();
        let mut rest = &bytes[..];
        while let Some((contents, later_bytes)) = next_frame(rest) {
            let frame: Frame<R> = serde_json::from_slice(contents).map_err(|e| {
                let offset = bytes.len() - rest.len();
                let problem =
                    "is intact but has unknown contents: was it written by another program?";
                Error::crash(format!(
                    "{name}: the frame at byte {offset} {problem} ({e})"
                ))
            })?;
            boot = frame.boot;
            settings = frame.settings.or(settings);
            admission_states.extend(frame.admission_states);
            frame.records.into_iter().for_each(&mut replay);
            rest = later_bytes;
        }
        let intact_bytes = (bytes.len() - rest.len()) as u64;
        let damage = match rest {
            [] if intact_bytes < synced_bytes => {
                format!("has {intact_bytes} bytes, but {synced_bytes} were synced")
            }
            [_, tail @ ..] if contains_intact_frame(tail) => {
                format!("is damaged at byte {intact_bytes}, before intact frames")
            }
            _ if intact_bytes < synced_bytes => {
                format!("is damaged at byte {intact_bytes}, in a frame that was synced")
            }
            torn_tail => {
                return Ok(Scanned {
                    disk,
                    boot,
                    settings,
                    admission_states,
                    intact_bytes,
                    torn_bytes: torn_tail.len(),
                });
            }
        };
        Err(Error::crash(format!(
            "{name} {damage}: refusing to start, since votes or entries may be missing. {NODE_REPLACEMENT_HINT}"
        )))
    }

    /// Returns the boot number: how many times the server has started, including this time. If the server stops before
    /// it writes anything, its next start gets the same number.
    pub fn boot(&self) -> u64 {
        self.boot
    }

    /// Stores application settings that affect the meaning of the records, such as the number of shards. After a
    /// restart, the application can [read the stored settings](Scanned::settings) and compare them with its current
    /// settings. Call this method before the first write.
    pub fn store_settings(&mut self, settings: Value) {
        self.settings = Some(settings);
    }

    /// Returns this node's stored admission state for a Raft group. A node with one server uses group 0.
    pub fn admission_state(&self, group: u32) -> Option<&AdmissionState> {
        self.admission_states.get(&group)
    }

    /// Sets this node's admission state for a Raft group. If the state has changed, the next write persists it.
    pub fn store_admission_state(&mut self, group: u32, admission_state: &AdmissionState) {
        if self.admission_state(group) != Some(admission_state) {
            self.admission_states.insert(group, admission_state.clone());
            self.unwritten_admission_states
                .insert(group, admission_state.clone());
        }
    }

    /// Appends records and makes them durable. The first call after the server starts writes a frame even if `records`
    /// is empty. This makes the boot number durable before the server sends any message.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails. The disk must not be used again.
    pub async fn write<R: Serialize>(&mut self, records: Vec<R>) -> io::Result<()> {
        if records.is_empty() && self.unwritten_admission_states.is_empty() && self.is_boot_durable
        {
            return Ok(());
        }
        let admission_states = std::mem::take(&mut self.unwritten_admission_states);
        let settings = if self.is_boot_durable {
            None
        } else {
            self.settings.as_ref()
        };
        let bytes = self.encode_frame(settings, admission_states, records)?;
        self.size_bytes += bytes.len() as u64;
        self.disk.append(&bytes)?;
        self.disk.sync().await?;
        self.is_boot_durable = true;
        Ok(())
    }

    /// Returns whether the log should be compacted, that is, rewritten from a snapshot.
    pub fn should_compact(&self) -> bool {
        self.size_bytes > self.compaction_threshold()
    }

    /// Returns whether the log is so large that it must be compacted now, even if a follower still needs old entries.
    pub(crate) fn must_compact(&self) -> bool {
        self.size_bytes
            > self
                .compaction_threshold()
                .saturating_mul(MAX_POSTPONEMENT_FACTOR)
    }

    fn compaction_threshold(&self) -> u64 {
        self.min_compaction_bytes
            .max(MAX_GROWTH_FACTOR * self.bytes_after_rewrite)
    }

    /// Replaces the contents of the disk with `records`, atomically and durably.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails. The disk must not be used again.
    pub async fn rewrite<R: Serialize>(&mut self, records: Vec<R>) -> io::Result<()> {
        self.unwritten_admission_states.clear();
        let bytes = self.encode_frame(
            self.settings.as_ref(),
            self.admission_states.clone(),
            records,
        )?;
        self.size_bytes = bytes.len() as u64;
        self.bytes_after_rewrite = self.size_bytes;
        self.disk.replace(bytes).await
    }

    fn encode_frame<R: Serialize>(
        &self,
        settings: Option<&Value>,
        admission_states: AdmissionStates,
        records: Vec<R>,
    ) -> io::Result<Vec<u8>> {
        let frame = Frame {
            boot: self.boot,
            settings: settings.cloned(),
            admission_states,
            records,
        };
        let contents = serde_json::to_vec(&frame)?;
        let length = u32::try_from(contents.len()).map_err(io::Error::other)?;
        let mut bytes = Vec::with_capacity(HEADER_BYTES + contents.len());
        bytes.extend_from_slice(&MAGIC);
        bytes.extend_from_slice(&length.to_le_bytes());
        bytes.extend_from_slice(&crc32fast::hash(&contents).to_le_bytes());
        bytes.extend_from_slice(&contents);
        Ok(bytes)
    }
}

/// Splits off the first frame, and returns `(frame contents, remaining bytes)`. Returns `None` if `bytes` does not
/// begin with an intact frame.
fn next_frame(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (header, after_header) = bytes.split_at_checked(HEADER_BYTES)?;
    let length = u32::from_le_bytes(header[4..8].try_into().ok()?);
    let checksum = u32::from_le_bytes(header[8..12].try_into().ok()?);
    let (contents, rest) = after_header.split_at_checked(length as usize)?;
    // Reject empty frames. A torn write may leave zeros after the magic bytes. Those zeros would look like an intact
    // empty frame, because the CRC-32 of empty contents is 0.
    let is_intact = header[..4] == MAGIC && length > 0 && crc32fast::hash(contents) == checksum;
    is_intact.then_some((contents, rest))
}

/// Returns whether an intact frame begins anywhere in these bytes.
fn contains_intact_frame(bytes: &[u8]) -> bool {
    bytes
        .windows(MAGIC.len())
        .enumerate()
        .any(|(start, window)| window == MAGIC && next_frame(&bytes[start..]).is_some())
}

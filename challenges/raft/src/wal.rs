//! The write-ahead log, which stores a server's records in a [`Log`] of the runtime.
//!
//! Each write is one *frame* of that log. The server sends no message that depends on a frame until that frame is synced,
//! so recovery can safely discard a torn frame. After any other damage, votes and entries may be missing, which would
//! endanger the whole cluster. The server then refuses to start and leaves the disk unchanged.

use std::collections::BTreeMap;
use std::io;

use glomers::disk::{Disk, Format, Lifetime, Log, ScannedLog};
use glomers::{Context, Error};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::admission::{AdmissionState, StartMode};

/// The files of the write-ahead log.
pub const LOG_FORMAT: Format = Format {
    name: "raft",
    magic: *b"RAFT",
    contents: "votes or entries",
    replacement_hint: "To replace this node, move its directory away and restart it with `--start rejoin` while the \
        other nodes run. It then recovers its data from them",
    // Heartbeats continue, so that a slow disk does not cause an election.
    works_during_sync: true,
};

/// A leader postpones compaction while a lagging follower still needs old entries. Once the log reaches this multiple
/// of the compaction threshold, the leader compacts it anyway.
///
/// The postponement gives the follower time to receive a snapshot. The follower can catch up as long as
/// `write_rate <= 4 * MAX_POSTPONEMENT_FACTOR * transfer_rate`. Here `write_rate` is how fast the leader's log grows, and
/// `transfer_rate` is how fast the snapshot is sent. The threshold is 4 times the size of the last snapshot.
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
    log: Log,
    boot: u64,
    settings: Option<Value>,
    admission_states: AdmissionStates,
    /// The admission states that the next write has to store.
    unwritten_admission_states: AdmissionStates,
    /// Whether the current boot number is on disk. It becomes true with the first write after the server starts.
    is_boot_durable: bool,
}

/// A log that has been read and validated, but not yet opened for writing.
pub struct Scanned {
    log: ScannedLog,
    name: String,
    lifetime: Lifetime,
    record_count: usize,
    /// The boot number in the last frame.
    boot: u64,
    settings: Option<Value>,
    admission_states: AdmissionStates,
}

impl Scanned {
    /// Returns the name of the log, for error messages.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the start mode that suits this disk. One that lasts as long as a test is empty only if its server has
    /// never promised anything.
    pub fn default_start_mode(&self) -> StartMode {
        match self.lifetime {
            Lifetime::Test if self.is_empty() => StartMode::Found,
            Lifetime::Replacement if self.is_empty() => StartMode::Rejoin,
            _ => StartMode::Infer,
        }
    }

    pub(crate) fn admission_state(&self, group: u32) -> Option<&AdmissionState> {
        self.admission_states.get(&group)
    }

    /// Returns whether the log has no intact frame. This is the case when a server starts for the first time.
    pub fn is_empty(&self) -> bool {
        self.log.is_empty()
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
    pub fn open(self, min_compaction_bytes: u64) -> Result<(Wal, Option<String>), Error> {
        let (log, warning) = self.log.open(min_compaction_bytes)?;
        let wal = Wal {
            log,
            boot: self.boot + 1,
            settings: self.settings,
            admission_states: self.admission_states,
            unwritten_admission_states: AdmissionStates::new(),
            is_boot_durable: false,
        };
        Ok((wal, warning))
    }

    /// Works like [`open`](Self::open), and writes what it has found to the node's log.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails.
    pub fn open_for(self, cx: &Context, min_compaction_bytes: u64) -> Result<Wal, Error> {
        cx.log(&format!(
            "records found in {}: {}",
            self.name, self.record_count
        ));
        let (wal, warning) = self.open(min_compaction_bytes)?;
        if let Some(warning) = warning {
            cx.log(&warning);
        }
        Ok(wal)
    }
}

impl Wal {
    /// Reads a disk without changing it, and passes the records to `replay` in the order in which they were written. The
    /// caller chooses the record type `R`. With a suitable type, several servers can share one log.
    ///
    /// The records may refer to other files. The caller can check those files, and still refuse to start, before it
    /// [opens](Scanned::open) the log.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read, is damaged, or was written by another program.
    pub fn scan<R: DeserializeOwned>(
        disk: Box<dyn Disk>,
        mut replay: impl FnMut(R),
    ) -> Result<Scanned, Error> {
        let name = disk.name();
        let lifetime = disk.lifetime();
        let mut record_count = 0;
        let mut boot = 0;
        let mut settings = None;
        let mut admission_states = AdmissionStates::new();
        let log = Log::scan(disk, LOG_FORMAT, |contents| {
            serde_json::from_slice(contents).map(|frame: Frame<R>| {
                boot = frame.boot;
                settings = frame.settings.or(settings.take());
                admission_states.extend(frame.admission_states);
                record_count += frame.records.len();
                frame.records.into_iter().for_each(&mut replay);
            })
        })?;
        Ok(Scanned {
            log,
            name,
            lifetime,
            record_count,
            boot,
            settings,
            admission_states,
        })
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
        let contents = self.encode_frame(settings, admission_states, records)?;
        self.log.append(&contents).await?;
        self.is_boot_durable = true;
        Ok(())
    }

    /// Returns whether the log should be compacted, that is, rewritten from a snapshot.
    pub fn should_compact(&self) -> bool {
        self.log.size_bytes() > self.log.compaction_threshold()
    }

    /// Returns whether the log is so large that it must be compacted now, even if a follower still needs old entries.
    pub(crate) fn must_compact(&self) -> bool {
        let threshold = self.log.compaction_threshold();
        self.log.size_bytes() > threshold.saturating_mul(MAX_POSTPONEMENT_FACTOR)
    }

    /// Replaces the contents of the disk with `records`, atomically and durably.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails. The disk must not be used again.
    pub async fn rewrite<R: Serialize>(&mut self, records: Vec<R>) -> io::Result<()> {
        self.unwritten_admission_states.clear();
        let contents = self.encode_frame(
            self.settings.as_ref(),
            self.admission_states.clone(),
            records,
        )?;
        self.log.rewrite(&contents).await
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
        Ok(serde_json::to_vec(&frame)?)
    }
}

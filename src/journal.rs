//! The journal: the records with which a node survives a crash.
//!
//! Records collect in memory, as messages do in the outbox. The event loop syncs them before it
//! flushes the outbox, so no message gets ahead of a record, and a burst of requests shares one sync.
//! This is known as an *output gate*, or *external synchrony* (Nightingale and others, "Rethink the
//! Sync", 2006).
//!
//! Each sync writes one frame of a [`Log`], with one record per line. The first line of the log is a
//! [`Header`].

use std::cell::{Cell, OnceCell, RefCell};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use crate::disk::{Format, Lifetime, Log};
use crate::outbox::ToJson;
use crate::{Context, Error, NodeId, Result};

/// How long a record waits for a message with which to share its sync. A shorter wait costs more
/// syncs. This one leaves half of the promised 100 ms for the sync itself.
const MAX_SYNC_DELAY: Duration = Duration::from_millis(50);

/// A smaller log needs no snapshot. It is read in about 20 ms, so one would not speed up a restart.
const MIN_COMPACTION_BYTES: u64 = 1024 * 1024;

const FORMAT: Format = Format {
    name: "journal",
    magic: *b"RECS",
    contents: "acknowledged writes",
    replacement_hint: "To replace this node, move its directory away and restart it. It then \
        starts empty, and has only the writes that it can get from the other nodes",
    works_during_sync: false,
};

/// Describes the disk on which a node has opened its journal.
pub struct DiskInfo {
    /// The path of the log, for error messages.
    pub name: String,
    /// What it means if the journal is empty.
    pub lifetime: Lifetime,
}

impl Context {
    /// Returns the records that earlier starts of this node have [stored](Self::store), oldest
    /// first. Call it once, in the function that creates the node.
    ///
    /// On Maelstrom, this call asks `lin-kv` for the node's directory, which costs two messages.
    /// Requests wait meanwhile. It first has to answer `init`, so a later error of the constructor
    /// ends the process. A node that reads from a terminal, or from a pipe that has ended, starts
    /// empty and keeps its records only in memory.
    ///
    /// # Errors
    ///
    /// Returns an error if the journal is locked or damaged, belongs to another node or list of
    /// nodes, or has a record that is not an `R`. Its files are then unchanged. Return the error,
    /// so that the node refuses to start.
    pub fn recover<R: DeserializeOwned>(&self) -> Result<Vec<R>> {
        let mut records = Vec::new();
        self.open_journal(FORMAT.name, 1, |record| records.push(record))?;
        Ok(records)
    }

    /// Works like [`recover`](Self::recover), for a program that names its files, and numbers the
    /// versions of its records' format. Passes each record to `replay`.
    #[doc(hidden)]
    pub fn open_journal<R: DeserializeOwned>(
        &self,
        name: &'static str,
        version: u32,
        mut replay: impl FnMut(R),
    ) -> Result<DiskInfo> {
        let mut replay_line = |line: &[u8]| serde_json::from_slice(line).map(&mut replay);
        self.shared
            .host
            .journal
            .open(self, name, version, &mut replay_line)
    }

    /// Stores a record, as JSON. It is on the disk before any later message leaves the node, and
    /// otherwise within 100 ms. Records that are stored without an `.await` between them survive a
    /// crash together or not at all.
    ///
    /// The node [stops](Self::fail) without sending anything more if the disk fails, if the record
    /// cannot be serialized, or if the node has not called [`recover`](Self::recover).
    pub fn store<R: Serialize + ?Sized>(&self, record: &R) {
        let mut line = Vec::new();
        let outcome = push_line(&mut line, &record);
        self.shared
            .host
            .journal
            .write(self, outcome.map(|()| line), false);
    }

    /// Replaces all stored records with `records`, atomically. They must have the type that
    /// [`recover`](Self::recover) reads. In all other respects, this works like [`store`](Self::store).
    ///
    /// ```no_run
    /// # use glomers::prelude::*;
    /// # fn add(cx: &Context, total: &Cell<i64>, delta: i64) {
    /// total.update(|total| total + delta);
    /// cx.store(&delta);
    /// if cx.is_snapshot_due() {
    ///     cx.store_snapshot([total.get()]);
    /// }
    /// # }
    /// ```
    pub fn store_snapshot<R: Serialize>(&self, records: impl IntoIterator<Item = R>) {
        let mut lines = Vec::new();
        let outcome = records
            .into_iter()
            .try_for_each(|record| push_line(&mut lines, &record));
        self.shared
            .host
            .journal
            .write(self, outcome.map(|()| lines), true);
    }

    /// Returns whether a [snapshot](Self::store_snapshot) is worth its cost: the journal exceeds
    /// 1 MiB, and has grown fourfold since this process last stored one.
    pub fn is_snapshot_due(&self) -> bool {
        self.shared.host.journal.is_snapshot_due.get()
    }
}

/// A node's log, and the records that are not in it yet.
#[derive(Default)]
pub(crate) struct Journal {
    /// The first line of the log. It is set when the journal is opened.
    header: OnceCell<Vec<u8>>,
    /// The log, except while it is being written.
    log: Cell<Option<Log>>,
    next_frame: RefCell<Option<Frame>>,
    frame_started: Notify,
    is_snapshot_due: Cell<bool>,
    /// The reason why a record could not be stored. Messages may depend on that record.
    failure: OnceCell<Error>,
}

/// The records that the next sync makes durable.
struct Frame {
    lines: Vec<u8>,
    replaces_log: bool,
    due_at: Instant,
}

impl Journal {
    fn open(
        &self,
        cx: &Context,
        name: &'static str,
        version: u32,
        replay: &mut dyn FnMut(&[u8]) -> serde_json::Result<()>,
    ) -> Result<DiskInfo> {
        let disk = cx.open_disk(Format { name, ..FORMAT })?;
        let info = DiskInfo {
            name: disk.name(),
            lifetime: disk.lifetime(),
        };
        let header = Header {
            version,
            node: cx.id().into(),
            nodes: cx.nodes().to_vec(),
        };
        let mut has_header = false;
        let mut mismatch = None;
        let mut record_count = 0;
        let scanned = Log::scan(disk, FORMAT, |frame| {
            for line in frame.split_inclusive(|byte| *byte == b'\n') {
                if !std::mem::replace(&mut has_header, true) {
                    mismatch = header.describe_mismatch(&serde_json::from_slice(line)?);
                } else if mismatch.is_none() {
                    replay(line)?;
                    record_count += 1;
                }
            }
            Ok::<_, serde_json::Error>(())
        })?;
        if let Some(mismatch) = mismatch {
            return Err(Error::crash(format!("{} {mismatch}", info.name)));
        }

        let (log, warning) = scanned.open(MIN_COMPACTION_BYTES)?;
        if let Some(warning) = warning {
            cx.log(&warning);
        }
        cx.log(&format!("records found in {}: {record_count}", info.name));
        let mut header_line = Vec::new();
        push_line(&mut header_line, &header)?;
        self.header.get_or_init(|| header_line);
        self.log.set(Some(log));
        Ok(info)
    }

    pub(crate) fn is_open(&self) -> bool {
        self.header.get().is_some()
    }

    /// Adds lines to the next frame, or stops the node if they are an error or the journal is not open.
    fn write(&self, cx: &Context, lines: serde_json::Result<Vec<u8>>, replaces_log: bool) {
        let problem = match lines {
            Ok(lines) if self.is_open() => return self.extend_frame(lines, replaces_log),
            Ok(_) => {
                "the function that creates the node must first call `recover`, and return its error"
                    .to_owned()
            }
            Err(e) => e.to_string(),
        };
        let error = Error::crash(format!("a record cannot be stored: {problem}"));
        cx.fail(self.failure.get_or_init(|| error).clone());
    }

    fn extend_frame(&self, lines: Vec<u8>, replaces_log: bool) {
        let mut next_frame = self.next_frame.borrow_mut();
        let frame = next_frame.get_or_insert_with(|| {
            self.frame_started.notify_one();
            Frame {
                lines: Vec::new(),
                replaces_log: false,
                due_at: Instant::now() + MAX_SYNC_DELAY,
            }
        });
        if replaces_log {
            frame.lines = lines;
            frame.replaces_log = true;
            self.is_snapshot_due.set(false);
        } else {
            frame.lines.extend(lines);
        }
    }

    fn due_at(&self) -> Option<Instant> {
        self.next_frame.borrow().as_ref().map(|frame| frame.due_at)
    }

    /// Returns whether a record has been unsynced for too long.
    pub(crate) fn is_due(&self) -> bool {
        self.due_at().is_some_and(|at| at <= Instant::now())
    }

    /// Waits until the journal [is due](Self::is_due).
    pub(crate) async fn wait_until_due(&self) {
        loop {
            match self.due_at() {
                Some(due_at) => return sleep_until(due_at).await,
                None => self.frame_started.notified().await,
            }
        }
    }

    /// Releases the disk of a node that refuses to start. Returns whether that has dropped records.
    pub(crate) fn close(&self) -> bool {
        self.log.take();
        self.next_frame.take().is_some()
    }

    /// Makes all records durable that have been stored so far.
    ///
    /// After an error, the node must stop. The contents of the disk are then unknown, and a second
    /// sync could succeed although data was lost.
    pub(crate) async fn sync(&self) -> Result<()> {
        if let Some(error) = self.failure.get() {
            return Err(error.clone());
        }
        let Some(mut frame) = self.next_frame.take() else {
            return Ok(());
        };
        let mut log = self.log.take().expect("only an open journal has a frame");
        if frame.replaces_log || log.size_bytes() == 0 {
            let header = self.header.get().expect("an open journal has a header");
            frame.lines.splice(..0, header.iter().copied());
        }
        let outcome = if frame.replaces_log {
            log.rewrite(&frame.lines).await
        } else {
            log.append(&frame.lines).await
        };
        outcome.map_err(|e| Error::crash(format!("the disk failed: {e}")))?;

        let has_snapshot = matches!(&*self.next_frame.borrow(), Some(next) if next.replaces_log);
        self.is_snapshot_due
            .set(!has_snapshot && log.size_bytes() > log.compaction_threshold());
        self.log.set(Some(log));
        Ok(())
    }
}

/// Says who wrote a log. Records may refer to nodes by their positions in the list, so they fit no
/// other list.
#[derive(Serialize, Deserialize)]
struct Header {
    /// The version of the records' format.
    version: u32,
    node: NodeId,
    nodes: Vec<NodeId>,
}

impl Header {
    /// Returns why this node cannot use a log with the `stored` header, or `None` if it can.
    fn describe_mismatch(&self, stored: &Self) -> Option<String> {
        if stored.version != self.version {
            Some(format!(
                "has format version {}, but this program reads version {}: refusing to start. Use the release that \
                 wrote it",
                stored.version, self.version
            ))
        } else if stored.node != self.node || stored.nodes != self.nodes {
            Some(format!(
                "belongs to {}, but this is {}: refusing to start. Use the original nodes, or an empty data directory",
                stored.describe_node(),
                self.describe_node()
            ))
        } else {
            None
        }
    }

    fn describe_node(&self) -> String {
        format!("node {} of [{}]", self.node, self.nodes.join(", "))
    }
}

fn push_line(lines: &mut Vec<u8>, record: &dyn ToJson) -> serde_json::Result<()> {
    record.append_to(lines)?;
    lines.push(b'\n');
    Ok(())
}

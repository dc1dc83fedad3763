//! The durable state of a node: one log file and one archive. The node runs one Raft group per shard, and all groups
//! share the log and the archive. The archive consists of immutable files called *segments*.
//!
//! The shop keeps a *record* for each order and each restock (a delivery of new stock). A record is *idle* if it has
//! not been used recently. The node *compacts* its log when the log grows too large, or when many records are idle. A
//! compaction first moves the idle records to the archive, so that they take no space in memory or in snapshots. It
//! then replaces the log with snapshots of all groups.
//!
//! The replicas of a shard may archive different records. This is harmless for two reasons. A node loads an archived
//! record back into memory before a command uses it. Also, a snapshot that is sent to another node includes the
//! archived records.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use glomers::prelude::*;
use raft::{LOG_FORMAT, Output as RaftOutput, Persistent, Record as RaftChange, StartMode, Wal};
use serde::{Deserialize, Serialize};

use super::Groups;
use super::layout::Layout;
use crate::hardened::archive::{self, Archive, FileNumber, NodeFiles, SegmentPlan};
use crate::hardened::shop::{Command, ShardId};

/// Idle records trigger a compaction only if there are at least this many. A lower limit rewrites the log more often,
/// and a higher limit noticeably increases the memory use of a lightly loaded node.
const MIN_IDLE_RECORDS_TO_COMPACT: usize = 1000;

/// The interval at which idle records are counted. A longer interval leaves more idle records in memory.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// An entry in the log file.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum WalEntry {
    /// The list of archive segments. They hold the orders and restocks that the snapshots omit.
    Archive(Vec<FileNumber>),
    /// A change to the persistent state of a group.
    Group(ShardId, RaftChange<Command>),
}

/// The state that a node recovers from its disk.
pub(super) struct Recovered {
    pub(super) wal: Wal,
    pub(super) archive: Archive,
    pub(super) groups: BTreeMap<ShardId, Persistent<Command>>,
    pub(super) default_start_mode: StartMode,
}

/// Reads the log file and opens the archive segments that it lists. Prints a warning if the last write was torn.
/// `min_compaction_bytes` is the smallest log size that can trigger a compaction.
///
/// # Errors
///
/// Returns an error if the disk is unreadable or corrupt, or if it was written with a different `layout` (shard count
/// and initial nodes). After finding corruption or a different layout, this function leaves all files unchanged.
pub(super) fn recover(
    cx: &Context,
    files: NodeFiles,
    layout: &Layout,
    min_compaction_bytes: u64,
) -> Result<Recovered> {
    let mut groups: BTreeMap<ShardId, Persistent<Command>> = BTreeMap::new();
    let mut segments = Vec::new();
    let replay = |entry: WalEntry| match entry {
        WalEntry::Archive(listed_segments) => segments = listed_segments,
        WalEntry::Group(shard, change) => groups.entry(shard).or_default().replay(change),
    };
    let hint = LOG_FORMAT.replacement_hint;
    let disk = cx.open_disk(LOG_FORMAT)?;
    let files = archive::open_files(disk.dir(), files);
    let log_name = disk.name();
    let to_error =
        |e: io::Error| Error::crash(format!("the archive beside {log_name}: {e}. {hint}"));
    let log = Wal::scan(disk, replay)?;
    let mismatch = match log.settings() {
        Some(stored_layout) => layout.describe_mismatch(&Layout::deserialize(stored_layout)?),
        None => layout.find_shard_conflict(&groups),
    };
    if let Some(mismatch) = mismatch {
        return Err(Error::crash(format!(
            "{log_name} {mismatch}: refusing to start. Use the original settings, or an empty data directory"
        )));
    }
    // A node writes to its log before it creates an archive file. If archive files exist but the log is empty, the log
    // must therefore have been lost. A crash alone cannot cause this state.
    if log.is_empty() && !files.numbers().map_err(to_error)?.is_empty() {
        return Err(Error::crash(format!(
            "{log_name} is empty, although archive files exist: refusing to start, since orders may be missing. {hint}"
        )));
    }
    let archive = Archive::open(files, &segments).map_err(to_error)?;
    let default_start_mode = log.default_start_mode();
    let mut wal = log.open_for(cx, min_compaction_bytes)?;
    wal.store_settings(serde_json::to_value(layout)?);
    Ok(Recovered {
        wal,
        archive,
        groups,
        default_start_mode,
    })
}

/// The shared slot in which a background merge of archive segments stores its result: the new segment's file number,
/// and the outcome of writing that file. The slot holds `None` until a merge has finished.
pub(super) type MergeResult = Rc<Cell<Option<(FileNumber, io::Result<()>)>>>;

/// Removes the pending log writes from each group's Raft output, and returns them.
pub(super) fn take_log_entries(outputs: &mut [(ShardId, RaftOutput<Command>)]) -> Vec<WalEntry> {
    let mut entries = Vec::new();
    for (shard, output) in outputs {
        let changes = std::mem::take(&mut output.records).into_iter();
        entries.extend(changes.map(|change| WalEntry::Group(*shard, change)));
    }
    entries
}

impl Groups {
    /// Returns whether enough records are idle to justify a compaction. A compaction has to write out every record that
    /// is still in use, so it pays off only if at least half of the records are idle. Counts the records at most once
    /// per `IDLE_CHECK_INTERVAL`, and returns false in between.
    pub(super) fn has_many_idle_records(&self) -> bool {
        let now = self.start.elapsed();
        if now < self.next_idle_check_at.get() {
            return false;
        }
        self.next_idle_check_at.set(now + IDLE_CHECK_INTERVAL);
        let mut idle_count = 0;
        let mut in_use_count = 0;
        for group in self.groups.borrow_mut().values_mut() {
            let counts = group.count_records(now, self.idle_timeout);
            idle_count += counts.idle;
            in_use_count += counts.in_use;
        }
        idle_count >= in_use_count.max(MIN_IDLE_RECORDS_TO_COMPACT)
    }

    /// Moves idle records to the archive, and replaces the log with snapshots of all groups.
    ///
    /// The shards cannot change during the compaction, because the task that calls this method is the only task that
    /// applies commands. A group is skipped if one of its followers still needs the current snapshot. Such a group
    /// archives nothing, and keeps that snapshot and all later entries.
    pub(super) async fn compact(&self, cx: &Context, wal: &mut Wal) -> io::Result<()> {
        if let Some((number, outcome)) = self.merge_result.take() {
            outcome?;
            self.archive.borrow_mut().finish_merge(number)?;
        }
        let shards_to_skip: BTreeSet<ShardId> = {
            let groups = self.groups.borrow();
            groups
                .iter()
                .filter(|(_, group)| group.must_keep_snapshot())
                .map(|(shard, _)| *shard)
                .collect()
        };
        if let Some(SegmentPlan { number, fill }) = self.plan_segment(&shards_to_skip)? {
            let files = self.archive.borrow().files();
            self.await_write(cx, files.create(number, fill)).await?;
            self.archive.borrow_mut().add_segment(number)?;
        }
        let mut entries = vec![WalEntry::Archive(self.archive.borrow().segments())];
        for (shard, group) in &mut *self.groups.borrow_mut() {
            let changes = group.compact(shards_to_skip.contains(shard))?;
            let changes = changes.into_iter();
            entries.extend(changes.map(|change| WalEntry::Group(*shard, change)));
        }
        self.await_write(cx, wal.rewrite(entries)).await?;
        self.archive.borrow_mut().remove_replaced()?;
        self.start_merge(cx);
        Ok(())
    }

    /// Starts merging segments in the background, if necessary. The next compaction adds the merged segment to the
    /// archive.
    fn start_merge(&self, cx: &Context) {
        let plan = self.archive.borrow_mut().plan_merge();
        if let Some(SegmentPlan { number, fill }) = plan {
            let files = self.archive.borrow().files();
            let merge_result = Rc::clone(&self.merge_result);
            cx.spawn(async move {
                let outcome = files.create(number, fill).await;
                merge_result.set(Some((number, outcome)));
            });
        }
    }

    /// Returns a plan for a new archive segment that holds the idle records, or `None` if there are none. Ignores the
    /// shards in `shards_to_skip`.
    fn plan_segment(&self, shards_to_skip: &BTreeSet<ShardId>) -> io::Result<Option<SegmentPlan>> {
        let now = self.start.elapsed();
        let mut groups = self.groups.borrow_mut();
        for group in groups.values_mut() {
            group.expire_idle_keys(now, self.idle_timeout);
        }
        let idle_records = groups
            .iter()
            .filter(|(shard, _)| !shards_to_skip.contains(shard))
            .flat_map(|(shard, group)| {
                let records = group.idle_records();
                records.map(|(key, record)| (*shard, key, record))
            });
        self.archive.borrow_mut().plan_segment(idle_records)
    }
}

//! Reads a node's write-ahead log from a simulated disk, so that tests can inspect the log.

use std::collections::BTreeMap;

use eddy_harness::seed::Seed;
use glomers::Disks;
use orders::shop::{Command, Shard, ShardId};
use raft::{Record, Wal};
use serde::Deserialize;

/// A summary of what the log holds for one shard: a snapshot and Raft entries.
#[derive(Debug, Default)]
pub(crate) struct ShardSummary {
    /// Index of the last entry that the snapshot covers.
    pub snapshot_index: u64,
    /// Number of entries after the snapshot.
    pub entries_after_snapshot: u64,
    /// Number of entries that the snapshot covers but that are still in the log.
    pub entries_covered_by_snapshot: u64,
    /// Number of shop records (customer orders and restocking requests) in the snapshot.
    pub shop_record_count: usize,
}

/// A log record in the format that nodes write.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum NodeRecord {
    /// The numeric IDs of the archive files. These files hold old orders.
    Archive(#[allow(dead_code, reason = "the tests read only the `Group` variant")] Vec<u64>),
    /// A change to the persistent state of a shard's Raft group.
    Group(ShardId, Record<Command>),
}

/// Reads a node's log, and returns a summary for each shard.
pub(crate) fn read_log(disks: &Disks, node: &str) -> BTreeMap<ShardId, ShardSummary> {
    let mut shards: BTreeMap<ShardId, ShardSummary> = BTreeMap::new();
    let disk = disks.open(node, &mut Seed(0).stream("disk"));
    let replay = |record: NodeRecord| {
        let (shard, record) = match record {
            NodeRecord::Archive(_) => return,
            NodeRecord::Group(shard, record) => (shards.entry(shard).or_default(), record),
        };
        match record {
            Record::Snapshot(snapshot) => {
                let state: Shard = serde_json::from_str(&snapshot.data).expect("a shard");
                shard.snapshot_index = snapshot.last_included_index;
                shard.shop_record_count = state.record_count();
            }
            Record::Entry(entry) if entry.index <= shard.snapshot_index => {
                shard.entries_covered_by_snapshot += 1
            }
            Record::Entry(_) => shard.entries_after_snapshot += 1,
            Record::Term { .. } => {}
        }
    };
    Wal::scan(Box::new(disk), replay)
        .and_then(|scanned| scanned.open(0))
        .expect("an intact disk");
    shards
}

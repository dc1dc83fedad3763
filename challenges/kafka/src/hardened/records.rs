//! The records in a node's log on disk.
//!
//! Journals are never truncated below their high-water marks, so hardly any record becomes obsolete, and the log is not
//! compacted.

use std::collections::BTreeMap;

use glomers::prelude::*;
use storage::{Disk, RecordLog};

use crate::hardened::broker::Broker;
use crate::hardened::registration::{DiskHistory, PeerDisk, Registration};
use crate::hardened::shard::ShardChange;

/// The version of the stored records. It must change whenever the JSON form of a [`Record`] does.
const FORMAT_VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Record {
    /// The [ID](DiskHistory::id) of the disk. This is the first record.
    Disk(u32),
    /// The start of an incarnation.
    Registration(Registration),
    /// The index of a peer, and its latest disk.
    Peer(usize, PeerDisk),
    Shard(ShardChange),
}

/// Restores the shards of `broker` from a disk, and opens the disk for writing. A new disk gets an ID.
pub(super) fn recover(
    cx: &Context,
    disk: Box<dyn Disk>,
    broker: &mut Broker,
) -> Result<(RecordLog<Record>, DiskHistory)> {
    let mut stored_id = None;
    let mut last_registration = None;
    let mut peers = BTreeMap::new();
    let log = RecordLog::open(cx, disk, FORMAT_VERSION, |record| match record {
        Record::Disk(id) => stored_id = Some(id),
        Record::Registration(registration) => last_registration = Some(registration),
        Record::Peer(node, disk) => _ = peers.insert(node, disk),
        Record::Shard(change) => broker.replay(change),
    })?;
    let id = stored_id.unwrap_or_else(|| {
        let id = cx.rng().random();
        log.append(&Record::Disk(id));
        id
    });
    let history = DiskHistory {
        id,
        last_registration,
        peers,
    };
    Ok((log, history))
}

//! The records in a node's log on disk.
//!
//! Journals are never truncated below their high-water marks, so hardly any record becomes obsolete, and the log is not
//! compacted.

use std::collections::BTreeMap;

use glomers::disk::Lifetime;
use glomers::prelude::*;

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

/// Restores the shards of `broker` from the node's disk. A new disk gets an ID.
pub(super) fn recover(cx: &Context, broker: &mut Broker) -> Result<DiskHistory> {
    let mut stored_id = None;
    let mut last_registration = None;
    let mut peers = BTreeMap::new();
    let disk = cx.open_journal("kafka", FORMAT_VERSION, |record| match record {
        Record::Disk(id) => stored_id = Some(id),
        Record::Registration(registration) => last_registration = Some(registration),
        Record::Peer(node, disk) => _ = peers.insert(node, disk),
        Record::Shard(change) => broker.replay(change),
    })?;
    if cx.peers().is_empty() && stored_id.is_none() && disk.lifetime == Lifetime::Replacement {
        return Err(Error::crash(
            "this node has lost its data directory, and its cluster has no other node: refusing to start, since \
             offsets would be reused",
        ));
    }
    let id = stored_id.unwrap_or_else(|| {
        let id = cx.rng().random();
        cx.store(&Record::Disk(id));
        id
    });
    Ok(DiskHistory {
        id,
        last_registration,
        peers,
    })
}

//! What a node stores, and how it starts from that. This file has the records in its log on disk, of which [`changes`]
//! defines those of the shards. [`startup`] reads them, and [`registration`] checks with lin-kv and each [`witness`] that
//! the disk is the right one.
//!
//! Journals are never truncated below their high-water marks, so hardly any record becomes obsolete, and the log is not
//! compacted.

pub(crate) mod changes;
pub(crate) mod registration;
mod startup;
pub(crate) mod witness;

use std::collections::BTreeMap;

use glomers::disk::Lifetime;
use glomers::prelude::*;

use crate::hardened::broker::Broker;
use crate::hardened::disk::changes::ShardChange;
use crate::hardened::disk::registration::{Registrar, Registration};
use crate::hardened::disk::witness::{DiskHistory, DiskMark};

/// The version of the stored records. It must change whenever an older log can no longer be read as [`Record`]s.
const FORMAT_VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Record {
    /// The [ID](DiskHistory::id) of the disk. This is the first record.
    Disk(u32),
    /// The random number with which an incarnation is about to register.
    Token(u32),
    /// The start of an incarnation.
    Registration(Registration),
    /// The index of a peer, and the latest mark of its disk.
    Peer(usize, DiskMark),
    Shard(ShardChange),
}

/// Restores the shards of `broker` from the node's disk. A new disk gets an ID.
fn recover(cx: &Context, broker: &mut Broker) -> Result<Registrar> {
    let mut stored_id = None;
    let mut history = DiskHistory::default();
    let mut marks = BTreeMap::new();
    let disk = cx.open_journal("kafka", FORMAT_VERSION, |record| match record {
        Record::Disk(id) => stored_id = Some(id),
        Record::Token(token) => history.tokens.push(token),
        Record::Registration(registration) => {
            history.member_since = Some(registration.member_since);
            history.changes.insert(registration.incarnation, 0);
        }
        Record::Peer(node, mark) => _ = marks.insert(node, mark),
        Record::Shard(change) => {
            let incarnation = history.last_incarnation();
            *history.changes.entry(incarnation).or_default() += 1;
            broker.replay(change);
        }
    })?;
    history.is_new = stored_id.is_none();
    if cx.peers().is_empty() && history.is_new && disk.lifetime == Lifetime::Replacement {
        return Err(Error::crash(
            "this node has lost its data directory, and its cluster has no other node: refusing to start, since \
             offsets would be reused",
        ));
    }
    history.id = stored_id.unwrap_or_else(|| {
        let id = cx.rng().random();
        cx.store(&Record::Disk(id));
        id
    });
    Ok(Registrar::new(cx, history, disk.name, marks))
}

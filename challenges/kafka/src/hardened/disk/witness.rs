//! What nodes remember of each other's disks.
//!
//! A backup looks like any other disk to its own node. But every batch says how far its sender's disk has come, and the
//! receiver stores that. The peers of a restarted node are thus *witnesses* of what its disk must contain.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The state of a disk when its node sent a batch. A node stores a mark for most batches that it receives, so it writes
/// an array. It also reads the object that release 0.3.0 wrote, which has only the first two fields.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(into = "(u32, u64, u64, u64)")]
pub(crate) struct DiskMark {
    /// The [ID](DiskHistory::id) of the disk.
    pub id: u32,
    pub member_since: u64,
    #[serde(default)]
    pub incarnation: u64,
    /// How many changes to its shards that incarnation had stored.
    #[serde(default)]
    pub changes: u64,
}

impl From<DiskMark> for (u32, u64, u64, u64) {
    fn from(mark: DiskMark) -> Self {
        (mark.id, mark.member_since, mark.incarnation, mark.changes)
    }
}

impl DiskMark {
    /// Returns whether this mark was made after `other`, on the same node.
    pub(super) fn is_after(self, other: Self) -> bool {
        (self.incarnation, self.changes) > (other.incarnation, other.changes)
    }

    /// Returns whether the node may have the disk `id` now, because that is this disk or a later member.
    pub(super) fn allows(self, id: u32, member_since: u64) -> bool {
        id == self.id || member_since > self.member_since
    }
}

/// A node's answer to a peer that has restarted.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Testimony {
    /// The token of the incarnation that asked. An answer to an earlier one may be outdated.
    pub token: u32,
    /// The latest mark that the witness has of the node that asked.
    pub mark: Option<DiskMark>,
    /// The ID of the witness's own disk.
    pub disk: u32,
    pub member_since: u64,
    /// Whether the witness is waiting to restore a new lin-kv.
    pub is_restoring: bool,
}

/// What a node's disk said about its earlier incarnations when the node started.
#[derive(Default)]
pub(crate) struct DiskHistory {
    /// A random number. It is durable before the node registers, so a crash at any moment leaves the same member.
    pub id: u32,
    /// Whether the disk was empty.
    pub is_new: bool,
    /// The tokens of all incarnations that have tried to register.
    pub tokens: Vec<u32>,
    /// How many changes to its shards each registered incarnation has stored, by its number.
    pub changes: BTreeMap<u64, u64>,
    /// The first incarnation that had this disk, or `None` if none has registered.
    pub member_since: Option<u64>,
}

impl DiskHistory {
    /// Returns the number of the latest registered incarnation, or 0 if there is none.
    pub(super) fn last_incarnation(&self) -> u64 {
        self.changes.keys().next_back().copied().unwrap_or(0)
    }

    /// Returns whether `mark` proves that this disk is an older copy. The mark of another disk proves nothing by itself,
    /// because the witness may be the one with the wrong directory.
    pub(super) fn is_behind(&self, mark: DiskMark) -> bool {
        let changes = self.changes.get(&mark.incarnation);
        mark.id == self.id
            && mark.incarnation > 0
            && changes.is_none_or(|changes| *changes < mark.changes)
    }
}

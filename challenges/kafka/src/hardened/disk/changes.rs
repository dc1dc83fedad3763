//! The part of a shard that is on disk: the journal, the leadership record, and how much of the journal is known to match
//! the leader's and to be committed.
//!
//! The role is not stored. Every node restarts as a follower, so a former leader has to take over again. That fences any
//! proposal of its previous incarnation that is still on its way to lin-kv.

use glomers::prelude::*;

use crate::hardened::broker::Broker;
use crate::hardened::failover::leadership::Leadership;
use crate::hardened::shard::journal::Entry;
use crate::hardened::shard::{Follower, Role, Shard};

/// What has changed in a shard since its previous change.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ShardChange {
    shard: usize,
    /// The leadership record, if it is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    leadership: Option<Leadership>,
    /// The number of entries that remain. `entries` replace all later ones.
    kept: usize,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    entries: Vec<Entry>,
    /// How many entries match the leader's. A follower that forgot this would truncate entries that it has acknowledged.
    matched: usize,
    /// The high-water mark.
    committed: usize,
}

/// A shard's state apart from its entries, by which a change is recognized.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Summary {
    version: Option<u64>,
    len: usize,
    matched: usize,
    committed: usize,
}

impl Broker {
    /// Returns the changes since the last call. The caller must make them durable before it sends any batch, proposal or
    /// reply that the broker has produced in the meantime.
    pub(crate) fn take_changes(&mut self) -> impl Iterator<Item = ShardChange> {
        let shards = self.shards.iter_mut().enumerate();
        shards.filter_map(|(index, shard)| shard.take_change(index))
    }

    /// Applies a change that an earlier incarnation has stored. Call this before [`start`](Self::start).
    pub(crate) fn replay(&mut self, change: ShardChange) {
        let shard = &mut self.shards[change.shard];
        shard.leadership = change.leadership.or(shard.leadership.take());
        shard.journal.truncate(change.kept);
        for (position, entry) in (change.kept..).zip(change.entries) {
            shard.journal.store(position, entry);
        }
        shard.commit_up_to(change.committed, self.me);
        shard.role = Role::Follower(Follower::restored(change.matched));
        shard.journal.take_unchanged_len();
        shard.stored = shard.summary();
    }
}

impl Shard {
    /// Returns what has to be stored since the last call, if anything. `shard` is the index of this shard.
    fn take_change(&mut self, shard: usize) -> Option<ShardChange> {
        let summary = self.summary();
        let stored = std::mem::replace(&mut self.stored, summary);
        let kept = self.journal.take_unchanged_len();
        (summary != stored || kept < summary.len).then(|| ShardChange {
            shard,
            leadership: self
                .leadership
                .as_ref()
                .filter(|_| summary.version != stored.version)
                .cloned(),
            kept,
            entries: self.journal.entries(kept..summary.len).to_vec(),
            matched: summary.matched,
            committed: summary.committed,
        })
    }

    fn summary(&self) -> Summary {
        Summary {
            version: self.leadership.as_ref().map(|record| record.version),
            len: self.journal.len(),
            matched: self.matched(),
            committed: self.journal.high_water_mark(),
        }
    }
}

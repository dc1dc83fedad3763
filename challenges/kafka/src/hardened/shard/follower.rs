//! The follower role: appends the leader's entries and acknowledges them.
//!
//! After a takeover, a follower's *tail* (the entries above its high-water mark) may differ from the new leader's. The
//! follower keeps the entries that match, because the old leader may have committed them without saying so, and
//! truncates the rest. A deposed leader is a follower too, and this is how it discards the entries that it could not
//! commit.
//!
//! ```text
//!                 committed │ tail
//! deposed leader  a b       │ c x     x reached no other node, and is truncated
//! new leader      a b       │ c d     took over with a b c, so the epoch start is 3
//! ```

use std::collections::BTreeMap;

use tokio::time::Instant;

use super::{Role, Shard, is_sufficient_pair};
use crate::hardened::failover::leadership::{Leadership, Member};
use crate::hardened::network::wire::{Ack, AppendEntries, Prefix};
use crate::hardened::shard::journal::Journal;

/// The state of a follower in one epoch.
#[derive(Debug, Default)]
pub(crate) struct Follower {
    /// How many entries of the journal are known to match the leader's.
    pub(crate) matched: usize,
    /// What this node had of the previous leader's journal. It is compared with the new leader's first batch.
    inherited: Option<Prefix>,
    /// The batches that have overtaken an earlier one, by their start and end positions.
    early_batches: BTreeMap<(usize, usize), AppendEntries>,
    /// Whether the leader has sent a batch since this follower's last acknowledgement.
    owes_ack: bool,
    /// The latest version of the record under which this follower had all committed entries while no node was joining.
    pub settled_version: Option<u64>,
    /// Since when this follower has been waiting to act on a failed leader.
    pub leader_failed_at: Option<Instant>,
}

impl Follower {
    /// Creates the follower state for a new epoch, in which only committed entries are sure to match.
    pub(crate) fn new(journal: &Journal, inherited: Option<Prefix>) -> Self {
        Self {
            matched: journal.high_water_mark(),
            inherited,
            ..Self::default()
        }
    }

    /// Creates the follower state after a restart, in which the stored number of entries match.
    pub(crate) fn restored(matched: usize) -> Self {
        Self {
            matched,
            ..Self::default()
        }
    }

    /// Returns a batch that leaves no gap after the matched entries, if there is one.
    fn take_next_batch(&mut self) -> Option<AppendEntries> {
        let first = self.early_batches.first_entry()?;
        (first.get().from <= self.matched).then(|| first.remove())
    }

    /// Returns the pending acknowledgement for the leader, if there is one.
    pub(crate) fn take_ack(&mut self, leadership: &Leadership, journal: &Journal) -> Option<Ack> {
        std::mem::take(&mut self.owes_ack).then(|| Ack {
            version: leadership.version,
            epoch: leadership.epoch,
            position: self.matched,
            committed: journal.high_water_mark(),
        })
    }
}

impl Shard {
    /// Appends a batch from the leader, and returns how many entries it proves to be committed. Does nothing if this
    /// node is not a follower. The caller must check that the sender is the leader of the current epoch.
    pub(crate) fn append_from_leader(
        &mut self,
        append: AppendEntries,
        me: Member,
        min_in_sync: usize,
    ) -> usize {
        let (Role::Follower(follower), Some(leadership)) = (&mut self.role, &self.leadership)
        else {
            return 0;
        };
        let journal = &mut self.journal;
        follower.owes_ack = true;
        if let (Some(own), Some(leaders)) = (follower.inherited.take(), append.inherited)
            && own.epoch == leaders.epoch
        {
            // The acknowledgement tells the leader not to send the entries that both have from its predecessor.
            follower.matched = follower.matched.max(own.len.min(leaders.len));
        }
        follower
            .early_batches
            .insert((append.from, append.end_position()), append);

        let mut high_water_mark = 0;
        while let Some(append) = follower.take_next_batch() {
            high_water_mark =
                high_water_mark.max(high_water_mark_after(&append, leadership, me, min_in_sync));
            let duplicate_count = follower.matched - append.from;
            for entry in append.entries.into_iter().skip(duplicate_count) {
                journal.store(follower.matched, entry);
                follower.matched += 1;
            }
            // Everything that earlier leaders have committed is below the epoch start.
            if follower.matched >= append.base {
                journal.truncate(follower.matched);
            }
            if follower.matched >= append.committed && !append.joining {
                follower.settled_version = follower.settled_version.max(Some(append.version));
            }
        }
        high_water_mark.min(follower.matched)
    }
}

/// Returns how many entries are known to be committed once the follower `me` has stored `append`.
///
/// Usually that is the leader's high-water mark. But if the leader was waiting only for this follower, storing the
/// batch commits it, which saves a round trip. A node that joins later must first catch up on these entries. The
/// shortcut ends with the batch: the journal may hold later entries, which a joining node must acknowledge too.
///
/// A takeover can leave two replicas in sync although `min_in_sync` is higher. The leader is then waiting for a third.
fn high_water_mark_after(
    append: &AppendEntries,
    leadership: &Leadership,
    me: Member,
    min_in_sync: usize,
) -> usize {
    let is_only_required_follower = append.version == leadership.version
        && !append.joining
        && is_sufficient_pair(
            leadership.in_sync.iter().copied(),
            leadership.leader.node,
            me,
            min_in_sync,
        );
    if is_only_required_follower {
        append.committed.max(append.end_position())
    } else {
        append.committed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hardened::failover::leadership::Incarnation;
    use crate::hardened::shard::journal::{Entry, Payload};

    const LEADER: Incarnation = Incarnation { node: 0, number: 1 };
    const THIS_NODE: Incarnation = Incarnation { node: 1, number: 1 };
    const FOLLOWER: Member = Member { node: 1, since: 1 };

    /// Creates a shard in which this node is the only in-sync follower.
    fn sole_in_sync_follower() -> Shard {
        let mut shard = Shard::new();
        let leadership = Leadership {
            version: 1,
            epoch: 0,
            leader: LEADER,
            in_sync: vec![Member { node: 0, since: 1 }, FOLLOWER],
        };
        // The cluster has three nodes.
        shard.adopt(leadership, THIS_NODE, 3, Instant::now());
        shard
    }

    /// Creates a batch with the journal entries `from..end`, none of which the leader has committed. `joining` is true
    /// if a third node is about to become an in-sync replica.
    fn batch(from: usize, end: usize, joining: bool) -> AppendEntries {
        let entry = |position: usize| Entry {
            key: "a".into(),
            payload: Payload::Msg(position.into()),
            origin: LEADER,
            number: position as u64 + 1,
        };
        AppendEntries {
            version: 1,
            epoch: 0,
            base: 0,
            from,
            entries: (from..end).map(entry).collect(),
            committed: 0,
            joining,
            inherited: None,
            latest_request: None,
        }
    }

    /// Passes a batch to the follower, and returns the number of newly committed entries.
    fn receive(shard: &mut Shard, append: AppendEntries, min_in_sync: usize) -> usize {
        let committed = shard.append_from_leader(append, FOLLOWER, min_in_sync);
        shard.commit_up_to(committed, THIS_NODE).len()
    }

    /// Creates a follower with a tail of four entries from the previous epoch.
    fn follower_with_old_tail() -> Shard {
        let mut shard = sole_in_sync_follower();
        receive(&mut shard, batch(0, 4, true), 2);
        shard.role = Role::Follower(Follower::new(
            &shard.journal,
            Some(Prefix { epoch: 7, len: 4 }),
        ));
        shard
    }

    #[test]
    fn matching_tail_is_kept_but_not_committed_until_batches_reach_the_epoch_start() {
        let mut shard = follower_with_old_tail();
        for (from, end, len) in [(0, 1, 4), (1, 3, 3)] {
            let append = AppendEntries {
                base: 3,
                committed: 3,
                ..batch(from, end, true)
            };
            receive(&mut shard, append, 2);
            assert_eq!(
                (shard.journal.len(), shard.journal.high_water_mark()),
                (len, end)
            );
        }
    }

    #[test]
    fn tail_matches_without_being_sent_only_as_far_as_both_have_it_from_one_leader() {
        for (epoch, len, matched) in [(7, 3, 3), (7, 6, 4), (6, 3, 0)] {
            let mut shard = follower_with_old_tail();
            let append = AppendEntries {
                base: 6,
                committed: 6,
                inherited: Some(Prefix { epoch, len }),
                ..batch(0, 0, true)
            };
            assert_eq!(receive(&mut shard, append, 2), matched);
        }
    }

    #[test]
    fn tail_is_truncated_at_the_first_difference() {
        let mut shard = follower_with_old_tail();
        let mut append = AppendEntries {
            base: 4,
            ..batch(0, 2, true)
        };
        append.entries[1].origin = THIS_NODE;
        let entries = append.entries.clone();
        receive(&mut shard, append, 2);
        assert_eq!(shard.journal.tail(), entries);
    }

    #[test]
    fn early_batch_is_stored_once_the_gap_is_filled() {
        let mut shard = sole_in_sync_follower();
        receive(&mut shard, batch(1, 3, false), 2);
        assert_eq!(shard.journal.len(), 0);
        receive(&mut shard, batch(0, 1, false), 2);
        assert_eq!(shard.journal.high_water_mark(), 3);
    }

    #[test]
    fn sole_in_sync_follower_commits_on_receipt() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(receive(&mut shard, batch(0, 2, false), 2), 2);
    }

    #[test]
    fn sole_in_sync_follower_commits_nothing_if_three_replicas_are_required() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(receive(&mut shard, batch(0, 2, false), 3), 0);
    }

    /// While a third node is joining the in-sync replicas, every commit also needs that node's acknowledgement. In this
    /// test, the leader sends one batch before the join and another during the join. Then the first batch arrives
    /// again. The duplicate must not commit the entry that was sent during the join.
    #[test]
    fn duplicate_batch_from_before_a_join_does_not_commit_later_entries() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(receive(&mut shard, batch(0, 1, false), 2), 1);
        assert_eq!(receive(&mut shard, batch(1, 2, true), 2), 0);
        assert_eq!(receive(&mut shard, batch(0, 1, false), 2), 0);
        assert_eq!(
            (shard.journal.len(), shard.journal.high_water_mark()),
            (2, 1)
        );
    }

    /// The leader sends one batch before a third node begins to join, and a longer batch during the join. The two
    /// batches arrive in reverse order.
    #[test]
    fn late_batch_from_before_a_join_commits_only_its_own_entries() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(receive(&mut shard, batch(0, 2, true), 2), 0);
        assert_eq!(receive(&mut shard, batch(0, 1, false), 2), 1);
        assert_eq!(
            (shard.journal.len(), shard.journal.high_water_mark()),
            (2, 1)
        );
    }
}

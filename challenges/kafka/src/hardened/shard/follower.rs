//! The follower role: appends the leader's entries and acknowledges them.
//!
//! Within an epoch, a follower only appends. After a takeover, its *tail* (the entries above its high-water mark) may
//! differ from the new leader's, so it replaces that tail once. A deposed leader is a follower too, and this is how it
//! discards the entries that it could not commit.
//!
//! ```text
//!                 committed │ tail
//! deposed leader  a b       │ c x     x reached no other node, and is truncated
//! new leader      a b       │ c d     took over with a b c, so the epoch start is 3
//! ```

use super::{Role, Shard, is_sufficient_pair};
use crate::hardened::journal::{CommittedEntry, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::wire::{Ack, AppendEntries};

/// The state of a follower.
#[derive(Debug, Default)]
pub struct Follower {
    /// Whether this follower has replaced its tail in this epoch, which makes its journal a prefix of the leader's.
    /// Until then, it acknowledges only the entries below its high-water mark.
    pub has_replaced_tail: bool,
    /// Whether the leader has sent a batch since this follower's last acknowledgement.
    pub owes_ack: bool,
    /// Whether the next acknowledgement must ask the leader to resend everything after the acknowledged entries.
    pub needs_resend: bool,
}

impl Follower {
    /// Returns the pending acknowledgement for the leader, if there is one.
    pub fn take_ack(&mut self, leadership: &Leadership, journal: &Journal) -> Option<Ack> {
        std::mem::take(&mut self.owes_ack).then(|| Ack {
            version: leadership.version,
            epoch: leadership.epoch,
            position: if self.has_replaced_tail {
                journal.len()
            } else {
                journal.high_water_mark()
            },
            committed: journal.high_water_mark(),
            resend: std::mem::take(&mut self.needs_resend),
        })
    }
}

impl Shard {
    /// Appends a batch from the leader, and returns the newly committed entries. Does nothing if this node is not a
    /// follower. The caller must check that the sender is the leader of the current epoch.
    pub fn append_from_leader(
        &mut self,
        append: AppendEntries,
        me: Member,
        min_in_sync: usize,
    ) -> Vec<CommittedEntry> {
        let (Role::Follower(follower), Some(leadership)) = (&mut self.role, &self.leadership)
        else {
            return Vec::new();
        };
        let journal = &mut self.journal;
        follower.owes_ack = true;

        if !follower.has_replaced_tail
            && can_replace_tail(&append, journal, leadership.is_in_sync(me))
        {
            journal.truncate_tail();
            follower.has_replaced_tail = true;
        }
        let leaves_gap = append.from > journal.len();
        if !follower.has_replaced_tail || leaves_gap {
            follower.needs_resend = true;
            return Vec::new();
        }

        let high_water_mark = high_water_mark_after(&append, leadership, me, min_in_sync);
        let duplicate_count = journal.len() - append.from;
        for entry in append.entries.into_iter().skip(duplicate_count) {
            journal.append(entry);
        }
        journal.commit_up_to(high_water_mark)
    }
}

/// Returns whether a follower may truncate its tail, and store the entries of `append` instead.
///
/// The old leader may have committed part of the tail without saying so. An in-sync follower must never be without
/// those entries, because it may be the next to take over. The new leader has all of them below the epoch start, so the
/// batch must reach that far.
fn can_replace_tail(append: &AppendEntries, journal: &Journal, is_in_sync: bool) -> bool {
    let follows_committed_entries = append.from <= journal.high_water_mark();
    let reaches_epoch_start = append.end_position() >= append.base;
    follows_committed_entries && (reaches_epoch_start || !is_in_sync)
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
            leadership.leader,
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
    use crate::hardened::journal::{Entry, Payload};
    use crate::hardened::leadership::Leadership;

    const LEADER: Member = Member {
        node: 0,
        incarnation: 1,
    };
    const FOLLOWER: Member = Member {
        node: 1,
        incarnation: 1,
    };

    /// Creates a shard in which this node is the only in-sync follower.
    fn sole_in_sync_follower() -> Shard {
        let mut shard = Shard::new();
        let leadership = Leadership {
            version: 1,
            epoch: 0,
            leader: LEADER,
            in_sync: vec![LEADER, FOLLOWER],
        };
        // The cluster has three nodes.
        shard.adopt(leadership, FOLLOWER, 3);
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
        }
    }

    #[test]
    fn sole_in_sync_follower_commits_on_receipt() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(
            shard
                .append_from_leader(batch(0, 2, false), FOLLOWER, 2)
                .len(),
            2
        );
    }

    #[test]
    fn sole_in_sync_follower_commits_nothing_if_three_replicas_are_required() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(
            shard.append_from_leader(batch(0, 2, false), FOLLOWER, 3),
            []
        );
    }

    /// While a third node is joining the in-sync replicas, every commit also needs that node's acknowledgement. In this
    /// test, the leader sends one batch before the join and another during the join. Then the first batch arrives
    /// again. The duplicate must not commit the entry that was sent during the join.
    #[test]
    fn duplicate_batch_from_before_a_join_does_not_commit_later_entries() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(
            shard
                .append_from_leader(batch(0, 1, false), FOLLOWER, 2)
                .len(),
            1
        );
        assert_eq!(shard.append_from_leader(batch(1, 2, true), FOLLOWER, 2), []);
        assert_eq!(
            shard.append_from_leader(batch(0, 1, false), FOLLOWER, 2),
            []
        );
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
        assert_eq!(shard.append_from_leader(batch(0, 2, true), FOLLOWER, 2), []);
        assert_eq!(
            shard
                .append_from_leader(batch(0, 1, false), FOLLOWER, 2)
                .len(),
            1
        );
        assert_eq!(
            (shard.journal.len(), shard.journal.high_water_mark()),
            (2, 1)
        );
    }
}

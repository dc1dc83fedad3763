//! The follower role: replicates and acknowledges the leader's *journal*, the sequence of all entries of a shard (a
//! group of keys).
//!
//! An entry is committed once all *in-sync* replicas have it, and only those replicas may take over. Each change of
//! leader starts a new *epoch*.

use super::{Role, Shard, is_pair};
use crate::hardened::journal::{CommittedEntry, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::wire::{Ack, AppendEntries};

/// The state of a follower.
#[derive(Debug, Default)]
pub struct Follower {
    /// Whether the whole journal is known to be a prefix of the leader's. If false, only the committed entries are
    /// known to match the leader's.
    pub is_prefix_of_leader: bool,
    /// Whether the leader has sent a batch since this follower's last acknowledgement.
    pub owes_ack: bool,
    /// Whether the leader must resend its entries, starting at the acknowledged position.
    pub needs_resend: bool,
}

impl Follower {
    /// Returns the pending acknowledgement for the leader, if there is one.
    pub fn take_ack(&mut self, leadership: &Leadership, journal: &Journal) -> Option<Ack> {
        std::mem::take(&mut self.owes_ack).then(|| Ack {
            version: leadership.version,
            epoch: leadership.epoch,
            position: if self.is_prefix_of_leader {
                journal.len()
            } else {
                journal.committed_len()
            },
            committed: journal.committed_len(),
            resend: std::mem::take(&mut self.needs_resend),
        })
    }
}

impl Shard {
    /// On a follower, appends the leader's entries and returns the newly committed entries. The caller has checked that
    /// the message is from the leader of the current epoch.
    pub fn append_from_leader(&mut self, append: AppendEntries, me: Member) -> Vec<CommittedEntry> {
        let (Role::Follower(follower), Some(leadership)) = (&mut self.role, &self.leadership)
        else {
            return Vec::new();
        };
        let journal = &mut self.journal;
        let end = append.end_position();
        follower.owes_ack = true;
        if !follower.is_prefix_of_leader {
            // Our uncommitted entries must be discarded, because the new leader may lack them. But if we are in sync
            // and the new leader crashes right away, those entries may still be needed. So we truncate only once a
            // batch covers every entry that the leader had at the start of its epoch (`append.base` entries). A
            // follower that is not in sync need not wait for such a batch.
            let can_truncate = end >= append.base || !leadership.is_in_sync(me);
            if append.from > journal.committed_len() || !can_truncate {
                follower.needs_resend = true;
                return Vec::new();
            }
            journal.truncate_uncommitted();
            follower.is_prefix_of_leader = true;
        }
        if append.from > journal.len() {
            follower.needs_resend = true;
            return Vec::new();
        }
        let duplicate_count = journal.len() - append.from;
        for entry in append.entries.into_iter().skip(duplicate_count) {
            journal.append(entry);
        }
        let is_only_required_follower = append.version == leadership.version
            && !append.joining
            && is_pair(leadership.in_sync.iter().copied(), leadership.leader, me);
        journal.commit(if is_only_required_follower {
            // The leader and this follower both have the entries in this batch, and the leader needed no other node's
            // acknowledgement when it sent the batch. A node that joins the in-sync replicas later must replicate those
            // entries first. The journal may already hold later entries, but this batch does not show that they are
            // committed.
            end.max(append.committed)
        } else {
            append.committed
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hardened::journal::Entry;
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
        shard.apply_leadership(leadership, FOLLOWER, 3);
        shard
    }

    /// Creates a message with the uncommitted entries `from..end` of the leader's journal. `joining` indicates that a
    /// third node is joining the in-sync replicas.
    fn append_entries(from: usize, end: usize, joining: bool) -> AppendEntries {
        let entry = |position: usize| Entry {
            key: "a".into(),
            msg: position.into(),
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
                .append_from_leader(append_entries(0, 2, false), FOLLOWER)
                .len(),
            2
        );
    }

    /// While a third node joins, the leader needs that node's acknowledgement for every commit. A message sent before
    /// the join must not commit later entries.
    #[test]
    fn retried_pre_join_batch_does_not_commit_later_entries() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(
            shard
                .append_from_leader(append_entries(0, 1, false), FOLLOWER)
                .len(),
            1
        );
        assert_eq!(
            shard.append_from_leader(append_entries(1, 2, true), FOLLOWER),
            []
        );
        assert_eq!(
            shard.append_from_leader(append_entries(0, 1, false), FOLLOWER),
            []
        );
        assert_eq!((shard.journal.len(), shard.journal.committed_len()), (2, 1));
    }

    #[test]
    fn late_batch_from_before_a_join_commits_only_its_own_entries() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(
            shard.append_from_leader(append_entries(0, 2, true), FOLLOWER),
            []
        );
        assert_eq!(
            shard
                .append_from_leader(append_entries(0, 1, false), FOLLOWER)
                .len(),
            1
        );
        assert_eq!((shard.journal.len(), shard.journal.committed_len()), (2, 1));
    }
}

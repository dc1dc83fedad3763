//! The follower role: appends the leader's entries and acknowledges them.

use super::{Role, Shard, is_pair};
use crate::hardened::journal::{CommittedEntry, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::wire::{Ack, AppendEntries};

/// The state of a follower.
#[derive(Debug, Default)]
pub struct Follower {
    /// Whether this follower's whole journal is known to be a prefix of the leader's journal. If false, only the
    /// committed entries are known to match.
    pub is_prefix_of_leader: bool,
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
    /// Appends a batch from the leader, and returns the newly committed entries. Does nothing if this node is not a
    /// follower. The caller must check that the sender is the leader of the current epoch.
    pub fn append_from_leader(&mut self, append: AppendEntries, me: Member) -> Vec<CommittedEntry> {
        let (Role::Follower(follower), Some(leadership)) = (&mut self.role, &self.leadership)
        else {
            return Vec::new();
        };
        let journal = &mut self.journal;
        let end = append.end_position();
        follower.owes_ack = true;
        if !follower.is_prefix_of_leader {
            // We must discard our uncommitted entries, because the new leader may lack them. However, some of them may
            // have been committed without our knowledge. An in-sync follower must not lose committed entries, because
            // it may have to take over if the new leader crashes right away.
            //
            // An in-sync follower therefore waits for a batch that can replace its uncommitted entries. The batch must
            // reach `append.base`, the length of the leader's journal at the start of the epoch. A follower that is not
            // in sync can truncate immediately.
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
        // Check whether the leader and this follower were the only in-sync replicas when the batch was sent.
        let is_only_required_follower = append.version == leadership.version
            && !append.joining
            && is_pair(leadership.in_sync.iter().copied(), leadership.leader, me);
        journal.commit(if is_only_required_follower {
            // The leader needed only our acknowledgement, so the whole batch is committed now that we have it. This
            // stays true if another node joins the in-sync replicas later, because that node must first replicate these
            // entries. Our journal may also hold entries beyond `end`, but this batch does not prove that they are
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
        // The cluster has three nodes.
        shard.apply_leadership(leadership, FOLLOWER, 3);
        shard
    }

    /// Creates a batch with the journal entries `from..end`, none of which the leader has committed. `joining` is true
    /// if a third node is about to become an in-sync replica.
    fn batch(from: usize, end: usize, joining: bool) -> AppendEntries {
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
            shard.append_from_leader(batch(0, 2, false), FOLLOWER).len(),
            2
        );
    }

    /// While a third node is joining the in-sync replicas, every commit also needs that node's acknowledgement. In this
    /// test, the leader sends one batch before the join and another during the join. Then the first batch arrives
    /// again. The duplicate must not commit the entry that was sent during the join.
    #[test]
    fn duplicate_batch_from_before_a_join_does_not_commit_later_entries() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(
            shard.append_from_leader(batch(0, 1, false), FOLLOWER).len(),
            1
        );
        assert_eq!(shard.append_from_leader(batch(1, 2, true), FOLLOWER), []);
        assert_eq!(shard.append_from_leader(batch(0, 1, false), FOLLOWER), []);
        assert_eq!((shard.journal.len(), shard.journal.committed_len()), (2, 1));
    }

    /// The leader sends one batch before a third node begins to join, and a longer batch during the join. The two
    /// batches arrive in reverse order.
    #[test]
    fn late_batch_from_before_a_join_commits_only_its_own_entries() {
        let mut shard = sole_in_sync_follower();
        assert_eq!(shard.append_from_leader(batch(0, 2, true), FOLLOWER), []);
        assert_eq!(
            shard.append_from_leader(batch(0, 1, false), FOLLOWER).len(),
            1
        );
        assert_eq!((shard.journal.len(), shard.journal.committed_len()), (2, 1));
    }
}

//! The follower role: replicates and acknowledges the leader's journal.

use super::{Role, Shard, is_pair};
use crate::hardened::journal::{Committed, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::wire::{Ack, Appended};

/// The state of a follower.
#[derive(Debug, Default)]
pub struct Follower {
    /// Whether the whole journal is known to be a prefix of the leader's. Otherwise only its committed part is.
    pub is_prefix: bool,
    pub owes_ack: bool,
    /// Whether the leader must send again from the acknowledged position on.
    pub needs_resend: bool,
}

impl Follower {
    /// Returns the acknowledgement that is owed, if any.
    pub fn take_ack(&mut self, leadership: &Leadership, journal: &Journal) -> Option<Ack> {
        std::mem::take(&mut self.owes_ack).then(|| Ack {
            version: leadership.version,
            epoch: leadership.epoch,
            position: if self.is_prefix {
                journal.len()
            } else {
                journal.committed()
            },
            committed: journal.committed(),
            resend: std::mem::take(&mut self.needs_resend),
        })
    }
}

impl Shard {
    /// Follower: appends its leader's entries, and returns those that are now committed. The caller
    /// has checked that the message is from the leader of the current epoch.
    pub fn replicate(&mut self, appended: Appended, me: Member) -> Vec<Committed> {
        let (Role::Follower(follower), Some(leadership)) = (&mut self.role, &self.leadership)
        else {
            return Vec::new();
        };
        let journal = &mut self.journal;
        let until = appended.until();
        follower.owes_ack = true;
        if !follower.is_prefix {
            // The new leader may lack our uncommitted entries, in which case they must be discarded. But if
            // we are in sync and the new leader crashes at once, they may be needed. We therefore
            // truncate only when we receive all entries with which the leader began its epoch.
            let reaches_epoch_start = until >= appended.base || !leadership.includes(me);
            if appended.from > journal.committed() || !reaches_epoch_start {
                follower.needs_resend = true;
                return Vec::new();
            }
            journal.forget_uncommitted();
            follower.is_prefix = true;
        }
        if appended.from > journal.len() {
            follower.needs_resend = true;
            return Vec::new();
        }
        let duplicate_count = journal.len() - appended.from;
        for entry in appended.entries.into_iter().skip(duplicate_count) {
            journal.append(entry);
        }
        let is_only_required_follower = appended.version == leadership.version
            && !appended.joining
            && is_pair(leadership.in_sync.iter().copied(), leadership.leader, me);
        journal.commit(if is_only_required_follower {
            // Both members have the entries of this batch, and no other was required when it was
            // sent; a member that joins later must replicate them first. The batch proves nothing about later
            // entries, which the journal may already hold.
            until.max(appended.committed)
        } else {
            appended.committed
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

    /// Creates the only follower that is in sync with its leader.
    fn follower_of_a_pair() -> Shard {
        let mut shard = Shard::new();
        let leadership = Leadership {
            version: 1,
            epoch: 0,
            leader: LEADER,
            in_sync: vec![LEADER, FOLLOWER],
        };
        shard.adopt(leadership, FOLLOWER, 3);
        shard
    }

    /// Creates a message with entries `from..until` of the leader's journal, none of which the
    /// leader has committed.
    fn appended(from: usize, until: usize, joining: bool) -> Appended {
        let entry = |position: usize| Entry {
            key: "a".into(),
            msg: position.into(),
            origin: LEADER,
            number: position as u64 + 1,
        };
        Appended {
            version: 1,
            epoch: 0,
            base: 0,
            from,
            entries: (from..until).map(entry).collect(),
            committed: 0,
            joining,
        }
    }

    #[test]
    fn follower_of_a_pair_commits_what_it_receives() {
        let mut shard = follower_of_a_pair();
        assert_eq!(shard.replicate(appended(0, 2, false), FOLLOWER).len(), 2);
    }

    /// While a third node joins, the leader commits nothing without it. A message sent before the join must not commit
    /// later entries.
    #[test]
    fn retried_batch_from_before_a_join_commits_no_later_entry() {
        let mut shard = follower_of_a_pair();
        assert_eq!(shard.replicate(appended(0, 1, false), FOLLOWER).len(), 1);
        assert_eq!(shard.replicate(appended(1, 2, true), FOLLOWER), []);
        assert_eq!(shard.replicate(appended(0, 1, false), FOLLOWER), []);
        assert_eq!((shard.journal.len(), shard.journal.committed()), (2, 1));
    }

    #[test]
    fn late_batch_from_before_a_join_commits_only_its_own_entries() {
        let mut shard = follower_of_a_pair();
        assert_eq!(shard.replicate(appended(0, 2, true), FOLLOWER), []);
        assert_eq!(shard.replicate(appended(0, 1, false), FOLLOWER).len(), 1);
        assert_eq!((shard.journal.len(), shard.journal.committed()), (2, 1));
    }
}

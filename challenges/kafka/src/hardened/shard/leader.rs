//! The leader role: tracks each follower's progress and commits entries.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::{Role, Shard, is_pair};
use crate::hardened::journal::{Committed, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::retry::RetryTimer;
use crate::hardened::wire::{Ack, Appended, Batch};

/// Largest number of entries in a batch for a node that is not in sync.
const MAX_CATCH_UP_ENTRIES: usize = 10_000;

/// The state of a leader.
#[derive(Debug)]
pub struct Leader {
    /// Length of the journal at the beginning of the epoch.
    pub base: usize,
    /// The progress of every node, by its number; this node's own is not used.
    pub progress: Vec<Progress>,
    /// Members that are joining the in-sync replicas, with the number of entries that each needs first.
    pub joining: BTreeMap<Member, usize>,
}

/// A follower's replication progress in this epoch.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// Number of entries that the follower has acknowledged.
    pub acked: usize,
    /// Number of entries that were sent.
    pub sent: usize,
    /// Number of entries that an in-sync follower is assumed to have before its first acknowledgement.
    pub assumed_len: usize,
    /// Number of entries that the follower has acknowledged as committed.
    pub committed_acked: usize,
    /// Number of entries that were sent as committed.
    pub committed_sent: usize,
    /// The version of the leadership record that the follower has acknowledged.
    pub acked_version: Option<u64>,
    /// The retransmission timer for unacknowledged data.
    pub retry: RetryTimer,
}

impl Leader {
    /// Returns the leader of a new epoch.
    pub fn new(journal: &Journal, nodes: usize) -> Self {
        let committed = journal.committed();
        // Start sending after the committed entries. In-sync members have them, and other nodes request a resend.
        let progress = Progress {
            sent: committed,
            assumed_len: committed,
            ..Progress::default()
        };
        Self {
            base: journal.len(),
            progress: vec![progress; nodes],
            joining: BTreeMap::new(),
        }
    }

    /// Returns whether a follower has anything to acknowledge.
    pub fn awaits(&self, follower: usize, version: u64) -> bool {
        let progress = &self.progress[follower];
        progress.acked < progress.sent
            || progress.committed_acked < progress.committed_sent
            || progress.acked_version < Some(version)
    }

    /// Marks a follower's unacknowledged data as unsent if it is overdue, and returns whether it was.
    pub fn rewind_if_overdue(&mut self, follower: usize, now: Instant) -> bool {
        let progress = &mut self.progress[follower];
        if !progress.retry.take_fired(now) {
            return false;
        }
        progress.sent = progress.acked.max(progress.assumed_len);
        progress.committed_sent = progress.committed_acked;
        true
    }

    /// Adds the data that a follower has not been sent yet to a message. Returns whether there was any.
    pub fn add_unsent(
        &mut self,
        number: usize,
        node: usize,
        leadership: &Leadership,
        journal: &Journal,
        batch: &mut Batch,
    ) -> bool {
        let progress = &mut self.progress[node];
        let (len, committed) = (journal.len(), journal.committed());
        let knows_version = progress.acked_version >= Some(leadership.version);
        if progress.sent == len && progress.committed_sent == committed && knows_version {
            return false;
        }
        if !knows_version {
            batch.leaderships.push((number, leadership.clone()));
        }
        let is_in_sync = leadership.in_sync.iter().any(|m| m.node == node);
        let limit = if is_in_sync {
            usize::MAX
        } else {
            MAX_CATCH_UP_ENTRIES
        };
        let (from, until) = (progress.sent, len.min(progress.sent.saturating_add(limit)));
        let appended = Appended {
            version: leadership.version,
            epoch: leadership.epoch,
            base: self.base,
            from,
            entries: journal.entries(from..until).to_vec(),
            committed,
            joining: !self.joining.is_empty(),
        };
        batch.appended.push((number, appended));
        (progress.sent, progress.committed_sent) = (until, committed);
        true
    }

    /// Starts or stops the retries of what was sent to a follower.
    pub fn update_retry(
        &mut self,
        follower: usize,
        version: u64,
        progress: bool,
        round_trip: Duration,
        now: Instant,
    ) {
        let awaits = self.awaits(follower, version);
        let retry = &mut self.progress[follower].retry;
        retry.update(awaits, progress, round_trip, now);
    }
}

impl Shard {
    /// Returns the members that must have an entry before it is committed: the in-sync replicas, and joining members
    /// that may become in sync before this node learns of it.
    pub fn required(&self) -> impl Iterator<Item = Member> {
        let in_sync = self
            .leadership
            .iter()
            .flat_map(|current_record| &current_record.in_sync);
        let joining = match &self.role {
            Role::Leader(leader) => Some(leader.joining.keys()),
            Role::Follower(_) => None,
        };
        in_sync.chain(joining.into_iter().flatten()).copied()
    }

    /// Returns whether a follower that is sent an entry now commits it by itself, without another
    /// message.
    pub fn commits_on_receipt(&self, me: Member, follower: Member) -> bool {
        is_pair(self.required(), me, follower)
    }

    /// Leader: commits the entries that all required members have, and returns them.
    /// `incarnation` gives the current incarnation of each node.
    pub fn commit_replicated(
        &mut self,
        me: Member,
        quorum: usize,
        incarnation: impl Fn(usize) -> u64,
    ) -> Vec<Committed> {
        let (Role::Leader(leader), Some(current_record)) = (&self.role, &self.leadership) else {
            return Vec::new();
        };
        if current_record.in_sync.len() < quorum {
            return Vec::new();
        }
        let entries_of = |member: Member| match leader.progress.get(member.node) {
            _ if member == me => self.journal.len(),
            Some(progress) if incarnation(member.node) == member.incarnation => progress.acked,
            // A killed member has lost its entries.
            _ => 0,
        };
        let high_water_mark = self.required().map(entries_of).min().unwrap_or(0);
        self.journal.commit(high_water_mark)
    }

    /// Leader: records an acknowledgement, and returns whether it contains anything new.
    pub fn record_ack(&mut self, follower: usize, ack: &Ack) -> bool {
        let epoch = self
            .leadership
            .as_ref()
            .map(|current_record| current_record.epoch);
        let Role::Leader(leader) = &mut self.role else {
            return false;
        };
        if Some(ack.epoch) != epoch {
            return false;
        }
        let progress = &mut leader.progress[follower];
        let is_new = ack.position > progress.acked
            || ack.committed > progress.committed_acked
            || Some(ack.version) > progress.acked_version;
        progress.assumed_len = 0;
        progress.acked = progress.acked.max(ack.position);
        progress.committed_acked = progress.committed_acked.max(ack.committed);
        progress.acked_version = progress.acked_version.max(Some(ack.version));
        progress.sent = if ack.resend {
            progress.acked
        } else {
            progress.sent.max(progress.acked)
        };
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a leader whose follower 1 has acknowledged all of an empty journal, under version 0.
    fn idle_leader() -> Leader {
        let mut leader = Leader::new(&Journal::default(), 2);
        leader.progress[1].acked_version = Some(0);
        leader
    }

    #[test]
    fn leader_awaits_each_kind_of_acknowledgement_separately() {
        assert!(!idle_leader().awaits(1, 0));
        assert!(idle_leader().awaits(1, 1), "a newer record");

        let mut leader = idle_leader();
        leader.progress[1].sent = 1;
        assert!(leader.awaits(1, 0), "an entry");

        let mut leader = idle_leader();
        leader.progress[1].committed_sent = 1;
        assert!(leader.awaits(1, 0), "a commit");
    }

    #[test]
    fn follower_without_new_entries_is_sent_only_an_unknown_record() {
        let mut batch = Batch::default();
        let mut add =
            |record| idle_leader().add_unsent(0, 1, record, &Journal::default(), &mut batch);
        let current_record = Leadership::initial(0, 2, 2);
        let newer = current_record.with_in_sync(current_record.in_sync.clone());
        assert!(!add(&current_record));
        assert!(add(&newer));
        assert_eq!(batch.leaderships, [(0, newer)]);
    }
}

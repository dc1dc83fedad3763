//! The leader role: tracks each follower's progress and commits entries.
//!
//! The entries of a shard (a group of keys) form its *journal*. Its *leadership record* in lin-kv names the leader and
//! the *in-sync* replicas, which must have an entry before it is committed. Each change of leader starts a new *epoch*.
//! A *member* is one incarnation of a node, so a node that restarts becomes a different member.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::{Role, Shard, is_pair};
use crate::hardened::journal::{CommittedEntry, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::retry::RetryTimer;
use crate::hardened::wire::{Ack, AppendEntries, Batch};

/// The maximum number of entries per batch for a node that is not in sync.
const MAX_CATCH_UP_ENTRIES: usize = 10_000;

/// The state of a leader.
#[derive(Debug)]
pub struct Leader {
    /// Length of the journal at the beginning of the epoch.
    pub epoch_start_len: usize,
    /// The replication progress of each node, by node index. The entry for this node is unused.
    pub progress: Vec<Progress>,
    /// The members that are joining the in-sync replicas, each with the journal length that it must reach.
    pub joining: BTreeMap<Member, usize>,
}

/// A follower's replication progress in this epoch.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// Number of entries that the follower has acknowledged.
    pub acked: usize,
    /// Number of entries that were sent.
    pub sent: usize,
    /// Number of entries that the follower is assumed to have until its first acknowledgement, and 0 afterward.
    /// Retransmissions skip these entries.
    pub assumed_len: usize,
    /// The highest commit count (number of committed entries) that the follower has acknowledged.
    pub committed_acked: usize,
    /// The highest commit count that was sent to the follower.
    pub committed_sent: usize,
    /// The version of the leadership record that the follower has acknowledged, or `None` before its first
    /// acknowledgement.
    pub acked_version: Option<u64>,
    /// The retransmission timer for unacknowledged data.
    pub retry: RetryTimer,
}

impl Leader {
    /// Creates the leader state for a new epoch.
    pub fn new(journal: &Journal, node_count: usize) -> Self {
        let committed = journal.committed_len();
        // Start sending after the committed entries. In-sync members have them, and a node that lacks them requests a
        // resend.
        let progress = Progress {
            sent: committed,
            assumed_len: committed,
            ..Progress::default()
        };
        Self {
            epoch_start_len: journal.len(),
            progress: vec![progress; node_count],
            joining: BTreeMap::new(),
        }
    }

    /// Returns whether the leader is waiting for an acknowledgement from `follower`.
    pub fn awaits_ack(&self, follower: usize, version: u64) -> bool {
        let progress = &self.progress[follower];
        progress.acked < progress.sent
            || progress.committed_acked < progress.committed_sent
            || progress.acked_version < Some(version)
    }

    /// Marks a follower's unacknowledged data as unsent if the retransmission timer has fired. Returns whether it has
    /// fired.
    pub fn rewind_if_overdue(&mut self, follower: usize, now: Instant) -> bool {
        let progress = &mut self.progress[follower];
        if !progress.retry.take_fired(now) {
            return false;
        }
        progress.sent = progress.acked.max(progress.assumed_len);
        progress.committed_sent = progress.committed_acked;
        true
    }

    /// Adds the unsent data for follower `node` to `batch`. Returns whether anything was added.
    pub fn add_unsent_data(
        &mut self,
        shard_index: usize,
        node: usize,
        leadership: &Leadership,
        journal: &Journal,
        batch: &mut Batch,
    ) -> bool {
        let progress = &mut self.progress[node];
        let (len, committed) = (journal.len(), journal.committed_len());
        let knows_version = progress.acked_version >= Some(leadership.version);
        if progress.sent == len && progress.committed_sent == committed && knows_version {
            return false;
        }
        if !knows_version {
            batch.leaderships.push((shard_index, leadership.clone()));
        }
        let is_in_sync = leadership.in_sync.iter().any(|member| member.node == node);
        let limit = if is_in_sync {
            usize::MAX
        } else {
            MAX_CATCH_UP_ENTRIES
        };
        let (from, end) = (progress.sent, len.min(progress.sent.saturating_add(limit)));
        let append = AppendEntries {
            version: leadership.version,
            epoch: leadership.epoch,
            base: self.epoch_start_len,
            from,
            entries: journal.entries(from..end).to_vec(),
            committed,
            joining: !self.joining.is_empty(),
        };
        batch.appended.push((shard_index, append));
        (progress.sent, progress.committed_sent) = (end, committed);
        true
    }

    /// Starts or stops the retransmission timer for a follower.
    pub fn update_retry(
        &mut self,
        follower: usize,
        version: u64,
        made_progress: bool,
        round_trip: Duration,
        now: Instant,
    ) {
        let has_unacked = self.awaits_ack(follower, version);
        let retry = &mut self.progress[follower].retry;
        retry.update(has_unacked, made_progress, round_trip, now);
    }
}

impl Shard {
    /// Returns the members that must have an entry before it is committed. Besides the in-sync replicas, this includes
    /// the joining members, because lin-kv may record a join before this node hears the outcome.
    pub fn required_members(&self) -> impl Iterator<Item = Member> {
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

    /// Returns whether `follower` can commit entries as soon as it receives them, without waiting for the leader to
    /// announce the commit. That is the case if it is the only required follower.
    pub fn commits_on_receipt(&self, me: Member, follower: Member) -> bool {
        is_pair(self.required_members(), me, follower)
    }

    /// On the leader, commits the entries that all required members have, and returns them. Commits nothing if fewer
    /// than `quorum` replicas are in sync. `incarnation_of` returns the current incarnation of each node.
    pub fn commit_replicated(
        &mut self,
        me: Member,
        quorum: usize,
        incarnation_of: impl Fn(usize) -> u64,
    ) -> Vec<CommittedEntry> {
        let (Role::Leader(leader), Some(current_record)) = (&self.role, &self.leadership) else {
            return Vec::new();
        };
        if current_record.in_sync.len() < quorum {
            return Vec::new();
        }
        let replicated_len = |member: Member| match leader.progress.get(member.node) {
            _ if member == me => self.journal.len(),
            Some(progress) if incarnation_of(member.node) == member.incarnation => progress.acked,
            // A killed member has lost its entries.
            _ => 0,
        };
        let high_water_mark = self
            .required_members()
            .map(replicated_len)
            .min()
            .unwrap_or(0);
        self.journal.commit(high_water_mark)
    }

    /// On the leader, records an acknowledgement. Returns whether the follower made progress.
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
        let made_progress = ack.position > progress.acked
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
        made_progress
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
        assert!(!idle_leader().awaits_ack(1, 0));
        assert!(idle_leader().awaits_ack(1, 1), "a newer record");

        let mut leader = idle_leader();
        leader.progress[1].sent = 1;
        assert!(leader.awaits_ack(1, 0), "an entry");

        let mut leader = idle_leader();
        leader.progress[1].committed_sent = 1;
        assert!(leader.awaits_ack(1, 0), "a commit");
    }

    #[test]
    fn caught_up_follower_is_sent_only_newer_leadership_records() {
        let mut batch = Batch::default();
        let mut add_unsent =
            |record| idle_leader().add_unsent_data(0, 1, record, &Journal::default(), &mut batch);
        let current_record = Leadership::initial(0, 2, 2);
        let new_record = current_record.with_in_sync(current_record.in_sync.clone());
        assert!(!add_unsent(&current_record));
        assert!(add_unsent(&new_record));
        assert_eq!(batch.leaderships, [(0, new_record)]);
    }
}

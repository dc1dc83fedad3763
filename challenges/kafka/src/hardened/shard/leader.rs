//! The leader role: tracks each follower's progress, and raises the high-water mark.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::{Role, Shard, is_sufficient_pair};
use crate::hardened::journal::{CommittedEntry, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::retry::RetryTimer;
use crate::hardened::wire::{Ack, AppendEntries, Batch};

/// The maximum number of entries that one batch carries to a node that is not in sync.
const MAX_CATCH_UP_ENTRIES: usize = 10_000;

/// The state of a leader.
#[derive(Debug)]
pub struct Leader {
    /// The length of the journal when this leader took over.
    pub epoch_start: usize,
    /// The replication progress of each node, by node index. The element at the leader's own index is unused.
    pub progress: Vec<Progress>,
    /// The members that are joining the in-sync replicas. Each value is the journal length that the member must reach
    /// before it can join.
    pub joining: BTreeMap<Member, usize>,
}

/// A follower's replication progress in this epoch.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// Number of entries that the follower has acknowledged.
    pub acked: usize,
    /// Number of entries that were sent.
    pub sent: usize,
    /// Number of entries that the follower is assumed to have at the start of the epoch. Retransmissions skip these
    /// entries. The follower's first acknowledgement replaces this assumption, and resets the field to 0.
    pub assumed_len: usize,
    /// The highest high-water mark that the follower has acknowledged.
    pub committed_acked: usize,
    /// The highest high-water mark that was sent to the follower.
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
        let committed = journal.high_water_mark();
        // Do not send the committed entries, because the in-sync replicas already have them. Any other node that lacks
        // them will request a resend.
        let progress = Progress {
            sent: committed,
            assumed_len: committed,
            ..Progress::default()
        };
        Self {
            epoch_start: journal.len(),
            progress: vec![progress; node_count],
            joining: BTreeMap::new(),
        }
    }

    /// Returns whether the leader is waiting for an acknowledgement from `follower`. `version` is the current version
    /// of the leadership record.
    pub fn awaits_ack(&self, follower: usize, version: u64) -> bool {
        let progress = &self.progress[follower];
        progress.acked < progress.sent
            || progress.committed_acked < progress.committed_sent
            || progress.acked_version < Some(version)
    }

    /// Returns whether `follower` has answered in this epoch, and lags by so little that commits may wait for it. Under
    /// load, a node outside the in-sync set always lags a little, so this allows for one batch.
    pub fn is_close(&self, follower: usize, high_water_mark: usize) -> bool {
        let progress = &self.progress[follower];
        progress.acked_version.is_some() && progress.acked + MAX_CATCH_UP_ENTRIES >= high_water_mark
    }

    /// Marks a follower's unacknowledged data as unsent if the retransmission timer has fired. Returns whether the
    /// timer has fired.
    pub fn rewind_if_overdue(&mut self, follower: usize, now: Instant) -> bool {
        let progress = &mut self.progress[follower];
        if !progress.retry.take_fired(now) {
            return false;
        }
        progress.sent = progress.acked.max(progress.assumed_len);
        progress.committed_sent = progress.committed_acked;
        true
    }

    /// Adds to `batch` the data that has not yet been sent to the follower `node`. Returns whether anything was added.
    ///
    /// An unreachable follower gets no entries, because every retry would repeat its whole backlog. It still gets an
    /// empty append, so its first acknowledgement says where to resume.
    pub fn add_unsent_data(
        &mut self,
        shard_index: usize,
        node: usize,
        is_reachable: bool,
        leadership: &Leadership,
        journal: &Journal,
        batch: &mut Batch,
    ) -> bool {
        let progress = &mut self.progress[node];
        let len = journal.len();
        let committed = journal.high_water_mark();
        let knows_version = progress.acked_version >= Some(leadership.version);
        if progress.sent == len && progress.committed_sent == committed && knows_version {
            return false;
        }
        if !knows_version {
            batch.leaderships.push((shard_index, leadership.clone()));
        }
        let is_in_sync = leadership.in_sync.iter().any(|member| member.node == node);
        let limit = if !is_reachable {
            0
        } else if is_in_sync {
            usize::MAX
        } else {
            MAX_CATCH_UP_ENTRIES
        };
        let from = progress.sent;
        let end = len.min(progress.sent.saturating_add(limit));
        let append = AppendEntries {
            version: leadership.version,
            epoch: leadership.epoch,
            base: self.epoch_start,
            from,
            entries: journal.entries(from..end).to_vec(),
            committed,
            joining: !self.joining.is_empty(),
        };
        batch.appended.push((shard_index, append));
        progress.sent = end;
        progress.committed_sent = committed;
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
    /// Returns the members that must have an entry before it is committed. These are the in-sync replicas and the
    /// joining members. A joining member is required because its join may already have succeeded in lin-kv without this
    /// node's knowledge.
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
    /// announce the commit. That is the case if the only required members are `follower` and `me` (the leader), and
    /// `min_in_sync` requires no third.
    pub fn commits_on_receipt(&self, me: Member, follower: Member, min_in_sync: usize) -> bool {
        is_sufficient_pair(self.required_members(), me, follower, min_in_sync)
    }

    /// On the leader, commits and returns the entries that every required member has stored. Commits nothing if fewer
    /// than `min_in_sync` replicas are in sync. `incarnation_of` returns the current incarnation of each node.
    pub fn raise_high_water_mark(
        &mut self,
        me: Member,
        min_in_sync: usize,
        incarnation_of: impl Fn(usize) -> u64,
    ) -> Vec<CommittedEntry> {
        let (Role::Leader(leader), Some(current_record)) = (&self.role, &self.leadership) else {
            return Vec::new();
        };
        if current_record.in_sync.len() < min_in_sync {
            return Vec::new();
        }
        let replicated_len = |member: Member| match leader.progress.get(member.node) {
            _ if member == me => self.journal.len(),
            Some(progress) if incarnation_of(member.node) == member.incarnation => progress.acked,
            // The member's node has restarted, and has therefore lost its entries.
            _ => 0,
        };
        let high_water_mark = self
            .required_members()
            .map(replicated_len)
            .min()
            .unwrap_or(0);
        self.journal.commit_up_to(high_water_mark)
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

    /// Creates a leader with an empty journal. Follower 1 has acknowledged version 0 of the leadership record.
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
        let mut add_unsent = |record| {
            idle_leader().add_unsent_data(0, 1, true, record, &Journal::default(), &mut batch)
        };
        let current_record = Leadership::initial(0, 2, 2);
        let new_record = current_record.with_in_sync(current_record.in_sync.clone());
        assert!(!add_unsent(&current_record));
        assert!(add_unsent(&new_record));
        assert_eq!(batch.leaderships, [(0, new_record)]);
    }
}

//! The leader role: tracks each follower's progress, and raises the high-water mark.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

use super::{Role, Shard, is_sufficient_pair};
use crate::hardened::journal::{CommittedEntry, Journal};
use crate::hardened::leadership::{Leadership, Member};
use crate::hardened::window::Window;
use crate::hardened::wire::{Ack, AppendEntries, Batch};

/// The state of a leader.
#[derive(Debug)]
pub struct Leader {
    /// The length of the journal when this leader took over.
    epoch_start: usize,
    /// When this leader took over.
    pub took_over_at: Instant,
    /// The length that the journal had one lag limit ago, or at the takeover if that is later.
    due_len: usize,
    /// The lengths that the journal has had since then, oldest first.
    recent_lens: VecDeque<(Instant, usize)>,
    /// The replication progress of each node, by node index. The element at the leader's own index is unused.
    pub progress: Vec<Progress>,
    /// The members that are joining the in-sync replicas. Each value is the journal length that the member must reach
    /// before it can join.
    pub joining: BTreeMap<Member, usize>,
}

/// A follower's replication progress in this epoch.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// The stream of entries to the follower.
    pub window: Window,
    /// The highest high-water mark that the follower has acknowledged.
    committed_acked: usize,
    /// The version of the leadership record that the follower has acknowledged, or `None` before its first
    /// acknowledgement.
    acked_version: Option<u64>,
}

impl Progress {
    /// Returns whether entries may be sent. Unless nothing is committed yet, the follower must first say where to start.
    fn accepts_entries(&self, journal: &Journal) -> bool {
        let knows_start = self.acked_version.is_some() || journal.high_water_mark() == 0;
        knows_start && !self.window.is_full()
    }
}

impl Leader {
    /// Creates the leader state for a new epoch.
    pub fn new(journal: &Journal, node_count: usize, now: Instant) -> Self {
        Self {
            epoch_start: journal.len(),
            took_over_at: now,
            due_len: journal.len(),
            recent_lens: VecDeque::new(),
            progress: vec![Progress::default(); node_count],
            joining: BTreeMap::new(),
        }
    }

    /// Records the journal's current length, which followers must reach within `lag_limit`.
    pub fn track_len(&mut self, len: usize, lag_limit: Duration, now: Instant) {
        if self.recent_lens.back().is_none_or(|(_, last)| *last < len) {
            self.recent_lens.push_back((now, len));
        }
        let due_count = self
            .recent_lens
            .partition_point(|(at, _)| *at + lag_limit < now);
        if let Some((_, len)) = self.recent_lens.drain(..due_count).next_back() {
            self.due_len = len;
        }
    }

    /// Returns whether `follower` has acknowledged, in this epoch, every entry that is older than the lag limit.
    pub fn has_caught_up(&self, follower: usize) -> bool {
        let progress = &self.progress[follower];
        progress.acked_version.is_some() && progress.window.acked() >= self.due_len
    }

    /// Returns whether `member` is joining, and has every entry that may have been committed without it.
    pub fn is_ready_to_join(&self, member: Member) -> bool {
        let acked = self.progress[member.node].window.acked();
        self.joining.get(&member).is_some_and(|len| acked >= *len)
    }

    /// Adds to `batch` the next entries for the follower `node`. The record and the high-water mark are small, so every
    /// batch carries them until they are acknowledged.
    ///
    /// Returns whether the entries have filled the window, which makes their acknowledgement urgent.
    pub fn add_unsent_data(
        &mut self,
        shard_index: usize,
        node: usize,
        leadership: &Leadership,
        journal: &Journal,
        batch: &mut Batch,
        now: Instant,
    ) -> bool {
        let progress = &mut self.progress[node];
        let size_at = |position| {
            let entry = journal.entry(position);
            entry.payload.size_with(&entry.key)
        };
        let end = if progress.accepts_entries(journal) {
            journal.len()
        } else {
            0
        };
        let positions = progress.window.fill(end, size_at, now);
        let has_entries = !positions.is_empty();
        let committed = journal.high_water_mark();
        let knows_version = progress.acked_version >= Some(leadership.version);
        if !has_entries && progress.committed_acked >= committed && knows_version {
            return false;
        }
        if !knows_version {
            batch.leaderships.push((shard_index, leadership.clone()));
        }
        let append = AppendEntries {
            version: leadership.version,
            epoch: leadership.epoch,
            base: self.epoch_start,
            from: positions.start,
            entries: journal.entries(positions).to_vec(),
            committed,
            joining: !self.joining.is_empty(),
        };
        batch.appended.push((shard_index, append));
        has_entries && progress.window.is_full()
    }

    /// Records an acknowledgement of this epoch. Returns whether entries have been waiting for it.
    pub fn record_ack(&mut self, follower: usize, ack: &Ack, journal: &Journal) -> bool {
        let progress = &mut self.progress[follower];
        let was_blocked = !progress.accepts_entries(journal);
        progress.window.acknowledge(ack.position);
        progress.committed_acked = progress.committed_acked.max(ack.committed);
        progress.acked_version = progress.acked_version.max(Some(ack.version));
        was_blocked && progress.accepts_entries(journal) && progress.window.next() < journal.len()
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
            Some(progress) if incarnation_of(member.node) == member.incarnation => {
                progress.window.acked()
            }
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
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a leader with an empty journal. Follower 1 has acknowledged version 0 of the leadership record.
    fn idle_leader() -> Leader {
        let mut leader = Leader::new(&Journal::default(), 2, Instant::now());
        leader.progress[1].acked_version = Some(0);
        leader
    }

    #[test]
    fn follower_has_caught_up_unless_it_lacks_an_entry_older_than_the_limit() {
        let mut leader = idle_leader();
        let start = leader.took_over_at;
        let limit = Duration::from_secs(1);
        leader.track_len(5, limit, start);
        assert!(leader.has_caught_up(1));
        leader.track_len(9, limit, start + 2 * limit);
        assert!(!leader.has_caught_up(1));
        leader.progress[1].window.acknowledge(5);
        assert!(leader.has_caught_up(1));
    }

    #[test]
    fn caught_up_follower_is_sent_only_newer_leadership_records() {
        let mut batch = Batch::default();
        let mut add_unsent = |record| {
            idle_leader().add_unsent_data(
                0,
                1,
                record,
                &Journal::default(),
                &mut batch,
                Instant::now(),
            );
            !batch.appended.is_empty()
        };
        let current_record = Leadership::initial(0, 2, 2);
        let new_record = current_record.with_in_sync(current_record.in_sync.clone());
        assert!(!add_unsent(&current_record));
        assert!(add_unsent(&new_record));
        assert_eq!(batch.leaderships, [(0, new_record)]);
    }
}

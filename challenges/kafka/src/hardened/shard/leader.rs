//! The leader role: tracks each follower's progress, and chooses the entries to send to it.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::bursts::congestion::Congestion;
use crate::hardened::bursts::window::Window;
use crate::hardened::failover::leadership::{Incarnation, Leadership, Member};
use crate::hardened::network::wire::{Ack, AppendEntries, Prefix};
use crate::hardened::shard::journal::Journal;

/// The state of a leader.
#[derive(Debug)]
pub(crate) struct Leader {
    /// The length of the journal when this leader took over.
    epoch_start: usize,
    /// What this leader had of the previous leader's journal.
    inherited: Option<Prefix>,
    /// When this leader took over.
    pub took_over_at: Instant,
    /// How many entries enough replicas to commit had one lag limit ago, or at the takeover if that is later.
    due_len: usize,
    /// The lengths that they have reached since then, oldest first.
    recent_lens: VecDeque<(Instant, usize)>,
    /// The replication progress of each node, by node index. The element at the leader's own index is unused.
    pub progress: Vec<Progress>,
    /// The members that are joining the in-sync replicas. Each value is the journal length that the member must reach
    /// before it can join.
    pub joining: BTreeMap<Member, usize>,
}

/// A follower's replication progress in this epoch.
#[derive(Clone, Debug, Default)]
pub(crate) struct Progress {
    /// The stream of entries to the follower.
    pub window: Window,
    /// The highest high-water mark that the follower has acknowledged.
    committed_acked: usize,
    /// The version of the leadership record that the follower has acknowledged, or `None` before its first
    /// acknowledgement.
    acked_version: Option<u64>,
    /// Whether the follower has restarted with its disk since its last acknowledgement. It is then sent the leader's state
    /// even if that has not changed, so that it can tell whether it is up to date.
    has_restarted: bool,
}

impl Progress {
    /// Records that the follower has restarted. It still has the entries that it has acknowledged, but no later ones.
    pub(crate) fn on_restart_with_disk(&mut self) {
        self.window.rewind();
        self.has_restarted = true;
    }

    /// Returns whether the follower has acknowledged `leadership`.
    pub(crate) fn knows(&self, leadership: &Leadership) -> bool {
        self.acked_version >= Some(leadership.version)
    }
}

impl Leader {
    /// Creates the leader state for a new epoch.
    pub(crate) fn new(
        journal: &Journal,
        inherited: Option<Prefix>,
        node_count: usize,
        now: Instant,
    ) -> Self {
        Self {
            epoch_start: journal.len(),
            inherited,
            took_over_at: now,
            due_len: journal.high_water_mark(),
            recent_lens: VecDeque::new(),
            progress: vec![Progress::default(); node_count],
            joining: BTreeMap::new(),
        }
    }

    /// Returns whether entries may be sent to `follower`. If it may have some already, it must first say where to start.
    fn accepts_entries(&self, follower: usize, journal: &Journal) -> bool {
        let progress = &self.progress[follower];
        let is_new_journal = self.epoch_start == 0 && journal.high_water_mark() == 0;
        (progress.acked_version.is_some() || is_new_journal) && !progress.window.is_full()
    }

    /// Returns how many entries are stored on at least `replica_count` nodes, including this leader.
    pub(crate) fn replicated_len(&self, replica_count: usize, journal: &Journal) -> usize {
        let mut lens: Vec<usize> = self
            .progress
            .iter()
            .map(|progress| progress.window.acked())
            .chain([journal.len()])
            .collect();
        lens.sort_unstable();
        lens[lens.len() - replica_count].max(journal.high_water_mark())
    }

    /// Records a length that followers must reach within `lag_limit`.
    pub(crate) fn track_len(&mut self, len: usize, lag_limit: Duration, now: Instant) {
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

    /// Returns whether `follower` has acknowledged, in this epoch, every entry that is due.
    pub(crate) fn has_caught_up(&self, follower: usize) -> bool {
        let progress = &self.progress[follower];
        progress.acked_version.is_some() && progress.window.acked() >= self.due_len
    }

    /// Returns whether `member` is joining, and has every entry that may have been committed without it.
    pub(crate) fn is_ready_to_join(&self, member: Member) -> bool {
        let acked = self.progress[member.node].window.acked();
        self.joining.get(&member).is_some_and(|len| acked >= *len)
    }

    /// Returns the next entries for `follower`, or `None` if it has been sent everything. The version and the high-water
    /// mark are small, so every batch carries them until they are acknowledged.
    pub(crate) fn take_unsent(
        &mut self,
        follower: Incarnation,
        leadership: &Leadership,
        journal: &Journal,
        congestion: &mut Congestion,
        now: Instant,
    ) -> Option<AppendEntries> {
        let size_at = |position| {
            let entry = journal.entry(position);
            entry.payload.size_with(&entry.key)
        };
        let end = if self.accepts_entries(follower.node, journal) {
            journal.len()
        } else {
            0
        };
        let progress = &mut self.progress[follower.node];
        let positions = progress.window.fill(end, size_at, congestion, now);
        let committed = journal.high_water_mark();
        let has_news = positions.start < journal.len()
            || progress.committed_acked < committed
            || progress.has_restarted
            || !progress.knows(leadership);
        has_news.then(|| AppendEntries {
            version: leadership.version,
            epoch: leadership.epoch,
            base: self.epoch_start,
            from: positions.start,
            entries: journal.entries(positions.clone()).to_vec(),
            committed,
            joining: !self.joining.is_empty(),
            inherited: if progress.acked_version.is_none() {
                self.inherited
            } else {
                None
            },
            latest_request: if positions.end < journal.len() {
                journal.latest_request(follower)
            } else {
                None
            },
        })
    }

    /// Records an acknowledgement of this epoch. Returns whether entries have been waiting for it.
    pub(crate) fn record_ack(&mut self, follower: usize, ack: &Ack, journal: &Journal) -> bool {
        let was_blocked = !self.accepts_entries(follower, journal);
        let progress = &mut self.progress[follower];
        progress.window.acknowledge(ack.position);
        progress.has_restarted = false;
        progress.committed_acked = progress.committed_acked.max(ack.committed);
        progress.acked_version = progress.acked_version.max(Some(ack.version));
        was_blocked
            && progress.window.next() < journal.len()
            && self.accepts_entries(follower, journal)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a leader with an empty journal. Follower 1 has acknowledged version 0 of the leadership record.
    fn idle_leader() -> Leader {
        let mut leader = Leader::new(&Journal::default(), None, 2, Instant::now());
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
        let now = Instant::now();
        let follower = Incarnation { node: 1, number: 1 };
        let unsent_version = |record| {
            idle_leader()
                .take_unsent(
                    follower,
                    record,
                    &Journal::default(),
                    &mut Congestion::new(now),
                    now,
                )
                .map(|append| append.version)
        };
        let current_record = Leadership::initial(0, 2, 2);
        let new_record = current_record.with_in_sync(current_record.in_sync.clone());
        assert_eq!(unsent_version(&current_record), None);
        assert_eq!(unsent_version(&new_record), Some(1));
    }
}

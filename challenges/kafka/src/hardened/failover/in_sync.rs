//! How a leader decides which followers are in sync.

use tokio::time::Instant;

use crate::hardened::broker::Broker;
use crate::hardened::failover::leadership::{Leadership, Member};
use crate::hardened::shard::{Role, Shard, placement};

impl Broker {
    /// Returns a record that drops the followers that have fallen behind, and adds those that have caught up.
    /// Returns `None` if there is nothing to propose.
    ///
    /// A node joins the in-sync replicas in two steps. First, the leader starts to require the node's acknowledgement
    /// for every commit. Second, the leader waits until the node has all entries that existed before the first step,
    /// because those entries may have been committed without the node. The leader then adds the node to the record.
    pub(super) fn review_in_sync(
        &mut self,
        shard_index: usize,
        current_record: &Leadership,
        now: Instant,
    ) -> Option<Leadership> {
        let lag_limit = self.lag_limit();
        let journal_len = self.shards[shard_index].journal.len();
        let Shard {
            role: Role::Leader(leader),
            journal,
            ..
        } = &mut self.shards[shard_index]
        else {
            return None;
        };
        // Followers are compared with each other, so a backlog that all of them are working through counts against none.
        leader.track_len(
            leader.replicated_len(self.min_in_sync, journal),
            lag_limit,
            now,
        );
        for member in self.other_required_members(shard_index) {
            if !self.has_lost_disk(member) && !self.keeps_up(shard_index, member, now) {
                self.links[member.node].note_lag(now);
            }
        }

        let replicas = self.replicas;
        let candidates = self.candidates(shard_index, now);
        let leader = self.shards[shard_index].leader_mut()?;
        let had_joiners = !leader.joining.is_empty();
        leader.joining = candidates
            .iter()
            .take(replicas)
            .filter(|member| !current_record.is_in_sync(**member))
            .map(|member| (*member, *leader.joining.get(member).unwrap_or(&journal_len)))
            .collect();
        let in_sync: Vec<Member> = candidates
            .into_iter()
            .filter(|member| current_record.is_in_sync(*member) || leader.is_ready_to_join(*member))
            .take(replicas)
            .collect();
        // A new version tells the followers that a join was abandoned, which `is_back_in_sync` waits for.
        let is_join_abandoned = had_joiners && leader.joining.is_empty();
        // Commits may have been waiting for a node that is no longer joining.
        self.raise_high_water_mark(shard_index, now);

        let is_changed = is_join_abandoned
            || in_sync.len() != current_record.in_sync.len()
            || in_sync
                .iter()
                .any(|member| !current_record.is_in_sync(*member));
        (is_changed && in_sync.len() >= self.min_in_sync)
            .then(|| current_record.with_in_sync(in_sync))
    }

    /// Returns whether a follower has caught up recently, which it needs both to join and to stay in sync.
    fn keeps_up(&self, shard_index: usize, member: Member, now: Instant) -> bool {
        let shard = &self.shards[shard_index];
        let (Role::Leader(leader), Some(record)) = (&shard.role, &shard.leadership) else {
            return false;
        };
        // The replicas that a leader inherits count as caught up at its takeover.
        let is_inherited =
            record.is_in_sync(member) && now <= leader.took_over_at + self.lag_limit();
        self.is_prompt(member, now) && (is_inherited || leader.has_caught_up(member.node))
    }

    /// Returns the leader and the followers that keep up, in order of preference. No node appears with two disks.
    fn candidates(&self, shard_index: usize, now: Instant) -> Vec<Member> {
        let required = self.other_required_members(shard_index);
        let member_on = |node: usize| {
            // The record can name a member that this node has not heard from yet.
            let listed = required
                .iter()
                .copied()
                .filter(|member| member.node == node);
            listed.fold(self.member(node), Member::max)
        };
        let (mut candidates, unsteady): (Vec<Member>, Vec<Member>) =
            placement::preferred_nodes(shard_index, self.shards.len())
                .filter(|node| *node != self.me.node)
                .map(member_on)
                .filter(|member| self.keeps_up(shard_index, *member, now))
                // No peer lags for a leader that is cut off, but that is no reason to add a silent one.
                .filter(|member| {
                    required.contains(member) || !self.links[member.node].is_suspected(now)
                })
                .partition(|member| {
                    required.contains(member) || self.links[member.node].is_steady(now)
                });
        candidates.insert(0, self.my_member);
        // A node that has just lagged may well stall commits again, so it joins only if the shard needs it.
        let missing_count = self.min_in_sync.saturating_sub(candidates.len());
        candidates.extend(unsteady.into_iter().take(missing_count));
        candidates
    }
}

//! How a follower decides to replace its leader.

use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::broker::Broker;
use crate::hardened::failover::leadership::{Leadership, Member};
use crate::hardened::shard::Role;

/// The prompt in-sync followers take turns trying to take over. A turn lasts this long plus the quorum delay, which is
/// enough to announce a takeover.
const TAKEOVER_STAGGER: Duration = Duration::from_millis(200);

/// The interval at which a node refreshes its record from lin-kv while the leader has failed.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

impl Broker {
    /// Returns the record to propose if the leader has failed, or if this node should get its own shard back. Only an
    /// in-sync replica may take over, because only it is sure to have every committed entry.
    pub(super) fn review_leader(
        &mut self,
        shard_index: usize,
        current_record: &Leadership,
        now: Instant,
    ) -> Option<Leadership> {
        let is_in_sync = current_record.is_in_sync(self.my_member);
        let can_lead = self.can_lead(current_record.leader, now);
        let Role::Follower(follower) = &mut self.shards[shard_index].role else {
            return None;
        };
        if can_lead {
            follower.leader_failed_at = None;
            let is_first_leader = shard_index == self.me.node;
            return (is_in_sync && is_first_leader && self.is_well_connected(now))
                .then(|| self.take_over(current_record, now));
        }
        let waited = now - *follower.leader_failed_at.get_or_insert(now);
        if is_in_sync {
            (waited >= self.takeover_delay(current_record, now))
                .then(|| self.take_over(current_record, now))
        } else if waited >= REFRESH_INTERVAL {
            follower.leader_failed_at = Some(now);
            Some(self.refresh(shard_index, current_record, now))
        } else {
            None
        }
    }

    /// Returns how long this node waits for its turn to replace a failed leader.
    ///
    /// The leader has the first turn unless it has restarted, so if only one link is broken, it drops that follower
    /// and stays. After a restart with its disk, it is a follower like any other. Followers get a turn only if they are
    /// prompt, so that failover takes no longer if many fail together.
    fn takeover_delay(&self, current_record: &Leadership, now: Instant) -> Duration {
        let earlier_followers = self
            .in_sync_followers(current_record)
            .take_while(|member| *member != self.my_member)
            .filter(|member| self.is_prompt(*member, now));
        let turn = u32::from(!self.has_restarted(current_record.leader))
            + earlier_followers.count() as u32;
        (TAKEOVER_STAGGER + self.quorum_delay) * turn
    }

    /// Returns the in-sync replicas that could take over. They include the leader's member if the leader has restarted.
    fn in_sync_followers(&self, record: &Leadership) -> impl Iterator<Item = Member> {
        let has_leader_restarted = self.has_restarted(record.leader);
        let in_sync = record.in_sync.iter().copied();
        in_sync.filter(move |member| has_leader_restarted || member.node != record.leader.node)
    }

    /// Returns a record that makes this node the leader of a new epoch.
    fn take_over(&self, current_record: &Leadership, now: Instant) -> Leadership {
        let (mut in_sync, lagging_members): (Vec<Member>, Vec<Member>) = current_record
            .in_sync
            .iter()
            .filter(|member| !self.has_lost_disk(**member))
            .partition(|member| self.is_prompt(**member, now));
        if in_sync.len() < self.min_in_sync {
            // Keep the lagging members, because all the others might crash. They miss no committed entry,
            // because nothing commits without them until other nodes have joined.
            in_sync.extend(lagging_members);
        }
        current_record.with_new_leader(self.me, in_sync)
    }

    /// Refreshes the record of a follower that is not listed as in sync. The record may be outdated, because the
    /// leader may have added this node and then crashed before announcing the change.
    ///
    /// Returns the unchanged record. Proposing it is a no-op that fetches the latest record from lin-kv.
    ///
    /// Also sends the record to the in-sync replicas, which are the only nodes that can take over. If the failed
    /// leader crashed right after taking over, they might not have received the record yet.
    fn refresh(
        &mut self,
        shard_index: usize,
        current_record: &Leadership,
        now: Instant,
    ) -> Leadership {
        let successors = self.in_sync_followers(current_record);
        for member in Vec::from_iter(successors.filter(|member| member.node != self.me.node)) {
            self.links[member.node].schedule_record(shard_index, now);
        }
        current_record.clone()
    }
}

//! Takeovers, and changes to the in-sync replicas. Both change a shard's leadership record in the same three steps:
//!
//! 1. **Review.** A timer calls `review_leadership`. A follower whose leader has failed may `take_over`. A leader runs
//!    `review_in_sync`, which drops the followers that have fallen behind and lets others join.
//! 2. **Propose.** The node sends the new record to lin-kv as a compare-and-set. If a leader drops a follower while
//!    that follower takes over, only one of them succeeds.
//! 3. **Adopt.** Winner and loser both `adopt` the record that lin-kv then holds. The other nodes get it in a batch.

use std::time::Duration;

use tokio::time::Instant;

use super::Broker;
use super::state::Event;
use crate::hardened::leadership::{Leadership, Member, Proposal};
use crate::hardened::placement;
use crate::hardened::shard::{PendingProposal, Role, Shard};

/// The prompt in-sync followers take turns trying to take over. A turn lasts this long plus the quorum delay, which is
/// enough to announce a takeover.
const TAKEOVER_STAGGER: Duration = Duration::from_millis(200);

/// The interval at which a node refreshes its record from lin-kv while the leader has failed.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// How long to wait before retrying a proposal after an error from lin-kv.
const PROPOSAL_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Proposing a record.
impl Broker {
    /// Proposes a new record if the shard needs one. A node has at most one pending proposal for each shard.
    pub(super) fn review_leadership(&mut self, shard_index: usize, now: Instant) {
        let shard = &mut self.shards[shard_index];
        let Some(current_record) = shard.leadership.clone() else {
            return;
        };
        if let Some(pending) = &mut shard.pending {
            if pending.retry_at.take_if(|at| *at <= now).is_some() {
                self.proposals.push_back(pending.proposal.clone());
            }
            return;
        }
        let new_record = if shard.is_leader() {
            self.review_in_sync(shard_index, &current_record, now)
        } else {
            self.review_leader(shard_index, &current_record, now)
        };
        if let Some(new_record) = new_record {
            let proposal = Proposal {
                shard: shard_index,
                from: current_record,
                to: new_record,
            };
            self.proposals.push_back(proposal.clone());
            self.shards[shard_index].pending = Some(PendingProposal {
                proposal,
                retry_at: None,
            });
        }
    }
}

/// Takeover, on a follower.
impl Broker {
    /// Returns the record to propose if the leader has failed, or if this node should get its own shard back. Only an
    /// in-sync replica may take over, because only it is sure to have every committed entry.
    fn review_leader(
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

/// Dropping and joining, on the leader.
impl Broker {
    /// Returns a record that drops the followers that have fallen behind, and adds those that have caught up.
    /// Returns `None` if there is nothing to propose.
    ///
    /// A node joins the in-sync replicas in two steps. First, the leader starts to require the node's acknowledgement
    /// for every commit. Second, the leader waits until the node has all entries that existed before the first step,
    /// because those entries may have been committed without the node. The leader then adds the node to the record.
    fn review_in_sync(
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

/// Adopting a record.
impl Broker {
    /// Adopts a leadership record if it is newer than this node's current record.
    pub(super) fn adopt(&mut self, shard_index: usize, new_record: Leadership, now: Instant) {
        let node_count = self.shards.len();
        let shard = &mut self.shards[shard_index];
        let current_record = shard.leadership.as_ref();
        if current_record.is_some_and(|current_record| current_record.version >= new_record.version)
        {
            return;
        }
        let version = new_record.version;
        let leader = new_record.leader;
        // Version 0 is the initial record, so there is no change to log.
        if version > 0 {
            self.events.push(Event::NewRecord {
                shard: shard_index,
                record: new_record.clone(),
            });
        }
        let is_new_epoch = shard.adopt(new_record, self.me, node_count, now);
        if !shard.is_leader() {
            // If the previous leader left requests unanswered, resend them to the new leader immediately.
            let has_pending_requests = !shard.requests.is_empty();
            if is_new_epoch && has_pending_requests && leader.node != self.me.node {
                self.links[leader.node].schedule_request_by(now, now);
            }
            return;
        }
        if is_new_epoch && version > 0 {
            // This node has taken over. Append the requests that it had forwarded, and announce the new epoch.
            self.append_local_requests(shard_index, 0);
            for link in self.other_links() {
                link.schedule_request_by(now, now);
            }
        }
        self.schedule_replication(shard_index, now);
    }

    /// Returns whether every shard has this member as an in-sync replica, or has all its replicas on other nodes.
    ///
    /// In the first case, the leader must have answered this incarnation, because a stored record may be outdated.
    /// In the second case, the leader must also have confirmed that no node is joining. Otherwise a proposal that is
    /// still on its way to lin-kv could replace one of those replicas with this node's previous disk.
    pub(super) fn is_back_in_sync(&self) -> bool {
        let is_restored = |shard: &Shard| match (&shard.leadership, &shard.role) {
            (Some(record), _) if record.is_in_sync(self.my_member) => {
                shard.is_leader()
                    || !self.has_restarted(record.leader)
                        && self.links[record.leader.node].has_answered()
            }
            (Some(record), Role::Follower(follower)) => {
                let others = record
                    .in_sync
                    .iter()
                    .filter(|member| member.node != self.me.node);
                others.count() >= self.replicas && follower.settled_version == Some(record.version)
            }
            _ => false,
        };
        self.shards.iter().all(is_restored)
    }

    /// Handles the outcome of a proposal. `leadership` is the record that lin-kv now holds.
    pub(crate) fn on_proposal_decided(
        &mut self,
        proposal: &Proposal,
        leadership: Leadership,
        now: Instant,
    ) {
        let shard = proposal.shard;
        // A different proposal may be pending by now. Clear only the proposal that was decided.
        self.shards[shard]
            .pending
            .take_if(|pending| pending.proposal == *proposal);
        self.adopt(shard, leadership, now);
        self.release_held_requests(shard, now);
    }

    /// Handles an error from lin-kv. The proposal may have taken effect despite the error, so it stays pending and is
    /// retried until its outcome is known.
    pub(crate) fn on_proposal_failed(&mut self, proposal: &Proposal, now: Instant) {
        let pending = self.shards[proposal.shard].pending.as_mut();
        if let Some(pending) = pending.filter(|pending| pending.proposal == *proposal) {
            pending.retry_at = Some(now + PROPOSAL_RETRY_DELAY);
        }
    }
}

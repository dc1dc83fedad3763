//! Takeovers, and changes to the in-sync replicas. Both change a shard's leadership record in the same three steps:
//!
//! 1. **Review.** A timer calls `review_leadership`. A follower whose leader has failed may `take_over`. A leader runs
//!    `review_in_sync`, which drops failed followers and lets others join.
//! 2. **Propose.** The node sends the new record to lin-kv as a compare-and-set. If a leader drops a follower while
//!    that follower takes over, only one of them succeeds.
//! 3. **Adopt.** Winner and loser both `adopt` the record that lin-kv then holds. The other nodes get it in a batch.
//!
//! A member has *failed* if it is unreachable or has restarted. A wrong guess about that never lets two leaders
//! commit, so on a first reading you can skip the delays and the last section.

use std::time::Duration;

use tokio::time::Instant;

use super::Broker;
use super::state::Event;
use crate::hardened::leadership::{Leadership, Member, Proposal};
use crate::hardened::link::UNREACHABLE_AFTER;
use crate::hardened::placement;
use crate::hardened::shard::{PendingProposal, Role};

/// The in-sync followers that are alive take turns trying to take over. This is the delay between turns.
const TAKEOVER_STAGGER: Duration = Duration::from_millis(200);

/// If a node can reach only a minority of the cluster, it waits this long before it drops unreachable members.
/// In a partition, the majority side therefore takes over the shards first, and can keep serving its clients. A longer
/// delay would prolong the outage if most nodes really have crashed.
const MINORITY_DELAY: Duration = Duration::from_secs(4);

/// The interval at which a node refreshes its record from lin-kv while the leader is not alive.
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
    /// Returns the record to propose if the leader has failed. Only an in-sync replica may take over, because only it
    /// is sure to have every committed entry.
    fn review_leader(
        &mut self,
        shard_index: usize,
        current_record: &Leadership,
        now: Instant,
    ) -> Option<Leadership> {
        let leader = current_record.leader;
        if leader.node == self.me.node {
            // The record names this node's previous incarnation, so another node must take over.
            return None;
        }
        let leader_failed_at = if self.has_restarted(leader) {
            self.links[leader.node].first_heard_at()
        } else {
            self.links[leader.node].unreachable_since(now)?
        };
        if current_record.is_in_sync(self.me) {
            self.take_over(current_record, leader_failed_at, now)
        } else {
            self.refresh(shard_index, current_record, leader_failed_at, now)
        }
    }

    /// Returns a record that makes this node the leader of a new epoch, or `None` if this node should keep waiting.
    fn take_over(
        &self,
        current_record: &Leadership,
        leader_failed_at: Instant,
        now: Instant,
    ) -> Option<Leadership> {
        let leader = current_record.leader;
        let (mut in_sync, failed_members): (Vec<Member>, Vec<Member>) = current_record
            .in_sync
            .iter()
            .partition(|member| **member != leader && self.is_alive(**member, now));

        // Only members that are alive get a turn, so that failover takes no longer if many fail together.
        let turn = in_sync.iter().position(|member| *member == self.me)?;
        let is_my_turn = now >= leader_failed_at + TAKEOVER_STAGGER * turn as u32;
        if !is_my_turn || !self.has_ruled_out_isolation(current_record, now) {
            return None;
        }
        // An unreachable leader may still be working, so depose it only if this node could commit in its place.
        if !self.has_restarted(leader) && !self.has_enough_followers(leader_failed_at, now) {
            return None;
        }

        if in_sync.len() < self.min_in_sync {
            // Keep the unreachable members, because all the others might crash. They miss no committed entry,
            // because nothing commits without them until other nodes have joined.
            in_sync.extend(
                failed_members
                    .into_iter()
                    .filter(|member| !self.has_restarted(*member)),
            );
        }
        Some(current_record.with_new_leader(self.me, in_sync))
    }

    /// Returns whether enough peers have answered since the leader failed for this node to commit as their leader.
    fn has_enough_followers(&self, leader_failed_at: Instant, now: Instant) -> bool {
        let follower_count = self
            .links
            .iter()
            .enumerate()
            .filter(|(node, _)| *node != self.me.node)
            .filter(|(_, link)| link.acked_at() > leader_failed_at && !link.is_suspected(now))
            .count();
        1 + follower_count >= self.min_in_sync
    }

    /// Refreshes the record of a follower that is not listed as in sync. The record may be outdated, because the
    /// leader may have added this node and then crashed before announcing the change.
    ///
    /// Returns the unchanged record once per `REFRESH_INTERVAL`, and otherwise `None`. Proposing the unchanged
    /// record is a no-op that fetches the latest record from lin-kv.
    ///
    /// Also sends the record to the in-sync replicas, which are the only nodes that can take over. If the failed
    /// leader crashed right after taking over, they might not have received the record yet.
    fn refresh(
        &mut self,
        shard_index: usize,
        current_record: &Leadership,
        leader_failed_at: Instant,
        now: Instant,
    ) -> Option<Leadership> {
        let shard = &mut self.shards[shard_index];
        if now < shard.last_refresh_at.unwrap_or(leader_failed_at) + REFRESH_INTERVAL {
            return None;
        }
        shard.last_refresh_at = Some(now);
        let successors = current_record
            .in_sync
            .iter()
            .filter(|member| **member != current_record.leader);
        for member in successors.filter(|member| member.node != self.me.node) {
            self.links[member.node]
                .leaderships_to_send
                .insert(shard_index);
            self.links[member.node].schedule_send_by(now);
        }
        Some(current_record.clone())
    }
}

/// Dropping and joining, on the leader.
impl Broker {
    /// Returns a record that drops the followers that have failed, and adds those that have caught up.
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
        if !self.has_ruled_out_isolation(current_record, now) {
            return None;
        }
        let mut in_sync = current_record.in_sync.clone();
        in_sync.retain(|member| self.is_alive(*member, now));
        let candidate_members = self.join_candidates(shard_index, &in_sync, now);
        let shard = &mut self.shards[shard_index];
        let journal_len = shard.journal.len();
        let high_water_mark = shard.journal.high_water_mark();
        let Role::Leader(leader) = &mut shard.role else {
            return None;
        };
        leader
            .joining
            .retain(|joiner, _| candidate_members.contains(joiner));
        for member in candidate_members {
            if leader.is_close(member.node, high_water_mark) {
                leader.joining.entry(member).or_insert(journal_len);
            }
            let required_len = leader.joining.get(&member);
            if required_len.is_some_and(|len| leader.progress[member.node].acked >= *len) {
                in_sync.push(member);
            }
        }
        let should_propose = in_sync != current_record.in_sync && in_sync.len() >= self.min_in_sync;
        should_propose.then(|| current_record.with_in_sync(in_sync))
    }

    /// Returns the members that should join the in-sync replicas, in order of preference. `in_sync` must list only
    /// members that are alive, so that no node is counted in two incarnations.
    fn join_candidates(&self, shard_index: usize, in_sync: &[Member], now: Instant) -> Vec<Member> {
        let shard = &self.shards[shard_index];
        let Role::Leader(leader) = &shard.role else {
            return Vec::new();
        };
        let mut candidates: Vec<Member> =
            placement::preferred_nodes(shard_index, self.shards.len())
                .filter(|node| *node != self.me.node)
                .map(|node| self.member(node))
                .filter(|member| {
                    member.incarnation > 0
                        && self.is_alive(*member, now)
                        && !in_sync.contains(member)
                })
                .collect();
        // Commits may be waiting for the join, so a node that has the journal goes before one that has restarted.
        let high_water_mark = shard.journal.high_water_mark();
        candidates.sort_by_key(|member| !leader.is_close(member.node, high_water_mark));
        candidates.truncate(self.settings.replicas.saturating_sub(in_sync.len()));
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
        let is_new_epoch = shard.adopt(new_record, self.me, node_count);
        if self.is_recovering && self.is_back_in_sync() {
            self.is_recovering = false;
            self.events.push(Event::BackInSync);
        }
        let shard = &self.shards[shard_index];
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
            self.append_local_requests(shard_index);
            for link in self.other_links() {
                link.schedule_request_by(now, now);
            }
        }
        self.schedule_replication(shard_index, now);
    }

    /// Returns whether every shard has this incarnation as an in-sync replica, or has all its replicas on other nodes.
    fn is_back_in_sync(&self) -> bool {
        let is_restored = |record: &Leadership| {
            let others = record
                .in_sync
                .iter()
                .filter(|member| member.node != self.me.node);
            record.is_in_sync(self.me) || others.count() >= self.settings.replicas
        };
        self.shards
            .iter()
            .all(|shard| shard.leadership.as_ref().is_some_and(is_restored))
    }

    /// Handles the outcome of a proposal. `leadership` is the record that lin-kv now holds.
    pub fn on_proposal_decided(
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
    pub fn on_proposal_failed(&mut self, proposal: &Proposal, now: Instant) {
        let pending = self.shards[proposal.shard].pending.as_mut();
        if let Some(pending) = pending.filter(|pending| pending.proposal == *proposal) {
            pending.retry_at = Some(now + PROPOSAL_RETRY_DELAY);
        }
    }
}

/// Deciding which members have failed.
impl Broker {
    /// Returns whether this node can be confident that it is not isolated, and may therefore drop unreachable
    /// members.
    ///
    /// When a node is isolated, all of its peers stop replying at about the same time. To rule out isolation, this node
    /// requires a recent reply from each member that still counts as alive. A reply is recent if it arrived well after
    /// the unreachable members stopped replying. If only a minority of the cluster has replied recently, this node also
    /// waits for `MINORITY_DELAY`, so that the other side of a partition can act first.
    fn has_ruled_out_isolation(&self, current_record: &Leadership, now: Instant) -> bool {
        let other_members = current_record
            .in_sync
            .iter()
            .filter(|member| member.node != self.me.node);
        let (alive_members, failed_members): (Vec<&Member>, Vec<&Member>) =
            other_members.partition(|member| self.is_alive(**member, now));
        let acked_at = |member: &Member| self.links[member.node].acked_at();
        let unreachable_members = failed_members
            .into_iter()
            .filter(|member| !self.has_restarted(**member));
        let Some(last_acked_at) = unreachable_members.map(acked_at).max() else {
            return true;
        };
        let has_replied_recently = |node: usize| {
            node == self.me.node
                || self.links[node].acked_at() > last_acked_at + UNREACHABLE_AFTER / 2
        };
        let node_count = self.links.len();
        let reaches_majority = (0..node_count)
            .filter(|node| has_replied_recently(*node))
            .count()
            > node_count / 2;
        alive_members
            .into_iter()
            .all(|member| has_replied_recently(member.node))
            && (reaches_majority || now >= last_acked_at + MINORITY_DELAY)
    }

    /// Returns whether a peer has a later incarnation than `member`, whose data is then lost.
    fn has_restarted(&self, member: Member) -> bool {
        self.links[member.node].incarnation > member.incarnation
    }

    /// Returns whether a member is alive, as far as this node knows. A member that has never sent a message counts as
    /// alive for a while after startup.
    pub(super) fn is_alive(&self, member: Member, now: Instant) -> bool {
        if member.node == self.me.node {
            return member == self.me;
        }
        let link = &self.links[member.node];
        // Incarnations start at 1. A link's incarnation is 0 until the peer's first message arrives.
        let is_same_incarnation = link.incarnation == member.incarnation
            || (link.incarnation == 0 && member.incarnation == 1);
        is_same_incarnation && link.is_reachable(now)
    }
}

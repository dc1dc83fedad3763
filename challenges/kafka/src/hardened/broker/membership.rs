//! Membership of a shard: detecting failed nodes, and proposing and adopting leadership records.

use std::time::Duration;

use tokio::time::Instant;

use super::Broker;
use crate::hardened::leadership::{Leadership, Member, Proposal};
use crate::hardened::link::DEAD_AFTER;
use crate::hardened::placement;
use crate::hardened::shard::{Pending, Role};

/// The delay between the takeover attempts of consecutive successors to a leader.
const TAKEOVER_STAGGER: Duration = Duration::from_millis(200);

/// How long a node that can reach only a minority waits before it replaces silent members. In a partition, the majority
/// has taken over by then, so its clients can reach the leaders. A longer delay would prolong the outage if most nodes
/// really are dead.
const MINORITY_DELAY: Duration = Duration::from_secs(4);

/// Interval at which a node asks lin-kv for the current record while the leader seems dead.
const INQUIRY_INTERVAL: Duration = Duration::from_secs(1);

/// Delay before a proposal is retried after an error from lin-kv.
const PROPOSAL_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Reactions to a changed record, and to the outcome of a proposal.
impl Broker {
    /// Adopts a leadership record if it is newer than the one known.
    pub(super) fn adopt(&mut self, number: usize, newer: Leadership, now: Instant) {
        let nodes = self.shards.len();
        let shard = &mut self.shards[number];
        let current_record = shard.leadership.as_ref();
        if current_record.is_some_and(|current_record| current_record.version >= newer.version) {
            return;
        }
        let (version, leader) = (newer.version, newer.leader);
        if version > 0 {
            let in_sync: Vec<_> = newer.in_sync.iter().map(|m| m.node).collect();
            self.log.push(format!(
                "shard {number}, version {version}: led by n{} in epoch {}, in sync {in_sync:?}",
                leader.node, newer.epoch,
            ));
        }
        let epoch_begins = shard.adopt(newer, self.me, nodes);
        if !shard.is_led_here() {
            // Requests that were in flight to another leader must go to this one.
            let is_waiting = !shard.requests.is_empty();
            if epoch_begins && is_waiting && leader.node != self.me.node {
                self.links[leader.node].request_by(now, now);
            }
            return;
        }
        if epoch_begins && version > 0 {
            self.append_own(number);
            for link in self.other_links() {
                link.request_by(now, now);
            }
        }
        self.replicate(number, now);
    }

    /// Handles the outcome of a proposal, which is the current record in lin-kv.
    pub fn on_decided(&mut self, proposal: &Proposal, leadership: Leadership, now: Instant) {
        let shard = proposal.shard;
        // A different proposal may be pending by now, and this outcome does not apply to it.
        self.shards[shard]
            .pending
            .take_if(|pending| pending.proposal == *proposal);
        self.adopt(shard, leadership, now);
        self.release(shard, now);
    }

    /// Handles an error from lin-kv. The change may have been made despite the error, so the proposal stays pending and
    /// is retried until its outcome is known.
    pub fn on_proposal_failed(&mut self, proposal: &Proposal, now: Instant) {
        let pending = self.shards[proposal.shard].pending.as_mut();
        if let Some(pending) = pending.filter(|pending| pending.proposal == *proposal) {
            pending.retry_at = Some(now + PROPOSAL_RETRY_DELAY);
        }
    }
}

/// The conditions under which a record must change.
impl Broker {
    /// Proposes a new record if the shard has lost its leader, or if the leader can remove dead
    /// members or add members that have caught up.
    pub(super) fn check_membership(&mut self, number: usize, now: Instant) {
        let shard = &mut self.shards[number];
        let Some(from) = shard.leadership.clone() else {
            return;
        };
        if let Some(pending) = &mut shard.pending {
            if pending.retry_at.take_if(|at| *at <= now).is_some() {
                self.proposals.push_back(pending.proposal.clone());
            }
            return;
        }
        let to = if shard.is_led_here() {
            self.update_in_sync(number, &from, now)
        } else {
            self.take_over(number, &from, now)
        };
        if let Some(to) = to {
            let proposal = Proposal {
                shard: number,
                from,
                to,
            };
            self.proposals.push_back(proposal.clone());
            self.shards[number].pending = Some(Pending {
                proposal,
                retry_at: None,
            });
        }
    }

    /// Leader: returns a new record that drops dead members and adds members that have caught up, or `None` if nothing
    /// changes.
    ///
    /// A node joins in two steps. First, the leader stops committing entries without it. Then the node is added to the
    /// record, once it has every entry that may have been committed earlier.
    fn update_in_sync(
        &mut self,
        number: usize,
        current_record: &Leadership,
        now: Instant,
    ) -> Option<Leadership> {
        if !self.failures_are_certain(current_record, now) {
            return None;
        }
        let mut in_sync = current_record.in_sync.clone();
        in_sync.retain(|member| self.is_alive(*member, now));
        let candidate_members = self.candidates(number, &in_sync, now);
        let shard = &mut self.shards[number];
        let (len, committed) = (shard.journal.len(), shard.journal.committed());
        let Role::Leader(leader) = &mut shard.role else {
            return None;
        };
        leader
            .joining
            .retain(|joiner, _| candidate_members.contains(joiner));
        for member in candidate_members {
            let progress = &leader.progress[member.node];
            match leader.joining.get(&member) {
                None if progress.acked_version.is_some() && progress.acked >= committed => {
                    leader.joining.insert(member, len);
                }
                Some(required) if progress.acked >= *required => in_sync.push(member),
                _ => {}
            }
        }
        let should_propose =
            in_sync != current_record.in_sync && in_sync.len() >= self.settings.quorum();
        should_propose.then(|| current_record.with_in_sync(in_sync))
    }

    /// Returns the nodes that should join the in-sync replicas, in order of preference.
    fn candidates(&self, number: usize, in_sync: &[Member], now: Instant) -> Vec<Member> {
        let others = placement::preference(number, self.shards.len())
            .filter(|node| *node != self.me.node)
            .map(|node| Member {
                node,
                incarnation: self.links[node].incarnation,
            });
        others
            .filter(|m| m.incarnation > 0 && self.is_alive(*m, now) && !in_sync.contains(m))
            .take(self.settings.replicas.saturating_sub(in_sync.len()))
            .collect()
    }

    /// Follower: returns the record with this node as leader, if the leader is gone and this node
    /// is the next in order.
    fn take_over(
        &mut self,
        number: usize,
        current_record: &Leadership,
        now: Instant,
    ) -> Option<Leadership> {
        let leader = current_record.leader;
        if leader.node == self.me.node {
            return None;
        }
        let is_restarted = self.links[leader.node].incarnation > leader.incarnation;
        let gone_since = if is_restarted {
            self.links[leader.node].began_at()
        } else {
            self.links[leader.node].dead_since(now)?
        };
        if !current_record.includes(self.me) {
            return self.inquire(number, current_record, gone_since, now);
        }
        let successors = current_record
            .in_sync
            .iter()
            .filter(|member| **member != leader);
        let rank = successors.clone().position(|member| *member == self.me)?;
        let is_next = now >= gone_since + TAKEOVER_STAGGER * rank as u32;
        if !is_next || !self.failures_are_certain(current_record, now) {
            return None;
        }
        let alive = successors.copied().filter(|m| self.is_alive(*m, now));
        let mut in_sync: Vec<_> = alive.collect();
        if in_sync.len() < self.settings.quorum() {
            // Nothing can be committed until other nodes have joined. Keep the silent members in sync: they miss no
            // commits until then, and they hold the only other replicas.
            let silent = current_record
                .in_sync
                .iter()
                .filter(|m| self.may_have_data(m));
            let silent: Vec<_> = silent.filter(|m| !in_sync.contains(m)).copied().collect();
            in_sync.extend(silent);
        }
        // A takeover helps only if other nodes can join, or if the old leader has lost its data.
        let is_responsive = |node: &usize| {
            let link = &self.links[*node];
            *node != self.me.node && link.acked_at() > gone_since && !link.is_suspect(now)
        };
        let responsive_count = (0..self.shards.len()).filter(is_responsive).count();
        (is_restarted || 1 + responsive_count >= self.settings.quorum())
            .then(|| current_record.led_by(self.me, in_sync))
    }

    /// Follower: returns the unchanged record as a proposal, whose outcome reveals the current record. The leader may
    /// have added this node to the in-sync replicas and died before announcing it.
    ///
    /// Also sends the record to the in-sync replicas. If the leader died right after its takeover, they may still
    /// follow its predecessor, and no other node can replace it.
    fn inquire(
        &mut self,
        number: usize,
        current_record: &Leadership,
        gone_since: Instant,
        now: Instant,
    ) -> Option<Leadership> {
        let shard = &mut self.shards[number];
        if now < shard.last_inquiry_at.unwrap_or(gone_since) + INQUIRY_INTERVAL {
            return None;
        }
        shard.last_inquiry_at = Some(now);
        let successors = current_record
            .in_sync
            .iter()
            .filter(|member| **member != current_record.leader);
        for member in successors.filter(|member| member.node != self.me.node) {
            self.links[member.node].stale_leaderships.insert(number);
            self.links[member.node].send_by(now);
        }
        Some(current_record.clone())
    }
}

/// Detection of failed members.
impl Broker {
    /// Returns whether the silent members are dead, as opposed to this node being cut off. To a node that is cut off,
    /// all peers go silent at about the same time. Every live member must therefore have answered long after the silent
    /// ones last did. If fewer than a majority of all nodes have answered, this node also waits so that the other side
    /// can act first.
    fn failures_are_certain(&self, current_record: &Leadership, now: Instant) -> bool {
        let others = current_record
            .in_sync
            .iter()
            .filter(|m| m.node != self.me.node);
        let (live_members, dead): (Vec<&Member>, Vec<&Member>) =
            others.partition(|m| self.is_alive(**m, now));
        let acked_at = |member: &Member| self.links[member.node].acked_at();
        let silent = dead.into_iter().filter(|m| self.may_have_data(m));
        let Some(silent_since) = silent.map(acked_at).max() else {
            return true;
        };
        let has_answered = |node: usize| {
            node == self.me.node || self.links[node].acked_at() > silent_since + DEAD_AFTER / 2
        };
        let count = self.links.len();
        let reaches_majority = (0..count).filter(|node| has_answered(*node)).count() > count / 2;
        live_members
            .into_iter()
            .all(|member| has_answered(member.node))
            && (reaches_majority || now >= silent_since + MINORITY_DELAY)
    }

    /// Returns whether a member may still have its data, as far as this node knows.
    fn may_have_data(&self, member: &Member) -> bool {
        self.links[member.node].incarnation <= member.incarnation
    }

    /// Returns whether a member is alive, as far as this node knows. A member that has never sent a message counts as
    /// alive for a while after startup.
    pub(super) fn is_alive(&self, member: Member, now: Instant) -> bool {
        if member.node == self.me.node {
            return member == self.me;
        }
        let link = &self.links[member.node];
        let is_present = link.incarnation == member.incarnation
            || (link.incarnation == 0 && member.incarnation == 1);
        is_present && link.dead_since(now).is_none()
    }
}

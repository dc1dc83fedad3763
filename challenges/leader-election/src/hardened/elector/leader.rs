//! The leader role. A leader keeps renewing its lease, and resigns if the lease expires.
//!
//! The leader sends *renewals* to the voters in periodic *rounds*. A voter that receives a renewal *promises* not to
//! vote for another node. The promise lasts slightly longer than the lease duration.
//!
//! A renewal carries its send time, and the voter's reply echoes that time. Suppose that a quorum has acknowledged
//! renewals sent at time *t* or later. Each of those voters made its promise after *t*. The lease is therefore valid
//! until *t* plus the lease duration, no matter how late the replies arrive.
//!
//! If a round trip takes longer than the lease, every lease has ended before the leader learns of it. The leader then
//! keeps its role for as long as the replies keep coming, and confirms it for each client, as Raft does for a read.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::NodeId;

use super::{Elector, Role};
use crate::hardened::message::{Message, Term};

/// The state of a node while it is the leader. Each `Duration` in this struct is a point in time on the node's clock.
#[derive(Debug)]
pub(super) struct Leader {
    elected_at: Duration,
    /// The time at which the current round of renewals began, or `None` before the first round.
    round_started_at: Option<Duration>,
    /// The time at which the next renewals are due, either as a new round or as a retry.
    pub(super) renew_at: Duration,
    /// For each voter, the send time of the latest renewal that it has acknowledged.
    acked_send_times: BTreeMap<NodeId, Duration>,
}

impl Leader {
    pub(super) fn new(now: Duration) -> Self {
        Self {
            elected_at: now,
            round_started_at: None,
            renew_at: now,
            acked_send_times: BTreeMap::new(),
        }
    }

    /// Returns the latest time *t* such that at least `voter_count` voters have acknowledged a renewal sent at or after
    /// *t*. Returns `None` if fewer than `voter_count` voters have replied so far.
    fn acknowledged_since(&self, voter_count: usize) -> Option<Duration> {
        let mut send_times: Vec<Duration> = self.acked_send_times.values().copied().collect();
        send_times.sort_unstable_by(|a, b| b.cmp(a));
        send_times.get(voter_count.checked_sub(1)?).copied()
    }
}

impl Elector {
    /// Returns the time at which the lease ends, or zero if there is no lease yet.
    pub(super) fn lease_until(&self, leader: &Leader) -> Duration {
        // The leader itself is one member of the quorum.
        let required_acks = self.quorum() - 1;
        if required_acks == 0 {
            return Duration::MAX;
        }
        match leader.acknowledged_since(required_acks) {
            Some(sent_at) => sent_at + self.timing.lease,
            None => Duration::ZERO,
        }
    }

    /// Returns the time at which the leader resigns if it gets no further replies.
    pub(super) fn resign_at(&self, leader: &Leader) -> Duration {
        // A new leader has no lease yet. It gets one lease duration to obtain its first lease.
        let initial_deadline = leader.elected_at + self.timing.lease;
        self.lease_until(leader)
            .max(initial_deadline)
            .saturating_add(self.slack())
    }

    /// Returns whether this node leads on a slow network, where it may have to [confirm](Self::confirmed_leader) that.
    pub(crate) fn is_slow_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_)) && !self.slack().is_zero()
    }

    /// Returns this node and its term if a quorum has acknowledged a renewal that was sent after `time`. In that case, no
    /// successor had been elected by `time`, whether or not the lease is valid.
    pub(crate) fn confirmed_leader(&self, time: Duration) -> Option<(NodeId, Term)> {
        let Role::Leader(leader) = &self.role else {
            return None;
        };
        (leader.acknowledged_since(self.quorum() - 1)? > time).then(|| (self.id.clone(), self.term))
    }

    /// Starts a new round of renewals. If a quorum has not acknowledged the current round yet, retries that round
    /// instead. A retry goes to the voters that have not replied.
    ///
    /// A new round goes to all voters, so that all of them know the leader. To save messages, the leader requests only
    /// as many replies as it needs for a quorum. It requests these replies from the voters that replied most recently.
    /// In the first round of a term, and in every retry, all recipients must reply.
    pub(super) fn send_renewals(&mut self, now: Duration) {
        // Messages carry times in microseconds. Truncate `now` to the same precision, so that it equals the time that
        // the replies echo.
        let sent_at_micros = now.as_micros() as u64;
        let now = Duration::from_micros(sent_at_micros);
        let retry_at = now + self.timing.retry_interval;
        let peers = self.peers();
        let required_acks = self.quorum() - 1;
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let pending_round_start = leader.round_started_at.filter(|&round_started_at| {
            required_acks > 0 && leader.acknowledged_since(required_acks) < Some(round_started_at)
        });
        leader.renew_at = retry_at;
        // Each element is a recipient, and whether that recipient must reply.
        let renewals: Vec<(NodeId, bool)> = match pending_round_start {
            Some(round_started_at) => {
                let has_not_acked =
                    |peer: &NodeId| leader.acked_send_times.get(peer) < Some(&round_started_at);
                let peers_to_retry = peers.into_iter().filter(has_not_acked);
                peers_to_retry.map(|peer| (peer, true)).collect()
            }
            None => {
                let is_first_round = leader.round_started_at.replace(now).is_none();
                let mut peers = peers;
                // The sort is stable, so ties keep the order of the node list.
                peers.sort_by_key(|peer| {
                    std::cmp::Reverse(leader.acked_send_times.get(peer).copied())
                });
                peers
                    .into_iter()
                    .zip(1..)
                    .map(|(peer, rank)| (peer, is_first_round || rank <= required_acks))
                    .collect()
            }
        };
        for (peer, must_reply) in renewals {
            let renewal = Message::Renew {
                sent_at_micros,
                reply: must_reply,
            };
            self.send(&peer, renewal);
        }
    }

    pub(super) fn on_renewal_ack(
        &mut self,
        now: Duration,
        from: &NodeId,
        term: Term,
        sent_at_micros: u64,
    ) {
        let required_acks = self.quorum() - 1;
        let sent_at = Duration::from_micros(sent_at_micros).min(now);
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if term != self.term {
            return;
        }
        let latest_send_time = leader.acked_send_times.entry(from.clone()).or_default();
        *latest_send_time = sent_at.max(*latest_send_time);
        // Once a quorum has acknowledged the round, cancel the retry and schedule the next round.
        if leader.acknowledged_since(required_acks) >= leader.round_started_at
            && let Some(round_started_at) = leader.round_started_at
        {
            leader.renew_at = round_started_at + self.timing.renew_interval;
        }
    }

    /// Steps down after too few voters have acknowledged the renewals in time. This node then waits before it starts an
    /// election, so that other nodes can become candidates first.
    pub(super) fn resign(&mut self, now: Duration) {
        self.role = Role::Follower;
        self.leader = None;
        self.election_at = self.randomized_election_deadline(now);
    }
}

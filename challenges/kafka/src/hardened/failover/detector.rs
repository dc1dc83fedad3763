//! The failure detector. A peer *lags* if it takes much longer to answer than a quorum does.
//!
//! The comparison makes a dead peer and a slow peer the same case. It also keeps a node from blaming others for its own
//! trouble: if the node is slow or cut off, or the whole network is slow, the quorum is late too, and no peer lags.
//!
//! Safety never depends on the detector. A wrong guess costs only a needless change of a leadership record.
//!
//! A node's *quorum delay* is how long a quorum takes to answer it. Its *lag limit* is 600 ms plus twice that, plus any
//! backoff. The node classifies each member by its acknowledgements:
//!
//! | term | meaning | consequence |
//! |---|---|---|
//! | suspected | An acknowledgement is 300 ms overdue. | Requests that need the member are held back. |
//! | lagging | It takes longer than the lag limit to answer. | It is dropped or deposed. It may still have its data. |
//! | restarted | Its node has a later incarnation. | It is deposed, and may take over again. |
//! | lost | Its node has a later disk. | It is dropped. |
//! | prompt | It is neither lagging nor lost. | It may lead, and be in sync if it has caught up. |
//! | steady | It has not lagged for 5 s. | It may join a shard that could commit without it. |

use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::broker::Broker;
use crate::hardened::bursts::congestion;
use crate::hardened::failover::leadership::{Incarnation, Member};
use crate::hardened::shard::Role;
use crate::hardened::shard::journal::Entry;

/// The lag limit on a network without latency, like Kafka's `replica.lag.time.max.ms`. It allows for two
/// retransmissions. A replica that stays just below the limit delays every write by that much.
pub(crate) const MIN_LAG_LIMIT: Duration = Duration::from_millis(600);

/// What the lack of a majority adds to the quorum delay of a node that reaches enough replicas to commit. The node's lag
/// limit is then 4 s, so in a partition the majority takes the shards first. A longer time would prolong the outage
/// if most nodes really have crashed.
const MINORITY_PENALTY: Duration = Duration::from_millis(1700);

/// A batch with this many bytes may be late because of its size. It is twice what a link gathers in 100 ms under the load
/// of challenge 5b, because a node whose ordinary batches are late is slow. It is well below the congestion limit, which
/// several batches may fill together.
const BULK_BYTES: usize = congestion::MIN_LIMIT / 4;

/// The most that a backoff adds to the lag limit. It suffices for links of 10 kB/s. More would put the failover bound of
/// 10 s at risk.
const MAX_BACKOFF: Duration = Duration::from_secs(5);

/// How long a backoff lasts. A burst that outlasts it costs another takeover. A longer time would delay the failover
/// from a real crash for longer after the burst.
const BACKOFF_DURATION: Duration = Duration::from_secs(30);

/// A temporary addition to the lag limit, after a leader was deposed although it was only busy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TakeoverBackoff {
    delay: Duration,
    ends_at: Instant,
}

impl Broker {
    /// Handles `entries` from a deposed leader. If they are large, they have probably held up its answers, and would
    /// hold up those of its successor too. So this node allows for twice their delay from now on.
    pub(super) fn back_off_if_busy(&mut self, node: usize, entries: &[Entry], now: Instant) {
        let bytes: usize = entries
            .iter()
            .map(|entry| entry.payload.size_with(&entry.key))
            .sum();
        let delay = MAX_BACKOFF.min(2 * self.links[node].delay(now));
        if bytes >= BULK_BYTES && self.backoff.is_none_or(|backoff| backoff.delay <= delay) {
            self.backoff = Some(TakeoverBackoff {
                delay,
                ends_at: now + BACKOFF_DURATION,
            });
        }
    }

    /// Measures the quorum delay, and notes which peers lag.
    pub(crate) fn review_peers(&mut self, now: Instant) {
        // The average keeps one lucky round trip from lowering the limit. A node's link to itself has no delay.
        let mut delays: Vec<Duration> = self
            .links
            .iter()
            .map(|link| link.delay(now).max(link.round_trip()))
            .collect();
        delays.sort_unstable();
        let commit_delay = delays[self.min_in_sync - 1];
        let majority_delay = delays[delays.len() / 2];
        self.quorum_delay = majority_delay.clamp(commit_delay, commit_delay + MINORITY_PENALTY);

        if self.quorum_delay > MIN_LAG_LIMIT {
            // For its peers, this node may be the one that lags.
            self.links[self.me.node].note_lag(now);
        }
        self.backoff.take_if(|backoff| backoff.ends_at <= now);
        // A backoff lets a late peer keep its roles, but must not make it steady enough to gain new ones.
        let lag_limit = self.lag_limit_without_backoff();
        for link in self
            .other_links()
            .filter(|link| link.delay(now) > lag_limit)
        {
            link.note_lag(now);
        }
    }

    /// Returns whether this node's requests are likely to be committed soon. If this node is a follower, the leader
    /// must be neither restarted nor suspected. If this node is the leader, every replica that has to store the requests
    /// must have its disk and not be suspected, and enough replicas must be in sync.
    pub(crate) fn can_commit_soon(&self, shard_index: usize, now: Instant) -> bool {
        if !self.is_started() {
            return false;
        }
        let shard = &self.shards[shard_index];
        let is_unsuspected = |node: usize| !self.links[node].is_suspected(now);
        match (&shard.leadership, &shard.role) {
            (None, _) => false,
            (Some(leadership), Role::Leader(_)) => {
                leadership.in_sync.len() >= self.min_in_sync
                    && shard
                        .required_members()
                        .all(|member| !self.has_lost_disk(member) && is_unsuspected(member.node))
            }
            (Some(leadership), Role::Follower(_)) => {
                let leader = leadership.leader;
                leader != self.me && !self.has_restarted(leader) && is_unsuspected(leader.node)
            }
        }
    }

    /// Returns how far a peer may fall behind.
    pub(crate) fn lag_limit(&self) -> Duration {
        self.lag_limit_without_backoff() + self.backoff.map_or_default(|backoff| backoff.delay)
    }

    fn lag_limit_without_backoff(&self) -> Duration {
        MIN_LAG_LIMIT + 2 * self.quorum_delay
    }

    /// Returns whether a node has a later incarnation than this one.
    pub(crate) fn has_restarted(&self, incarnation: Incarnation) -> bool {
        self.incarnation(incarnation.node).number > incarnation.number
    }

    /// Returns whether a node has a later disk than `member`, whose data is then lost.
    pub(super) fn has_lost_disk(&self, member: Member) -> bool {
        self.member(member.node).since > member.since
    }

    /// Returns whether a member neither lags nor has lost its disk.
    pub(super) fn is_prompt(&self, member: Member, now: Instant) -> bool {
        !self.has_lost_disk(member) && self.links[member.node].delay(now) <= self.lag_limit()
    }

    /// Returns whether a leader neither lags nor has restarted, and reports that its own quorum is prompt too.
    pub(super) fn can_lead(&self, leader: Incarnation, now: Instant) -> bool {
        let link = &self.links[leader.node];
        !self.has_restarted(leader) && link.delay(now).max(link.quorum_delay) <= self.lag_limit()
    }

    /// Returns whether this node reaches all peers, and neither it nor any of them has lagged recently.
    pub(super) fn is_well_connected(&self, now: Instant) -> bool {
        // Just after a restart, a peer that is cut off has had no time to lag.
        self.links.iter().enumerate().all(|(node, link)| {
            link.is_steady(now) && (node == self.me.node || link.has_answered())
        })
    }
}

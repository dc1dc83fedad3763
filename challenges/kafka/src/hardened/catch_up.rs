//! Sends a peer what it has missed, because it has restarted or because a batch was lost.
//!
//! Catching up has no protocol of its own. A leader always sends a follower the entries after those in flight, so it only
//! has to forget what was in flight.

use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::broker::Broker;
use crate::hardened::network::link::BACKGROUND_SEND_DELAY;
use crate::hardened::network::wire::Batch;
use crate::hardened::shard::{Progress, Role, Shard};

impl Broker {
    /// Handles the first message from an incarnation of another node. A node that has kept its disk still has all entries
    /// that it has acknowledged. One that has lost its disk is sent all entries again.
    pub(super) fn on_new_incarnation(&mut self, node: usize, batch: &Batch, now: Instant) {
        // Leadership records may still name the node's previous incarnation or disk, so review them immediately.
        self.review_at = now;
        let link = &mut self.links[node];
        let member_since = batch.member_since();
        if batch.incarnation > 1 {
            for leader in self.shards.iter_mut().filter_map(Shard::leader_mut) {
                if member_since == link.member_since {
                    leader.progress[node].on_restart_with_disk();
                } else {
                    leader.progress[node] = Progress::default();
                }
            }
            link.reset(now);
            // Commits or a join wait until the node has acknowledged the entries, so it must not delay that.
            link.schedule_request_by(now, now);
        }
        link.incarnation = batch.incarnation;
        link.member_since = member_since;
    }

    /// Retransmits the entries and requests that were lost on their way to `node`.
    ///
    /// Data is lost if the peer has not acknowledged it, but has acknowledged a batch that was sent a round trip later.
    /// Silence only causes probes, so copies never pile up in front of a peer that is paused, slow or cut off.
    pub(super) fn retransmit_lost_data(&mut self, node: usize, now: Instant) {
        let link = &mut self.links[node];
        if let Some(since) = link.waiting_since() {
            // Congestion control needs probes on a stalled link, however long its round trips usually take.
            let usual_wait = if link.congestion.is_stalled() {
                Duration::ZERO
            } else {
                link.round_trip()
            };
            link.probe_if_overdue(since + usual_wait, now);
        }
        for shard in &mut self.shards {
            let (window, allowance) = match (&mut shard.role, &shard.leadership) {
                (Role::Leader(leader), _) => (&mut leader.progress[node].window, Duration::ZERO),
                (Role::Follower(_), Some(record)) if record.leader.node == node => {
                    // The leader may hold back the entry that acknowledges a request.
                    (&mut shard.requests.window, BACKGROUND_SEND_DELAY)
                }
                _ => continue,
            };
            let Some(since) = window.waiting_since() else {
                continue;
            };
            let expected_at = since + link.round_trip() + allowance;
            if link.has_acked_beyond(expected_at) {
                window.rewind();
                link.schedule_request_by(now, now);
            } else {
                link.probe_if_overdue(expected_at, now);
            }
        }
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
}

//! Builds and schedules batches to other nodes.

use std::time::Duration;

use tokio::time::Instant;

use super::Broker;
use super::detector::MIN_LAG_LIMIT;
use crate::hardened::leadership::Incarnation;
use crate::hardened::link::{BACKGROUND_SEND_DELAY, Link};
use crate::hardened::shard::{Role, Shard};
use crate::hardened::wire::Batch;

impl Broker {
    /// Returns the batches that are due, each paired with the index of its destination node.
    pub(crate) fn take_due_batches(&mut self, now: Instant) -> Vec<(usize, Batch)> {
        let mut due_batches = Vec::new();
        for node in 0..self.links.len() {
            let link = &self.links[node];
            if node != self.me.node && (link.is_due(now) || link.heartbeat_is_due(now)) {
                due_batches.extend(self.build_batch(node, now).map(|batch| (node, batch)));
            }
        }
        due_batches
    }

    /// Builds a batch of all pending data for `node`. Returns `None` if there is nothing to send.
    fn build_batch(&mut self, node: usize, now: Instant) -> Option<Batch> {
        let link = &mut self.links[node];
        let mut batch = Batch {
            incarnation: self.me.number,
            restarts_with_disk: self.me.number - self.my_member.since,
            to_incarnation: link.incarnation,
            received: link.highest_received,
            quorum_delay_ms: (self.quorum_delay > MIN_LAG_LIMIT)
                .then_some(self.quorum_delay.as_millis() as u64),
            ..Batch::default()
        };
        // Send the leadership records that may be out of date on `node`.
        for shard_index in std::mem::take(&mut link.leaderships_to_send) {
            let record = self.shards[shard_index].leadership.clone();
            batch
                .leaderships
                .extend(record.map(|record| (shard_index, record)));
        }
        for shard_index in (link.first_shard..self.shards.len()).chain(0..link.first_shard) {
            let had_room = !link.congestion.is_full();
            self.shards[shard_index].add_pending_data(shard_index, node, link, &mut batch, now);
            if had_room && link.congestion.is_full() {
                // Further data waits for this batch's acknowledgement, and the other shards then go first.
                link.schedule_request_by(now, now);
                link.first_shard = (shard_index + 1) % self.shards.len();
            }
        }
        let wants_ack = !batch.appended.is_empty()
            || !batch.forwarded.is_empty()
            || !batch.leaderships.is_empty();
        if wants_ack || link.heartbeat_is_due(now) {
            // Number the batch, which tells the receiver to acknowledge it.
            batch.number = Some(link.assign_message_number(now));
        } else if batch.acks.is_empty() && !link.owes_ack() {
            link.cancel_send();
            return None;
        }
        batch.reply_within_us = link
            .on_sent(now)
            .map(|reply_budget| reply_budget.as_micros() as u64);
        Some(batch)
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
}

impl Shard {
    /// Extends `batch` with this shard's pending data for `node`. A leader sends journal entries to its followers. A
    /// follower acknowledges those entries, and forwards client requests to its leader.
    fn add_pending_data(
        &mut self,
        shard_index: usize,
        node: usize,
        link: &mut Link,
        batch: &mut Batch,
        now: Instant,
    ) {
        let Some(leadership) = &self.leadership else {
            return;
        };
        match &mut self.role {
            Role::Leader(leader) => {
                let follower = Incarnation {
                    node,
                    number: link.incarnation,
                };
                let Some(append) = leader.take_unsent(
                    follower,
                    leadership,
                    &self.journal,
                    &mut link.congestion,
                    now,
                ) else {
                    return;
                };
                let progress = &leader.progress[node];
                if !append.entries.is_empty() && progress.window.is_full() {
                    // Further entries wait for the acknowledgement, which makes it urgent.
                    link.schedule_request_by(now, now);
                }
                if !progress.knows(leadership) {
                    batch.leaderships.push((shard_index, leadership.clone()));
                }
                batch.appended.push((shard_index, append));
            }
            Role::Follower(follower) if leadership.leader.node == node => {
                if let Some(ack) = follower.take_ack(leadership, &self.journal) {
                    batch.acks.push((shard_index, ack));
                }
                if let Some(forwarded_requests) =
                    self.requests.take_unsent(&mut link.congestion, now)
                {
                    batch.forwarded.push((shard_index, forwarded_requests));
                }
            }
            Role::Follower(_) => {}
        }
    }
}

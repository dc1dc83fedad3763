//! Builds and schedules batches to other nodes.

use std::time::Duration;

use tokio::time::Instant;

use super::Broker;
use super::detector::MIN_LAG_LIMIT;
use crate::hardened::link::{BACKGROUND_SEND_DELAY, Link};
use crate::hardened::shard::{Role, Shard};
use crate::hardened::wire::Batch;

impl Broker {
    /// Returns the batches that are due, each paired with the index of its destination node.
    pub fn take_due_batches(&mut self, now: Instant) -> Vec<(usize, Batch)> {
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
            incarnation: self.me.incarnation,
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
        for (shard_index, shard) in self.shards.iter_mut().enumerate() {
            shard.add_pending_data(shard_index, node, link, &mut batch, now);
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
            link.probe_if_overdue(since + link.round_trip(), now);
        }
        for shard in &mut self.shards {
            let (window, allowance) = match (&mut shard.role, &shard.leadership) {
                (Role::Leader(leader), _) => (&mut leader.progress[node].window, Duration::ZERO),
                (Role::Follower(_), Some(record)) if record.leader.node == node => {
                    // The entry that acknowledges a request may have to wait for its own window.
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
                if leader.add_unsent_data(shard_index, node, leadership, &self.journal, batch, now)
                {
                    link.schedule_request_by(now, now);
                }
            }
            Role::Follower(follower) if leadership.leader.node == node => {
                if let Some(ack) = follower.take_ack(leadership, &self.journal) {
                    batch.acks.push((shard_index, ack));
                }
                if let Some(forwarded_requests) = self.requests.take_unsent(now) {
                    batch.forwarded.push((shard_index, forwarded_requests));
                }
            }
            Role::Follower(_) => {}
        }
    }
}

//! Builds and schedules batches to other nodes.

use tokio::time::Instant;

use super::Broker;
use crate::hardened::leadership::Member;
use crate::hardened::link::Link;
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
            shard.add_pending_data(self.me, shard_index, node, link, &mut batch, now);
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

    /// Schedules a retransmission to `node` if an acknowledgement from that node is overdue.
    pub(super) fn retransmit_if_overdue(&mut self, node: usize, now: Instant) {
        let link = &mut self.links[node];
        let mut is_overdue = false;
        for shard in &mut self.shards {
            is_overdue |= match (&mut shard.role, &shard.leadership) {
                (Role::Leader(leader), _) => leader.rewind_if_overdue(node, now),
                (Role::Follower(_), Some(record)) if record.leader.node == node => {
                    shard.requests.rewind_if_overdue(now)
                }
                _ => false,
            };
        }
        if is_overdue {
            // Send a batch now, and ask the peer to reply immediately.
            link.schedule_request_by(now, now);
        }
    }
}

impl Shard {
    /// Extends `batch` with this shard's pending data for `node`. A leader sends journal entries to its followers. A
    /// follower acknowledges those entries, and forwards client requests to its leader.
    fn add_pending_data(
        &mut self,
        me: Member,
        shard_index: usize,
        node: usize,
        link: &Link,
        batch: &mut Batch,
        now: Instant,
    ) {
        let round_trip = link.round_trip();
        let is_taking_over = self.is_taking_over(me);
        let Some(leadership) = &self.leadership else {
            return;
        };
        match &mut self.role {
            Role::Leader(leader) => {
                if leader.add_unsent_data(
                    shard_index,
                    node,
                    link.is_reachable(now),
                    leadership,
                    &self.journal,
                    batch,
                ) {
                    let made_progress = false;
                    leader.update_retry(node, leadership.version, made_progress, round_trip, now);
                }
            }
            Role::Follower(follower) if leadership.leader.node == node => {
                let ack = follower.take_ack(leadership, &self.journal);
                // A follower that has proposed itself as the new leader fences the old one by withholding this.
                if !is_taking_over && let Some(ack) = ack {
                    batch.acks.push((shard_index, ack));
                }
                if let Some(forwarded_requests) = self.requests.take_unsent() {
                    batch.forwarded.push((shard_index, forwarded_requests));
                    let has_unacked = true;
                    let made_progress = false;
                    self.requests
                        .retry
                        .update(has_unacked, made_progress, round_trip, now);
                }
            }
            Role::Follower(_) => {}
        }
    }
}

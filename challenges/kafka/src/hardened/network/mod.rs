//! Receives and builds *batches*. A batch carries everything that is pending for one peer, from all shards: entries,
//! acknowledgements, forwarded requests and leadership records. [`wire`] has its format, and a [`link`] decides when it
//! is due.

pub(crate) mod link;
pub(crate) mod wire;

use std::time::Duration;

use tokio::time::Instant;

use self::link::Link;
use self::wire::Batch;
use crate::hardened::broker::Broker;
use crate::hardened::failover::detector::MIN_LAG_LIMIT;
use crate::hardened::failover::leadership::Incarnation;
use crate::hardened::shard::{Role, Shard};

impl Broker {
    /// Handles a message from another node. Ignores the message if this broker does not know its own incarnation yet.
    /// Also ignores a message that comes from an outdated incarnation of the sender, or that is addressed to an
    /// outdated incarnation of this node.
    pub(crate) fn receive(&mut self, node: usize, batch: Batch, now: Instant) {
        if !self.is_started() || batch.incarnation < self.links[node].incarnation {
            return;
        }
        if batch.incarnation > self.links[node].incarnation {
            self.on_new_incarnation(node, &batch, now);
        }
        if batch.to_incarnation != 0 && batch.to_incarnation != self.me.number {
            // Reply at once, so that the sender learns this node's current incarnation.
            self.links[node].schedule_send_by(now);
            return;
        }
        // `batch.number` is the message's sequence number, and `batch.received` acknowledges this node's messages.
        self.links[node].on_message(batch.number, batch.received, now);
        self.links[node].quorum_delay = Duration::from_millis(batch.quorum_delay_ms.unwrap_or(0));
        for (shard, leadership) in batch.leaderships {
            let own_record = self.shards[shard].leadership.as_ref();
            if own_record.is_some_and(|record| record.epoch > leadership.epoch) {
                // The sender may even be the new leader, if it never got lin-kv's reply to its takeover.
                self.links[node].schedule_record(shard, now);
            }
            self.adopt(shard, leadership, now);
        }
        for (shard, append) in batch.appended {
            self.on_append_entries(node, shard, append, now);
        }
        for (shard, ack) in batch.acks {
            self.on_ack(node, shard, &ack, now);
        }
        let reply_budget = Duration::from_micros(batch.reply_within_us.unwrap_or(0));
        for (shard, forwarded_requests) in batch.forwarded {
            self.on_forwarded_requests(node, shard, forwarded_requests, reply_budget, now);
        }
        if batch.reply_within_us.is_some() {
            self.links[node].reply_within(reply_budget, now);
        }
        self.retransmit_lost_data(node, now);
        for shard in 0..self.shards.len() {
            self.pass_to_leader(shard, now);
        }
    }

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

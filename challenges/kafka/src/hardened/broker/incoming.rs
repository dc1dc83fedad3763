//! Handles batches from other nodes. This is where a node notices a peer's restart, and fences a deposed leader.

use std::time::Duration;

use tokio::time::Instant;

use super::Broker;
use crate::hardened::journal::Entry;
use crate::hardened::leadership::{Incarnation, Member};
use crate::hardened::shard::{Progress, Role, Shard};
use crate::hardened::wire::{Ack, AppendEntries, Batch, ForwardedRequests};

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
            self.release_held_requests(shard, now);
        }
    }

    /// Handles the first message from an incarnation of another node. A node that has kept its disk still has all entries
    /// that it has acknowledged. One that has lost its disk is sent all entries again.
    fn on_new_incarnation(&mut self, node: usize, batch: &Batch, now: Instant) {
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

    /// On a follower, appends the entries from the leader. Fences a deposed leader by ignoring its entries: it
    /// cannot commit them, because it needs the acknowledgement of the follower that took over.
    fn on_append_entries(
        &mut self,
        node: usize,
        shard_index: usize,
        append: AppendEntries,
        now: Instant,
    ) {
        let sender = self.incarnation(node);
        let shard = &mut self.shards[shard_index];
        let Some(leadership) = &shard.leadership else {
            return;
        };
        if append.epoch < leadership.epoch {
            // Send the current record, from which the sender learns that it is deposed.
            self.links[node].schedule_record(shard_index, now);
            self.back_off_if_busy(node, &append.entries, now);
            return;
        }
        if append.epoch != leadership.epoch || leadership.leader != sender {
            return;
        }
        let was_full = shard.requests.window.is_full();
        if let Some(number) = append.latest_request {
            shard.requests.window.acknowledge(number as usize);
        }
        for entry in &append.entries {
            if entry.origin == self.me {
                shard.requests.window.acknowledge(entry.number as usize);
            }
            self.recent_keys.touch(&entry.key, shard_index);
        }
        let committed_entries = shard.append_from_leader(append, self.my_member, self.min_in_sync);
        self.reply_to_clients(shard_index, &committed_entries);
        if was_full && !self.shards[shard_index].requests.window.is_full() {
            self.links[node].schedule_request_by(now, now);
        }
    }

    /// On the leader, records a follower's acknowledgement.
    fn on_ack(&mut self, node: usize, shard_index: usize, ack: &Ack, now: Instant) {
        let shard = &mut self.shards[shard_index];
        match (&mut shard.role, &shard.leadership) {
            (Role::Leader(leader), Some(leadership)) if ack.epoch == leadership.epoch => {
                if leader.record_ack(node, ack, &shard.journal) {
                    self.links[node].schedule_request_by(now, now);
                }
                self.raise_high_water_mark(shard_index, now);
            }
            (Role::Follower(_), Some(leadership)) if ack.epoch < leadership.epoch => {
                self.links[node].schedule_record(shard_index, now);
            }
            _ => {}
        }
    }

    /// On the leader, handles client requests that `node` has forwarded. Appends them to the journal, and schedules
    /// their replication early enough for `node` to get its reply within `reply_budget`.
    fn on_forwarded_requests(
        &mut self,
        node: usize,
        shard_index: usize,
        forwarded_requests: ForwardedRequests,
        reply_budget: Duration,
        now: Instant,
    ) {
        let origin = self.incarnation(node);
        let follower = self.member(node);
        let shard = &mut self.shards[shard_index];
        if !shard.is_leader() {
            self.links[node].schedule_record(shard_index, now + reply_budget);
            return;
        }
        let mut has_new_entries = false;
        for (number, (key, payload)) in
            (forwarded_requests.first..).zip(forwarded_requests.requests)
        {
            self.recent_keys.touch(&key, shard_index);
            has_new_entries |= shard.journal.append_next(Entry {
                key,
                payload,
                origin,
                number,
            });
        }
        if !has_new_entries {
            return;
        }
        // Normally, this leader needs acknowledgements from its followers before it can commit. But if `origin` is the
        // only follower that must store the entries, `origin` can commit them as soon as it receives them.
        if !shard.commits_on_receipt(self.my_member, follower, self.min_in_sync) {
            for member in self.other_required_members(shard_index) {
                // Wait for up to half of `reply_budget`, so that more entries can join the batch. Use `send_at` as the
                // reply deadline too, so that the followers reply without delay.
                let send_at = now + reply_budget / 2;
                self.links[member.node].schedule_request_by(send_at, send_at);
            }
        }
        self.schedule_replication(shard_index, now);
    }

    /// Returns the latest known incarnation of `node`.
    pub(super) fn incarnation(&self, node: usize) -> Incarnation {
        if node == self.me.node {
            return self.me;
        }
        let number = self.links[node].incarnation;
        Incarnation { node, number }
    }

    /// Returns the latest known member on `node`.
    pub(super) fn member(&self, node: usize) -> Member {
        if node == self.me.node {
            return self.my_member;
        }
        let since = self.links[node].member_since;
        Member { node, since }
    }
}

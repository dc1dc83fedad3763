//! The path of one `send`, in six steps. Here, the client talks to n1, and n0 leads the shard of the key.
//!
//! ```text
//!  client             n1                         n0, the leader                       n2
//!    send ──▶ 1. waits for the offset
//!             2. forwards the request ──▶ 3. appends an entry
//!             4. stores the entry     ◀──────────────┴────────────────────▶ 4. stores the entry
//!                and acknowledges it  ──▶ 5. raises the high-water mark ◀──    and acknowledges it
//! send_ok ◀── 6. assigns the offset   ◀── 6. assigns the same offset    ──▶ 6. assigns the same offset
//! ```
//!
//! The broker sends nothing itself. It tells the link to a peer when the next batch is due, and that batch then carries
//! whatever the peer lacks. The node stores the broker's changes before it sends any batch or reply.

use std::ops::Range;
use std::pin::pin;
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};

use crate::hardened::broker::Broker;
use crate::hardened::failover::leadership::{Incarnation, Member};
use crate::hardened::network::link::BACKGROUND_SEND_DELAY;
use crate::hardened::network::wire::{Ack, AppendEntries, ForwardedRequests};
use crate::hardened::node::{Kafka, Reply};
use crate::hardened::shard::journal::{Entry, Payload};
use crate::hardened::shard::{Role, Shard, is_sufficient_pair};

/// How long a write waits for the key's leader to become reachable. After that, the write is withdrawn.
pub(crate) const LEADER_WAIT_TIMEOUT: Duration = Duration::from_millis(900);

/// How long a write waits to be committed. After that, the node reports the outcome as unknown. The clients' own
/// timeout is slightly longer.
const WRITE_TIMEOUT: Duration = Duration::from_secs(4);

// Step 1: The client's node waits for the offset.
impl Kafka {
    /// Handles a client's `send`.
    pub(super) async fn send(&self, key: Rc<str>, msg: ExactJson, cx: &Context) -> Result<Reply> {
        let offsets = self.write(vec![(key, Payload::Msg(msg))], cx).await?;
        Ok(Reply::SendOk { offset: offsets[0] })
    }

    /// Appends entries to the journals of their keys, and returns their offsets once all are committed. A definite
    /// error means that at least one entry was not stored.
    pub(super) async fn write(
        &self,
        entries: Vec<(Rc<str>, Payload)>,
        cx: &Context,
    ) -> Result<Vec<u64>> {
        let now = Instant::now();
        let (tickets, receivers): (Vec<_>, Vec<_>) = self.update_broker(cx, |broker| {
            entries
                .into_iter()
                .map(|(key, payload)| broker.submit(key, payload, now))
                .unzip()
        });
        let mut offsets = pin!(async {
            let mut offsets = Vec::new();
            for receiver in receivers {
                offsets.push(
                    receiver
                        .await
                        .map_err(|_| Error::crash("the request was dropped"))?,
                );
            }
            Ok(offsets)
        });
        if let Ok(result) = timeout(LEADER_WAIT_TIMEOUT, &mut offsets).await {
            return result;
        }
        // Withdraw the entries that have not been passed to their leader yet. If there are none, all may still be
        // committed, so keep waiting.
        let mut is_withdrawn = false;
        for Ticket { shard_index, id } in tickets {
            is_withdrawn |= self.broker.borrow_mut().shards[shard_index]
                .requests
                .withdraw(id);
        }
        if is_withdrawn {
            let text = "the key's leader or its replicas cannot be reached; nothing was stored";
            return Err(Error::temporarily_unavailable(text));
        }
        timeout_at(now + WRITE_TIMEOUT, offsets)
            .await
            .map_err(|_| Error::timeout("sent to replicas that do not answer"))?
    }
}

/// Identifies a request, so that it can be withdrawn.
pub(super) struct Ticket {
    shard_index: usize,
    id: u64,
}

// Step 2: The node passes the request to the leader.
impl Broker {
    /// Queues a request in the shard of `key`. Once its entry is committed, the returned channel yields the offset.
    pub(super) fn submit(
        &mut self,
        key: Rc<str>,
        payload: Payload,
        now: Instant,
    ) -> (Ticket, oneshot::Receiver<u64>) {
        let shard_index = self.shard_of(&key);
        let (id, offset_receiver) = self.shards[shard_index].requests.hold(key, payload);
        self.pass_to_leader(shard_index, now);
        (Ticket { shard_index, id }, offset_receiver)
    }

    /// Numbers the held requests and passes them to the shard's leader, which may be this node. They stay held while a
    /// quick commit is unlikely, because only a held request can still be refused with a definite error.
    pub(super) fn pass_to_leader(&mut self, shard_index: usize, now: Instant) {
        if !self.shards[shard_index].requests.has_held_requests()
            || !self.can_commit_soon(shard_index, now)
        {
            return;
        }
        let shard = &mut self.shards[shard_index];
        let earlier_count = shard.requests.release();
        match shard.remote_leader() {
            // The next batch to the leader carries the requests.
            Some(leader) => self.links[leader.node].request_within(self.budget, now),
            None => {
                self.append_local_requests(shard_index, earlier_count);
                for member in self.other_required_members(shard_index) {
                    self.links[member.node].request_within(self.budget, now);
                }
                self.replicate(shard_index, now);
            }
        }
    }
}

// Step 3: The leader appends an entry to the journal, which fixes the order, and sends it to the followers.
impl Broker {
    /// Appends the requests that `node` has forwarded, and schedules their replication early enough for `node` to get
    /// its reply within `reply_budget`.
    pub(super) fn on_forwarded_requests(
        &mut self,
        node: usize,
        shard_index: usize,
        forwarded: ForwardedRequests,
        reply_budget: Duration,
        now: Instant,
    ) {
        let origin = self.incarnation(node);
        let shard = &mut self.shards[shard_index];
        if !shard.is_leader() {
            self.links[node].schedule_record(shard_index, now + reply_budget);
            return;
        }
        let mut has_new_entries = false;
        for (number, (key, payload)) in (forwarded.first..).zip(forwarded.requests) {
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
        if !self.commits_on_receipt(shard_index, node) {
            // Wait for up to half of `reply_budget`, so that more entries can join the batch. Use `send_at` as the
            // reply deadline too, so that the followers reply without delay.
            let send_at = now + reply_budget / 2;
            for member in self.other_required_members(shard_index) {
                self.links[member.node].schedule_request_by(send_at, send_at);
            }
        }
        self.replicate(shard_index, now);
    }

    /// Appends the requests of the leader's own clients. Skips the first `skipped` requests in flight, and any that the
    /// journal already contains.
    pub(super) fn append_local_requests(&mut self, shard_index: usize, skipped: usize) {
        let shard = &mut self.shards[shard_index];
        for (number, request) in shard.requests.in_flight(skipped) {
            self.recent_keys.touch(&request.key, shard_index);
            shard.journal.append_next(Entry {
                key: request.key.clone(),
                payload: request.payload.clone(),
                origin: self.me,
                number,
            });
        }
    }

    /// Schedules a batch with the new entries for every other node. If the leader is the only replica, it commits them.
    pub(super) fn replicate(&mut self, shard_index: usize, now: Instant) {
        for link in self.other_links() {
            link.schedule_send_by(now + BACKGROUND_SEND_DELAY);
        }
        self.raise_high_water_mark(shard_index, now);
    }
}

// Step 4: Each follower stores the entry, and acknowledges it in its next batch.
impl Broker {
    /// Stores the entries from the leader `node`. The same batch says how many entries are committed.
    pub(super) fn on_append_entries(
        &mut self,
        node: usize,
        shard_index: usize,
        append: AppendEntries,
        now: Instant,
    ) {
        if self.fence(node, shard_index, &append, now) {
            return;
        }
        for entry in &append.entries {
            self.recent_keys.touch(&entry.key, shard_index);
        }
        let shard = &mut self.shards[shard_index];
        let was_full = shard.requests.window.is_full();
        shard.requests.note_appended(&append, self.me);
        let committed = shard.append_from_leader(append, self.my_member, self.min_in_sync);
        shard.commit_up_to(committed, self.me);
        if was_full && !shard.requests.window.is_full() {
            // There is room to forward more requests.
            self.links[node].schedule_request_by(now, now);
        }
    }
}

// Step 5: The leader raises the high-water mark, which is the number of committed entries.
impl Broker {
    /// Records how many entries the follower `node` has stored.
    pub(super) fn on_ack(&mut self, node: usize, shard_index: usize, ack: &Ack, now: Instant) {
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

    /// On the leader, commits the entries that all in-sync replicas, and any that are joining them, have stored.
    pub(super) fn raise_high_water_mark(&mut self, shard_index: usize, now: Instant) {
        let shard = &self.shards[shard_index];
        let (Role::Leader(leader), Some(record)) = (&shard.role, &shard.leadership) else {
            return;
        };
        if record.in_sync.len() < self.min_in_sync {
            return;
        }
        let stored_count = |member: Member| {
            if member == self.my_member {
                shard.journal.len()
            } else if member == self.member(member.node) {
                leader.progress[member.node].window.acked()
            } else {
                // The member's node has lost its disk, or has not been heard from yet.
                0
            }
        };
        let count = shard.required_members().map(stored_count).min();
        let positions = self.shards[shard_index].commit_up_to(count.unwrap_or(0), self.me);
        self.announce_commit(shard_index, positions, now);
    }

    /// Schedules batches with the new high-water mark. A node whose client is waiting gets its batch at once.
    fn announce_commit(&mut self, shard_index: usize, positions: Range<usize>, now: Instant) {
        if positions.is_empty() {
            return;
        }
        for link in self.other_links() {
            link.schedule_send_by(now + BACKGROUND_SEND_DELAY);
        }
        if self.other_required_members(shard_index).is_empty() {
            // The commit did not wait for a follower, so the reply to the forwarded request announces it.
            return;
        }
        for entry in self.shards[shard_index].journal.entries(positions) {
            let node = entry.origin.node;
            if node != self.me.node && !self.commits_on_receipt(shard_index, node) {
                self.links[node].schedule_send_by(now);
            }
        }
    }

    /// Returns whether `node` is the only follower that must store an entry. It then commits the entry as soon as it
    /// receives it, without waiting for step 5.
    fn commits_on_receipt(&self, shard_index: usize, node: usize) -> bool {
        let required = self.shards[shard_index].required_members();
        is_sufficient_pair(required, self.me.node, self.member(node), self.min_in_sync)
    }
}

// Step 6: Every node assigns the offset, and the client's node replies.
impl Shard {
    /// Commits the first `count` entries of the journal, and returns the positions of the newly committed ones. All nodes
    /// commit the same entries in the same order, so they assign the same offsets.
    pub(super) fn commit_up_to(&mut self, count: usize, me: Incarnation) -> Range<usize> {
        let positions = self.journal.mark_committed(count);
        for position in positions.clone() {
            let entry = self.journal.entry(position);
            let mut offset = 0;
            match entry.payload {
                Payload::Msg(_) | Payload::Joined { .. } => {
                    // A message's offset is the number of earlier messages with its key.
                    let log = self.logs.entry(entry.key.clone()).or_default();
                    offset = log.len() as u64;
                    log.push(position);
                }
                Payload::Consumed(consumed) => {
                    let highest = self.consumed.entry(entry.key.clone()).or_default();
                    *highest = consumed.max(*highest);
                }
                Payload::Part(_) | Payload::Barrier => {}
            }
            if entry.origin == me {
                // This node's client is waiting for the offset, in `write`.
                self.requests.resolve(entry.number, offset);
            }
        }
        positions
    }
}

//! One node's member of a Raft group, which is that node's replica of a shard.
//!
//! The shard keeps a *record* for each order and restock. Records that have not been used recently are evicted from
//! memory to the node's *archive* on disk. An order is *open* while its two-phase commit is unfinished at this shard.
//!
//! An idle group goes to sleep. The leader attaches a sleep request to its heartbeats, and sleeps once all
//! followers have agreed. A follower agrees only if it has committed the whole log. A sleeping group sends nothing
//! and checks no deadlines, until a request or a message with new information wakes it. Each replica sleeps and
//! wakes independently, and correctness does not depend on sleep.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use glomers::NodeId;
use raft::{
    Admission, AdmissionState, Envelope, Index, Outbound, Output as Work, Packet, Raft, ReadId,
    Record, Rpc, Status, Term,
};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::movement::Movement;
use crate::hardened::archive::Archive;
use crate::hardened::placement::Ranking;
use crate::hardened::shop::{self, Command, Order, Output, Shard, ShardId, order_key};

/// Time without requests after which a group goes to sleep. Failover takes longer in a sleeping group, because a
/// dead leader goes unnoticed until a request needs it.
const SLEEP_AFTER: Duration = Duration::from_secs(2);

/// The leader's request to put the group to sleep. A follower acknowledges the request by echoing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SleepRequest {
    shard: ShardId,
    term: Term,
    /// Index of the last entry of the log.
    index: Index,
}

/// Counts of the order and restock records in memory.
pub(super) struct RecordCounts {
    /// Approximate number of records that can be evicted.
    pub(super) idle: usize,
    /// Number of records that were used recently or cannot be evicted.
    pub(super) in_use: usize,
}

/// A replica of a shard.
pub(super) struct Group {
    id: ShardId,
    raft: Raft<Command>,
    /// Prevents this replica from voting after a disk loss, until it has been repaired.
    admission: Admission<Raft<Command>>,
    shard: Shard,
    applied_index: Index,
    /// The time of the last command for each recently used key.
    last_used: BTreeMap<String, Duration>,
    /// Pending commands that this node proposed, each with the term in which it was proposed.
    proposals: BTreeMap<Index, (Term, oneshot::Sender<Output>)>,
    pending_reads: BTreeMap<ReadId, oneshot::Sender<()>>,
    /// Reads that Raft has confirmed, each with the index that must be applied before the read is served.
    confirmed_reads: Vec<(ReadId, Index)>,
    /// True if the group has work for the next iteration of the event loop.
    has_input: bool,
    /// The time of the last request, or of the last message with new information.
    last_active_at: Duration,
    is_asleep: bool,
    /// On the leader, the followers that are known to be asleep.
    sleeping_followers: BTreeSet<NodeId>,
    /// Moves the group to other nodes. A group that can move never sleeps.
    movement: Movement,
}

impl Group {
    pub(super) fn new(
        id: ShardId,
        raft: Raft<Command>,
        admission: Admission<Raft<Command>>,
        movement: Movement,
    ) -> Self {
        Self {
            id,
            raft,
            admission,
            shard: Shard::new(id),
            applied_index: 0,
            last_used: BTreeMap::new(),
            proposals: BTreeMap::new(),
            pending_reads: BTreeMap::new(),
            confirmed_reads: Vec::new(),
            has_input: true,
            last_active_at: Duration::ZERO,
            is_asleep: false,
            sleeping_followers: BTreeSet::new(),
            movement,
        }
    }

    pub(super) fn shard(&self) -> &Shard {
        &self.shard
    }

    pub(super) fn raft(&self) -> &Raft<Command> {
        &self.raft
    }

    pub(super) fn admission_state(&self) -> &AdmissionState {
        self.admission.state()
    }

    /// Returns whether this replica is a voter. A replica that has lost its disk does not count as a voter until it
    /// is readmitted.
    pub(super) fn is_member(&self) -> bool {
        self.raft.is_member() && self.admission_state().status != Status::Recovering
    }

    /// Sets the nodes that may hold the shard, in order of preference.
    pub(super) fn set_ranking(&mut self, now: Duration, ranking: Ranking) {
        self.movement.set_ranking(ranking);
        self.wake(now);
    }

    /// Appends a command to the log. The receiver gets its output when the entry is applied.
    /// Returns `None` if this node is not the leader.
    pub(super) fn propose(
        &mut self,
        now: Duration,
        command: Command,
    ) -> Option<oneshot::Receiver<Output>> {
        self.wake(now);
        let index = self.raft.propose(command).ok()?;
        let (sender, outcome) = oneshot::channel();
        let term = self.raft.current_term();
        self.proposals.insert(index, (term, sender));
        Some(outcome)
    }

    /// Starts a linearizable read. Returns `None` if this node is not the leader.
    pub(super) fn read(&mut self, now: Duration, id: ReadId) -> Option<oneshot::Receiver<()>> {
        self.wake(now);
        if !self.raft.is_leader() {
            return None;
        }
        self.raft.read(id).ok()?;
        let (sender, receiver) = oneshot::channel();
        self.pending_reads.insert(id, sender);
        Some(receiver)
    }

    /// Handles a packet from another member. Most packets wake a sleeping group. Heartbeats and replies to
    /// `AppendEntries` or `PreVote` do so only if they are from another term, because those from the current term may
    /// simply have been in flight when the group fell asleep.
    pub(super) fn receive(&mut self, now: Duration, from: &NodeId, envelope: Envelope<Command>) {
        let (packet, note) = envelope.into_packet_and_note();
        let has_new_information = match &packet.rpc {
            Rpc::AppendEntries { entries, .. } => !entries.is_empty(),
            Rpc::AppendEntriesReply { .. } | Rpc::PreVoteReply { .. } => false,
            _ => true,
        };
        if has_new_information || packet.term != self.raft.current_term() {
            self.wake(now);
        } else if self.is_asleep && self.raft.is_leader() {
            return;
        }
        self.admission
            .receive(&mut self.raft, now, from, packet, note);
        self.has_input = true;
    }

    /// Wakes the group, so that it checks its deadlines again.
    pub(super) fn wake(&mut self, now: Duration) {
        self.last_active_at = now;
        self.has_input = true;
        self.sleeping_followers.clear();
        if std::mem::take(&mut self.is_asleep) {
            self.raft.resume(now);
        }
    }

    /// Returns Raft's output for this iteration of the event loop, or `None` if the group has had no input. If
    /// `is_tick` is true and the group is awake, first checks Raft's deadlines. Passes diagnostic messages to `log`.
    ///
    /// # Errors
    ///
    /// Returns an error if the archive cannot be read.
    pub(super) fn take_work(
        &mut self,
        now: Duration,
        is_tick: bool,
        archive: &Archive,
        log: impl Fn(&str),
    ) -> io::Result<Option<Work<Command>>> {
        self.admission.tick(&mut self.raft, now);
        if is_tick && !self.is_asleep {
            self.raft.tick(now);
            if let Some(log_message) = self.movement.advance(now, &mut self.raft) {
                log(&format!("shard {}: {log_message}", self.id));
            }
            self.pending_reads.retain(|_, reader| !reader.is_closed());
            self.has_input = true;
        }
        if !std::mem::take(&mut self.has_input) {
            return Ok(None);
        }
        if let Some(log_message) = self.admission.take_log_message() {
            log(&format!("shard {}: {log_message}", self.id));
        }
        if let Some(snapshot) = self.raft.snapshot_to_provide() {
            let data = self.with_archived_records(&snapshot.data, archive)?;
            self.raft.provide_snapshot(data.into());
        }
        Ok(Some(self.raft.output()))
    }

    /// Removes the messages from `work`, and returns the packets to send once the log writes in `work` are durable.
    pub(super) fn take_messages(
        &mut self,
        work: &mut Work<Command>,
    ) -> Vec<Outbound<Packet<Command>>> {
        self.admission.output(std::mem::take(&mut work.messages))
    }

    /// Returns whether the snapshot and the entries after it must be kept for a follower that still needs them.
    pub(super) fn must_keep_snapshot(&self) -> bool {
        let has_snapshot = self.raft.persistent().snapshot.is_some();
        self.raft.is_sending_snapshot() || has_snapshot && self.raft.has_lagging_follower()
    }

    /// Returns the snapshot `data` with the shard's archived records added.
    fn with_archived_records(&self, data: &str, archive: &Archive) -> io::Result<String> {
        let mut shard: Shard = serde_json::from_str(data)?;
        for (key, record) in archive.records_of(self.id)? {
            if !shard.holds(&key) {
                shard.restore(key, record);
            }
        }
        Ok(serde_json::to_string(&shard)?)
    }

    /// Returns the sleep request that the leader attaches to its messages, if the group may sleep.
    pub(super) fn sleep_request_to_send(&self, now: Duration) -> Option<SleepRequest> {
        let is_idle = now >= self.last_active_at + SLEEP_AFTER && !self.movement.can_move();
        // Stay awake while an order is open. Only a leader recovers open orders, so the followers must be able to
        // detect a leader failure.
        let may_sleep = is_idle && self.raft.is_leader() && self.raft.is_quiet();
        (may_sleep && self.shard.open_orders().next().is_none())
            .then(|| self.current_sleep_request())
    }

    /// Handles the leader's sleep request. Returns whether this replica agrees and has gone to sleep.
    pub(super) fn handle_sleep_request(
        &mut self,
        leader: &NodeId,
        sleep_request: SleepRequest,
    ) -> bool {
        let is_following = self.raft.leader_id() == Some(leader) && !self.raft.is_leader();
        let is_up_to_date = self.current_sleep_request() == sleep_request
            && self.applied_index == sleep_request.index;
        let should_sleep = is_following && is_up_to_date && self.raft.is_quiet();
        self.is_asleep |= should_sleep;
        should_sleep
    }

    /// Records that a follower is asleep. The leader goes to sleep once all followers are asleep.
    pub(super) fn record_sleep_ack(
        &mut self,
        now: Duration,
        follower: &NodeId,
        sleep_ack: SleepRequest,
    ) {
        if self.sleep_request_to_send(now) == Some(sleep_ack) {
            self.sleeping_followers.insert(follower.clone());
            self.is_asleep = self.sleeping_followers.len() == self.raft.peers().len();
        }
    }

    fn current_sleep_request(&self) -> SleepRequest {
        SleepRequest {
            shard: self.id,
            term: self.raft.current_term(),
            index: self.raft.commit_index(),
        }
    }

    /// Returns the heartbeats and heartbeat replies that may be sent while a disk write is in progress.
    pub(super) fn take_messages_during_write(
        &mut self,
        now: Duration,
    ) -> Vec<Outbound<Packet<Command>>> {
        if self.is_asleep {
            return Vec::new();
        }
        self.admission
            .filter(self.raft.take_messages_during_write(now))
    }

    /// Evicts idle records, which must already be archived, and replaces the applied entries with a new snapshot. If
    /// `must_keep_snapshot` is true and there is an earlier snapshot, keeps that snapshot instead and evicts nothing.
    /// Returns the Raft log records for the rewritten log file.
    pub(super) fn compact(&mut self, must_keep_snapshot: bool) -> io::Result<Vec<Record<Command>>> {
        let snapshot = self.raft.persistent().snapshot.clone();
        if let Some(snapshot) = snapshot.filter(|_| must_keep_snapshot) {
            let index = snapshot.last_included_index;
            return Ok(self.raft.compact(index, snapshot.data));
        }
        let idle_keys: Vec<String> = self.idle_records().map(|(key, _)| key.clone()).collect();
        for key in idle_keys {
            self.shard.evict(&key);
        }
        let data = serde_json::to_string(&self.shard)?;
        Ok(self.raft.compact(self.applied_index, data.into()))
    }

    /// Removes from `last_used` every key that has been unused for at least `idle_timeout`.
    pub(super) fn expire_idle_keys(&mut self, now: Duration, idle_timeout: Duration) {
        self.last_used
            .retain(|_, used_at| now < *used_at + idle_timeout);
    }

    /// Returns the records that can be evicted: those that were not used recently and belong to no open order.
    pub(super) fn idle_records(&self) -> impl Iterator<Item = (&String, &shop::Record)> {
        let records = self.shard.closed_records();
        records.filter(|(key, _)| !self.last_used.contains_key(*key))
    }

    /// Counts the records in memory.
    pub(super) fn count_records(&mut self, now: Duration, idle_timeout: Duration) -> RecordCounts {
        self.expire_idle_keys(now, idle_timeout);
        let total = self.shard.record_count();
        let in_use = if self.must_keep_snapshot() {
            total
        } else {
            self.last_used.len() + self.shard.open_orders().count()
        };
        RecordCounts {
            in_use,
            idle: total.saturating_sub(in_use),
        }
    }

    /// Returns an order from memory or from the archive. Returns `None` unless this shard is the order's home shard,
    /// which stores its decision and payments.
    ///
    /// # Errors
    ///
    /// Returns an error if the archive cannot be read.
    pub(super) fn order(&self, archive: &Archive, order: &str) -> io::Result<Option<Order>> {
        let key = order_key(order);
        if self.shard.holds(&key) {
            return Ok(self.shard.order(order).cloned());
        }
        let record = archive.get(self.id, &key)?;
        Ok(record.and_then(shop::Record::into_order))
    }

    /// Executes a command, after restoring its record from the archive if necessary.
    fn execute(
        &mut self,
        now: Duration,
        archive: &Archive,
        command: &Command,
    ) -> io::Result<Output> {
        let key = command.key();
        if !self.shard.holds(&key)
            && let Some(record) = archive.get(self.id, &key)?
        {
            self.shard.restore(key.clone(), record);
        }
        self.last_used.insert(key, now);
        Ok(self.shard.apply(command))
    }

    /// Applies committed entries, and completes the requests that are waiting for them.
    ///
    /// # Errors
    ///
    /// Returns an error if the archive cannot be read or a snapshot cannot be parsed.
    pub(super) fn apply(
        &mut self,
        now: Duration,
        archive: &Archive,
        work: Work<Command>,
    ) -> io::Result<()> {
        if let Some(snapshot) = work.snapshot {
            self.shard = serde_json::from_str(&snapshot.data)?;
            self.applied_index = snapshot.last_included_index;
            self.last_used.clear();
            // Drop the proposals that the snapshot covers. The snapshot does not include their outputs, so their
            // clients must retry.
            self.proposals = self.proposals.split_off(&(self.applied_index + 1));
        }
        for entry in work.committed {
            self.applied_index = entry.index;
            let command = entry.command.as_ref();
            let output = command.map(|command| self.execute(now, archive, command));
            let output = output.transpose()?;
            let proposal = self.proposals.remove(&entry.index);
            if let (Some(output), Some((term, client))) = (output, proposal)
                && term == entry.term
            {
                // The client may have timed out.
                let _ = client.send(output);
            }
        }
        self.confirmed_reads.extend(work.reads);
        let applied_index = self.applied_index;
        self.confirmed_reads.retain(|(read, index)| {
            let is_ready = *index <= applied_index;
            if is_ready && let Some(reader) = self.pending_reads.remove(read) {
                let _ = reader.send(());
            }
            !is_ready
        });
        Ok(())
    }
}

impl SleepRequest {
    pub(super) fn shard(&self) -> ShardId {
        self.shard
    }
}

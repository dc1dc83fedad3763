//! One node's replica of a shard. The replicas of a shard form a Raft group, and [`Group`] is this node's part of it.
//!
//! Each shard holds part of an online shop's data. It keeps a *record* for each order and for each restock (a request
//! that adds stock). Records that have not been used recently are evicted from memory to the node's *archive* on disk.
//! An order is *open* until this shard has finished its part of the order's two-phase commit.
//!
//! An idle group goes to sleep. The leader attaches a sleep request to its heartbeats, and sleeps once all followers
//! have agreed. A follower agrees only if it has committed the whole log. A sleeping group sends nothing and ignores
//! Raft's timeouts. It wakes when a client request arrives, or when a Raft message brings new information. Each replica
//! wakes independently of the others. Sleep is only an optimization, and does not affect correctness.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use glomers::NodeId;
use raft::{
    Admission, AdmissionState, Envelope, Index, LogEnd, Outbound, Output as Work, Packet, Raft,
    ReadId, Record as LogRecord, Rpc, Term,
};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::movement::Movement;
use crate::hardened::archive::Archive;
use crate::hardened::placement::Ranking;
use crate::hardened::shop::{self, Command, Order, Output, Shard, ShardId, order_key};

/// A group goes to sleep after this long without a client request. Failover takes longer in a sleeping group, because
/// nobody notices a dead leader until the next request arrives.
const SLEEP_AFTER: Duration = Duration::from_secs(2);

/// The leader's request to put the group to sleep. A follower acknowledges the request by echoing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SleepRequest {
    shard: ShardId,
    term: Term,
    /// The leader's commit index. The group is idle, so this is also the index of the last log entry.
    index: Index,
}

/// Counts of the order and restock records in memory.
pub(super) struct RecordCounts {
    /// Approximate number of records that can be evicted.
    pub(super) idle: usize,
    /// Number of records that were used recently or cannot be evicted.
    pub(super) in_use: usize,
}

/// This node's replica of a shard, including its part of the shard's Raft group.
pub(super) struct Group {
    id: ShardId,
    raft: Raft<Command>,
    /// If this replica loses its disk, the *admission protocol* keeps the replica from voting until it can safely vote
    /// again.
    admission: Admission<Raft<Command>>,
    shard: Shard,
    applied_index: Index,
    /// Maps the key of each recently used record to the time of its last use.
    last_used: BTreeMap<String, Duration>,
    /// The pending commands that this node proposed, by log index. Each value holds the term of the proposal, and the
    /// channel for the command's output.
    proposals: BTreeMap<Index, (Term, oneshot::Sender<Output>)>,
    pending_reads: BTreeMap<ReadId, oneshot::Sender<()>>,
    /// Reads for which Raft has confirmed this node's leadership. Each read is paired with a log index, and is served
    /// once `applied_index` reaches that index.
    confirmed_reads: Vec<(ReadId, Index)>,
    /// Whether the group has new input for the next iteration of the event loop.
    has_input: bool,
    /// The time of the last client request, or of the last Raft message with new information.
    last_active_at: Duration,
    is_asleep: bool,
    /// The followers that are known to be asleep. Only the leader uses this set.
    sleeping_followers: BTreeSet<NodeId>,
    /// Moves the shard's replicas to other nodes when necessary. If such moves are possible, the group never sleeps.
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

    pub(super) fn is_asleep(&self) -> bool {
        self.is_asleep
    }

    pub(super) fn admission_state(&self) -> &AdmissionState {
        self.admission.state()
    }

    /// Returns the reason why the node must stop, if the admission protocol has found one.
    pub(super) fn admission_failure(&self) -> Option<String> {
        let failure = self.admission.failure()?;
        Some(format!("shard {}: {failure}", self.id))
    }

    /// Returns whether this replica is a voter that may serve its copy of the shard. A replica that starts with an empty
    /// disk may not, until it has been admitted and has applied every entry that a lost disk can have held.
    pub(super) fn is_member(&self) -> bool {
        let index = self.applied_index;
        let term = self.raft.persistent().log.term_at(index).unwrap_or(0);
        let floor = self.admission_state().floor();
        self.raft.is_member() && floor.is_some_and(|floor| LogEnd { term, index } >= floor.log)
    }

    /// Sets the nodes that may hold the shard, in order of preference.
    pub(super) fn set_ranking(&mut self, now: Duration, ranking: Ranking) {
        self.movement.set_ranking(ranking);
        self.wake(now);
    }

    /// Appends a command to the log. The returned channel yields the command's output once it is applied.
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

    /// Starts a linearizable read. The returned channel is notified once it is safe to read the local shard. Returns
    /// `None` if this node is not the leader.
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

    /// Handles a packet from another replica. Most packets wake a sleeping group. The exceptions are heartbeats,
    /// `AppendEntries` replies and `PreVote` replies from the current term. Such packets may simply have been in flight
    /// when the group fell asleep.
    pub(super) fn receive(&mut self, now: Duration, from: &NodeId, envelope: Envelope<Command>) {
        // `note` is the admission protocol's data, which is piggybacked on the packet.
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

    /// Wakes the group, so that Raft's timeouts apply again.
    pub(super) fn wake(&mut self, now: Duration) {
        self.last_active_at = now;
        self.has_input = true;
        self.sleeping_followers.clear();
        if std::mem::take(&mut self.is_asleep) {
            self.raft.resume(now);
        }
    }

    /// Returns Raft's output for this iteration of the event loop, or `None` if nothing has happened since the last
    /// call. `is_tick` is true if the periodic timer has fired. In that case, this method first checks Raft's timeouts,
    /// provided that the group is awake. Diagnostic messages go to `log`.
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
        while let Some(log_message) = self.admission.take_log_message() {
            log(&format!("shard {}: {log_message}", self.id));
        }
        if let Some(snapshot) = self.raft.snapshot_to_provide() {
            let data = self.with_archived_records(&snapshot.data, archive)?;
            self.raft.provide_snapshot(data.into());
        }
        Ok(Some(self.raft.output()))
    }

    /// Takes the messages out of `work`, and returns them as packets. The caller must make the log writes in `work`
    /// durable before it sends these packets.
    pub(super) fn take_messages(
        &mut self,
        work: &mut Work<Command>,
    ) -> Vec<Outbound<Packet<Command>>> {
        self.admission.output(std::mem::take(&mut work.messages))
    }

    /// Returns whether a follower still needs the current snapshot and the entries after it.
    pub(super) fn must_keep_snapshot(&self) -> bool {
        let has_snapshot = self.raft.persistent().snapshot.is_some();
        self.raft.is_sending_snapshot() || has_snapshot && self.raft.has_lagging_follower()
    }

    /// Adds the shard's archived records to the serialized snapshot `data`, and returns the result.
    fn with_archived_records(&self, data: &str, archive: &Archive) -> io::Result<String> {
        let mut shard: Shard = serde_json::from_str(data)?;
        for (key, record) in archive.records_of(self.id)? {
            if !shard.holds(&key) {
                shard.restore(key, record);
            }
        }
        Ok(serde_json::to_string(&shard)?)
    }

    /// Returns the sleep request to attach to outgoing messages. Returns `None` if this node is not the leader, or if
    /// the group must stay awake.
    pub(super) fn sleep_request_to_send(&self, now: Duration) -> Option<SleepRequest> {
        let is_idle = now >= self.last_active_at + SLEEP_AFTER && !self.movement.can_move();
        let may_sleep = is_idle && self.raft.is_leader() && self.raft.is_quiet();
        // Stay awake while an order is open. Only a leader can finish an interrupted two-phase commit, so the followers
        // must be able to notice if the leader fails.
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

    /// Compacts the log, and returns the data that the caller must write to the new log file.
    ///
    /// Normally, this method evicts the shard's idle records, and replaces the applied entries with a new snapshot. The
    /// caller must already have archived those idle records. If `must_keep_snapshot` is true and a snapshot exists,
    /// this method instead keeps that snapshot and evicts nothing.
    pub(super) fn compact(
        &mut self,
        must_keep_snapshot: bool,
    ) -> io::Result<Vec<LogRecord<Command>>> {
        if must_keep_snapshot && let Some(snapshot) = self.raft.persistent().snapshot.clone() {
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

    /// Returns the records that can be evicted. A record qualifies if it was not used recently and does not belong to
    /// an open order.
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

    /// Looks up an order by its ID, in memory or in the archive. Returns `None` if this shard is not the order's *home
    /// shard*, which stores the order's commit decision and payments.
    ///
    /// # Errors
    ///
    /// Returns an error if the archive cannot be read.
    pub(super) fn order(&self, archive: &Archive, order_id: &str) -> io::Result<Option<Order>> {
        let key = order_key(order_id);
        if self.shard.holds(&key) {
            return Ok(self.shard.order(order_id).cloned());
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
            // Drop the proposals that the snapshot covers. The snapshot does not include the outputs of those commands,
            // so the clients must retry.
            self.proposals = self.proposals.split_off(&(self.applied_index + 1));
        }
        for entry in work.committed {
            self.applied_index = entry.index;
            let output = entry
                .command
                .as_ref()
                .map(|command| self.execute(now, archive, command))
                .transpose()?;
            let proposal = self.proposals.remove(&entry.index);
            if let (Some(output), Some((term, client))) = (output, proposal)
                && term == entry.term
            {
                // Ignore a closed channel, because the client may have timed out.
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

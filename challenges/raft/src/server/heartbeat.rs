//! Sends heartbeats and their replies while the disk is busy.
//!
//! The *driver* is the code that performs a server's I/O. It repeatedly takes the server's *output*, which includes
//! records to persist and messages to send. Normally, the messages wait until the records are durable. If heartbeats
//! waited too, an fsync that takes longer than an election timeout would depose a leader.
//!
//! A heartbeat depends on no new records, so the driver sends it during the write. The heartbeat refers only to entries
//! that the follower has already acknowledged, or to the last entry of a snapshot. The follower's reply acknowledges
//! only entries that are already durable. Neither message is sent until the sender's current term is durable.
//!
//! A leader whose disk hangs cannot commit anything, so it must be replaced. A leader therefore stops sending
//! heartbeats once a write has taken longer than [`slow_write_limit`](super::Config::slow_write_limit).

use std::time::Duration;

use glomers::NodeId;

use super::{Raft, Role};
use crate::message::{Appended, Command, Index, Packet, Rpc, Term};

/// The durable state on which a heartbeat reply may depend.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct DurableState {
    term: Term,
    /// The durable part of this server's log matches the leader's log up to this index. That remains true throughout
    /// `term`, because a leader only appends to its log.
    own_match_index: Index,
}

impl<C: Command> Raft<C> {
    /// Returns the messages that may be sent while the latest output is being written. During a write, the driver calls
    /// this method whenever a message arrives, and when a heartbeat is due.
    pub fn take_messages_during_write(&mut self, now: Duration) -> Vec<(NodeId, Packet<C>)> {
        self.advance_clock(now);
        if self
            .heartbeat_deadline_during_write()
            .is_some_and(|due_at| due_at <= self.now)
        {
            self.send_heartbeats();
        }
        self.send_interim_reply();
        std::mem::take(&mut self.during_write_outbox)
    }

    /// Returns the time at which the next heartbeat is due, or `None` if no further heartbeat may be sent during the
    /// current write.
    pub(crate) fn heartbeat_deadline_during_write(&self) -> Option<Duration> {
        let Role::Leader(leader) = &self.role else {
            return None;
        };
        let last_sent_at = leader.last_heartbeat_at.max(self.last_output_at);
        let due_at = last_sent_at + self.config.heartbeat_interval;
        (self.is_term_durable() && due_at < self.write_deadline()).then_some(due_at)
    }

    /// Starts tracking a new write. The previous write has finished, so the state that it stored is now durable.
    pub(super) fn begin_write(&mut self) {
        self.last_output_at = self.now;
        self.delayed_reply = None;
        let next = DurableState {
            term: self.current_term(),
            own_match_index: self.own_match_index,
        };
        self.durable_state = std::mem::replace(&mut self.pending_durable_state, next);
    }

    /// Replies to an AppendEntries request, echoing the request's `round` number. The reply is sent immediately if it
    /// depends only on durable state. Otherwise it is delayed until the next output has been written.
    pub(super) fn reply_to_append_entries(&mut self, to: &NodeId, outcome: Appended, round: u64) {
        let is_durable = match outcome {
            Appended::Matched(index) => {
                self.is_term_durable() && index <= self.durable_state.own_match_index
            }
            Appended::Conflict { .. } => false,
        };
        let rpc = Rpc::AppendEntriesReply { outcome, round };
        if is_durable && self.now < self.write_deadline() {
            self.send_during_write(to, rpc);
        } else {
            self.delayed_reply = Some((to.clone(), round));
            self.send(to, rpc);
        }
    }

    /// Sends an *interim reply* if a slow write is holding up the real reply to the latest AppendEntries request. A
    /// write is slow if it takes longer than a heartbeat interval. The interim reply acknowledges only durable entries,
    /// but it shows the leader that this follower is alive.
    fn send_interim_reply(&mut self) {
        let is_slow = self.now >= self.last_output_at + self.config.heartbeat_interval;
        if !(is_slow && self.is_term_durable() && self.now < self.write_deadline()) {
            return;
        }
        if let Some((leader, round)) = self.delayed_reply.take() {
            let outcome = Appended::Matched(self.durable_state.own_match_index);
            self.send_during_write(&leader, Rpc::AppendEntriesReply { outcome, round });
        }
    }

    fn send_heartbeats(&mut self) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        leader.last_heartbeat_at = self.now;
        let log = &self.persistent.log;
        let mut heartbeats = Vec::new();
        for (id, follower) in &leader.followers {
            let prev_log_index = follower.match_index.max(log.last_included_index());
            let prev_log_term = log.term_at(prev_log_index);
            let heartbeat = Rpc::AppendEntries {
                prev_log_index,
                prev_log_term: prev_log_term.expect("acknowledged entries are in the log"),
                entries: Vec::new(),
                leader_commit: self.commit_index.min(prev_log_index),
                round: follower.sent_round,
            };
            heartbeats.push((id.clone(), heartbeat));
        }
        for (id, heartbeat) in heartbeats {
            self.send_during_write(&id, heartbeat);
        }
    }

    fn send_during_write(&mut self, to: &NodeId, rpc: Rpc<C>) {
        let term = self.current_term();
        self.during_write_outbox
            .push((to.clone(), Packet { term, rpc }));
    }

    fn is_term_durable(&self) -> bool {
        self.durable_state.term == self.current_term()
    }

    /// Returns the time at which the current write counts as hung. After that time, all messages wait for the write to
    /// finish.
    fn write_deadline(&self) -> Duration {
        self.last_output_at + self.config.slow_write_limit
    }
}

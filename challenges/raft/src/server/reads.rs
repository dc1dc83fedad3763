//! Serves linearizable reads without adding entries to the log (Raft paper, §8; Ongaro's dissertation, §6.4).
//!
//! A leader may serve a read from its state machine under two conditions. First, it must confirm that it was still the
//! leader *after* the read arrived. To do so, it sends a *round* of AppendEntries requests, one to each follower, and
//! waits for a majority to reply. One round covers all reads that arrived before the round began. Second, the leader
//! must have applied every entry that was committed before the read arrived. To ensure this, it assigns the read a
//! *read index*, and waits until it has applied the log up to that index.
//!
//! The dissertation uses the leader's `commit_index` as the read index. That is unsafe here. In a cluster of two or
//! three, a follower may commit an entry and reply to a client before the leader's `commit_index` reaches that entry. A
//! later read at the leader could then miss the entry. This implementation therefore uses the index of the leader's
//! last entry. Waiting for that entry costs no extra messages, since the entry is already being replicated.
//!
//! A follower can serve reads too. It requests the read index from the leader, and then reads from its own state
//! machine. The request shows that the follower still recognized the leader after the read arrived, so it counts as
//! that follower's confirmation. In a cluster of two or three, the leader and one follower are a majority, so no round
//! is needed.

use std::collections::VecDeque;
use std::rc::Rc;

use glomers::NodeId;

use super::{NotLeader, Raft, Role};
use crate::message::{Command, Index, ReadId, Rpc};

/// A read that is queued at the leader. It waits until its read index is committed and a majority has confirmed the
/// leadership.
#[derive(Debug)]
pub(super) struct PendingRead {
    id: ReadId,
    /// The requesting follower, or `None` for a read from the leader's own client.
    from: Option<NodeId>,
    /// The read index.
    index: Index,
    /// The number of the round that a majority must acknowledge, or `None` until `begin_round_for_reads` assigns a
    /// round.
    round: Option<u64>,
}

impl<C: Command> Raft<C> {
    /// Requests the read index: the index up to which the log must be applied before a read is served. The result
    /// appears in [`Output::reads`](super::Output::reads). The result may never appear if the leader changes or a
    /// message is lost.
    ///
    /// # Errors
    ///
    /// Returns an error if no leader is known. The call then has no effect.
    pub fn read(&mut self, id: ReadId) -> Result<(), NotLeader> {
        match &self.leader_id {
            None => return Err(NotLeader(None)),
            Some(leader) if *leader == self.id => self.add_pending_read(id, None),
            Some(leader) => self.send(&leader.clone(), Rpc::ReadIndex { id }),
        }
        Ok(())
    }

    pub(super) fn handle_read_index(&mut self, from: &NodeId, id: ReadId) {
        self.add_pending_read(id, Some(from.clone()));
    }

    fn add_pending_read(&mut self, id: ReadId, from: Option<NodeId>) {
        let index = self.log().last_index();
        if let Role::Leader(leader) = &mut self.role {
            leader.reads.push_back(PendingRead {
                id,
                from,
                index,
                round: None,
            });
        }
    }

    /// Handles the leader's reply to a `ReadIndex` request. The reply implies that the leader's log is committed up to
    /// `index`. This follower's log is known to match the leader's only up to `own_match_index`, so the follower
    /// commits up to the smaller of the two indexes.
    pub(super) fn handle_read_index_reply(&mut self, id: ReadId, index: Index) {
        if !self.is_leader() {
            self.commit_to(index.min(self.own_match_index));
            self.output.reads.push((id, index));
        }
    }

    /// Begins a confirmation round for the reads that arrived since the previous round. A read needs no round if the
    /// leader and the requesting follower already form a majority. If that is true of every new read, this method
    /// begins no round.
    pub(super) fn begin_round_for_reads(&mut self) {
        let voters = Rc::clone(&self.voters);
        // The leader counts toward the majority only if it is a voter.
        let majority = self.majority();
        let own_confirmations = usize::from(self.is_member());
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let next_round = leader.round + 1;
        let mut needs_round = false;
        for read in leader.reads.iter_mut().filter(|read| read.round.is_none()) {
            read.round = Some(next_round);
            let requester_is_voter = read.from.as_ref().is_some_and(|id| voters.contains(id));
            needs_round |= own_confirmations + usize::from(requester_is_voter) < majority;
        }
        if needs_round {
            leader.round = next_round;
        }
    }

    /// Answers each pending read that meets two conditions: a majority has confirmed the leadership, and the read index
    /// is committed.
    pub(super) fn release_confirmed_reads(&mut self) {
        let voters = Rc::clone(&self.voters);
        let majority = self.majority();
        let own_confirmations = usize::from(self.is_member());
        let commit_index = self.commit_index;
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let reads = std::mem::take(&mut leader.reads);
        let (ready_reads, waiting_reads): (VecDeque<_>, _) =
            reads.into_iter().partition(|read: &PendingRead| {
                let has_confirmed = |id: &NodeId, acked_round: u64| {
                    let is_requester = read.from.as_ref() == Some(id);
                    let has_acked = read.round.is_some_and(|round| acked_round >= round);
                    (is_requester || has_acked) && voters.contains(id)
                };
                let confirmations = leader
                    .followers
                    .iter()
                    .filter(|(id, follower)| has_confirmed(id, follower.acked_round));
                read.index <= commit_index && own_confirmations + confirmations.count() >= majority
            });
        leader.reads = waiting_reads;
        for PendingRead {
            id, from, index, ..
        } in ready_reads
        {
            match from {
                None => self.output.reads.push((id, index)),
                Some(follower) => self.send(&follower, Rpc::ReadIndexReply { id, index }),
            }
        }
    }
}

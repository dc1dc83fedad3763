//! Log replication and commitment (§5.3 and §5.4.2 of the Raft paper).
//!
//! The sections of this file follow the life cycle of an entry. A client's command is appended to the leader's log,
//! sent to the followers, stored by them, acknowledged, and committed.
//!
//! The *driver* is the code that performs the server's I/O. The leader creates its messages only when the driver calls
//! [`output`](Raft::output). The commands that arrive between two calls are therefore batched into one message per
//! follower.
//!
//! Replication is pipelined: `next_index` advances as soon as entries are sent, and moves back when a follower reports
//! a conflict. A lost message also shows up as a conflict, because the next message would leave a gap in the follower's
//! log. After a conflict, the leader starts *probing*: it sends one request at a time until it finds the last index at
//! which the two logs match.
//!
//! For each follower, the leader keeps a `match_index`, which says how far the two logs are known to match. The
//! follower tracks the same information in its field `own_match_index`.

use glomers::NodeId;

use super::progress::Progress;
use super::{NotLeader, Raft, Role};
use crate::message::{Appended, Command, Entry, Index, Rpc, Term, Voters};
use crate::persistent::Record;

/// Appending commands to the leader's log.
impl<C: Command> Raft<C> {
    /// Appends a client's command to the log, and returns the index of the new entry.
    ///
    /// # Errors
    ///
    /// Returns an error if this server is not the leader. The call then has no effect.
    pub fn propose(&mut self, command: C) -> Result<Index, NotLeader> {
        if !self.is_leader() {
            return Err(NotLeader(self.leader_id.clone()));
        }
        Ok(self.append_command(Some(command)))
    }

    /// Forwards client commands to the leader. The commands may be lost in transit.
    pub fn forward(&mut self, commands: Vec<C>) {
        if let Some(leader) = self.leader_id.clone().filter(|leader| *leader != self.id) {
            self.send(&leader, Rpc::Propose { commands });
        }
    }

    /// Appends commands that a follower forwarded. A server that is not the leader drops them; the
    /// follower forwards them again once it knows the leader.
    pub(super) fn append_forwarded_commands(&mut self, from: &NodeId, commands: Vec<C>) {
        for command in commands {
            if !self.is_leader() {
                return;
            }
            let index = self.append_command(Some(command));
            // In a cluster of two or three servers, the follower can tell on its own that the entry is committed (see
            // `commit_with_leader`). Otherwise, remember which follower forwarded the entry, so that the leader can
            // notify that follower as soon as the entry is committed.
            let follower_commits_locally = self.are_majority(&self.id, from);
            if !follower_commits_locally && let Role::Leader(leader) = &mut self.role {
                leader.forwarders.insert(index, from.clone());
            }
        }
    }

    /// Appends an entry that holds `command`, or a no-op entry if `command` is `None`. Returns the entry's index.
    pub(super) fn append_command(&mut self, command: Option<C>) -> Index {
        self.append_entry(command, None)
    }

    /// Appends an entry in the current term, and returns its index. The entry holds a command, a new configuration
    /// (`voters`) or neither. A leader never removes or replaces entries (§5.3).
    pub(super) fn append_entry(&mut self, command: Option<C>, voters: Option<Voters>) -> Index {
        let index = self.log().last_index() + 1;
        let term = self.current_term();
        self.persist(Record::Entry(Entry {
            index,
            term,
            command,
            voters,
        }));
        self.advance_commit_index();
        index
    }
}

/// Sending entries from the leader.
impl<C: Command> Raft<C> {
    /// Sends each follower its missing entries, or a heartbeat if one is due (Figure 2, rules 3 and 1 for leaders).
    pub(super) fn replicate(&mut self) {
        // To serve reads, the leader confirms its leadership in numbered *rounds* of requests.
        self.begin_round_for_reads();
        for peer in self.peers.clone() {
            self.replicate_to(&peer);
        }
        self.drop_removed_followers();
        for nonvoter in self.nonvoters() {
            self.replicate_to(&nonvoter);
        }
        self.release_confirmed_reads();
    }

    fn replicate_to(&mut self, peer: &NodeId) {
        let now = self.now;
        let last_index = self.log().last_index();
        let snapshot_index = self.log().last_included_index();
        let Role::Leader(leader) = &self.role else {
            return;
        };
        let follower = &leader.followers[peer];
        let is_heartbeat_or_retry_due = follower
            .sent_at
            .is_none_or(|sent_at| now >= sent_at + self.config.heartbeat_interval);
        if follower.next_index <= snapshot_index {
            if is_heartbeat_or_retry_due {
                self.send_snapshot(peer);
            }
            return;
        }
        // The leader must send every follower a request in the current round.
        let round = leader.round;
        let is_probing = follower.is_probing;
        let must_send_request =
            is_heartbeat_or_retry_due || follower.needs_commit_index || follower.sent_round < round;
        let is_responsive = follower.is_responsive(self.now, &self.config);
        let pipeline_end = follower.match_index + self.config.pipeline_max;
        let first_index = follower.next_index;
        let mut next_index = first_index;
        let mut is_first_message = true;
        loop {
            // While probing, the leader sends entries only in a probe or in the retry of a probe. Other requests, such
            // as those for a new round, are empty. So are the probes of a follower that has stopped replying.
            let may_send_entries = if is_probing {
                is_heartbeat_or_retry_due && is_responsive
            } else {
                next_index <= pipeline_end
            };
            let has_entries_to_send = may_send_entries && next_index <= last_index;
            if !(has_entries_to_send || is_first_message && must_send_request) {
                break;
            }
            let sent_count = self.send_entries(peer, next_index, may_send_entries, round);
            if is_probing {
                // It is not yet known how far the logs match, so `next_index` must not advance.
                break;
            }
            next_index += sent_count;
            is_first_message = false;
        }
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let follower = leader.followers.get_mut(peer).expect("peers are followers");
        if must_send_request || next_index > first_index {
            // While probing, an empty request leaves `sent_at` unchanged, so that it does not postpone the next probe.
            if !is_probing || is_heartbeat_or_retry_due {
                follower.sent_at = Some(now);
            }
            follower.sent_round = round;
            follower.needs_commit_index = false;
            follower.next_index = next_index;
        }
    }

    /// Sends one AppendEntries request, and returns the number of entries in it. If `with_entries` is true, the request
    /// carries entries from `next_index` onward. Otherwise it is empty.
    pub(super) fn send_entries(
        &mut self,
        peer: &NodeId,
        next_index: Index,
        with_entries: bool,
        round: u64,
    ) -> Index {
        let entries = if with_entries {
            self.log()
                .entries_from(next_index, self.config.message_bytes_max)
        } else {
            Vec::new()
        };
        let count = entries.len() as Index;
        let prev_log_index = next_index - 1;
        let prev_log_term = self.log().term_at(prev_log_index);
        let request = Rpc::AppendEntries {
            prev_log_index,
            prev_log_term: prev_log_term.expect("the preceding entry's term is known"),
            entries,
            leader_commit: self.commit_index,
            round,
        };
        self.send(peer, request);
        count
    }
}

/// Storing entries on a follower.
impl<C: Command> Raft<C> {
    /// Handles an AppendEntries request. The numbered comments are the receiver's rules 2 to 5 in Figure 2.
    pub(super) fn handle_append_entries(
        &mut self,
        prev_log_index: Index,
        prev_log_term: Term,
        entries: Vec<Entry<C>>,
        leader_commit: Index,
    ) -> Appended {
        // 2. The log must contain the entry that precedes the new ones.
        if let Err(conflict) = self.log().check(prev_log_index, prev_log_term) {
            return conflict;
        }
        let last_new_index = prev_log_index + entries.len() as Index;
        for entry in entries {
            // 3. A conflicting entry is removed, along with all later entries. If a matching entry is already present,
            //    the later entries are kept. They may come from a newer message that overtook this message.
            // 4. A missing entry is appended.
            let is_present = entry.index <= self.log().last_included_index()
                || self.log().term_at(entry.index) == Some(entry.term);
            if !is_present {
                assert!(
                    entry.index > self.commit_index,
                    "state machine safety: {} would overwrite its committed entry {}",
                    self.id,
                    entry.index
                );
                self.persist(Record::Entry(entry));
            }
        }
        // The entries in this server's snapshot also match the leader's log. They are committed, and a leader has every
        // committed entry.
        let match_index = last_new_index.max(self.log().last_included_index());
        self.own_match_index = self.own_match_index.max(match_index);
        // 5. Adopt the leader's commit index, but only as far as the logs are known to match.
        self.commit_to(leader_commit.min(self.own_match_index));
        self.commit_with_leader();
        Appended::Matched(match_index)
    }

    /// Commits the entries that both the leader and this follower have, if these two servers form a majority. That is
    /// the case in a cluster of two or three servers.
    ///
    /// The leader persisted each entry before sending it, and this follower is storing it now. An entry of the current
    /// term is therefore committed, even if the leader does not know it yet (§5.3, §5.4.2). The follower can then reply
    /// to its client without waiting for another message from the leader.
    ///
    /// This method commits only up to `own_match_index`, because the leader may lack this follower's later entries. The
    /// leader is guaranteed to have every entry up to `own_match_index`. That index advances only on messages of the
    /// current term, and a leader never removes entries during its term.
    ///
    /// The first commit is left to the leader. Until then, the leader and this message may be all that has any entry. If
    /// the leader then lost its disk, no roll call could reveal the entry.
    ///
    /// Because a follower can commit first, a client may see the result of an entry before the leader's `commit_index`
    /// reaches that entry. The [`reads`](super::reads) module takes this lag into account.
    fn commit_with_leader(&mut self) {
        let leader_id = self.leader_id.as_ref();
        if leader_id.is_some_and(|leader| self.are_majority(leader, &self.id))
            && self.commit_index > 0
            && self.log().term_at(self.own_match_index) == Some(self.current_term())
        {
            self.commit_to(self.own_match_index);
        }
    }
}

/// Counting acknowledgements on the leader.
impl<C: Command> Raft<C> {
    pub(super) fn handle_append_entries_reply(
        &mut self,
        from: &NodeId,
        outcome: Appended,
        round: u64,
    ) {
        let Some(follower) = self.record_reply(from) else {
            return;
        };
        follower.acked_round = follower.acked_round.max(round);
        match outcome {
            Appended::Matched(match_index) => {
                follower.match_index = follower.match_index.max(match_index);
                follower.next_index = follower.next_index.max(match_index + 1);
                follower.is_probing = false;
                self.record_learner_progress(from);
                self.advance_commit_index();
            }
            Appended::Conflict {
                prev_log_index,
                term,
                index,
            } => self.rewind_next_index(from, prev_log_index, term, index),
        }
    }

    /// Records the time of a reply. Returns the follower's progress, or `None` if this server is not the leader or does
    /// not replicate to `from`.
    pub(super) fn record_reply(&mut self, from: &NodeId) -> Option<&mut Progress> {
        let now = self.now;
        let Role::Leader(leader) = &mut self.role else {
            return None;
        };
        let follower = leader.followers.get_mut(from)?;
        // A new leader gives each follower a grace period by setting `last_heard_at` to a future time. The follower's
        // first reply ends that period.
        follower.last_heard_at = now;
        Some(follower)
    }

    /// Moves `next_index` back after a conflict (§5.3). Skips all entries of the conflicting term in one step.
    /// `prev_log_index`, `conflict_term` and `conflict_index` come from [`Appended::Conflict`].
    fn rewind_next_index(
        &mut self,
        from: &NodeId,
        prev_log_index: Index,
        conflict_term: Option<Term>,
        conflict_index: Index,
    ) {
        let last_of_conflicting_term =
            conflict_term.and_then(|term| self.log().last_index_of_term(term));
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let Some(follower) = leader.followers.get_mut(from) else {
            return;
        };
        // If the follower no longer has the last entry that it acknowledged, it may have lost its disk, so reset
        // `match_index`. The conflict could also come from a late reply to an old request, but the reset is safe in
        // that case too.
        if prev_log_index == follower.match_index && prev_log_index + 1 == follower.next_index {
            follower.match_index = 0;
        }
        // Ignore a late reply to an earlier message.
        let is_late = prev_log_index <= follower.match_index
            || prev_log_index >= follower.next_index
            || (follower.is_probing && prev_log_index != follower.next_index - 1);
        if is_late {
            return;
        }
        let next_index = last_of_conflicting_term.map_or(conflict_index, |last| last + 1);
        follower.next_index = next_index.clamp(follower.match_index + 1, prev_log_index);
        follower.is_probing = true;
        follower.sent_at = None;
    }

    /// Advances the commit index (Figure 2, rule 4 for leaders). Once a majority has stored an entry **of the current
    /// term**, that entry and all earlier entries are committed. Entries of earlier terms are never committed by
    /// counting replicas (Figure 8).
    fn advance_commit_index(&mut self) {
        let Role::Leader(leader) = &self.role else {
            return;
        };
        let match_index = |voter: &NodeId| match leader.followers.get(voter) {
            Some(follower) => follower.match_index,
            // The only voter that is not a follower is this leader.
            None => self.log().last_index(),
        };
        let mut match_indices: Vec<Index> = self.voters.iter().map(match_index).collect();
        match_indices.sort_unstable_by(|a, b| b.cmp(a));
        let index = match_indices[self.majority() - 1];
        if index <= self.commit_index || self.log().term_at(index) != Some(self.current_term()) {
            return;
        }
        let configuration_index = self.configuration_index;
        let commits_configuration =
            self.commit_index < configuration_index && configuration_index <= index;
        self.commit_to(index);
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if commits_configuration {
            // The new configuration may exclude this leader, which then steps down before its next heartbeat. So tell
            // the followers about the commit now.
            for follower in leader.followers.values_mut() {
                follower.needs_commit_index = true;
            }
        }
        let uncommitted = leader.forwarders.split_off(&(index + 1));
        for forwarder in std::mem::replace(&mut leader.forwarders, uncommitted).into_values() {
            if let Some(follower) = leader.followers.get_mut(&forwarder) {
                follower.needs_commit_index = true;
            }
        }
    }
}

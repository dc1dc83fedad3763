//! Leader election: pre-votes, votes and role transitions (Raft paper, §5.2 and §5.4.1).
//!
//! When a server's election timeout expires, the server first asks its peers whether they would vote for it. This is
//! the *pre-vote* (Ongaro's dissertation, §9.6). The server enters the next term and requests real votes only after a
//! majority has granted the pre-vote. A server that was cut off by a partition therefore does not increment its term,
//! and does not depose a working leader when the partition heals.
//!
//! Two servers whose timeouts expire within one message delay would both win their pre-votes, and split the vote. They
//! see each other's requests first, so one of them gives way. On a slow network it does so for longer, because the
//! other's request for votes is several timeouts away.
//!
//! If an election times out, the candidate starts a pre-vote for the next term, but keeps counting late votes for the
//! current term. An election can therefore succeed even if messages take longer than the timeout.

use std::collections::BTreeSet;

use glomers::NodeId;
use rand::RngExt;

use super::progress::Leader;
use super::{Raft, Role};
use crate::message::{Command, Index, Rpc, Term, Voters};

/// The most election timeouts for which a candidate keeps giving way after the first reply to its pre-vote. By default,
/// that covers latencies of up to 2 s. After a partition, a rival that cannot win delays the election by as much.
const MAX_PATIENCE: u32 = 5;

/// A candidate's tally of pre-votes and votes.
#[derive(Clone, Debug, Default)]
pub(super) struct Candidate {
    /// Servers that were asked for a pre-vote since the last election timeout.
    asked_servers: BTreeSet<NodeId>,
    /// Servers that would vote for the candidate in the next term. The candidate is among them unless it has given way
    /// to a rival since its last election timeout, or still has patience with that rival.
    pre_votes: BTreeSet<NodeId>,
    /// Servers that voted for the candidate in the current term. The set is empty until the candidate wins a pre-vote
    /// and starts the election.
    votes: BTreeSet<NodeId>,
    /// Whether any server has replied to a pre-vote.
    has_reply: bool,
    /// Counts the election timeouts up until the first reply, and down after it. It is thus positive for two round trips,
    /// and always 0 on a fast network.
    patience: u32,
}

impl Candidate {
    /// Begins the next attempt of the server `id`.
    fn retry(&mut self, id: &NodeId) {
        let is_first_attempt = self.asked_servers.is_empty();
        if self.has_reply {
            self.patience = self.patience.saturating_sub(1);
        } else if !is_first_attempt {
            self.patience = MAX_PATIENCE.min(self.patience + 1);
        }
        if self.patience == 0 {
            self.pre_votes.insert(id.clone());
        }
        self.asked_servers = BTreeSet::from([id.clone()]);
    }
}

impl<C: Command> Raft<C> {
    /// Starts a pre-vote after an election timeout (Figure 2, rule 2 for followers and rule 4 for candidates).
    pub(super) fn start_pre_vote(&mut self) {
        self.leader_id = None;
        self.reset_election_deadline();
        if !self.may_campaign() {
            self.role = Role::Follower;
            return;
        }
        let mut candidate = match std::mem::replace(&mut self.role, Role::Follower) {
            Role::Candidate(candidate) => candidate,
            _ => Candidate::default(),
        };
        candidate.retry(&self.id);
        self.role = Role::Candidate(candidate);
        let peers = self.peers.clone();
        self.request_pre_votes(&peers);
        self.start_election_if_pre_vote_won();
    }

    /// Requests a pre-vote from `servers`. Skips any server that has already been asked since the last election
    /// timeout.
    fn request_pre_votes(&mut self, servers: &[NodeId]) {
        let last_log_index = self.log().last_index();
        let last_log_term = self.log().last_term();
        for server in servers {
            let request = Rpc::PreVote {
                last_log_index,
                last_log_term,
            };
            if let Role::Candidate(candidate) = &mut self.role
                && candidate.asked_servers.insert(server.clone())
            {
                self.send(server, request);
            }
        }
    }

    /// Grants a pre-vote if the candidate's log is up-to-date and this server knows of no working leader.
    pub(super) fn handle_pre_vote(
        &mut self,
        from: &NodeId,
        last_log_index: Index,
        last_log_term: Term,
    ) {
        let has_leader = self.last_leader_contact_at.is_some_and(|last_heard_at| {
            self.leader_id.is_some()
                && self.now < last_heard_at + self.config.election_timeout.start
        });
        let granted =
            !has_leader && !self.is_leader() && self.is_up_to_date(last_log_index, last_log_term);
        if granted {
            self.give_way_to_better_rival(from, last_log_index, last_log_term);
        }
        // If the candidate is not a voter, tell it who the voters are; see `handle_pre_vote_reply`.
        let voters = (!self.is_voter(from)).then(|| self.voters().clone());
        self.send(from, Rpc::PreVoteReply { granted, voters });
        self.notify_if_removed(from);
    }

    /// Withdraws from the pre-vote until the next election timeout if the rival has a more up-to-date log, or an equal
    /// log and a lower ID. The timeout is not postponed, so a rival that cannot win delays only the current attempt, and
    /// on a slow network up to [`MAX_PATIENCE`] more.
    fn give_way_to_better_rival(
        &mut self,
        rival: &NodeId,
        last_log_index: Index,
        last_log_term: Term,
    ) {
        let own_log_end = (self.log().last_term(), self.log().last_index());
        let is_better = (last_log_term, last_log_index) > own_log_end || *rival < self.id;
        if is_better
            && self.is_voter(rival)
            && let Role::Candidate(candidate) = &mut self.role
        {
            candidate.pre_votes.remove(&self.id);
        }
    }

    /// Counts a pre-vote. A grant outlasts election timeouts, so that a pre-vote can succeed on a slow network. A
    /// refusal therefore withdraws the peer's earlier grant: the peer may have heard from a leader since.
    ///
    /// This server may have been removed from the cluster without noticing. A peer that knows of the removal puts the
    /// new list of voters in `voters`. This server then asks those voters for pre-votes too. One of these requests can
    /// reach the leader, which then [notifies](Self::notify_if_removed) this server of its removal.
    pub(super) fn handle_pre_vote_reply(
        &mut self,
        from: &NodeId,
        granted: bool,
        voters: Option<Voters>,
    ) {
        self.request_pre_votes(voters.as_deref().unwrap_or_default());
        let Role::Candidate(candidate) = &mut self.role else {
            return;
        };
        candidate.has_reply = true;
        if granted {
            candidate.pre_votes.insert(from.clone());
            self.start_election_if_pre_vote_won();
        } else {
            candidate.pre_votes.remove(from);
        }
    }

    /// Returns the peers that have not granted this server's pre-vote. There are none unless the server is a candidate.
    pub(crate) fn missing_pre_votes(&self) -> Vec<&str> {
        let Role::Candidate(candidate) = &self.role else {
            return Vec::new();
        };
        self.peers
            .iter()
            .filter(|peer| !candidate.pre_votes.contains(*peer))
            .map(|peer| &**peer)
            .collect()
    }

    /// Starts an election once a majority has granted the pre-vote (Figure 2, rule 1 for candidates).
    fn start_election_if_pre_vote_won(&mut self) {
        match &self.role {
            Role::Candidate(candidate)
                if self.may_start_election
                    && candidate.pre_votes.contains(&self.id)
                    && self.count_voters(&candidate.pre_votes) >= self.majority() => {}
            _ => return,
        }
        let id = self.id.clone();
        self.persist_term(self.current_term() + 1, Some(&id));
        self.own_match_index = 0;
        self.incoming_snapshot = None;
        self.role = Role::Candidate(Candidate {
            votes: BTreeSet::from([id]),
            ..Candidate::default()
        });
        self.reset_election_deadline();
        let last_log_index = self.log().last_index();
        let last_log_term = self.log().last_term();
        for peer in self.peers.clone() {
            let request = Rpc::RequestVote {
                last_log_index,
                last_log_term,
            };
            self.send(&peer, request);
        }
        self.become_leader_if_elected();
    }

    /// Handles RequestVote (Figure 2, rule 2 for the receiver). A server votes for at most one candidate per term. The
    /// candidate's log must be at least as up-to-date as the server's own log.
    pub(super) fn handle_request_vote(
        &mut self,
        from: &NodeId,
        last_log_index: Index,
        last_log_term: Term,
    ) {
        let voted_for = self.persistent.voted_for.as_deref();
        let vote_granted = voted_for.is_none_or(|candidate| candidate == &**from)
            && self.is_up_to_date(last_log_index, last_log_term);
        if vote_granted {
            if voted_for.is_none() {
                // Persist the vote, so that it is on disk before the reply is sent.
                self.persist_term(self.current_term(), Some(from));
            }
            self.reset_election_deadline();
        }
        self.send(from, Rpc::RequestVoteReply { vote_granted });
    }

    /// Counts a vote. A candidate counts votes only after it has won a pre-vote and voted for itself.
    ///
    /// That rule matters for a leader that has stepped down or restarted. Such a server may receive late duplicates of
    /// the votes that elected it. If these votes reelected it in the same term, late replies to its old heartbeats
    /// would seem to confirm its leadership. It could then serve stale reads.
    pub(super) fn handle_request_vote_reply(&mut self, from: &NodeId, vote_granted: bool) {
        match &mut self.role {
            Role::Candidate(candidate) if vote_granted && candidate.votes.contains(&self.id) => {
                candidate.votes.insert(from.clone());
                self.become_leader_if_elected();
            }
            _ => {}
        }
    }

    /// Becomes the leader once a majority has voted for this server (Figure 2, rule 2 for candidates).
    fn become_leader_if_elected(&mut self) {
        match &self.role {
            Role::Candidate(candidate)
                if self.count_voters(&candidate.votes) >= self.majority() =>
            {
                self.become_leader();
            }
            _ => {}
        }
    }

    /// Returns whether a candidate's log is at least as up-to-date as this server's log. Logs are compared by the term
    /// of their last entry, and then by length (§5.4.1).
    fn is_up_to_date(&self, last_log_index: Index, last_log_term: Term) -> bool {
        (last_log_term, last_log_index) >= (self.log().last_term(), self.log().last_index())
    }

    /// Becomes the leader and appends a no-op entry. A new leader must commit an entry from its own term to learn which
    /// earlier entries are committed (§8).
    fn become_leader(&mut self) {
        // On a slow network, a follower's first reply may be late. Set `last_heard_at` to a time in the future, so that
        // `check_quorum` waits longer for that reply.
        let last_heard_at = self.now + self.config.election_timeout.end * 3;
        let next_index = self.log().last_index() + 1;
        self.role = Role::Leader(Leader::new(&self.peers, next_index, last_heard_at));
        self.leader_id = Some(self.id.clone());
        self.append_command(None);
    }

    /// Becomes a follower with no known leader. Advances to `term` if it is later than the current term.
    pub(super) fn become_follower(&mut self, term: Term) {
        if term > self.current_term() {
            self.persist_term(term, None);
            self.own_match_index = 0;
        }
        if !matches!(self.role, Role::Follower) {
            self.reset_election_deadline();
        }
        self.role = Role::Follower;
        self.leader_id = None;
        self.incoming_snapshot = None;
    }

    /// Becomes a follower of `leader`, which has sent an AppendEntries or InstallSnapshot request in the current term
    /// (Figure 2, rule 3 for candidates).
    pub(super) fn follow_leader(&mut self, leader: &NodeId) {
        assert!(
            !self.is_leader(),
            "election safety: {} and {leader} both lead term {}",
            self.id,
            self.current_term()
        );
        self.role = Role::Follower;
        self.leader_id = Some(leader.clone());
        self.last_leader_contact_at = Some(self.now);
        self.reset_election_deadline();
    }

    /// Steps down if this leader has not heard from a majority within an election timeout. A leader must not keep
    /// accepting commands that it cannot commit (dissertation, §6.2).
    pub(super) fn check_quorum(&mut self) {
        let Role::Leader(leader) = &self.role else {
            return;
        };
        if self.now < leader.skips_quorum_checks_until {
            return;
        }
        let responsive_servers = leader
            .followers
            .iter()
            .filter(|(_, follower)| follower.is_responsive(self.now, &self.config))
            .map(|(id, _)| id)
            .chain([&self.id]);
        if self.count_voters(responsive_servers) < self.majority() {
            self.become_follower(self.current_term());
        }
    }

    pub(super) fn reset_election_deadline(&mut self) {
        let timeout = self.rng.random_range(self.config.election_timeout.clone());
        self.election_deadline = self.now + timeout;
    }
}

//! The voter role: grants votes and follows a leader. A leader holds a *lease*, a time-limited right to lead. Each time
//! the leader renews its lease, the voter *promises* not to vote for another node. The promise lasts slightly longer
//! than the lease.

use std::time::Duration;

use glomers::NodeId;

use super::{Elector, Role};
use crate::hardened::message::{Message, Packet, Term};

impl Elector {
    /// Returns whether the node must not vote, because its promise or its own lease has not expired.
    fn must_not_vote(&self, now: Duration) -> bool {
        match &self.role {
            Role::Leader(leader) => now < self.lease_until(leader).saturating_add(self.slack()),
            _ => now < self.promise_until,
        }
    }

    /// Handles a pre-vote request, which asks whether this node would vote for the sender. The reply is not binding.
    pub(super) fn on_pre_vote_request(
        &mut self,
        now: Duration,
        from: &NodeId,
        term: Term,
        sent_at_micros: u64,
    ) {
        if term <= self.term {
            return self.send(from, Message::Refused);
        }
        if self.must_not_vote(now) {
            return;
        }
        // `term` is the term that the candidate proposes. Advance to `term - 1` before granting the pre-vote, so that a
        // candidate is never more than one term ahead of a quorum. A node that has lost its disk relies on this rule.
        // If the highest term in a quorum is T, that node cannot have voted in any term after T + 1.
        if term - 1 > self.term {
            self.enter_term(now, term - 1);
        }
        let message = Message::PreVoteGranted { sent_at_micros };
        self.output
            .messages
            .push((from.clone(), Packet { term, message }));
        self.defer_to(now, from);
    }

    /// Postpones this node's own candidacy in favor of another candidate. The node never defers twice in a row, because
    /// the other candidate may be unable to receive votes. Deferring to such a candidate repeatedly would leave the
    /// cluster without a leader.
    ///
    /// If both nodes are candidates, the node that comes later in the *order of succession* defers. That order is the
    /// node list, starting after the last leader.
    fn defer_to(&mut self, now: Duration, other_candidate: &NodeId) {
        let should_defer = match &self.role {
            Role::Candidate(candidate) => {
                candidate.is_in_pre_vote()
                    && self.succession_rank(other_candidate) < self.succession_rank(&self.id)
            }
            Role::Follower => true,
            Role::Leader(_) => false,
        };
        if should_defer && !self.has_postponed_candidacy {
            self.has_postponed_candidacy = true;
            self.role = Role::Follower;
            self.election_at = self.election_at.max(self.randomized_election_deadline(now));
        }
    }

    /// Votes at most once in a term, and never while a promise or the node's own lease is in effect. A request that
    /// arrives during that time changes nothing, not even the node's term.
    pub(super) fn on_vote_request(&mut self, now: Duration, from: &NodeId, term: Term) {
        if term < self.term {
            return self.send(from, Message::Refused);
        }
        if self.must_not_vote(now) {
            return;
        }
        if term > self.term {
            self.enter_term(now, term);
        }
        match &self.voted_for {
            None => self.persist_term_and_vote(term, Some(from.clone())),
            // The request arrived twice, or the reply was lost.
            Some(candidate) if candidate == from => {}
            Some(_) => return,
        }
        self.election_at = self.randomized_election_deadline(now);
        self.send(from, Message::VoteGranted);
    }

    /// Follows the leader of a term and promises not to vote for another node. Returns `true` on success. If the term
    /// is stale, makes no promise and returns `false`.
    ///
    /// It is safe to follow a new leader even while a promise to an old leader is in effect. One quorum granted the old
    /// lease, and another elected the new leader, so some voter belongs to both. That voter could not vote until its
    /// own promise had expired. The old lease has therefore expired too.
    pub(super) fn follow_leader(&mut self, now: Duration, leader: &NodeId, term: Term) -> bool {
        if term < self.term {
            self.send(leader, Message::Refused);
            return false;
        }
        if term > self.term || self.voted_for.is_none() {
            // Persist the leader as this node's vote before replying, so that the node cannot vote in this term after a
            // restart.
            self.persist_term_and_vote(term, Some(leader.clone()));
        }
        self.role = Role::Follower;
        self.leader = Some(leader.clone());
        self.last_leader = self.leader.clone();
        self.promise_until = self.promise_until.max(now + self.timing.promise);
        self.election_at = self.staggered_election_deadline(self.promise_until);
        self.has_postponed_candidacy = false;
        true
    }
}

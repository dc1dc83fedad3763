//! The candidate role. An election has two stages: a pre-vote, and then the real vote.
//!
//! In the *pre-vote*, a candidate asks the other nodes whether they would vote for it. No node increments its term
//! during the pre-vote. A partitioned node therefore cannot inflate its term, and so does not depose a working leader
//! after the partition heals. The `raft` crate works the same way.

use std::collections::BTreeSet;
use std::time::Duration;

use glomers::NodeId;

use super::leader::Leader;
use super::{Elector, Role};
use crate::hardened::message::{Message, Packet, Term};

/// A node that is trying to be elected.
#[derive(Debug)]
pub(super) struct Candidate {
    /// The term that the candidate wants to lead.
    term: Term,
    stage: Stage,
    /// The nodes that have granted their vote or pre-vote in this stage, including the candidate.
    supporters: BTreeSet<NodeId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    PreVote,
    Vote,
}

impl Candidate {
    /// Returns whether the candidate is still in the pre-vote stage, and so has not yet voted for itself.
    pub(super) fn is_in_pre_vote(&self) -> bool {
        self.stage == Stage::PreVote
    }
}

impl Elector {
    /// Starts a pre-vote for the next term. This method is called when the leader's heartbeats have stopped or the
    /// previous election has failed.
    pub(super) fn request_pre_votes(&mut self, now: Duration) {
        let last_pre_vote_failed =
            matches!(&self.role, Role::Candidate(candidate) if candidate.is_in_pre_vote());
        self.leader = None;
        self.has_postponed_candidacy = false;
        self.start_stage(now, Stage::PreVote, self.term + 1);
        if last_pre_vote_failed {
            // The last pre-vote failed, so this node probably cannot reach a quorum. Retrying less often is harmless:
            // if there is a leader, this node will hear from it after reconnecting.
            self.election_at += self.timing.election_timeout * 2;
        }
    }

    pub(super) fn on_pre_vote_granted(&mut self, now: Duration, from: &NodeId, term: Term) {
        if self.record_vote(from, Stage::PreVote, term) {
            self.request_votes(now, term);
        }
    }

    fn request_votes(&mut self, now: Duration, term: Term) {
        self.persist_term_and_vote(term, Some(self.id.clone()));
        self.start_stage(now, Stage::Vote, term);
    }

    pub(super) fn on_vote_granted(&mut self, now: Duration, from: &NodeId, term: Term) {
        if self.record_vote(from, Stage::Vote, term) {
            self.become_leader(now);
        }
    }

    /// Starts the pre-vote or the vote by sending a request to all other nodes.
    fn start_stage(&mut self, now: Duration, stage: Stage, term: Term) {
        self.election_at = self.randomized_election_deadline(now);
        self.role = Role::Candidate(Candidate {
            term,
            stage,
            supporters: BTreeSet::from([self.id.clone()]),
        });
        let message = match stage {
            Stage::PreVote => Message::PreVote {
                sent_at_micros: now.as_micros() as u64,
            },
            Stage::Vote => Message::Vote,
        };
        let requests = self
            .peers()
            .into_iter()
            .map(|peer| (peer, Packet { term, message }));
        self.output.messages.extend(requests);
        // A node without peers is a quorum by itself.
        if self.quorum() == 1 {
            match stage {
                Stage::PreVote => self.request_votes(now, term),
                Stage::Vote => self.become_leader(now),
            }
        }
    }

    /// Records a vote or pre-vote, and returns whether this node now has a quorum. A vote for a different stage or term
    /// is ignored, and the method returns `false`.
    fn record_vote(&mut self, from: &NodeId, stage: Stage, term: Term) -> bool {
        let quorum_size = self.quorum();
        match &mut self.role {
            Role::Candidate(candidate) if (candidate.stage, candidate.term) == (stage, term) => {
                candidate.supporters.insert(from.clone());
                candidate.supporters.len() >= quorum_size
            }
            _ => false,
        }
    }

    /// Makes this node the leader of the current term. The leader acquires and extends its lease by sending *renewal*
    /// messages to its peers. The lease starts as soon as a quorum has acknowledged a renewal.
    fn become_leader(&mut self, now: Duration) {
        self.leader = Some(self.id.clone());
        self.last_leader = self.leader.clone();
        self.role = Role::Leader(Leader::new(now));
        self.send_renewals(now);
    }
}

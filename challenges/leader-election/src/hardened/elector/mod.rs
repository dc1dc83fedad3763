//! The election algorithm as a pure state machine, with no disk, network or clock.
//!
//! [`step`](Elector::step) handles a message, and [`tick`](Elector::tick) handles timeouts. Both take the current time
//! of the node's monotonic clock. [`output`](Elector::output) returns the resulting actions. As in Raft, **the caller
//! must write the output's term and vote to disk before it sends the output's messages.**
//!
//! A leader holds a *lease*, a time-limited right to lead, which it renews by sending messages to the other nodes. A
//! node that receives a renewal *promises* not to vote for anyone else. The promise lasts slightly longer than the
//! lease.
//!
//! Module `candidate` runs elections, module `leader` renews the lease, and module `voter` grants votes. Module
//! `participant` connects the elector to the [admission](raft::Admission) protocol, which decides when a node with an
//! empty disk may vote.

mod candidate;
mod leader;
mod participant;
mod voter;

#[cfg(test)]
mod tests;

use std::time::Duration;

use glomers::NodeId;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use self::candidate::Candidate;
use self::leader::Leader;
use super::timing::Timing;
use crate::hardened::message::{Message, Packet, Term};

/// Limits the unsent messages in the output. The limit is this constant times the cluster size.
///
/// Replies wait in the output until a disk write finishes, so they pile up if a write hangs. At the limit, the node
/// drops incoming messages and thus creates no more replies. A working disk keeps the output far below the limit,
/// because a peer sends fewer than ten requests per lease period.
const MAX_UNSENT_PER_NODE: usize = 64;

/// The longest round trip that a node allows for. Its only measurement may be one that a pause has prolonged, so a higher
/// limit could delay an election on a fast network by more.
const MAX_SLACK: Duration = Duration::from_secs(4);

/// The election state machine of one node. The node is a follower, a candidate or the leader.
pub(super) struct Elector {
    id: NodeId,
    /// All nodes, in the same order on every node.
    nodes: Vec<NodeId>,
    timing: Timing,
    rng: ChaCha8Rng,

    /// The latest term that the node has seen. It is persisted.
    term: Term,
    /// This node's vote in `term`. A node that follows a leader without having voted stores that leader here. The vote
    /// is persisted.
    voted_for: Option<NodeId>,

    role: Role,
    /// The leader of `term`, once it is known.
    leader: Option<NodeId>,
    /// The most recent known leader. When its lease ends, the other nodes become candidates one after another, in the
    /// *order of succession*. That is the order of `nodes`, starting with the node after this leader.
    last_leader: Option<NodeId>,
    /// The time at which the node's promise expires. Until then, the node grants no votes.
    promise_until: Duration,
    /// The time at which a follower or candidate starts an election. A leader ignores this field.
    election_at: Duration,
    /// Whether the node has *deferred* to another candidate by postponing its own candidacy.
    has_postponed_candidacy: bool,
    /// The shortest round trip of any pre-vote or renewal. A longer one may be due to a fault, which must not slow down
    /// elections.
    min_round_trip: Option<Duration>,
    output: Output,
}

/// The actions that a node requests from the code that performs its I/O.
#[derive(Debug, Default)]
pub(super) struct Output {
    /// The term and the vote, if they changed. They must be on disk before the messages are sent.
    pub vote: Option<(Term, Option<NodeId>)>,
    /// Messages to other nodes.
    pub messages: Vec<(NodeId, Packet)>,
}

#[derive(Debug)]
enum Role {
    Follower,
    Candidate(Candidate),
    Leader(Leader),
}

impl Elector {
    /// Creates a node from the term and vote on its disk. `term` is 0 if the disk is empty, and `now` is the
    /// current time of the node's clock.
    ///
    /// Promises are not persisted. A restarted node therefore does not vote until any promise from before the restart
    /// has expired.
    pub(super) fn new(
        id: NodeId,
        nodes: &[NodeId],
        timing: Timing,
        seed: u64,
        (term, voted_for): (Term, Option<NodeId>),
        now: Duration,
    ) -> Self {
        let may_have_promised = term > 0;
        let promise_until = if may_have_promised {
            now + timing.promise
        } else {
            now
        };
        let mut elector = Self {
            id,
            nodes: nodes.to_vec(),
            timing,
            rng: ChaCha8Rng::seed_from_u64(seed),
            term,
            voted_for,
            role: Role::Follower,
            leader: None,
            last_leader: None,
            promise_until,
            election_at: now,
            has_postponed_candidacy: false,
            min_round_trip: None,
            output: Output::default(),
        };
        elector.election_at = elector.staggered_election_deadline(promise_until);
        elector
    }

    /// Returns the current leader and its term, as far as the node knows. A leader reports itself only while
    /// its lease is valid. A follower reports its leader until it starts an election or enters a new term.
    pub(super) fn leader(&self, now: Duration) -> Option<(NodeId, Term)> {
        let is_current = match &self.role {
            Role::Leader(leader) => now < self.lease_until(leader),
            Role::Follower => now < self.election_at,
            Role::Candidate(_) => false,
        };
        if !is_current {
            return None;
        }
        Some((self.leader.clone()?, self.term))
    }

    /// Returns whether the node is a candidate.
    pub(super) fn is_candidate(&self) -> bool {
        matches!(self.role, Role::Candidate(_))
    }

    /// Returns the latest term that the node has seen.
    pub(super) fn term(&self) -> Term {
        self.term
    }

    /// Returns the time at which [`tick`](Self::tick) is due. An incoming message may change this time.
    pub(super) fn deadline(&self) -> Duration {
        match &self.role {
            Role::Leader(leader) => leader.renew_at.min(self.resign_at(leader)),
            _ => self.election_at,
        }
    }

    /// Performs the actions that are due at this time.
    pub(super) fn tick(&mut self, now: Duration) {
        match &self.role {
            Role::Leader(leader) if now >= self.resign_at(leader) => self.resign(now),
            Role::Leader(leader) if now >= leader.renew_at => self.send_renewals(now),
            Role::Follower | Role::Candidate(_) if now >= self.election_at => {
                self.request_pre_votes(now);
            }
            _ => {}
        }
    }

    /// Handles a message from another node. Ignores messages from unknown nodes. Also drops all messages while the
    /// [`output`](Self::output) is at its limit of unsent messages.
    fn step(&mut self, now: Duration, from: &NodeId, packet: Packet) {
        let Packet { term, message } = packet;
        let is_backlogged = self.output.messages.len() >= MAX_UNSENT_PER_NODE * self.nodes.len();
        if *from == self.id || !self.nodes.contains(from) || is_backlogged {
            return;
        }
        match message {
            Message::PreVote { sent_at_micros } => {
                self.on_pre_vote_request(now, from, term, sent_at_micros)
            }
            Message::PreVoteGranted { sent_at_micros } => {
                self.record_round_trip(now, Duration::from_micros(sent_at_micros));
                self.on_pre_vote_granted(now, from, term);
            }
            Message::Vote => self.on_vote_request(now, from, term),
            Message::VoteGranted => self.on_vote_granted(now, from, term),
            Message::Renew {
                sent_at_micros,
                reply,
            } => {
                if self.follow_leader(now, from, term) && reply {
                    self.send(from, Message::Renewed { sent_at_micros });
                }
            }
            Message::Renewed { sent_at_micros } => {
                self.record_round_trip(now, Duration::from_micros(sent_at_micros));
                self.on_renewal_ack(now, from, term, sent_at_micros)
            }
            Message::Refused if term > self.term => self.enter_term(now, term),
            Message::Refused => {}
        }
    }

    /// Takes the actions that have accumulated since the last call.
    pub(super) fn output(&mut self) -> Output {
        std::mem::take(&mut self.output)
    }

    fn send(&mut self, to: &NodeId, message: Message) {
        let term = self.term;
        let packet = Packet { term, message };
        self.output.messages.push((to.clone(), packet));
    }

    fn peers(&self) -> Vec<NodeId> {
        self.nodes
            .iter()
            .filter(|node| **node != self.id)
            .cloned()
            .collect()
    }

    fn quorum(&self) -> usize {
        self.nodes.len() / 2 + 1
    }

    fn record_round_trip(&mut self, now: Duration, sent_at: Duration) {
        // The clock starts over at a restart, so a reply to the previous process may seem to come from the future.
        if let Some(sample) = now.checked_sub(sent_at) {
            self.min_round_trip = Some(self.min_round_trip.map_or(sample, |min| min.min(sample)));
        }
    }

    /// Returns the time that is added to each wait for a reply: a round trip if the network is too slow for the election
    /// timeout, and otherwise nothing. Leases and promises do not depend on it, so neither does safety.
    fn slack(&self) -> Duration {
        self.min_round_trip
            .filter(|round_trip| *round_trip >= self.timing.election_timeout)
            .map_or_default(|round_trip| round_trip.min(MAX_SLACK))
    }

    /// Changes the term and the vote, and adds them to the output so that they are written to disk.
    fn persist_term_and_vote(&mut self, term: Term, voted_for: Option<NodeId>) {
        if term > self.term {
            self.leader = None;
        }
        self.output.vote = Some((term, voted_for.clone()));
        self.term = term;
        self.voted_for = voted_for;
    }

    /// Enters a later term as a follower. A leader stops leading.
    fn enter_term(&mut self, now: Duration, term: Term) {
        self.persist_term_and_vote(term, None);
        if !matches!(self.role, Role::Follower) {
            self.role = Role::Follower;
            self.election_at = self.randomized_election_deadline(now);
        }
    }

    /// Returns the node's next election time. After `lease_end`, the nodes become candidates one after another, in the
    /// order of succession.
    fn staggered_election_deadline(&self, lease_end: Duration) -> Duration {
        lease_end + self.timing.stagger * (self.succession_rank(&self.id) + 1)
    }

    /// Returns a randomized time for the next election. For example, a node uses this time after it defers to another
    /// candidate or loses an election.
    fn randomized_election_deadline(&mut self, now: Duration) -> Duration {
        let min_timeout = self.timing.election_timeout + self.slack();
        now.max(self.promise_until) + self.rng.random_range(min_timeout..min_timeout * 2)
    }

    /// Returns a node's position in the order of succession. The node after the last leader has rank 0.
    fn succession_rank(&self, node: &NodeId) -> u32 {
        let position = |node: &NodeId| self.nodes.iter().position(|other| other == node);
        let leader_position = self.last_leader.as_ref().and_then(position);
        let first_position = leader_position.map_or(0, |leader_position| leader_position + 1);
        let node_count = self.nodes.len();
        let position = position(node).unwrap_or(0);
        ((position + node_count - first_position % node_count) % node_count) as u32
    }
}

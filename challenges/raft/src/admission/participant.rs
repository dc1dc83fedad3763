//! What [`Admission`](super::Admission) requires of the server that it filters.

use std::time::Duration;

use glomers::NodeId;

use super::note::Report;
use super::state::LogEnd;
use crate::message::Term;

/// A server that runs an election protocol with terms, pre-votes and votes.
///
/// The protocol must obey one rule: before an election for term *t* starts, a quorum must have reached at least term
/// *t* − 1. This rule bounds the terms in which a server may have voted before it lost its disk.
pub trait Participant {
    /// A message between servers.
    type Packet;

    /// Handles a message.
    fn step(&mut self, now: Duration, from: &NodeId, packet: Self::Packet);

    /// Returns a report of this server's state. The report is sent to servers that start with an empty disk.
    fn report(&self) -> Report;

    /// Becomes a follower in `term`. Called when this server has recovered from the loss of its disk.
    fn rejoin(&mut self, now: Duration, term: Term);

    /// Allows or forbids the server to start an election. Dropping its messages has the same effect, except on a server
    /// that considers itself the only voter. The default implementation does nothing, which is enough if the voters
    /// never change.
    fn allow_elections(&mut self, _is_allowed: bool) {}

    /// Returns the purpose that a message serves in an election.
    fn purpose(packet: &Self::Packet) -> Purpose;

    /// Returns a no-op message, which carries a note when there is nothing else to send.
    fn carrier() -> Self::Packet;
}

/// The purpose that a message serves in an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Requests a pre-vote. Contains the end of the candidate's log.
    PreVote(LogEnd),
    /// Responds to a pre-vote.
    PreVoteReply,
    /// Requests a vote. Contains the term and the end of the candidate's log.
    Vote(Term, LogEnd),
    /// Responds to a vote request. Contains the term.
    VoteReply(Term),
    /// The message is not part of an election. It comes from a leader, or goes to one.
    Other,
}

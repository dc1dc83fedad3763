//! Connects the [`Elector`], a node's election state machine, to [`Admission`]. The admission protocol decides when a
//! node with an empty disk may vote. That protocol was written for Raft, so it expects each node to have a log. The
//! elector has no log, and always reports an empty one.
//!
//! When a node grants a lease to a leader, the node *promises* not to vote for anyone else until the lease has expired.
//! A node that loses its disk forgets only three things: its term, its vote, and any such promise.

use std::time::Duration;

use glomers::NodeId;
use raft::{Admission, AdmissionState, LogEnd, Participant, Purpose, Report};

use super::{Elector, Role};
use crate::hardened::message::{Message, Packet, Term};

impl Elector {
    /// Creates the [`Admission`] for this elector at startup. `stored_state` is the admission state that was read from
    /// disk, if any.
    pub(crate) fn admission(
        &self,
        stored_state: Option<AdmissionState>,
        seed: u64,
    ) -> Admission<Self> {
        let id = self.id.clone();
        let interval = self.timing.retry_interval;
        Admission::new(self, id, &self.nodes, stored_state, seed, interval)
    }
}

impl Participant for Elector {
    type Packet = Packet;

    fn step(&mut self, now: Duration, from: &NodeId, packet: Packet) {
        Elector::step(self, now, from, packet);
    }

    fn report(&self) -> Report {
        Report {
            term: self.term,
            log: LogEnd::default(),
            voters: self.nodes.as_slice().into(),
            leads: matches!(self.role, Role::Leader(_)),
        }
    }

    /// Becomes a follower in `term` after a disk loss. The node may have made a promise before the loss, so it waits
    /// for the full duration of a promise before it votes. A node also waits this long after an ordinary restart.
    fn rejoin(&mut self, now: Duration, term: Term) {
        self.persist_term_and_vote(term, None);
        self.role = Role::Follower;
        self.promise_until = now + self.timing.promise;
        self.election_at = self.staggered_election_deadline(self.promise_until);
    }

    fn purpose(packet: &Packet) -> Purpose {
        match packet.message {
            Message::PreVote { .. } => Purpose::PreVote(LogEnd::default()),
            // A refusal may answer a pre-vote, so it does not show that there is a leader.
            Message::PreVoteGranted { .. } | Message::Refused => Purpose::PreVoteReply,
            Message::Vote => Purpose::Vote(packet.term, LogEnd::default()),
            Message::VoteGranted => Purpose::VoteReply(packet.term),
            Message::Renew { .. } | Message::Renewed { .. } => Purpose::Other,
        }
    }

    /// Returns a no-op message. `Admission` piggybacks its own data on the elector's messages. When the elector has
    /// nothing to send, the no-op message carries that data.
    fn carrier() -> Packet {
        let message = Message::Refused;
        Packet { term: 0, message }
    }
}

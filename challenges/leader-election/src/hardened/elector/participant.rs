//! Connects the elector to [`Admission`], the protocol that decides when a node with an empty disk may vote. The
//! elector has no log, so it reports every log as empty. A node that loses its disk forgets only its term, its vote,
//! and whether it may have *promised* a leader not to vote for another node during the leader's lease.

use std::time::Duration;

use glomers::NodeId;
use raft::{Admission, AdmissionState, LogEnd, Participant, Purpose, Report};

use super::{Elector, Role};
use crate::Term;
use crate::hardened::message::{Message, Packet};

impl Elector {
    /// Creates the [`Admission`] state for this elector at startup. `stored_state` is the state recovered from disk, if
    /// any.
    pub(crate) fn admission(
        &self,
        stored_state: Option<AdmissionState>,
        seed: u64,
    ) -> Admission<Self> {
        let (id, interval) = (self.id.clone(), self.timing.retry_interval);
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

    /// Rejoins in `term`. As after any restart, the node waits until any promise that it may have made has expired.
    fn rejoin(&mut self, now: Duration, term: Term) {
        self.persist_term_and_vote(term, None);
        self.role = Role::Follower;
        self.promise_until = now + self.timing.promise;
        self.election_at = self.staggered_election_deadline(self.promise_until);
    }

    fn purpose(packet: &Packet) -> Purpose {
        match packet.message {
            Message::PreVote => Purpose::PreVote(LogEnd::default()),
            Message::PreVoteGranted => Purpose::PreVoteReply,
            Message::Vote => Purpose::Vote(packet.term, LogEnd::default()),
            Message::VoteGranted => Purpose::VoteReply(packet.term),
            Message::Renew { .. } | Message::Renewed { .. } | Message::Refused => Purpose::Other,
        }
    }

    /// Returns a message that has no effect on its receiver. The message only transports admission data.
    fn carrier() -> Packet {
        let message = Message::Refused;
        Packet { term: 0, message }
    }
}

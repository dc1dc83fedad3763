//! Connects a Raft server to [`Admission`]. A server with an empty disk may have forgotten its earlier votes and
//! entries. `Admission` filters the messages of such a server until the server can safely vote and acknowledge entries.

use std::rc::Rc;
use std::time::Duration;

use glomers::NodeId;

use super::Raft;
use crate::admission::{Admission, AdmissionState, LogEnd, Participant, Purpose, Report};
use crate::message::{Command, Packet, Rpc, Term};

impl<C: Command> Raft<C> {
    /// Creates the admission filter for a newly created server. See [`Admission::new`] for the arguments.
    pub fn admission(&self, stored_state: Option<AdmissionState>, seed: u64) -> Admission<Self> {
        // The filter's retry interval should cover a round trip. The heartbeat interval is roughly the maximum one-way
        // latency, so use twice that value.
        let interval = 2 * self.config.heartbeat_interval;
        let id = self.id.clone();
        Admission::new(self, id, &self.initial_voters, stored_state, seed, interval)
    }
}

impl<C: Command> Participant for Raft<C> {
    type Packet = Packet<C>;

    fn step(&mut self, now: Duration, from: &NodeId, packet: Packet<C>) {
        Raft::step(self, now, from, packet);
    }

    fn report(&self) -> Report {
        Report {
            term: self.current_term(),
            log: LogEnd {
                term: self.log().last_term(),
                index: self.log().last_index(),
            },
            voters: Rc::clone(&self.voters),
            leads: self.is_leader() && self.is_configuration_committed(),
        }
    }

    fn rejoin(&mut self, now: Duration, term: Term) {
        self.advance_clock(now);
        self.become_follower(term);
    }

    fn allow_elections(&mut self, is_allowed: bool) {
        self.may_start_election = is_allowed;
    }

    fn purpose(packet: &Packet<C>) -> Purpose {
        match packet.rpc {
            Rpc::PreVote {
                last_log_index: index,
                last_log_term: term,
            } => Purpose::PreVote(LogEnd { term, index }),
            Rpc::PreVoteReply { .. } => Purpose::PreVoteReply,
            Rpc::RequestVote {
                last_log_index: index,
                last_log_term: term,
            } => Purpose::Vote(packet.term, LogEnd { term, index }),
            Rpc::RequestVoteReply { .. } => Purpose::VoteReply(packet.term),
            _ => Purpose::Other,
        }
    }

    /// Returns a no-op message. `Admission` attaches its own data to the server's messages, and uses this message when
    /// the server has nothing to send.
    fn carrier() -> Packet<C> {
        let rpc = Rpc::PreVoteReply {
            granted: false,
            voters: None,
        };
        Packet { term: 0, rpc }
    }
}

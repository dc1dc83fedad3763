//! Decides when an empty server may vote and acknowledge entries. A server is *empty* if it starts with an empty disk.
//!
//! Raft assumes that disks survive. A server that has lost its disk could vote twice in one term. It could also
//! acknowledge an entry, forget the entry, and then help elect a leader that lacks it. The server cannot even detect
//! the loss, because its disk is also empty on its very first start. Every empty server therefore stays out of Raft
//! until it is *admitted* in one of two ways:
//!
//! - Bootstrap (module [`bootstrap`]): the servers start a new cluster. They may do so if all servers are empty, or if
//!   a quorum of empty servers started at about the same time. These servers become the cluster's *founders*.
//! - Recovery (module [`roll_call`]): the server polls the other servers in a *roll call*. From the responses, it
//!   derives a *floor*, which restricts its votes: the term must be high enough, and the candidate's log must be
//!   sufficiently up-to-date. The floor keeps the server from contradicting a vote or acknowledgement that it has
//!   forgotten.
//!
//! [`Admission`] is a filter between a server and the network. It drops some of the server's messages, which is safe
//! because Raft tolerates message loss. The filters of different servers exchange [`Note`]s, which are attached to the
//! servers' messages. A bootstrap needs no extra messages, because its notes travel with the first pre-vote.

mod bootstrap;
mod note;
mod roll_call;
mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers::NodeId;

use self::bootstrap::Bootstrap;
pub use self::note::{Note, Report};
use self::roll_call::RollCall;
pub use self::state::{AdmissionState, DiskId, Floor, Founders, LogEnd, Status};
use crate::message::{Term, Voters};

/// Explains why a quorum of empty servers cannot bootstrap a cluster: the servers did not start together.
const NEEDS_ALL_SERVERS_MESSAGE: &str = "this node has no data, and neither have the nodes that respond. They did not start \
    together, so another node may have data. Start all nodes, or, if the cluster is new, restart these together";

/// Explains why an empty server does not participate in an existing cluster yet.
const NEEDS_REPORTS_MESSAGE: &str = "this node has no data, but its cluster has started before. It waits for a quorum \
    of other nodes, including their leader";

/// A server that runs an election protocol with terms, pre-votes and votes.
///
/// The protocol must obey one rule: before an election for term *t* starts, a quorum must have reached at least term
/// *t* − 1. This rule bounds the terms in which a server may have voted before it lost its disk.
pub trait Participant {
    /// A message between servers.
    type Packet;

    /// Handles a message.
    fn step(&mut self, now: Duration, from: &NodeId, packet: Self::Packet);

    /// Returns a report of this server's state. The report is sent to servers that are recovering from a lost disk.
    fn report(&self) -> Report;

    /// Becomes a follower in `term`. Called when this server has recovered from the loss of its disk.
    fn rejoin(&mut self, now: Duration, term: Term);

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
    /// The message is not part of an election.
    Other,
}

/// A message that is ready to be sent.
#[derive(Debug)]
pub struct Outbound<P> {
    /// The receiver.
    pub to: NodeId,
    /// The message.
    pub packet: P,
    /// The note for the receiver's [`Admission`], if any.
    pub note: Option<Note>,
}

/// The filter between a server and its network.
///
/// The *driver* is the code that performs the server's I/O. It must follow the same rules as the driver of a
/// [`Raft`](crate::Raft) server. Each *output* of the server consists of records to store and messages to send. The
/// driver must store the admission [`state`](Self::state) together with the records, and make both durable before it
/// sends the messages.
pub struct Admission<S: Participant> {
    id: NodeId,
    initial_voters: Voters,
    state: AdmissionState,
    bootstrap: Bootstrap<S::Packet>,
    roll_call: RollCall,
    /// Founders that may not have learned of the bootstrap yet.
    uninformed_founders: BTreeSet<NodeId>,
    /// The unsent responses to roll calls, by recipient.
    responses: BTreeMap<NodeId, Note>,
    /// The time of the latest call to [`tick`](Self::tick).
    now: Duration,
    /// A diagnostic message for the driver to print.
    log_message: Option<String>,
}

impl<S: Participant> Admission<S> {
    /// Creates the filter of a server that has just started.
    ///
    /// `initial_voters` is the cluster's initial configuration. `stored_state` is the admission state on the server's
    /// disk. If there is no stored state, the disk gets a new ID, which is derived from `seed`. The seed must differ on
    /// every start.
    ///
    /// `interval` is the time between roll calls, and should exceed a typical round-trip time. The bootstrap's timeouts
    /// are multiples of this interval.
    pub fn new(
        server: &S,
        id: NodeId,
        initial_voters: &[NodeId],
        stored_state: Option<AdmissionState>,
        seed: u64,
        interval: Duration,
    ) -> Self {
        let state = stored_state.unwrap_or_else(|| {
            // Two kinds of servers are admitted at once. A server with a nonzero term was already a member under an
            // older version of this code, which stored no admission state. A server that is the cluster's only voter
            // has no other server to ask.
            let status = if server.report().term > 0 || initial_voters == [id.clone()] {
                Status::founder(Founders::new())
            } else if initial_voters.contains(&id) {
                Status::New
            } else {
                Status::Recovering
            };
            let disk = DiskId::from_seed(seed);
            AdmissionState { disk, status }
        });
        let mut admission = Self {
            id,
            initial_voters: initial_voters.into(),
            state,
            bootstrap: Bootstrap::new(initial_voters.len(), interval),
            roll_call: RollCall::new(interval),
            uninformed_founders: BTreeSet::new(),
            responses: BTreeMap::new(),
            now: Duration::ZERO,
            log_message: None,
        };
        admission.set_status(admission.state.status.clone());
        admission
    }

    /// Returns the state that must survive a restart.
    pub fn state(&self) -> &AdmissionState {
        &self.state
    }

    /// Returns whether the server has been admitted, and may therefore vote and acknowledge entries.
    pub fn is_admitted(&self) -> bool {
        matches!(self.state.status, Status::Member { .. })
    }

    /// Returns the reason why the server is blocked from participating, or `None` if it is not blocked. A server that
    /// is waiting for a normal bootstrap to finish does not count as blocked.
    pub fn blocked_reason(&self) -> Option<&'static str> {
        match self.state.status {
            Status::New => self
                .bootstrap
                .needs_all_servers()
                .then_some(NEEDS_ALL_SERVERS_MESSAGE),
            Status::Recovering => Some(NEEDS_REPORTS_MESSAGE),
            Status::Member { .. } => None,
        }
    }

    /// Deprecated name of [`Self::blocked_reason`].
    #[deprecated(since = "0.2.0", note = "renamed to `blocked_reason`")]
    pub fn obstacle(&self) -> Option<&'static str> {
        self.blocked_reason()
    }

    /// Takes the pending diagnostic message, if any. A message is created when the server becomes blocked or finishes
    /// its recovery.
    pub fn take_log_message(&mut self) -> Option<String> {
        self.log_message.take()
    }

    /// Processes a message's admission note, and passes the message to the server if that is safe.
    pub fn receive(
        &mut self,
        server: &mut S,
        now: Duration,
        from: &NodeId,
        packet: S::Packet,
        note: Option<Note>,
    ) {
        let previous_reason = self.blocked_reason();
        self.handle_note(server, now, from, note);
        let purpose = S::purpose(&packet);
        match (&self.state.status, purpose) {
            (Status::Member { floor, .. }, _) if floor.allows(purpose) => {
                server.step(now, from, packet);
            }
            // The floor forbids this pre-vote, because the candidate's log is behind `floor.log`. But if this server's
            // own log has reached `floor.log`, the server will reject the pre-vote by itself, so delivery is safe. The
            // candidate may need the reply in order to learn that it has been removed from the cluster.
            (Status::Member { floor, .. }, Purpose::PreVote(_))
                if server.report().log >= floor.log =>
            {
                server.step(now, from, packet);
            }
            (Status::New, Purpose::PreVote(_)) => server.step(now, from, packet),
            (Status::New, Purpose::PreVoteReply) => self.bootstrap.buffer_reply(from, packet),
            (Status::Recovering, _) => self.roll_call.record_sender(from),
            _ => {}
        }
        self.tick(server, now);
        if let Some(reason) = self
            .blocked_reason()
            .filter(|reason| previous_reason != Some(reason))
        {
            self.log_message = Some(reason.to_owned());
        }
    }

    /// Admits the server if its bootstrap or recovery can finish. `now` is the time since the server started. The
    /// driver calls this method before it takes the server's output.
    pub fn tick(&mut self, server: &mut S, now: Duration) {
        self.now = now;
        match self.state.status {
            Status::New => self.try_finish_bootstrap(server),
            Status::Recovering => self.try_finish_recovery(server),
            Status::Member { .. } => {}
        }
    }

    /// Returns the time at which the bootstrap or the recovery must next act, or `None` if nothing is scheduled.
    pub fn deadline(&self) -> Option<Duration> {
        match self.state.status {
            Status::New => self.bootstrap.deadline(),
            Status::Recovering => Some(self.roll_call.due_at()),
            Status::Member { .. } => None,
        }
    }

    /// Filters the messages in the server's output, and adds any roll calls and roll call responses that are due.
    pub fn output(&mut self, messages: Vec<(NodeId, S::Packet)>) -> Vec<Outbound<S::Packet>> {
        let mut notes = Vec::from_iter(std::mem::take(&mut self.responses));
        if self.state.status == Status::Recovering {
            let disk = self.state.disk;
            let recipients = self
                .roll_call
                .take_due_recipients(self.now, &self.initial_voters);
            let others = recipients.into_iter().filter(|server| *server != self.id);
            notes.extend(others.map(|server| (server, Note::RollCall { disk })));
        }
        let mut outbound = self.filter(messages);
        outbound.extend(notes.into_iter().map(|(to, note)| Outbound {
            to,
            packet: S::carrier(),
            note: Some(note),
        }));
        outbound
    }

    /// Returns the messages that the server is allowed to send, each with its note. Unlike [`output`](Self::output),
    /// this method adds no roll calls or roll call responses, because they must wait until the admission state is
    /// durable.
    pub fn filter(&self, messages: Vec<(NodeId, S::Packet)>) -> Vec<Outbound<S::Packet>> {
        let to_outbound = |(to, packet): (NodeId, S::Packet)| {
            let note = match &self.state.status {
                Status::New => Some(Note::New {
                    disk: self.state.disk,
                    seen: self.bootstrap.disk_of(&to),
                    uptime_ms: self.now.as_millis() as u64,
                }),
                Status::Recovering => return None,
                Status::Member { founders, floor } => {
                    let purpose = S::purpose(&packet);
                    // An admitted server may always request pre-votes. It needs them to learn that it has been removed
                    // from the cluster. They also wake any peers that suspended their timers while the cluster was
                    // idle.
                    if !floor.allows(purpose) && !matches!(purpose, Purpose::PreVote(_)) {
                        return None;
                    }
                    let is_uninformed = self.uninformed_founders.contains(&to);
                    is_uninformed.then(|| Note::Founders(founders.clone()))
                }
            };
            Some(Outbound { to, packet, note })
        };
        messages.into_iter().filter_map(to_outbound).collect()
    }

    fn handle_note(&mut self, server: &S, now: Duration, from: &NodeId, note: Option<Note>) {
        let own_disk = self.state.disk;
        match note {
            Some(Note::New {
                disk,
                seen,
                uptime_ms,
            }) => {
                if self.state.status == Status::New && self.initial_voters.contains(from) {
                    self.bootstrap.record_disk(from, disk);
                    // `seen` echoes this server's disk ID, if the sender knows it. A matching ID proves that the sender
                    // was still empty after this server got its current disk.
                    if seen == Some(own_disk) {
                        self.bootstrap.record_empty_report(
                            now,
                            from,
                            Duration::from_millis(uptime_ms),
                        );
                    }
                }
            }
            Some(Note::Founders(founders)) if founders.get(&self.id) == Some(&own_disk) => {
                if !self.is_admitted() {
                    self.set_status(Status::founder(founders));
                }
                self.uninformed_founders.remove(from);
            }
            Some(Note::RollCall { disk }) => {
                self.begin_recovery();
                let response = self.roll_call_response(server, from, disk);
                self.responses.insert(from.clone(), response);
            }
            // `Present` is the response to a roll call. `caller` echoes the disk ID in that roll call.
            Some(Note::Present { caller, report }) => {
                if self.state.status == Status::Recovering && caller == own_disk {
                    self.roll_call.record_response(from, report);
                }
            }
            // A message with a `Founders` note, or without any note, can only come from an admitted server. The cluster
            // therefore already exists.
            Some(Note::Founders(_)) | None => {
                self.begin_recovery();
                self.uninformed_founders.remove(from);
            }
        }
    }

    /// Returns the response to a roll call from `sender`, whose current disk is `sender_disk`.
    fn roll_call_response(&self, server: &S, sender: &NodeId, sender_disk: DiskId) -> Note {
        let report = match &self.state.status {
            Status::Member { founders, .. } if founders.get(sender) == Some(&sender_disk) => {
                return Note::Founders(founders.clone());
            }
            Status::Member { floor, .. } => {
                let mut report = server.report();
                // This server may have lost its disk too, and its log may not have caught up yet. Report at least
                // `floor.log`, which is the log end that this server learned during its own recovery.
                report.log = report.log.max(floor.log);
                Some(report)
            }
            Status::New | Status::Recovering => None,
        };
        Note::Present {
            caller: sender_disk,
            report,
        }
    }

    /// Abandons the bootstrap and starts recovery, because a cluster already exists.
    fn begin_recovery(&mut self) {
        if self.state.status == Status::New {
            self.set_status(Status::Recovering);
        }
    }

    fn try_finish_bootstrap(&mut self, server: &mut S) {
        let Some(mut founders) = self.bootstrap.poll_founders(self.now) else {
            return;
        };
        founders.insert(self.id.clone(), self.state.disk);
        self.set_status(Status::founder(founders));
        for (from, packet) in self.bootstrap.take_buffered_replies() {
            server.step(self.now, &from, packet);
        }
    }

    fn try_finish_recovery(&mut self, server: &mut S) {
        let Some((term, floor)) =
            self.roll_call
                .rejoin_conditions(self.now, &self.id, &self.initial_voters)
        else {
            return;
        };
        self.log_message = Some(format!(
            "this node joins its cluster in term {term}, and votes from term {} on",
            floor.first_vote
        ));
        let founders = Founders::new();
        self.set_status(Status::Member { founders, floor });
        server.rejoin(self.now, term);
    }

    fn set_status(&mut self, status: Status) {
        if let Status::Member { founders, .. } = &status {
            self.uninformed_founders = founders.keys().cloned().collect();
        }
        self.state.status = status;
    }
}

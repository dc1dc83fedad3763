//! Decides when a server that starts with an empty disk may vote and acknowledge entries, and keeps the servers of
//! different clusters apart.
//!
//! Raft assumes that disks survive. A server that has lost its disk could vote twice in one term. It could also
//! acknowledge an entry, forget the entry, and then help elect a leader that lacks it. The server cannot even detect
//! the loss, because its disk is also empty on its very first start. It therefore stays out of Raft until it is
//! *admitted* in one of two ways:
//!
//! - As a *founder*, a server that has never made a promise. Either its start mode says so ([`StartMode::Found`]), or all
//!   other servers report that no election has begun. A founder is an ordinary Raft server.
//! - As a replacement. The other servers' reports give it a [`Floor`], which keeps it from contradicting a vote or an
//!   acknowledgment that it has forgotten.
//!
//! Module [`roll_call`] collects the reports, and module [`cluster_id`] identifies a cluster by its founders.
//!
//! [`Admission`] is a filter between a server and the network. It drops some of the server's messages, which is safe
//! because Raft tolerates message loss. The filters of different servers exchange [`Note`]s, which are attached to the
//! servers' messages.

mod cluster_id;
mod diagnosis;
mod note;
mod participant;
mod roll_call;
mod start_mode;
mod state;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::marker::PhantomData;
use std::time::Duration;

use glomers::NodeId;

pub use self::note::{Note, Report};
pub use self::participant::{Participant, Purpose};
use self::roll_call::RollCall;
pub use self::start_mode::StartMode;
pub use self::state::{AdmissionState, DiskId, Floor, Founders, LogEnd, Status};
use crate::message::Voters;

/// A founder that looks for an existing cluster waits for this many roll call intervals before it ignores silent servers.
/// Fewer would miss the responses on a slow network. More would delay a cluster that starts during a partition.
const INTERVALS_FOR_SILENT_SERVERS: u32 = 4;

/// A message that is ready to be sent.
#[derive(Debug)]
pub struct Outbound<P> {
    /// The receiver.
    pub to: NodeId,
    /// The message.
    pub packet: P,
    /// The note for the receiver's [`Admission`].
    pub note: Note,
}

/// The filter between a server and its network.
///
/// The *driver* is the code that performs the server's I/O. It must follow the same rules as the driver of a
/// [`Raft`](crate::Raft) server. Each *output* of the server consists of records to store and messages to send. The
/// driver must store the admission [`state`](Self::state) together with the records, and make both durable before it
/// sends the messages. It should stop the node if there is a [`failure`](Self::failure).
#[derive(Debug)]
pub struct Admission<S: Participant> {
    id: NodeId,
    initial_voters: Voters,
    state: AdmissionState,
    start_mode: StartMode,
    roll_call: RollCall,
    /// The unsent notes that answer other servers, by recipient.
    responses: BTreeMap<NodeId, Note>,
    /// The servers that belong to another cluster.
    foreign_servers: BTreeSet<NodeId>,
    /// Whether the server has been admitted as a replacement, but does not have the lost entries yet.
    is_catching_up: bool,
    /// The time at which the server was admitted, or has last heard from a leader since.
    waits_for_leader_since: Duration,
    interval: Duration,
    /// The time of the latest call to [`tick`](Self::tick).
    now: Duration,
    /// The latest [reason for being blocked](Self::blocked_reason) that has been logged.
    logged_reason: Option<&'static str>,
    /// Diagnostic messages for the driver to print.
    log_messages: VecDeque<String>,
    failure: Option<String>,
    server_type: PhantomData<S>,
}

impl<S: Participant> Admission<S> {
    /// Creates the filter of a server that has just started.
    ///
    /// `initial_voters` is the cluster's initial configuration. `stored_state` is the admission state on the server's
    /// disk. If there is no stored state, the disk gets a new ID, which is derived from `seed`. The seed must differ on
    /// every start.
    ///
    /// `interval` is the time between roll calls, and should exceed a typical round-trip time.
    pub fn new(
        server: &S,
        id: NodeId,
        initial_voters: &[NodeId],
        stored_state: Option<AdmissionState>,
        seed: u64,
        interval: Duration,
    ) -> Self {
        let report = server.report();
        // The disks of earlier releases may lack a cluster ID. Release 0.1.0 stored no admission state at all, and
        // 0.2.0 listed no founders for such a member or for a single voter.
        let is_unlisted_founder = match stored_state.as_ref().map(|state| &state.status) {
            None => report.term > 0,
            Some(Status::Member { founders, floor }) => {
                founders.is_empty() && *floor == Floor::default()
            }
            Some(Status::New | Status::Recovering) => false,
        };
        let state = stored_state.unwrap_or_else(|| AdmissionState {
            disk: DiskId::from_seed(seed),
            status: if initial_voters.contains(&id) {
                Status::New
            } else {
                Status::Recovering
            },
        });
        let mut admission = Self {
            id,
            initial_voters: initial_voters.into(),
            is_catching_up: state.floor().is_some_and(|floor| report.log < floor.log),
            waits_for_leader_since: Duration::ZERO,
            state,
            start_mode: StartMode::Infer,
            roll_call: RollCall::new(interval),
            responses: BTreeMap::new(),
            foreign_servers: BTreeSet::new(),
            interval,
            now: Duration::ZERO,
            logged_reason: None,
            log_messages: VecDeque::new(),
            failure: None,
            server_type: PhantomData,
        };
        if is_unlisted_founder {
            admission.become_founder();
        }
        // Earlier releases did not mark replacements.
        admission.mark_if_replacement();
        admission.with_servers(initial_voters)
    }

    /// Applies the operator's choice between founding and rejoining. The default is [`StartMode::Infer`].
    #[must_use]
    pub fn with_start_mode(mut self, mode: StartMode) -> Self {
        self.start_mode = mode;
        match mode {
            StartMode::Infer => {}
            _ if self.is_admitted() => self.log(diagnosis::START_MODE_IS_UNUSED),
            _ if self.is_lone_founder() => self.state.status = Status::New,
            StartMode::Found if self.initial_voters.contains(&self.id) => {
                self.become_founder();
            }
            // A server that is not an initial voter can only join a running cluster, whatever the mode.
            _ => self.state.status = Status::Recovering,
        }
        self
    }

    /// Names all servers that can ever become voters. A driver that changes the voters must call this. Otherwise a
    /// server that began as the only voter and has lost its disk asks nobody, and founds a second cluster.
    #[must_use]
    pub fn with_servers(mut self, servers: &[NodeId]) -> Self {
        let peers = servers.iter().filter(|server| **server != self.id);
        self.roll_call.add_peers(peers);
        self
    }

    /// Returns the state that must survive a restart.
    pub fn state(&self) -> &AdmissionState {
        &self.state
    }

    /// Returns whether the server has been admitted, and may therefore vote and acknowledge entries.
    pub fn is_admitted(&self) -> bool {
        matches!(self.state.status, Status::Member { .. })
    }

    /// Takes the oldest pending diagnostic message, if any. For example, a message is created when the server becomes
    /// blocked or finishes its recovery.
    pub fn take_log_message(&mut self) -> Option<String> {
        self.log_messages.pop_front()
    }

    /// Returns the reason why the node must stop, if there is one. That is the case if it is surrounded by the servers
    /// of another cluster, or if it was told to rejoin a cluster that has no other server.
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Processes a message's admission note, and passes the message to the server if that is safe.
    pub fn receive(
        &mut self,
        server: &mut S,
        now: Duration,
        from: &NodeId,
        packet: S::Packet,
        note: Note,
    ) {
        let purpose = S::purpose(&packet);
        match note {
            Note::Founders(founders) => {
                if !self.accept_cluster_id(server, from, founders, purpose) {
                    return;
                }
            }
            Note::RollCall { disk } => {
                self.foreign_servers.remove(from);
                let response = Note::Present {
                    caller: disk,
                    report: self.report(server),
                };
                self.responses.insert(from.clone(), response);
            }
            Note::Present { caller, report } => {
                if !self.is_admitted() && caller == self.state.disk {
                    self.roll_call.record_response(from, report);
                }
            }
        }
        if purpose == Purpose::Other {
            self.waits_for_leader_since = now;
        }
        match (self.state.floor(), purpose) {
            (None, _) => self.roll_call.record_sender(from),
            (Some(floor), _) if floor.allows(purpose) => server.step(now, from, packet),
            // The floor forbids this pre-vote, because the candidate's log is behind `floor.log`. But if this server's
            // own log has reached `floor.log`, the server will reject the pre-vote by itself, so delivery is safe. The
            // candidate may need the reply in order to learn that it has been removed from the cluster.
            (Some(floor), Purpose::PreVote(_)) if server.report().log >= floor.log => {
                server.step(now, from, packet);
            }
            (Some(_), _) => {}
        }
        self.tick(server, now);
    }

    /// Admits the server if its roll call has enough responses. `now` is the time since the server started. The driver
    /// calls this method before it advances the server's clock, and before it takes the server's output.
    pub fn tick(&mut self, server: &mut S, now: Duration) {
        self.now = now;
        if !self.is_admitted() {
            self.try_admit(server);
        }
        let floor = self.state.floor();
        let has_all_data = floor.is_some_and(|floor| server.report().log >= floor.log);
        server.allow_elections(has_all_data);
        if has_all_data && std::mem::take(&mut self.is_catching_up) {
            self.log(diagnosis::JOINED);
        }
        self.log_changed_reason();
    }

    /// Returns the time at which the next roll call is due, or `None` if the server has been admitted.
    pub fn deadline(&self) -> Option<Duration> {
        (!self.is_admitted()).then(|| self.roll_call.due_at())
    }

    /// Filters the messages in the server's output, and adds any roll calls and responses that are due.
    pub fn output(&mut self, messages: Vec<(NodeId, S::Packet)>) -> Vec<Outbound<S::Packet>> {
        let mut notes = Vec::from_iter(std::mem::take(&mut self.responses));
        if !self.is_admitted() {
            let disk = self.state.disk;
            let recipients = self.roll_call.take_due_recipients(self.now);
            let others = recipients.into_iter().filter(|server| *server != self.id);
            notes.extend(others.map(|server| (server, Note::RollCall { disk })));
        }
        let mut outbound: Vec<_> = notes
            .into_iter()
            .map(|(to, note)| Outbound {
                to,
                packet: S::carrier(),
                note,
            })
            .collect();
        outbound.extend(self.filter(messages));
        outbound
    }

    /// Returns the messages that the server is allowed to send, each with its note. Unlike [`output`](Self::output),
    /// this method adds no messages, because they must wait until the admission state is durable.
    pub fn filter(&self, messages: Vec<(NodeId, S::Packet)>) -> Vec<Outbound<S::Packet>> {
        let to_outbound = |(to, packet): (NodeId, S::Packet)| {
            let purpose = S::purpose(&packet);
            // A pre-vote promises nothing. A new server's pre-vote overlaps its roll call, which speeds up the first
            // election. An admitted server needs pre-votes to learn that it has been removed from the cluster. They
            // also wake any peers that suspended their timers while the cluster was idle.
            let is_pre_vote = matches!(purpose, Purpose::PreVote(_));
            let note = match &self.state.status {
                Status::New if is_pre_vote => Note::RollCall {
                    disk: self.state.disk,
                },
                Status::Member { founders, floor } if is_pre_vote || floor.allows(purpose) => {
                    Note::Founders(founders.clone())
                }
                _ => return None,
            };
            Some(Outbound { to, packet, note })
        };
        messages.into_iter().filter_map(to_outbound).collect()
    }

    /// Returns whether these founders are a quorum. Fewer are not a cluster yet.
    fn is_cluster(&self, founders: &Founders) -> bool {
        cluster_id::founder_count(founders) > self.initial_voters.len() / 2
    }

    /// Compares the cluster ID of a message with this server's. Returns false if the sender belongs to another cluster.
    fn accept_cluster_id(
        &mut self,
        server: &S,
        from: &NodeId,
        their_founders: Founders,
        purpose: Purpose,
    ) -> bool {
        let Status::Member { founders, floor } = &mut self.state.status else {
            return true;
        };
        let is_false_founder =
            *floor == Floor::default() && cluster_id::has_replacement(&their_founders, &self.id);
        if is_false_founder || cluster_id::differ(founders, &their_founders) {
            let founders = founders.clone();
            self.handle_foreign_message(server, from, founders, &their_founders, purpose);
            return false;
        }
        self.foreign_servers.remove(from);
        // A founder counts once it has taken part in another server's election or in a leader's term. Until then, its
        // replacement could still become a founder, and the two disks would contradict each other.
        if matches!(purpose, Purpose::VoteReply(_) | Purpose::Other) {
            let known_count = cluster_id::founder_count(founders);
            founders.extend(their_founders);
            if cluster_id::founder_count(founders) > known_count {
                let message = format!("the cluster ID is {}", cluster_id::display(founders));
                self.log(message);
            }
        }
        true
    }

    /// Handles a message from another cluster. This server stops only if it is outnumbered, so that one misplaced node
    /// cannot bring down a working cluster.
    fn handle_foreign_message(
        &mut self,
        server: &S,
        from: &NodeId,
        founders: Founders,
        their_founders: &Founders,
        purpose: Purpose,
    ) {
        let conflict = cluster_id::describe_conflict(&founders, from, their_founders);
        // A server without a leader keeps requesting pre-votes. The response lets it detect the conflict too.
        if matches!(purpose, Purpose::PreVote(_)) {
            self.responses
                .insert(from.clone(), Note::Founders(founders));
        }
        // A message that is not from a cluster may even come from a disk that is gone.
        if !self.is_cluster(their_founders) || !self.foreign_servers.insert(from.clone()) {
            return;
        }
        let voters = server.report().voters;
        let is_in_own_cluster = |voter: &&NodeId| !self.foreign_servers.contains(*voter);
        if self.foreign_servers.len() >= voters.iter().filter(is_in_own_cluster).count() {
            self.failure = Some(format!("{conflict}. {}", diagnosis::WRONG_CLUSTER_ADVICE));
        } else {
            self.log(format!("{conflict}. Its messages are ignored"));
        }
    }

    /// Returns this server's report for a roll call, or `None` if it has not been admitted.
    fn report(&self, server: &S) -> Option<Report> {
        let floor = self.state.floor()?;
        let mut report = server.report();
        // This server may have lost its disk too, and its log may not have caught up yet.
        report.log = report.log.max(floor.log);
        Some(report)
    }

    fn try_admit(&mut self, server: &mut S) {
        let conditions = self
            .roll_call
            .rejoin_conditions(self.now, &self.id, &self.initial_voters);
        if let Some((term, floor)) = conditions {
            let founders = Founders::new();
            self.admit(Status::Member { founders, floor });
            self.mark_if_replacement();
            self.is_catching_up = true;
            self.waits_for_leader_since = self.now;
            server.rejoin(self.now, term);
        } else if self.state.status == Status::New && self.may_found() {
            self.become_founder();
        } else if !self.roll_call.has_peers() {
            self.failure = Some(diagnosis::NO_OTHER_SERVER.to_owned());
        }
    }

    /// Returns whether the roll call allows the server to become a founder.
    fn may_found(&self) -> bool {
        let has_waited_enough = self.is_lone_founder()
            && self.roll_call.elapsed(self.now) >= self.interval * INTERVALS_FOR_SILENT_SERVERS;
        let has_all_responses = self.roll_call.missing_peers().next().is_none();
        self.roll_call.highest_term() == 0 && (has_all_responses || has_waited_enough)
    }

    /// Returns whether the server is to found a cluster as its only voter. Other founders learn of an existing cluster
    /// when they ask for votes. This one needs no vote, so it holds a roll call first.
    fn is_lone_founder(&self) -> bool {
        self.start_mode == StartMode::Found
            && *self.initial_voters == *std::slice::from_ref(&self.id)
    }

    /// Marks this server in the list of founders if it was admitted as a replacement. Only an initial voter needs the
    /// mark, because no other server can become a founder.
    fn mark_if_replacement(&mut self) {
        if let Status::Member { founders, floor } = &mut self.state.status
            && *floor != Floor::default()
            && self.initial_voters.contains(&self.id)
        {
            cluster_id::mark_replacement(founders, &self.id);
        }
    }

    /// Admits the server as a founder. A founder cannot have forgotten any votes, so it votes without restrictions.
    fn become_founder(&mut self) {
        self.admit(Status::Member {
            founders: Founders::from([(self.id.clone(), self.state.disk)]),
            floor: Floor::default(),
        });
    }

    fn admit(&mut self, status: Status) {
        self.state.status = status;
        self.roll_call.clear();
    }

    fn log(&mut self, message: impl Into<String>) {
        self.log_messages.push_back(message.into());
    }
}

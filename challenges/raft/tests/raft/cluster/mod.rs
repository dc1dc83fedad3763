//! A simulated Raft cluster. It needs no async runtime, and its disks and clocks are plain values. The network is a
//! list of in-flight messages. The test decides which server acts next.
//!
//! A server does no I/O itself. Instead, it produces an *output*, which holds records to persist, messages to send and
//! entries to apply. The cluster writes the records to the server's disk, and then sends the messages.
//!
//! A cluster may use the *admission* protocol. Under this protocol, a server that starts with an empty disk cannot vote
//! until it has been *admitted*, because it might have forgotten earlier votes and entries.
//!
//! Methods identify a server by its index `i`. Server 0 is named `n1`, server 1 is named `n2`, and so on.

mod describe;
mod invariants;
mod timed;

use std::time::Duration;

use glomers::NodeId;
use raft::{
    Admission, AdmissionState, Command, Config, Founders, Index, LogEnd, Note, Outbound, Output,
    Packet, Persistent, Raft, Record, StartMode, Status,
};
use serde::{Deserialize, Serialize};

pub(crate) use self::describe::{describe_packet, describe_record};
pub(crate) use self::invariants::Invariants;
pub(crate) use self::timed::TimedCluster;

/// A test command that consists only of a name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Op(pub String);

impl Command for Op {
    fn size_bytes(&self) -> usize {
        self.0.len()
    }
}

/// A message in transit.
#[derive(Clone, Debug)]
pub(crate) struct InFlightMessage {
    pub from: usize,
    pub to: usize,
    pub packet: Packet<Op>,
    /// Data that the admission protocol attaches to the Raft packet.
    pub note: Note,
    /// The number of disks that the sender had lost when it sent the message.
    sender_lost_disk_count: u64,
}

/// A server with its disk, clock and state machine.
pub(crate) struct Server {
    /// `None` while the server is down.
    pub raft: Option<Raft<Op>>,
    /// The records on the server's disk.
    pub disk: Vec<Record<Op>>,
    /// The output whose records are being written to disk, or `None` if no write is in progress.
    pub pending_output: Option<Output<Op>>,
    /// This server's instance of the admission protocol, or `None` if the cluster does not use that protocol.
    pub admission: Option<Admission<Raft<Op>>>,
    /// The admission state on the server's disk.
    pub admission_state: Option<AdmissionState>,
    /// The admission state that is being written to disk, and the messages to send when the write finishes.
    pending_admission_write: (Option<AdmissionState>, Vec<Outbound<Packet<Op>>>),
    /// What the server does if it starts with an empty disk.
    pub start_mode: StartMode,
    /// The time on the server's clock.
    pub now: Duration,
    /// The state machine, which is the list of applied command names.
    pub state: Vec<String>,
    /// The index of the last applied entry.
    pub applied_index: Index,
    start_count: u64,
    lost_disk_count: u64,
}

/// A cluster of servers `n1`, `n2`, ….
pub(crate) struct Cluster {
    pub names: Vec<NodeId>,
    /// The number of servers in the initial configuration.
    pub initial_voter_count: usize,
    pub servers: Vec<Server>,
    pub network: Vec<InFlightMessage>,
    pub config: Config,
    pub seed: u64,
    /// Whether the servers that start from now on use the admission protocol.
    pub has_admission: bool,
}

impl Server {
    /// Returns whether the server's stored admission state marks it as admitted.
    pub(crate) fn is_admitted(&self) -> bool {
        let status = self
            .admission_state
            .as_ref()
            .map(|admission_state| &admission_state.status);
        matches!(status, Some(Status::Member { .. }))
    }

    /// Returns whether the server is admitted and has recovered from any disk loss.
    pub(crate) fn is_repaired(&self) -> bool {
        let status = self
            .admission_state
            .as_ref()
            .map(|admission_state| &admission_state.status);
        let log = self.persistent_state().log;
        let term = log.last_term();
        let index = log.last_index();
        // `floor.log` is a log position that was fixed when the server was admitted. Once the server's log reaches that
        // position, the server has regained every committed entry that it may have lost.
        matches!(status, Some(Status::Member { floor, .. }) if floor.log <= LogEnd { term, index })
    }

    fn persistent_state(&self) -> Persistent<Op> {
        let mut persistent = Persistent::default();
        for record in &self.disk {
            persistent.replay(record.clone());
        }
        persistent
    }
}

impl Cluster {
    /// Starts `size` servers with empty disks. The first `initial_voter_count` servers form the initial configuration.
    pub(crate) fn new(size: usize, initial_voter_count: usize, config: Config, seed: u64) -> Self {
        let server = |_| Server {
            raft: None,
            disk: Vec::new(),
            pending_output: None,
            admission: None,
            admission_state: None,
            pending_admission_write: (None, Vec::new()),
            start_mode: StartMode::Infer,
            now: Duration::ZERO,
            state: Vec::new(),
            applied_index: 0,
            start_count: 0,
            lost_disk_count: 0,
        };
        let mut cluster = Self {
            names: (1..=size).map(|i| NodeId::from(format!("n{i}"))).collect(),
            initial_voter_count,
            servers: (0..size).map(server).collect(),
            network: Vec::new(),
            config,
            seed,
            has_admission: false,
        };
        for i in 0..size {
            cluster.start(i);
        }
        cluster
    }

    /// Enables the admission protocol in a newly created cluster, and restarts all servers.
    pub(crate) fn with_admission(mut self) -> Self {
        self.has_admission = true;
        for i in 0..self.servers.len() {
            self.start(i);
        }
        self
    }

    /// Stops a server and empties its disk.
    pub(crate) fn lose_disk(&mut self, i: usize) {
        self.crash(i, false);
        self.servers[i].disk.clear();
        self.servers[i].lost_disk_count += 1;
        self.servers[i].admission_state = None;
    }

    /// Starts a server from the contents of its disk.
    pub(crate) fn start(&mut self, i: usize) {
        let server = &mut self.servers[i];
        let persistent = server.persistent_state();
        server.start_count += 1;
        let seed = self.seed + 100 * i as u64 + server.start_count;
        let id = self.names[i].clone();
        let config = self.config.clone();
        let initial_voters = &self.names[..self.initial_voter_count];
        let raft = Raft::new(id, initial_voters, config, seed, persistent);
        let admission = || {
            raft.admission(server.admission_state.clone(), seed)
                .with_start_mode(server.start_mode)
                .with_servers(&self.names)
        };
        server.admission = self.has_admission.then(admission);
        server.raft = Some(raft);
        server.now = Duration::ZERO;
        server.state.clear();
        server.applied_index = 0;
    }

    /// Crashes a server. If a disk write is in progress, the messages that were waiting for the write are lost.
    /// `write_completes` determines whether the records still reach the disk.
    pub(crate) fn crash(&mut self, i: usize, write_completes: bool) {
        let server = &mut self.servers[i];
        server.raft = None;
        if let Some(output) = server.pending_output.take()
            && write_completes
        {
            server.disk.extend(output.records);
            server.admission_state = server.pending_admission_write.0.take();
        }
    }

    /// Returns the Raft instance of server `i`.
    ///
    /// # Panics
    ///
    /// Panics if the server is down.
    pub(crate) fn raft(&mut self, i: usize) -> &mut Raft<Op> {
        self.servers[i]
            .raft
            .as_mut()
            .expect("the server is running")
    }

    /// Advances the clock of one server.
    pub(crate) fn advance_clock(&mut self, i: usize, duration: Duration) {
        let server = &mut self.servers[i];
        server.now += duration;
        if let Some(raft) = &mut server.raft {
            if let Some(admission) = &mut server.admission {
                admission.tick(raft, server.now);
            }
            raft.tick(server.now);
        }
    }

    /// Advances the clock of one server to its next deadline.
    pub(crate) fn advance_to_deadline(&mut self, i: usize) {
        let server = &mut self.servers[i];
        if let Some(raft) = &mut server.raft {
            server.now = raft.deadline().max(server.now);
            raft.tick(server.now);
        }
    }

    /// Takes a server's output, and then writes the records, sends the messages and applies the committed entries.
    /// Returns the output.
    pub(crate) fn process_output(&mut self, i: usize) -> Output<Op> {
        self.begin_write(i);
        self.finish_write(i)
    }

    /// Takes a server's output, and begins to write the output's records. Does nothing if the server is down or a write
    /// is already in progress.
    pub(crate) fn begin_write(&mut self, i: usize) {
        let server = &mut self.servers[i];
        if let (Some(raft), None) = (&mut server.raft, &server.pending_output) {
            if let Some(snapshot) = raft.snapshot_to_provide() {
                let state = parse_snapshot(i, &snapshot.data);
                raft.provide_snapshot(serialize_state(&state).into());
            }
            if let Some(admission) = &mut server.admission {
                admission.tick(raft, server.now);
            }
            let output = raft.output();
            let messages = output.messages.clone();
            server.pending_admission_write = match &mut server.admission {
                Some(admission) => (Some(admission.state().clone()), admission.output(messages)),
                None => (None, with_empty_notes(messages)),
            };
            server.pending_output = Some(output);
        }
    }

    /// Lets a server send messages during a disk write. Only messages that need not wait for the write are sent.
    /// Returns the number of messages.
    pub(crate) fn send_during_write(&mut self, i: usize) -> usize {
        let server = &mut self.servers[i];
        let Some(raft) = &mut server.raft else {
            return 0;
        };
        let messages = raft.take_messages_during_write(server.now);
        let messages = match &server.admission {
            Some(admission) => admission.filter(messages),
            None => with_empty_notes(messages),
        };
        let count = messages.len();
        self.send(i, messages);
        count
    }

    fn send(&mut self, from: usize, messages: Vec<Outbound<Packet<Op>>>) {
        for Outbound { to, packet, note } in messages {
            let to = self.names.iter().position(|name| *name == to);
            self.network.push(InFlightMessage {
                from,
                to: to.expect("the recipient is a server of this cluster"),
                packet,
                note,
                sender_lost_disk_count: self.servers[from].lost_disk_count,
            });
        }
    }

    /// Finishes the disk write, and then sends the output's messages and applies its committed entries. Returns the
    /// output.
    pub(crate) fn finish_write(&mut self, i: usize) -> Output<Op> {
        let Some(output) = self.servers[i].pending_output.take() else {
            return Output::default();
        };
        self.servers[i].disk.extend(output.records.iter().cloned());
        let (admission_state, messages) =
            std::mem::take(&mut self.servers[i].pending_admission_write);
        self.servers[i].admission_state = admission_state;
        self.send(i, messages);
        let server = &mut self.servers[i];
        if let Some(snapshot) = &output.snapshot {
            server.state = parse_snapshot(i, &snapshot.data);
            server.applied_index = snapshot.last_included_index;
        }
        for entry in &output.committed {
            assert_eq!(
                entry.index,
                server.applied_index + 1,
                "entries are applied in order"
            );
            server.applied_index = entry.index;
            server
                .state
                .extend(entry.command.iter().map(|op| op.0.clone()));
        }
        output
    }

    /// Delivers a message, or drops it if its receiver is down.
    pub(crate) fn deliver(&mut self, message: InFlightMessage) {
        let from = self.names[message.from].clone();
        let server = &mut self.servers[message.to];
        let InFlightMessage { packet, note, .. } = message;
        match (&mut server.raft, &mut server.admission) {
            (Some(raft), Some(admission)) => {
                admission.receive(raft, server.now, &from, packet, note);
            }
            (Some(raft), None) => raft.step(server.now, &from, packet),
            (None, _) => {}
        }
    }

    /// Replaces a server's applied entries with a snapshot. The server must not have a write in progress.
    ///
    /// If `config.local_snapshots` is set, the snapshot's data gets a prefix that only this server can parse. This
    /// simulates a snapshot that refers to local files.
    pub(crate) fn compact(&mut self, i: usize) {
        let server = &mut self.servers[i];
        let data = if self.config.local_snapshots {
            format!("of server {i}: {}", serialize_state(&server.state))
        } else {
            serialize_state(&server.state)
        };
        if let Some(raft) = &mut server.raft {
            assert!(server.pending_output.is_none(), "a write is in progress");
            server.disk = raft.compact(server.applied_index, data.into());
        }
    }

    /// Returns the index of the server with this name.
    pub(crate) fn index_of(&self, name: &str) -> usize {
        self.names
            .iter()
            .position(|n| **n == *name)
            .unwrap_or_else(|| panic!("there is no server {name}"))
    }
}

/// Prepares the messages of a server that has no admission protocol, and whose peers therefore ignore its notes.
fn with_empty_notes(messages: Vec<(NodeId, Packet<Op>)>) -> Vec<Outbound<Packet<Op>>> {
    let to_outbound = |(to, packet)| Outbound {
        to,
        packet,
        note: Note::Founders(Founders::new()),
    };
    messages.into_iter().map(to_outbound).collect()
}

fn serialize_state(state: &[String]) -> String {
    serde_json::to_string(state).expect("strings can be serialized")
}

/// Parses snapshot data on server `i`.
///
/// # Panics
///
/// Panics if the data comes from another server's local snapshot.
fn parse_snapshot(i: usize, data: &str) -> Vec<String> {
    let own_prefix = format!("of server {i}: ");
    let text = data.trim_prefix(&own_prefix);
    serde_json::from_str(text).unwrap_or_else(|e| panic!("server {i} cannot read {data}: {e}"))
}

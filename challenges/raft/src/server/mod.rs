//! The Raft algorithm (Figure 2 of the Raft paper) as a state machine that uses no disk, network or clock.
//!
//! Pass messages to [`step`](Raft::step), and the current time to [`tick`](Raft::tick). Pass client requests to
//! [`propose`](Raft::propose), [`forward`](Raft::forward) or [`read`](Raft::read). Then call [`output`](Raft::output)
//! to get an *output*, which lists the resulting actions. These include messages to send, and *records* (state changes)
//! to write to disk.
//!
//! The *driver* is the code that performs the server's I/O. It must follow one rule: **make an output's records durable
//! before acting on the rest of that output, and before taking the next output.** This rule ensures that a server never
//! sends an entry or a vote that it could forget in a crash.
//!
//! This file holds the state and the driver's interface. Raft's rules are in submodules, by topic:
//!
//! | module | topic |
//! |---|---|
//! | `step` | message dispatch by term and type (§5.1) |
//! | `election` | pre-votes, votes and stepping down (§5.2, §5.4.1) |
//! | `progress` | the leader's state for each follower |
//! | `replication` | log replication and commitment (§5.3, §5.4.2) |
//! | `heartbeat` | heartbeats while the disk is busy |
//! | `snapshot` | log compaction (§7) |
//! | `reads` | reads without log entries (§8) |
//! | `membership` | membership changes (Ongaro's dissertation, chapter 4) |
//! | `quiet` | timer suspension in an idle cluster |
//! | `participant` | the interface to the `admission` module, which lets a server rejoin after disk loss |
//! | `state` | the state reported for visualization |

mod election;
mod heartbeat;
mod membership;
mod participant;
mod progress;
mod quiet;
mod reads;
mod replication;
mod snapshot;
mod state;
mod step;

use std::fmt;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use glomers::NodeId;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use self::election::Candidate;
use self::heartbeat::DurableState;
pub use self::membership::ChangeRefused;
use self::progress::Leader;
use self::snapshot::IncomingSnapshot;
use crate::log::Log;
use crate::message::{Command, Entry, Index, Packet, ReadId, Rpc, Snapshot, Term, Voters};
use crate::persistent::{Persistent, Record};

/// The protocol's timeouts and size limits.
#[derive(Clone, Debug)]
pub struct Config {
    /// The range from which each server samples its election timeout. A follower that does not hear from a leader for
    /// that long starts an election. The timeout should be several times the network latency, to avoid needless leader
    /// changes.
    pub election_timeout: Range<Duration>,
    /// The interval between heartbeats from an idle leader. Unacknowledged messages are retried at the same interval.
    /// The interval must be well below the election timeout.
    pub heartbeat_interval: Duration,
    /// Maximum size of the commands in one message, in bytes. A single command that exceeds the limit is still sent.
    pub message_bytes_max: usize,
    /// Maximum number of unacknowledged entries in flight to each follower.
    pub pipeline_max: u64,
    /// How long a server continues to send and answer heartbeats while one disk write is in progress. If a leader's
    /// write takes longer, its heartbeats stop, and the other servers elect a new leader.
    pub slow_write_limit: Duration,
    /// True if snapshots refer to local files, which other servers cannot read. In that case, the driver must provide
    /// the snapshot's data whenever a follower needs it. See [`Raft::snapshot_to_provide`].
    pub local_snapshots: bool,
}

impl Default for Config {
    /// Returns values for network latencies of up to about 100 milliseconds.
    fn default() -> Self {
        Self {
            election_timeout: Duration::from_millis(400)..Duration::from_millis(800),
            heartbeat_interval: Duration::from_millis(100),
            message_bytes_max: 64 * 1024,
            pipeline_max: 4096,
            slow_write_limit: Duration::from_secs(3),
            local_snapshots: false,
        }
    }
}

/// The actions that a server requests from its driver. The records must be durable before anything else takes effect.
#[derive(Debug)]
pub struct Output<C> {
    /// State changes that must be on disk before the driver acts on the other fields.
    pub records: Vec<Record<C>>,
    /// Messages to other servers.
    pub messages: Vec<(NodeId, Packet<C>)>,
    /// A snapshot to load into the state machine before the entries in `committed` are applied.
    pub snapshot: Option<Snapshot>,
    /// Newly committed entries for the state machine to apply, in order.
    pub committed: Vec<Entry<C>>,
    /// The reads that now have a read index. Each read may be served once the log is applied up to its index.
    pub reads: Vec<(ReadId, Index)>,
}

impl<C> Default for Output<C> {
    fn default() -> Self {
        Self {
            records: Vec::new(),
            messages: Vec::new(),
            snapshot: None,
            committed: Vec::new(),
            reads: Vec::new(),
        }
    }
}

/// The error returned by a server that is not the leader. Contains the leader's ID, if known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotLeader(pub Option<NodeId>);

/// A Raft server. Fields that appear in Figure 2 of the Raft paper have the same names here.
pub struct Raft<C> {
    id: NodeId,
    /// The initial cluster configuration (the set of voters). It applies until the log contains a configuration entry.
    initial_voters: Voters,
    /// The current cluster configuration, which is the latest configuration in the log.
    voters: Voters,
    /// The log index of the current configuration, or 0 for the initial configuration.
    configuration_index: Index,
    /// The voters other than this server.
    peers: Vec<NodeId>,
    config: Config,
    rng: ChaCha8Rng,
    /// Time since the server started.
    now: Duration,

    /// The state that survives a crash. Every change to it also adds a record to `output`.
    persistent: Persistent<C>,

    /// Index of the highest log entry known to be committed.
    commit_index: Index,
    /// Index of the highest log entry handed to the state machine.
    last_applied: Index,
    role: Role,
    /// The leader of the current term, or `None` if the leader is not yet known.
    leader_id: Option<NodeId>,
    /// On a follower, the log is known to match the current leader's log up to this index.
    own_match_index: Index,
    /// Time of the last message from the leader.
    last_leader_contact_at: Option<Duration>,
    election_deadline: Duration,
    /// False while the server lacks entries that it may have had on a lost disk. See [`Admission`](crate::Admission).
    may_start_election: bool,
    /// A partially received snapshot.
    incoming_snapshot: Option<IncomingSnapshot>,
    /// The snapshot to send to followers, if the driver has provided one. The pair holds the snapshot's last included
    /// index and its data.
    provided_snapshot: Option<(Index, Rc<str>)>,

    output: Output<C>,
    /// Messages that may be sent while the latest output's records are still being written.
    during_write_outbox: Vec<(NodeId, Packet<C>)>,
    /// The latest AppendEntries reply that must wait for the next disk write. The pair holds the leader's ID and the
    /// request's `round` (a sequence number), which the reply must echo.
    delayed_reply: Option<(NodeId, u64)>,
    /// Time of the latest call to [`output`](Self::output).
    last_output_at: Duration,
    /// The state that is known to be on disk. This excludes the latest output's records, because their write may not
    /// have finished.
    durable_state: DurableState,
    /// The state that will be on disk once the latest output's records have been written.
    pending_durable_state: DurableState,
}

#[derive(Debug)]
enum Role {
    Follower,
    Candidate(Candidate),
    Leader(Leader),
}

impl<C: Command> Raft<C> {
    /// Creates a server from the state on its disk. `initial_voters` is the cluster's initial configuration. All
    /// servers, including those that join later, must pass the same list in the same order. Each server needs a
    /// different `seed`.
    pub fn new(
        id: NodeId,
        initial_voters: &[NodeId],
        config: Config,
        seed: u64,
        persistent: Persistent<C>,
    ) -> Self {
        let is_new_server = persistent.current_term == 0;
        let last_included_index = persistent.log.last_included_index();
        let mut raft = Self {
            initial_voters: initial_voters.into(),
            voters: initial_voters.into(),
            configuration_index: 0,
            peers: Vec::new(),
            rng: ChaCha8Rng::seed_from_u64(seed),
            now: Duration::ZERO,
            commit_index: last_included_index,
            last_applied: last_included_index,
            role: Role::Follower,
            leader_id: None,
            own_match_index: 0,
            last_leader_contact_at: None,
            election_deadline: Duration::ZERO,
            may_start_election: true,
            incoming_snapshot: None,
            provided_snapshot: None,
            output: Output::default(),
            during_write_outbox: Vec::new(),
            delayed_reply: None,
            last_output_at: Duration::ZERO,
            durable_state: DurableState::default(),
            pending_durable_state: DurableState::default(),
            id,
            config,
            persistent,
        };
        raft.adopt_configuration();
        raft.output.snapshot = raft.persistent.snapshot.clone();
        raft.reset_election_deadline();
        if is_new_server && initial_voters.first() == Some(&raft.id) {
            // A new cluster has no leader to disrupt, so the first of `initial_voters` can start an election early.
            raft.election_deadline = raft.config.election_timeout.start / 2;
        }
        raft
    }

    /// Advances the clock and handles expired deadlines. `now` is the time since the server started. Before you call
    /// this method, pass all received messages to [`step`](Self::step).
    pub fn tick(&mut self, now: Duration) {
        self.advance_clock(now);
        self.drop_unused_snapshot_data();
        match &self.role {
            Role::Leader(_) => self.check_quorum(),
            Role::Follower | Role::Candidate(_) if self.now >= self.election_deadline => {
                self.start_pre_vote();
            }
            Role::Follower | Role::Candidate(_) => {}
        }
    }

    /// Returns the time at which the driver must next call [`tick`](Self::tick). Any other input may change this time.
    pub fn deadline(&self) -> Duration {
        match &self.role {
            Role::Leader(leader) => leader.deadline(&self.config),
            Role::Follower | Role::Candidate(_) => self.election_deadline,
        }
    }

    /// Removes and returns the actions that have accumulated since the last call.
    pub fn output(&mut self) -> Output<C> {
        self.begin_write();
        self.replicate();
        self.resign_if_removed();
        let committed = (self.last_applied + 1..=self.commit_index).map(|index| {
            self.persistent
                .log
                .get(index)
                .expect("committed entries are in the log")
                .clone()
        });
        self.output.committed = committed.collect();
        self.last_applied = self.commit_index;
        let mut output = std::mem::take(&mut self.output);
        output
            .messages
            .splice(..0, self.during_write_outbox.drain(..));
        output
    }

    /// Returns the latest term this server has seen.
    pub fn current_term(&self) -> Term {
        self.persistent.current_term
    }

    /// Returns the leader of the current term, if it is known.
    pub fn leader_id(&self) -> Option<&NodeId> {
        self.leader_id.as_ref()
    }

    /// Returns the voters other than this server.
    pub fn peers(&self) -> &[NodeId] {
        &self.peers
    }

    /// Returns whether this server is the leader of its current term.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the index of the highest log entry known to be committed.
    pub fn commit_index(&self) -> Index {
        self.commit_index
    }

    /// Returns the state that survives a crash.
    pub fn persistent(&self) -> &Persistent<C> {
        &self.persistent
    }

    fn log(&self) -> &Log<C> {
        &self.persistent.log
    }

    fn advance_clock(&mut self, now: Duration) {
        self.now = self.now.max(now);
    }

    fn persist(&mut self, record: Record<C>) {
        self.persistent.replay(record.clone());
        if self.affects_configuration(&record) {
            self.adopt_configuration();
        }
        self.output.records.push(record);
    }

    fn persist_term(&mut self, current_term: Term, voted_for: Option<&NodeId>) {
        self.persist(Record::Term {
            current_term,
            voted_for: voted_for.map(ToString::to_string),
        });
    }

    fn send(&mut self, to: &NodeId, rpc: Rpc<C>) {
        let term = self.current_term();
        self.output
            .messages
            .push((to.clone(), Packet { term, rpc }));
    }

    /// Marks all entries up to `index` as committed.
    fn commit_to(&mut self, index: Index) {
        debug_assert!(index <= self.log().last_index());
        self.commit_index = self.commit_index.max(index);
    }
}

/// Prints a summary on one line. The alternate form, `{:#?}`, adds the volatile state that decides what the server does
/// next.
impl<C: Command> fmt::Debug for Raft<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = self.role_name();
        let term = self.current_term();
        let commit_index = self.commit_index;
        let last_index = self.log().last_index();
        write!(
            f,
            "{}: {role} of term {term}, committed {commit_index} of {last_index}",
            self.id
        )?;
        if f.alternate() {
            let replication = (&self.role, &self.leader_id, self.own_match_index);
            let timers = (
                self.now,
                self.election_deadline,
                self.last_leader_contact_at,
            );
            let snapshots = (&self.incoming_snapshot, &self.provided_snapshot);
            write!(f, "\n{replication:?}\n{timers:?}\n{snapshots:?}")?;
        }
        Ok(())
    }
}

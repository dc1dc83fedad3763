//! Tracks the commands and reads that clients have sent to this replica.
//!
//! Requests wait here until they complete. Messages may be lost, so a follower resends a request if the leader changes
//! or does not reply in time.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers::{Error, NodeId};
use tokio::sync::oneshot;

use super::{LogCommand, Options, StateMachine};
use crate::message::{Command, Index, ReadId, Term};
use crate::server::Raft;
use crate::session::{Sessions, Stamped};

/// A random number that distinguishes this process from all earlier processes of its node. It keeps an old log entry or
/// a late reply from being mistaken for the outcome of a current request. A counter on the disk would not do, because it
/// repeats after the disk is replaced or restored from a backup.
#[derive(Clone, Copy)]
pub(super) struct ProcessId(u64);

impl ProcessId {
    /// Takes 48 bits of `seed`. Read IDs count up from this number, and many JSON parsers round integers beyond 53 bits.
    pub(super) fn from_seed(seed: u64) -> Self {
        Self(seed >> 16)
    }
}

/// One attempt to submit a request to the leader.
#[derive(Clone)]
pub(super) struct Attempt {
    pub(super) term: Term,
    pub(super) leader: NodeId,
    pub(super) sent_at: Duration,
}

impl Attempt {
    /// Returns whether a request must be sent now. `previous` is the request's last attempt, if any. `current` is the
    /// attempt that would be made now.
    fn is_due(previous: Option<&Self>, current: &Self, retry_interval: Duration) -> bool {
        previous.is_none_or(|previous| {
            previous.term != current.term
                || previous.leader != current.leader
                || previous.sent_at + retry_interval <= current.sent_at
        })
    }
}

/// Pending commands from this node's clients.
pub(super) struct PendingCommands<M: StateMachine> {
    /// The name that identifies this node when its commands are deduplicated. It consists of the node ID and the
    /// process ID.
    session_name: NodeId,
    boot: u64,
    last_sequence: u64,
    /// The pending commands, by sequence number.
    pending: BTreeMap<u64, PendingCommand<M>>,
}

struct PendingCommand<M: StateMachine> {
    /// The command with its *stamp*, a unique ID that consists of the session name, boot count and sequence number.
    stamped: LogCommand<M>,
    /// The last attempt, or `None` if the command has not been submitted yet.
    attempt: Option<Attempt>,
    client: oneshot::Sender<M::Output>,
}

impl<M: StateMachine> PendingCommands<M> {
    pub(super) fn new(node: &str, process: ProcessId, boot: u64) -> Self {
        Self {
            session_name: format!("{node}@{:x}", process.0).into(),
            boot,
            last_sequence: 0,
            pending: BTreeMap::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    /// Accepts a command. Returns its sequence number and a channel that receives its output.
    pub(super) fn accept(&mut self, command: M::Command) -> (u64, oneshot::Receiver<M::Output>) {
        let sequence = self.last_sequence + 1;
        self.last_sequence = sequence;
        let oldest_pending = self.pending.keys().next().map_or(sequence, |first| *first);
        let stamped = Stamped::new(
            &self.session_name,
            self.boot,
            sequence,
            oldest_pending,
            command,
        );
        let (client, receiver) = oneshot::channel();
        let pending_command = PendingCommand {
            stamped: Rc::new(stamped),
            attempt: None,
            client,
        };
        self.pending.insert(sequence, pending_command);
        (sequence, receiver)
    }

    /// Stops waiting for a command, and returns the error to send to its client. If the command was never submitted to
    /// a leader, it has definitely failed. Otherwise it may yet be committed, so the error is a timeout.
    pub(super) fn abandon(&mut self, sequence: u64) -> Error {
        match self.pending.remove(&sequence) {
            Some(PendingCommand { attempt: None, .. }) => {
                Error::temporarily_unavailable("no leader is known; nothing was done")
            }
            _ => Error::timeout("the command is not known to be committed yet"),
        }
    }

    /// Submits new commands to the leader. Resubmits pending commands if the leader changed or did not reply in time.
    pub(super) fn submit(
        &mut self,
        raft: &mut Raft<LogCommand<M>>,
        attempt: &Attempt,
        options: &Options,
    ) {
        // A leader appends each command directly to its own log, so no message can be lost. The huge interval disables
        // the leader's retries until the term changes.
        let is_leader = raft.is_leader();
        let retry_interval = if is_leader {
            Duration::MAX / 2
        } else {
            options.retry_interval
        };
        let mut batch = Vec::new();
        let mut batch_bytes = 0;
        for command in self.pending.values_mut() {
            if !Attempt::is_due(command.attempt.as_ref(), attempt, retry_interval) {
                continue;
            }
            command.attempt = Some(attempt.clone());
            let stamped = Rc::clone(&command.stamped);
            if is_leader {
                // Ignore the result: `propose` fails only on a server that is not the leader.
                let _ = raft.propose(stamped);
                continue;
            }
            batch_bytes += stamped.size_bytes();
            if batch_bytes > options.raft.message_bytes_max && !batch.is_empty() {
                raft.forward(std::mem::take(&mut batch));
                batch_bytes = stamped.size_bytes();
            }
            batch.push(stamped);
        }
        if !batch.is_empty() {
            raft.forward(batch);
        }
    }

    /// Returns the time of the next retry of a command, or `None` if no submitted command is pending. Only followers
    /// retry after a timeout.
    pub(super) fn next_retry_at(&self, retry_interval: Duration) -> Option<Duration> {
        self.pending
            .values()
            .filter_map(|command| command.attempt.as_ref())
            .map(|attempt| attempt.sent_at + retry_interval)
            .min()
    }

    /// Sends a command's output to the waiting client. Does nothing if the command came from another node or from an
    /// earlier process of this node.
    pub(super) fn complete(&mut self, stamped: &Stamped<M::Command>, output: &M::Output) {
        let command = self
            .is_own(stamped)
            .then(|| self.pending.remove(&stamped.sequence));
        if let Some(command) = command.flatten() {
            // The client may have given up.
            let _ = command.client.send(output.clone());
        }
    }

    /// Returns whether this process has submitted a command that is about to be completed, and no longer waits for it.
    pub(super) fn has_abandoned(&self, stamped: &Stamped<M::Command>) -> bool {
        self.is_own(stamped) && !self.pending.contains_key(&stamped.sequence)
    }

    fn is_own(&self, stamped: &Stamped<M::Command>) -> bool {
        *stamped.node == *self.session_name && stamped.boot == self.boot
    }

    /// Completes the pending commands whose effects are already part of a newly installed snapshot. This node never
    /// applies those commands itself. It takes their outputs from `sessions`, the snapshot's deduplication table.
    pub(super) fn complete_from_sessions(&mut self, sessions: &Sessions<M::Output>) {
        let output_of = |sequence: u64| sessions.outcome(&self.session_name, self.boot, sequence);
        let completed: Vec<_> = self
            .pending
            .keys()
            .filter_map(|&sequence| Some((sequence, output_of(sequence)?)))
            .collect();
        for (sequence, output) in completed {
            if let Some(command) = self.pending.remove(&sequence) {
                let _ = command.client.send(output.clone());
            }
        }
    }

    /// Removes all commands; their clients receive an indefinite error.
    pub(super) fn clear(&mut self) {
        self.pending.clear();
    }
}

/// Pending reads of this node's clients.
pub(super) struct PendingReads {
    /// Reads that are not in a batch yet. The next call to `submit` puts them into one.
    queued: Vec<oneshot::Sender<()>>,
    /// The batches that cannot be served yet. A batch first waits for the leader to return its read index, and then for
    /// this node to apply the log up to that index.
    pending: BTreeMap<ReadId, ReadBatch>,
    last_id: ReadId,
}

/// Reads that arrived together and share one read index.
struct ReadBatch {
    attempt: Option<Attempt>,
    /// The read index, or `None` until the leader has answered.
    index: Option<Index>,
    clients: Vec<oneshot::Sender<()>>,
}

impl PendingReads {
    pub(super) fn new(process: ProcessId) -> Self {
        Self {
            queued: Vec::new(),
            pending: BTreeMap::new(),
            last_id: process.0,
        }
    }

    pub(super) fn queued_count(&self) -> usize {
        self.queued.len()
    }

    /// Accepts a read. Returns a channel that is signaled when the read may be served.
    pub(super) fn accept(&mut self) -> oneshot::Receiver<()> {
        let (client, receiver) = oneshot::channel();
        self.queued.push(client);
        receiver
    }

    /// Puts the queued reads into a new batch, and requests a read index for that batch from the leader. Also retries
    /// the overdue requests of earlier batches.
    pub(super) fn submit<C: Command>(
        &mut self,
        raft: &mut Raft<C>,
        attempt: &Attempt,
        retry_interval: Duration,
    ) {
        let clients = std::mem::take(&mut self.queued);
        if !clients.is_empty() {
            self.last_id += 1;
            let batch = ReadBatch {
                attempt: None,
                index: None,
                clients,
            };
            self.pending.insert(self.last_id, batch);
        }
        for (id, reads) in &mut self.pending {
            let is_due = Attempt::is_due(reads.attempt.as_ref(), attempt, retry_interval);
            if reads.index.is_none() && is_due && raft.read(*id).is_ok() {
                reads.attempt = Some(attempt.clone());
            }
        }
    }

    /// Returns the time at which the next request for a read index must be retried. Returns `None` if no request is
    /// waiting for an answer.
    pub(super) fn next_retry_at(&self, retry_interval: Duration) -> Option<Duration> {
        self.pending
            .values()
            .filter(|batch| batch.index.is_none())
            .filter_map(|batch| batch.attempt.as_ref())
            .map(|attempt| attempt.sent_at + retry_interval)
            .min()
    }

    /// Returns whether a batch is still waiting. If the leader answers one that is not, it has missed the timeout of the
    /// reads, or at least the retry of their request.
    pub(super) fn is_pending(&self, id: ReadId) -> bool {
        self.pending.contains_key(&id)
    }

    /// Records the read indexes that the leader returned.
    pub(super) fn record_read_indexes(&mut self, read_indexes: &[(ReadId, Index)]) {
        for (id, index) in read_indexes {
            if let Some(reads) = self.pending.get_mut(id) {
                reads.index = Some(*index);
            }
        }
    }

    /// Serves the reads whose read index is at most `applied_index`.
    pub(super) fn serve_ready_reads(&mut self, applied_index: Index) {
        self.pending.retain(|_, reads| {
            let is_ready = reads.index.is_some_and(|index| index <= applied_index);
            if is_ready {
                for client in reads.clients.drain(..) {
                    // The client may have given up.
                    let _ = client.send(());
                }
            }
            !is_ready
        });
    }

    /// Removes the reads whose clients have given up.
    pub(super) fn remove_abandoned(&mut self) {
        self.queued.retain(|client| !client.is_closed());
        self.pending.retain(|_, reads| {
            reads.clients.retain(|client| !client.is_closed());
            !reads.clients.is_empty()
        });
    }

    /// Removes all reads; their clients receive an error.
    pub(super) fn clear(&mut self) {
        self.queued.clear();
        self.pending.clear();
    }
}

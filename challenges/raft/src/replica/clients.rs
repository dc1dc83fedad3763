//! The pending commands and reads of a replica's clients.
//!
//! Requests wait here until they complete. Messages may be lost, so a follower resends a request if the leader changes
//! or does not reply in time.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers::{Error, NodeId};
use tokio::sync::oneshot;

use super::{LogCommand, Options, StateMachine};
use crate::admission::DiskId;
use crate::message::{Command, Index, ReadId, Term};
use crate::server::Raft;
use crate::session::{Sessions, Stamped};

/// The number of read IDs reserved for each boot, so that a late reply from an earlier boot matches no
/// current read. The ranges start at the disk's random ID, because the boot count restarts at 1 on a new
/// disk.
const READS_PER_BOOT: u64 = 1 << 32;

/// The leader to which a request was sent, and the send time.
#[derive(Clone)]
pub(super) struct Attempt {
    pub(super) term: Term,
    pub(super) leader: NodeId,
    pub(super) at: Duration,
}

impl Attempt {
    /// Returns whether a request must be sent. `previous` is the last attempt, and `current` holds the current term,
    /// leader and time.
    fn is_due(previous: Option<&Self>, current: &Self, retry_interval: Duration) -> bool {
        previous.is_none_or(|previous| {
            previous.term != current.term
                || previous.leader != current.leader
                || previous.at + retry_interval <= current.at
        })
    }
}

/// Pending commands from this node's clients.
pub(super) struct Commands<M: StateMachine> {
    /// The name of this node's session, which includes the ID of its disk.
    node: NodeId,
    boot: u64,
    last_sequence: u64,
    /// The pending commands, by sequence number.
    waiting: BTreeMap<u64, WaitingCommand<M>>,
}

struct WaitingCommand<M: StateMachine> {
    stamped: LogCommand<M>,
    attempt: Option<Attempt>,
    client: oneshot::Sender<M::Output>,
}

impl<M: StateMachine> Commands<M> {
    pub(super) fn new(node: &str, disk: DiskId, boot: u64) -> Self {
        Self {
            // The boot count restarts at 1 on a new disk. Without the disk ID, command IDs would be reused after a disk
            // loss.
            node: format!("{node}@{disk}").into(),
            boot,
            last_sequence: 0,
            waiting: BTreeMap::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Accepts a command. Returns its sequence number and a channel that receives its output.
    pub(super) fn accept(&mut self, command: M::Command) -> (u64, oneshot::Receiver<M::Output>) {
        let sequence = self.last_sequence + 1;
        self.last_sequence = sequence;
        let oldest = self.waiting.keys().next().map_or(sequence, |first| *first);
        let stamped = Stamped::new(&self.node, self.boot, sequence, oldest, command);
        let (client, outcome) = oneshot::channel();
        let waiting = WaitingCommand {
            stamped: Rc::new(stamped),
            attempt: None,
            client,
        };
        self.waiting.insert(sequence, waiting);
        (sequence, outcome)
    }

    /// Stops waiting for a command and returns the error for its client. The error is definite only if the command was
    /// never submitted to a leader.
    pub(super) fn give_up(&mut self, sequence: u64) -> Error {
        match self.waiting.remove(&sequence) {
            Some(WaitingCommand { attempt: None, .. }) => {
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
        // A leader never retries within a term, because the command is already in its log.
        let is_leader = raft.is_leader();
        let retry_interval = if is_leader {
            Duration::MAX / 2
        } else {
            options.retry_interval
        };
        let mut batch = Vec::new();
        let mut bytes = 0;
        for waiting in self.waiting.values_mut() {
            if !Attempt::is_due(waiting.attempt.as_ref(), attempt, retry_interval) {
                continue;
            }
            waiting.attempt = Some(attempt.clone());
            let stamped = Rc::clone(&waiting.stamped);
            if is_leader {
                // Ignore the result: `propose` fails only on a server that is not the leader.
                let _ = raft.propose(stamped);
                continue;
            }
            bytes += stamped.size_bytes();
            if bytes > options.raft.message_bytes_max && !batch.is_empty() {
                raft.forward(std::mem::take(&mut batch));
                bytes = stamped.size_bytes();
            }
            batch.push(stamped);
        }
        if !batch.is_empty() {
            raft.forward(batch);
        }
    }

    /// Returns the time at which a follower next retries a command.
    pub(super) fn retry_at(&self, retry_interval: Duration) -> Option<Duration> {
        let attempts = self.waiting.values().filter_map(|it| it.attempt.as_ref());
        attempts.map(|attempt| attempt.at + retry_interval).min()
    }

    /// Replies to the client of a command, if this node accepted the command during the current boot.
    pub(super) fn complete(&mut self, stamped: &Stamped<M::Command>, output: &M::Output) {
        let is_own_command = *stamped.node == *self.node && stamped.boot == self.boot;
        let waiting = is_own_command.then(|| self.waiting.remove(&stamped.sequence));
        if let Some(waiting) = waiting.flatten() {
            // The client may have given up.
            let _ = waiting.client.send(output.clone());
        }
    }

    /// Replies to the clients whose commands are covered by a newly installed snapshot.
    pub(super) fn complete_from_sessions(&mut self, sessions: &Sessions<M::Output>) {
        let outcome = |sequence: u64| sessions.outcome(&self.node, self.boot, sequence);
        let completed: Vec<_> = self
            .waiting
            .keys()
            .filter_map(|&sequence| Some((sequence, outcome(sequence)?)))
            .collect();
        for (sequence, output) in completed {
            if let Some(waiting) = self.waiting.remove(&sequence) {
                let _ = waiting.client.send(output.clone());
            }
        }
    }

    /// Removes all commands; their clients receive an indefinite error.
    pub(super) fn clear(&mut self) {
        self.waiting.clear();
    }
}

/// Pending reads of this node's clients.
pub(super) struct Reads {
    /// Reads for which no read index has been requested yet.
    new: Vec<oneshot::Sender<()>>,
    waiting: BTreeMap<ReadId, WaitingReads>,
    last_id: ReadId,
}

/// Reads that arrived together and are confirmed together.
struct WaitingReads {
    attempt: Option<Attempt>,
    /// Index up to which the log must be applied; `None` before the leader has answered.
    index: Option<Index>,
    clients: Vec<oneshot::Sender<()>>,
}

impl Reads {
    pub(super) fn new(disk: DiskId, boot: u64) -> Self {
        Self {
            new: Vec::new(),
            waiting: BTreeMap::new(),
            last_id: disk.0 + boot * READS_PER_BOOT,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.new.len()
    }

    /// Accepts a read. Returns a channel that is signaled when the read may be served.
    pub(super) fn accept(&mut self) -> oneshot::Receiver<()> {
        let (client, confirmed) = oneshot::channel();
        self.new.push(client);
        confirmed
    }

    /// Requests a read index from the leader for new reads, and retries overdue requests.
    pub(super) fn submit<C: Command>(
        &mut self,
        raft: &mut Raft<C>,
        attempt: &Attempt,
        retry_interval: Duration,
    ) {
        let clients = std::mem::take(&mut self.new);
        if !clients.is_empty() {
            self.last_id += 1;
            let waiting = WaitingReads {
                attempt: None,
                index: None,
                clients,
            };
            self.waiting.insert(self.last_id, waiting);
        }
        for (id, reads) in &mut self.waiting {
            let due = Attempt::is_due(reads.attempt.as_ref(), attempt, retry_interval);
            if reads.index.is_none() && due && raft.read(*id).is_ok() {
                reads.attempt = Some(attempt.clone());
            }
        }
    }

    /// Returns the time at which a follower next retries a request for a read index.
    pub(super) fn retry_at(&self, retry_interval: Duration) -> Option<Duration> {
        let unanswered = self.waiting.values().filter(|it| it.index.is_none());
        let attempts = unanswered.filter_map(|it| it.attempt.as_ref());
        attempts.map(|attempt| attempt.at + retry_interval).min()
    }

    /// Records the read indexes that the leader returned.
    pub(super) fn confirm(&mut self, confirmed: &[(ReadId, Index)]) {
        for (id, index) in confirmed {
            if let Some(reads) = self.waiting.get_mut(id) {
                reads.index = Some(*index);
            }
        }
    }

    /// Serves the reads whose read index has been applied.
    pub(super) fn serve(&mut self, applied: Index) {
        self.waiting.retain(|_, reads| {
            let ready = reads.index.is_some_and(|index| index <= applied);
            if ready {
                for client in reads.clients.drain(..) {
                    // The client may have given up.
                    let _ = client.send(());
                }
            }
            !ready
        });
    }

    /// Removes the reads whose clients have given up.
    pub(super) fn prune(&mut self) {
        self.new.retain(|client| !client.is_closed());
        self.waiting.retain(|_, reads| {
            reads.clients.retain(|client| !client.is_closed());
            !reads.clients.is_empty()
        });
    }

    /// Removes all reads; their clients receive an error.
    pub(super) fn clear(&mut self) {
        self.new.clear();
        self.waiting.clear();
    }
}

//! A replica combines a Raft server with a disk and a state machine, and serves the requests of its node's clients.
//!
//! The replica processes its input in batches. For each batch, it writes the server's new records to disk with a single
//! sync. It then sends the server's messages, applies committed entries, and replies to clients.
//!
//! Input that arrives during a sync waits for the next batch. On a busy node, many commands therefore share one sync
//! and one message. Heartbeats are the exception: they are sent and answered even during a sync.

mod clients;
mod leader_watch;
mod replicated;

use std::cell::{Cell, RefCell};
use std::future::Future;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use glomers::{Context, Error, NodeId, Result};
use rand::RngExt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::oneshot::error::RecvError;
use tokio::sync::{Notify, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, sleep_until, timeout};

use self::clients::{Attempt, PendingCommands, PendingReads, ProcessId};
use self::leader_watch::LeaderWatch;
use self::replicated::ReplicatedState;
use crate::admission::{Admission, Outbound, StartMode};
use crate::envelope::Envelope;
use crate::message::{Packet, Snapshot};
use crate::persistent::Record;
use crate::recovery::{Recovered, recover};
use crate::server::{Config, Output, Raft};
use crate::session::Stamped;
use crate::wal::Wal;

/// The maximum number of pending client requests, counting both commands and queued reads. Further requests fail with
/// the error "temporarily unavailable".
const MAX_PENDING_REQUESTS: usize = 10_000;

/// How long a request may wait for a leader that is known to be slow. Maelstrom's clients wait for ten times the latency
/// at most, so this covers latencies of up to 3 s. A longer wait would only keep more requests in memory.
const SLOW_LEADER_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest sleep between two batches. The limit is needed because tokio's timers have a limited range.
const MAX_SLEEP: Duration = Duration::from_hours(1);

/// The reason why a replica stops after a panic in its server.
const BROKEN_INVARIANT: &str = "a message from another replica revealed a broken invariant";

/// A replicated state machine: every server applies the same commands in the same order, so all
/// have the same state. The state must depend only on the commands, not on clocks or random numbers.
pub trait StateMachine: Default + Serialize + DeserializeOwned + 'static {
    /// A change to the state.
    type Command: Serialize + DeserializeOwned + 'static;

    /// The outcome of a command. Snapshots include the outcomes that clients are still waiting for.
    type Output: Clone + Serialize + DeserializeOwned + 'static;

    /// Applies a command.
    fn apply(&mut self, command: &Self::Command) -> Self::Output;

    /// Returns a short label for a command, for visualizations of the log. The default is the command's JSON.
    fn describe(command: &Self::Command) -> String {
        serde_json::to_string(command).unwrap_or_default()
    }
}

/// A state machine's command as it is stored in the log, with a unique ID for deduplication.
pub type LogCommand<M> = Rc<Stamped<<M as StateMachine>::Command>>;

/// A message between two replicas of a state machine.
pub type Message<M> = Envelope<LogCommand<M>>;

/// The settings of a replica.
#[derive(Clone, Debug)]
pub struct Options {
    /// The protocol's timeouts and size limits.
    pub raft: Config,
    /// How long a client's request may take before it fails. This should be less than the client's own timeout. On a
    /// network that has proved too slow for it, a request waits longer, but only while a leader is known.
    pub request_timeout: Duration,
    /// A follower forwards commands and reads to the leader. This is how long it waits before it retries.
    pub retry_interval: Duration,
    /// The size, in bytes, that the log on disk must reach before the replica takes a snapshot.
    pub log_bytes_min: u64,
    /// What the node does if its disk is empty. With `None`, that depends on where the disk is.
    pub start_mode: Option<StartMode>,
}

impl Options {
    /// Returns the default settings with the given request timeout.
    pub fn with_request_timeout(request_timeout: Duration) -> Self {
        Self {
            raft: Config::default(),
            request_timeout,
            retry_interval: Duration::from_millis(400),
            log_bytes_min: 1024 * 1024,
            start_mode: None,
        }
    }
}

/// A Raft server and its state machine.
pub struct Replica<M: StateMachine> {
    state: RefCell<State<M>>,
    /// The write-ahead log. `run` takes ownership of it and leaves `None` here.
    wal: Cell<Option<Wal>>,
    /// Notified when a request or a message has arrived.
    input_arrived: Notify,
    /// Notified when a message has revealed a broken invariant.
    invariant_broke: Notify,
    started_at: Instant,
    options: Options,
}

struct State<M: StateMachine> {
    raft: Raft<LogCommand<M>>,
    /// Filters the server's messages. A server that starts with an empty disk may have forgotten its votes. The filter
    /// stops such a server from voting until the server has been safely *admitted* to the cluster.
    admission: Admission<Raft<LogCommand<M>>>,
    replicated_state: ReplicatedState<M>,
    commands: PendingCommands<M>,
    reads: PendingReads,
    /// Whether the leader has answered a request too late, and none quickly since.
    is_leader_slow: bool,
    /// The reason why this replica has stopped.
    failure: Option<String>,
}

impl<M: StateMachine> Replica<M> {
    /// Creates the replica of this node from the contents of its disk.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`recover`].
    pub fn new(cx: &Context, options: Options) -> Result<Self> {
        let Recovered {
            wal,
            persistent,
            default_start_mode,
        } = recover(cx, options.log_bytes_min)?;
        let id = NodeId::from(cx.id());
        let seed = cx.rng().random();
        let raft = Raft::new(
            id.clone(),
            cx.nodes(),
            options.raft.clone(),
            seed,
            persistent,
        );
        // Several Raft groups can share a write-ahead log. A replica has only one group, whose number is 0.
        let admission = raft
            .admission(wal.admission_state(0).cloned(), seed)
            .with_start_mode(options.start_mode.unwrap_or(default_start_mode));
        let process_id = ProcessId::from_seed(seed);
        let state = State {
            raft,
            admission,
            replicated_state: ReplicatedState::default(),
            commands: PendingCommands::new(&id, process_id, wal.boot()),
            reads: PendingReads::new(process_id),
            is_leader_slow: false,
            failure: None,
        };
        Ok(Self {
            state: RefCell::new(state),
            wal: Cell::new(Some(wal)),
            input_arrived: Notify::new(),
            invariant_broke: Notify::new(),
            started_at: Instant::now(),
            options,
        })
    }

    /// Applies a command on all replicas, exactly once, and returns its output.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if the request times out before this replica learns of any leader. In that
    /// case, the command was not applied and never will be. Any other error is indefinite: the command may have been
    /// applied, or may be applied later.
    pub async fn execute(&self, command: M::Command) -> Result<M::Output> {
        let (sequence, outcome) = self
            .state
            .borrow_mut()
            .ensure_accepting()?
            .commands
            .accept(command);
        self.input_arrived.notify_one();
        match self.wait_for(outcome).await {
            Some(Ok(output)) => Ok(output),
            Some(Err(_)) => Err(Error::crash("the outcome of the command is not known here")),
            None => {
                let mut state = self.state.borrow_mut();
                let error = state.commands.abandon(sequence);
                Err(state.add_admission_context(error))
            }
        }
    }

    /// Performs a linearizable read. The closure `view` sees the effects of every command that completed before this
    /// call.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if the request times out before a majority has confirmed the read.
    pub async fn read<T>(&self, view: impl FnOnce(&M) -> T) -> Result<T> {
        let confirmation = self.state.borrow_mut().ensure_accepting()?.reads.accept();
        self.input_arrived.notify_one();
        match self.wait_for(confirmation).await {
            Some(Ok(())) => Ok(view(self.state.borrow().replicated_state.machine())),
            _ => {
                let text = "no majority confirms that the state here is current";
                let error = Error::temporarily_unavailable(text);
                Err(self.state.borrow().add_admission_context(error))
            }
        }
    }

    /// Waits for the outcome of a request. Returns `None` if the request times out.
    ///
    /// A fixed timeout would fail every request on a network whose round trips take longer. So once the leader has
    /// answered too late, requests wait for as long as there is a leader.
    async fn wait_for<T>(&self, mut outcome: oneshot::Receiver<T>) -> Option<Result<T, RecvError>> {
        let request_timeout = self.options.request_timeout;
        let started_at = Instant::now();
        loop {
            let result = timeout(request_timeout, &mut outcome).await;
            let waited = started_at.elapsed();
            let mut state = self.state.borrow_mut();
            if let Ok(outcome) = result {
                // Another request may take twice as many round trips as this one.
                if waited < request_timeout / 2 {
                    state.is_leader_slow = false;
                }
                return Some(outcome);
            }
            let has_slow_leader = state.is_leader_slow && state.raft.leader_id().is_some();
            if !has_slow_leader || waited >= SLOW_LEADER_TIMEOUT {
                return None;
            }
        }
    }

    /// Handles a message from another replica.
    ///
    /// # Panics
    ///
    /// Panics if the message reveals that one of Raft's invariants is broken, for example that two servers lead one
    /// term. The replica then sends and applies nothing more, and [`run`](Self::run) terminates the node.
    pub fn receive(&self, from: &str, message: Message<M>) {
        let state = &mut *self.state.borrow_mut();
        if state.failure.is_some() {
            return;
        }
        let from = NodeId::from(from);
        let (packet, admission_note) = message.into_packet_and_note();
        let outcome = catch_unwind(AssertUnwindSafe(|| {
            state
                .admission
                .receive(&mut state.raft, self.now(), &from, packet, admission_note);
        }));
        if let Err(panic) = outcome {
            // The runtime logs a handler's panic, but lets the node go on.
            state.failure = Some(BROKEN_INVARIANT.to_owned());
            self.invariant_broke.notify_one();
            resume_unwind(panic);
        }
        self.input_arrived.notify_one();
    }

    /// Runs the replica. A node calls this from its `background` method. If the disk fails, this method terminates the
    /// node, because the disk's contents are then unknown and the replica must stop participating. It does the same if
    /// [admission fails](Admission::failure), for example because the other nodes belong to a different cluster, and
    /// if [an invariant is broken](Self::receive).
    pub async fn run(&self, cx: &Context) {
        let wal = self.wal.take().expect("a replica is run once");
        let text = tokio::select! {
            // With this order, the event loop takes no further step once an invariant is broken.
            biased;
            () = self.invariant_broke.notified() => BROKEN_INVARIANT.to_owned(),
            outcome = self.run_event_loop(cx, wal) => match outcome {
                Ok(admission_failure) => admission_failure,
                Err(e) => format!("the disk failed: {e}"),
            },
        };
        let mut state = self.state.borrow_mut();
        state.failure = Some(text.clone());
        state.commands.clear();
        state.reads.clear();
        cx.fail(Error::crash(text));
    }

    /// Processes batches until the disk or the admission fails. Returns the reason for a failed admission.
    async fn run_event_loop(&self, cx: &Context, mut wal: Wal) -> io::Result<String> {
        let mut leader_watch = LeaderWatch::default();
        loop {
            if self.state.borrow().raft.deadline() <= self.now() {
                // The server's timer has expired, perhaps only because this process was suspended. Yield, so that the
                // server first sees the messages that arrived in the meantime.
                yield_now().await;
            }
            let mut output = self
                .state
                .borrow_mut()
                .next_output(self.now(), &self.options);
            let records = std::mem::take(&mut output.records);
            let messages = self.filter_messages(cx, &mut wal, std::mem::take(&mut output.messages));
            self.await_write(cx, wal.write(records)).await?;
            send(cx, messages);
            if let Some(failure) = self.state.borrow().admission.failure() {
                return Ok(failure.to_owned());
            }
            self.state.borrow_mut().apply(&output)?;
            if let Some(warning) = leader_watch.check(&self.state.borrow().raft, self.now()) {
                cx.log(&warning);
            }
            cx.show(|| {
                let describe = |entry: &LogCommand<M>| M::describe(&entry.command);
                self.state.borrow().raft.display_state(describe)
            });
            // Postpone compaction while a follower is catching up, but only until the log reaches its hard size limit.
            if wal.should_compact() && (wal.must_compact() || !self.has_lagging_follower()) {
                let records = self.state.borrow_mut().compact()?;
                self.await_write(cx, wal.rewrite(records)).await?;
            }
            let deadline = self.state.borrow().deadline(self.options.retry_interval);
            tokio::select! {
                biased;
                () = self.input_arrived.notified() => {}
                () = self.sleep_until(deadline) => {}
            }
        }
    }

    /// Passes outgoing messages through the admission filter, and adds the filter's state to the next disk write.
    fn filter_messages(
        &self,
        cx: &Context,
        wal: &mut Wal,
        messages: Vec<(NodeId, Packet<LogCommand<M>>)>,
    ) -> Vec<Outbound<Packet<LogCommand<M>>>> {
        let admission = &mut self.state.borrow_mut().admission;
        while let Some(log_message) = admission.take_log_message() {
            cx.log(&log_message);
        }
        wal.store_admission_state(0, admission.state());
        admission.output(messages)
    }

    fn has_lagging_follower(&self) -> bool {
        self.state.borrow().raft.has_lagging_follower()
    }

    /// Waits for a write. Meanwhile, sends heartbeats and heartbeat replies, so that a slow disk does not trigger an
    /// election.
    async fn await_write(
        &self,
        cx: &Context,
        write: impl Future<Output = io::Result<()>>,
    ) -> io::Result<()> {
        let mut write = pin!(write);
        let mut has_input = false;
        let outcome = loop {
            let heartbeat_deadline = self.state.borrow().raft.heartbeat_deadline_during_write();
            tokio::select! {
                biased;
                outcome = &mut write => break outcome,
                () = self.input_arrived.notified() => has_input = true,
                () = self.sleep_until(heartbeat_deadline.unwrap_or(Duration::MAX)) => {}
            }
            let messages = self
                .state
                .borrow_mut()
                .raft
                .take_messages_during_write(self.now());
            send(cx, self.state.borrow().admission.filter(messages));
        };
        if has_input {
            // Restore the notification that this loop consumed, so that the new input triggers the next batch.
            self.input_arrived.notify_one();
        }
        outcome
    }

    /// Sleeps until `time`, but for at most [`MAX_SLEEP`]. `time` is relative to `started_at`.
    async fn sleep_until(&self, time: Duration) {
        let time = time.min(self.now() + MAX_SLEEP);
        sleep_until(self.started_at + time).await;
    }

    fn now(&self) -> Duration {
        self.started_at.elapsed()
    }
}

fn send<C: Serialize>(cx: &Context, messages: Vec<Outbound<Packet<C>>>) {
    for Outbound { to, packet, note } in messages {
        cx.send(&to, &OutgoingMessage::Raft(Envelope::new(packet, note)));
    }
}

/// A message on the wire: `{"type": "raft", "term": …, "rpc": …, "admission": …}`.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum OutgoingMessage<C> {
    Raft(Envelope<C>),
}

impl<M: StateMachine> State<M> {
    /// Returns `self` if the replica can accept another client request, and an error otherwise.
    fn ensure_accepting(&mut self) -> Result<&mut Self> {
        if let Some(failure) = &self.failure {
            return Err(Error::temporarily_unavailable(failure.clone()));
        }
        if self.commands.len() + self.reads.queued_count() >= MAX_PENDING_REQUESTS {
            return Err(Error::temporarily_unavailable("too many requests at once"));
        }
        Ok(self)
    }

    /// If the admission filter is blocking this server, appends the reason to the text of `error`.
    fn add_admission_context(&self, mut error: Error) -> Error {
        if let Some(reason) = self.admission.blocked_reason() {
            error.text = format!("{}: {reason}", error.text);
        }
        error
    }

    /// Advances the server's clock and submits client requests to the leader. Returns the work for the next batch, such
    /// as records to write, messages to send and entries to apply.
    fn next_output(&mut self, now: Duration, options: &Options) -> Output<LogCommand<M>> {
        self.admission.tick(&mut self.raft, now);
        self.raft.tick(now);
        self.reads.remove_abandoned();
        if let Some(leader) = self.raft.leader_id().cloned() {
            let attempt = Attempt {
                term: self.raft.current_term(),
                leader,
                sent_at: now,
            };
            self.commands.submit(&mut self.raft, &attempt, options);
            self.reads
                .submit(&mut self.raft, &attempt, options.retry_interval);
        }
        self.raft.output()
    }

    /// Returns the time at which the next batch is due if no input arrives first.
    fn deadline(&self, retry_interval: Duration) -> Duration {
        let has_remote_leader = self.raft.leader_id().is_some() && !self.raft.is_leader();
        let retries = if has_remote_leader {
            [
                self.commands.next_retry_at(retry_interval),
                self.reads.next_retry_at(retry_interval),
            ]
        } else {
            [None, None]
        };
        retries
            .into_iter()
            .flatten()
            .chain(self.admission.deadline())
            .fold(self.raft.deadline(), Duration::min)
    }

    /// Applies the committed entries and replies to clients.
    fn apply(&mut self, output: &Output<LogCommand<M>>) -> io::Result<()> {
        if let Some(Snapshot {
            last_included_index,
            data,
            ..
        }) = &output.snapshot
        {
            self.replicated_state = ReplicatedState::from_snapshot(*last_included_index, data)?;
            self.commands
                .complete_from_sessions(self.replicated_state.sessions());
        }
        for entry in &output.committed {
            let outcome = self
                .replicated_state
                .apply(entry.index, entry.command.as_ref());
            if let (Some(stamped), Some(outcome)) = (&entry.command, outcome) {
                self.is_leader_slow |= self.commands.has_abandoned(stamped);
                self.commands.complete(stamped, outcome);
            }
        }
        self.is_leader_slow |= output
            .reads
            .iter()
            .any(|(id, _)| !self.reads.is_pending(*id));
        self.reads.record_read_indexes(&output.reads);
        self.reads
            .serve_ready_reads(self.replicated_state.applied_index());
        Ok(())
    }

    /// Replaces the applied entries with a snapshot. Returns the records that replace the log on disk.
    fn compact(&mut self) -> io::Result<Vec<Record<LogCommand<M>>>> {
        let data = self.replicated_state.snapshot()?;
        Ok(self
            .raft
            .compact(self.replicated_state.applied_index(), data.into()))
    }
}

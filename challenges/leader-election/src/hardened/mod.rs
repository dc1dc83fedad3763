//! The hardened solution: a majority elects a leader. The leader holds a *lease*, which expires after a fixed time.
//!
//! A leader claims leadership only while its lease is valid according to its own monotonic clock. On a network that is
//! too slow for that, it waits until a quorum has acknowledged a renewal that it sent after the request. Until the lease
//! expires, a majority of the nodes refuses to vote for another node. The only assumption is that the rates of the
//! nodes' monotonic clocks differ by at most 1% ([`timing::CLOCK_RATE_ERROR`]). Wall clocks are not used.
//!
//! [`Elector`] implements the algorithm. The node, [`Lease`], sends the elector's messages, and persists the term and
//! the vote in the `raft` crate's write-ahead log.

pub(crate) mod clock;
mod elector;
pub(crate) mod message;
pub(crate) mod state;
mod timing;

use std::cell::{Cell, RefCell};
use std::io;

use glomers::prelude::*;
use raft::{Admission, Command, Outbound, Record, Recovered, StartMode, Wal};
use tokio::sync::Notify;

pub use timing::Timing;

use clock::Clock;
use elector::{Elector, Output};
use message::{Envelope, Packet, Term};
use state::report_election_state;

/// When the write-ahead log exceeds this size, it is rewritten to hold only the latest term and vote. The log reaches
/// this size after about a thousand elections.
const MAX_LOG_BYTES: u64 = 64 * 1024;

/// A request from a client, or a message from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks which node is the leader.
    Leader,
    /// A message of the election.
    Lease(Envelope),
}

/// The replies to clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// Names the current leader, as far as the replying node knows. A node may name itself.
    LeaderOk {
        /// The leader.
        leader: NodeId,
        /// The leader's term.
        term: Term,
    },
}

/// A node that takes part in lease-based leader election (`--strategy hardened`).
pub struct Lease {
    elector: RefCell<Elector>,
    /// A filter on the elector's messages. A node with an empty disk may have forgotten an earlier vote, so the filter
    /// keeps such a node from voting until voting is safe again.
    admission: RefCell<Admission<Elector>>,
    /// The write-ahead log, or `None` after `background` has taken it.
    wal: Cell<Option<Wal>>,
    /// The term that is stored on disk. Replies to clients never contain a later term, because the node could forget
    /// that term in a crash.
    durable_term: Cell<Term>,
    state_changed: Notify,
    /// Wakes the requests that wait for this node to be confirmed as the leader.
    step_finished: Notify,
    clock: Clock,
}

/// The command type of the write-ahead log. The enum has no variants, because only terms and votes are logged.
#[derive(Clone, Serialize, Deserialize)]
enum NoCommand {}

impl Command for NoCommand {
    fn size_bytes(&self) -> usize {
        match *self {}
    }
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Outgoing {
    Lease(Envelope),
}

impl Node for Lease {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        match request {
            // Nothing may wait after `leader` returns, because a lease could expire in the meantime.
            Request::Leader => {
                let (leader, term) = self
                    .leader()
                    .await
                    .ok_or_else(|| Error::temporarily_unavailable("no leader"))?;
                Ok(Some(Reply::LeaderOk { leader, term }))
            }
            Request::Lease(envelope) => {
                cx.refuse_clients()?;
                self.receive(cx, envelope);
                Ok(None)
            }
        }
    }

    async fn background(&self, cx: &Context) {
        let wal = self.wal.take().expect("`background` is called only once");
        let text = match self.run_event_loop(cx, wal).await {
            Ok(admission_failure) => admission_failure,
            // The content of the disk is now unknown, so the node must not vote or lead again.
            Err(e) => format!("the disk failed: {e}"),
        };
        cx.fail(Error::crash(text));
    }
}

impl Lease {
    /// Creates a node, and restores its term and vote from its disk. Without a `start_mode`, the disk determines it.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn new(
        cx: &Context,
        start_mode: Option<StartMode>,
        timing: Timing,
        clock: Clock,
    ) -> Result<Self> {
        let Recovered {
            wal,
            persistent,
            default_start_mode,
        } = raft::recover::<NoCommand>(cx, MAX_LOG_BYTES)?;
        let id = NodeId::from(cx.id());
        let term = persistent.current_term;
        let term_and_vote = (term, persistent.voted_for.map(NodeId::from));
        let seed = cx.rng().random();
        let elector = Elector::new(id, cx.nodes(), timing, seed, term_and_vote, clock.now());
        // The write-ahead log can store the state of several admission filters, one per Raft group. This node has only
        // one filter, which is stored as group 0.
        let admission = elector
            .admission(wal.admission_state(0).cloned(), seed)
            .with_start_mode(start_mode.unwrap_or(default_start_mode));
        Ok(Self {
            admission: RefCell::new(admission),
            elector: RefCell::new(elector),
            wal: Cell::new(Some(wal)),
            durable_term: Cell::new(term),
            state_changed: Notify::new(),
            step_finished: Notify::new(),
            clock,
        })
    }

    /// Returns the current leader and its term, or `None` if no leader is known. The caller must reply to the client
    /// immediately, because the lease could expire during any delay.
    ///
    /// Only a leader on a slow network waits, if it has no lease.
    async fn leader(&self) -> Option<(NodeId, Term)> {
        let asked_at = self.clock.now();
        loop {
            {
                let elector = self.elector.borrow();
                let leader = elector
                    .leader(self.clock.now())
                    .or_else(|| elector.confirmed_leader(asked_at));
                if leader.is_some() || !elector.is_slow_leader() {
                    return leader.filter(|(_, term)| *term <= self.durable_term.get());
                }
            }
            self.step_finished.notified().await;
        }
    }

    /// Handles a message from another node.
    fn receive(&self, cx: &Context, envelope: Envelope) {
        let now = self.clock.now();
        let from = NodeId::from(cx.sender());
        let mut elector = self.elector.borrow_mut();
        let mut admission = self.admission.borrow_mut();
        admission.receive(
            &mut elector,
            now,
            &from,
            envelope.packet,
            envelope.admission,
        );
        self.state_changed.notify_one();
    }

    fn report_state(&self, cx: &Context) {
        let elector = self.elector.borrow();
        let leader = elector.leader(self.clock.now());
        report_election_state(cx, leader, elector.term(), elector.is_candidate());
    }

    /// Runs until the disk or the admission fails. Returns the reason for a failed admission.
    async fn run_event_loop(&self, cx: &Context, mut wal: Wal) -> io::Result<String> {
        loop {
            let FilteredOutput { vote, messages } = self.tick(cx, &mut wal);
            let record = vote
                .as_ref()
                .map(|(term, voted_for)| Record::Term::<NoCommand> {
                    current_term: *term,
                    voted_for: voted_for.as_ref().map(ToString::to_string),
                });
            match record {
                Some(record) if wal.should_compact() => wal.rewrite(vec![record]).await?,
                _ => wal.write(Vec::from_iter(record)).await?,
            }
            if let Some((term, _)) = vote {
                self.durable_term.set(term);
            }
            for Outbound { to, packet, note } in messages {
                let envelope = Envelope {
                    packet,
                    admission: note,
                };
                cx.send(&to, &Outgoing::Lease(envelope));
            }
            if let Some(failure) = self.admission.borrow().failure() {
                return Ok(failure.to_owned());
            }
            self.report_state(cx);
            self.step_finished.notify_waiters();
            let deadline = self.deadline();
            tokio::select! {
                biased;
                () = self.state_changed.notified() => {}
                () = self.clock.sleep_until(deadline) => {}
            }
        }
    }

    /// Fires expired timers and returns the resulting output. Also passes the admission filter's state to `wal`, which
    /// persists the state with its next write.
    fn tick(&self, cx: &Context, wal: &mut Wal) -> FilteredOutput {
        let now = self.clock.now();
        let mut elector = self.elector.borrow_mut();
        let mut admission = self.admission.borrow_mut();
        admission.tick(&mut elector, now);
        elector.tick(now);
        while let Some(log_message) = admission.take_log_message() {
            cx.log(&log_message);
        }
        wal.store_admission_state(0, admission.state());
        let Output { vote, messages } = elector.output();
        let messages = admission.output(messages);
        FilteredOutput { vote, messages }
    }

    fn deadline(&self) -> Duration {
        let deadline = self.elector.borrow().deadline();
        let admission_deadline = self.admission.borrow().deadline();
        admission_deadline.map_or(deadline, |at| at.min(deadline))
    }
}

/// An [`Output`] whose messages have passed through the [`Admission`] filter.
struct FilteredOutput {
    /// The term and this node's vote in that term, or `None` if nothing needs to be written to disk.
    vote: Option<(Term, Option<NodeId>)>,
    messages: Vec<Outbound<Packet>>,
}

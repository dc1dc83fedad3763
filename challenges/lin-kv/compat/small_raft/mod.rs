//! Kept only for backward compatibility. Read `src/simple.rs` instead.
//!
//! A small Raft that implements [`Step`]. The one-file solution replaces it in the lesson, but cannot implement that
//! trait, because it has its own message types and sends its replies as separate messages.
//!
//! It has **no disk**. A restarted node has lost its log and its vote, so committed entries can be lost.
//!
//! The comments cite the sections of Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm*. This
//! file has a node's state and serves clients, `election` elects a leader, and `replication` replicates and commits
//! entries. As in the paper, indexes start at 1, so an entry's index is the length of the log up to it.

mod election;
mod replication;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;
use raft::ExactJson;
use serde_json::json;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

use crate::node::{Operation, Step, forward};
use crate::registers::Registers;

/// The time after which a request between nodes is retried.
const REPLY_TIMEOUT: Duration = Duration::from_millis(300);

/// The number of entries, from the end of the log, that the player and the book display.
const SHOWN_ENTRIES: usize = 12;

/// A node of the small Raft.
pub struct SmallRaft(Rc<Server>);

/// A node's state.
struct Server {
    /// The number of nodes.
    nodes: usize,
    /// Whether a leader also commits entries of earlier terms by counting replicas, which is a bug.
    skips_term_check: bool,
    role: Cell<Role>,
    /// The latest term that this node has seen.
    term: Cell<u64>,
    /// The candidate that this node voted for in the current term.
    voted_for: RefCell<Option<NodeId>>,
    /// The number of votes that a candidate has in the current term.
    votes: Cell<usize>,
    leader: RefCell<Option<NodeId>>,
    /// When the node last heard from a leader, or granted a vote.
    last_heard: Cell<Instant>,
    log: RefCell<Vec<Entry>>,
    /// The index of the last committed entry. Exactly the entries up to it have been applied to the registers.
    commit_index: Cell<usize>,
    registers: RefCell<Registers>,
    /// A leader's waiting clients, by the position of their entry in `log`.
    clients: RefCell<BTreeMap<usize, oneshot::Sender<Result<ExactJson>>>>,
    /// On a leader, the index up to which each follower's log is known to match its own.
    match_index: RefCell<BTreeMap<NodeId, usize>>,
    /// Wakes a leader's replication tasks when it appends an entry.
    log_appended: Notify,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// An operation with the term in which a leader accepted it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Entry {
    term: u64,
    operation: Operation,
}

/// The last entry's term and index. The log with the greater `End` is more up to date (§5.4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct End {
    term: u64,
    length: usize,
}

/// A request from a candidate or a leader, with its term.
#[derive(Clone, Serialize, Deserialize)]
pub struct Message {
    term: u64,
    request: Request,
}

/// Raft's two RPCs.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    /// RequestVote, with the end of the candidate's log.
    Vote(End),
    /// AppendEntries, which is also the heartbeat.
    Append(Append),
}

/// A leader's request to append entries.
#[derive(Clone, Serialize, Deserialize)]
struct Append {
    /// The end of the leader's log before `entries`.
    prev: End,
    entries: Vec<Entry>,
    commit_index: usize,
}

/// The reply to either RPC: the receiver's term, whether it accepted, and the length of its log.
#[derive(Serialize, Deserialize)]
pub struct Answer {
    term: u64,
    success: bool,
    length: usize,
}

impl SmallRaft {
    /// Creates a follower with an empty log.
    pub fn new(cx: &Context) -> Self {
        Self(Rc::new(Server::new(cx)))
    }

    /// Creates a follower that, as a leader, commits any entry that a quorum has, whatever its term. Such an entry can
    /// be overwritten, as in Figure 8 of the paper.
    pub fn without_term_check(cx: &Context) -> Self {
        Self(Rc::new(Server {
            skips_term_check: true,
            ..Server::new(cx)
        }))
    }
}

impl Step for SmallRaft {
    type Message = Message;
    type Answer = Answer;

    async fn perform(&self, operation: &Operation, cx: &Context) -> Result<ExactJson> {
        let Self(server) = self;
        if server.role.get() == Role::Leader {
            let outcome = server.propose(operation.clone());
            server.show(cx);
            // The sender is dropped if another leader replaces the entry. A third node may still have it.
            return outcome
                .await
                .unwrap_or_else(|_| Err(Error::crash("this node no longer leads")));
        }
        let leader = server
            .leader
            .borrow()
            .clone()
            .ok_or_else(|| Error::temporarily_unavailable("there is no leader"))?;
        forward(operation, &leader, cx).await
    }

    fn receive(&self, message: Message, cx: &Context) -> Answer {
        let Self(server) = self;
        server.observe_term(message.term);
        let success = message.term == server.term.get()
            && match message.request {
                Request::Vote(end) => server.vote(cx.sender(), end),
                Request::Append(request) => server.append(cx.sender(), request),
            };
        server.show(cx);
        Answer {
            term: server.term.get(),
            success,
            length: server.log.borrow().len(),
        }
    }

    async fn background(&self, cx: &Context) {
        self.0.watch_leader(cx).await;
    }
}

impl Server {
    fn new(cx: &Context) -> Self {
        Self {
            nodes: cx.nodes().len(),
            skips_term_check: false,
            role: Cell::new(Role::Follower),
            term: Cell::default(),
            voted_for: RefCell::default(),
            votes: Cell::default(),
            leader: RefCell::default(),
            last_heard: Cell::new(Instant::now()),
            log: RefCell::default(),
            commit_index: Cell::default(),
            registers: RefCell::default(),
            clients: RefCell::default(),
            match_index: RefCell::default(),
            log_appended: Notify::new(),
        }
    }

    /// Adopts a higher term and becomes a follower (§5.1).
    fn observe_term(&self, term: u64) {
        if term > self.term.get() {
            self.term.set(term);
            self.role.set(Role::Follower);
            self.voted_for.take();
            self.leader.take();
        }
    }

    /// Returns whether this node still has the role that it had in a term.
    fn is(&self, role: Role, term: u64) -> bool {
        self.role.get() == role && self.term.get() == term
    }

    /// Reports this node's state to the player and the book.
    fn show(&self, cx: &Context) {
        cx.show(|| {
            let log = self.log.borrow();
            let before = log.len().saturating_sub(SHOWN_ENTRIES);
            let entries = log[before..]
                .iter()
                .map(|entry| json!({ "entry": entry.operation.label(), "term": entry.term }));
            json!({
                "role": self.role.get(),
                "term": self.term.get(),
                "log": entries.collect::<Vec<_>>(),
                "before": before,
                "committed": self.commit_index.get(),
            })
        });
    }
}

//! Raft, step 2: the leader replicates its log. The log holds the elements of a set, so that `g-set` can test it.
//!
//! **Wrong**: the leader acknowledges an entry at once, and the next leader may overwrite it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use glomers::prelude::*;

/// How long a server waits to hear from a leader before it starts an election. This must be much
/// longer than a round trip. Each wait is random, so that servers rarely time out together (§5.2).
const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(500)..Duration::from_millis(1000);

/// The time between heartbeats. It is short enough that one lost heartbeat causes no election.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// The timer resolution. A longer tick would make simultaneous election timeouts more likely.
const TICK: Duration = Duration::from_millis(10);

/// How many entries at the end of the log Eddy gets to see.
const SHOWN_ENTRIES: usize = 12;

type Term = u64;
type Index = usize;

// State

#[derive(Default)]
pub struct Server {
    current_term: Term,
    voted_for: Option<NodeId>,
    /// Real entries start at index 1. Every log has the same placeholder, with term 0, at index 0.
    log: Vec<Entry>,

    role: Role,
    /// The leader of the current term, once it is known.
    leader_id: Option<NodeId>,
    /// The time left until the next heartbeat (on a leader) or election (on any other server).
    timer: Duration,

    /// On a candidate: the servers that have voted for it.
    votes: BTreeSet<NodeId>,
    /// On a leader: the next index to send to each follower. It moves back after a rejection.
    next_index: BTreeMap<NodeId, Index>,
    /// On a leader: how often `next_index` has moved back for each follower.
    retries: BTreeMap<NodeId, u64>,

    /// The state at the last checkpoint.
    status: Status,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

/// An operation, and the term in which a leader appended it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Entry {
    pub term: Term,
    pub operation: Operation,
}

impl Server {
    fn new(cx: &Context) -> Self {
        let operation = Operation::Read;
        Self {
            log: vec![Entry { term: 0, operation }],
            timer: election_timeout(cx),
            ..Self::default()
        }
    }

    fn last_log_index(&self) -> Index {
        self.log.len() - 1
    }

    fn last_log_term(&self) -> Term {
        self.log[self.last_log_index()].term
    }

    fn term_at(&self, index: Index) -> Option<Term> {
        self.log.get(index).map(|entry| entry.term)
    }
}

fn election_timeout(cx: &Context) -> Duration {
    cx.rng().random_range(ELECTION_TIMEOUT)
}

/// Returns the size of a majority. Any two majorities have a server in common.
fn quorum(cx: &Context) -> usize {
    cx.nodes().len() / 2 + 1
}

// The RPCs. Each reply is sent as a separate message, so the caller never blocks.

#[derive(Serialize, Deserialize)]
pub struct RequestVote {
    term: Term,
}

#[derive(Serialize, Deserialize)]
pub struct RequestVoteReply {
    term: Term,
    vote_granted: bool,
}

#[derive(Serialize, Deserialize)]
pub struct AppendEntries {
    term: Term,
    prev_log_index: Index,
    prev_log_term: Term,
    entries: Vec<Entry>,
    /// The leader's count of retries for this follower. The reply repeats it.
    retries: u64,
}

#[derive(Serialize, Deserialize)]
pub struct AppendEntriesReply {
    term: Term,
    success: bool,
    retries: u64,
}

impl Server {
    /// Grants at most one vote per term (§5.2).
    fn on_request_vote(&mut self, rpc: RequestVote, cx: &Context) {
        self.observe_term(rpc.term, cx);
        let candidate = NodeId::from(cx.sender());
        let can_vote = self.voted_for.is_none() || self.voted_for.as_ref() == Some(&candidate);

        let vote_granted = rpc.term == self.current_term && can_vote;
        if vote_granted {
            self.check_current(rpc.term);
            self.voted_for = Some(candidate);
            self.timer = election_timeout(cx);
        }
        self.checkpoint("on_request_vote", cx);
        let is_recorded = self.voted_for.as_deref() == Some(cx.sender());
        assert!(!vote_granted || is_recorded, "a vote was not recorded");
        let term = self.current_term;
        let reply = RequestVoteReply { term, vote_granted };
        cx.send(cx.sender(), &Request::RequestVoteReply(reply));
    }

    /// Accepts the sender as leader if `rpc.term` is current. Stores the new entries if the local
    /// log has the entry that precedes them. The logs then agree through the last new entry (§5.3).
    fn on_append_entries(&mut self, rpc: AppendEntries, cx: &Context) {
        self.observe_term(rpc.term, cx);
        let is_from_leader = rpc.term == self.current_term;
        if is_from_leader {
            self.check_current(rpc.term);
            self.role = Role::Follower;
            self.leader_id = Some(cx.sender().into());
            self.timer = election_timeout(cx);
        }
        self.checkpoint("on_append_entries", cx);

        let prev_log_term = self.term_at(rpc.prev_log_index);
        let success = is_from_leader && prev_log_term == Some(rpc.prev_log_term);
        if success {
            self.append_after(rpc.prev_log_index, rpc.entries);
            self.checkpoint("append_after", cx);
        }
        let reply = AppendEntriesReply {
            term: self.current_term,
            success,
            retries: rpc.retries,
        };
        cx.send(cx.sender(), &Request::AppendEntriesReply(reply));
    }

    /// Stores a leader's entries. The log is truncated only at a conflict, because a delayed
    /// request must not remove the entries that a later request has added.
    fn append_after(&mut self, prev_log_index: Index, entries: Vec<Entry>) {
        for (index, entry) in (prev_log_index + 1..).zip(entries) {
            if self.log.get(index).map(|own| own.term) != Some(entry.term) {
                self.log.truncate(index);
                self.log.push(entry);
            }
        }
    }

    // Rules for all servers

    /// Becomes a follower if a message shows that a later term has begun (§5.1).
    fn observe_term(&mut self, term: Term, cx: &Context) {
        if term > self.current_term {
            self.enter_term(term, cx);
            self.checkpoint("enter_term", cx);
        }
    }

    fn enter_term(&mut self, term: Term, cx: &Context) {
        if self.role == Role::Leader {
            self.timer = election_timeout(cx);
        }
        self.current_term = term;
        self.voted_for = None;
        self.leader_id = None;
        self.role = Role::Follower;
    }

    fn on_tick(&mut self, cx: &Context) {
        self.timer = self.timer.saturating_sub(TICK);
        if self.timer.is_zero() {
            match self.role {
                Role::Follower | Role::Candidate => self.start_election(cx),
                Role::Leader => self.replicate(cx),
            }
        }
    }

    // Rules for candidates

    /// Begins a new term, votes for itself, and asks all other servers for their votes (§5.2).
    fn start_election(&mut self, cx: &Context) {
        self.current_term += 1;
        self.role = Role::Candidate;
        self.voted_for = Some(cx.id().into());
        self.leader_id = None;
        self.timer = election_timeout(cx);
        let request = Request::RequestVote(RequestVote {
            term: self.current_term,
        });
        for peer in cx.peers() {
            cx.send(peer, &request);
        }
        self.votes.clear();
        self.checkpoint("start_election", cx);
        self.count_vote(cx.id(), cx);
    }

    fn on_request_vote_reply(&mut self, reply: RequestVoteReply, cx: &Context) {
        self.observe_term(reply.term, cx);
        if self.role == Role::Candidate && reply.term == self.current_term && reply.vote_granted {
            self.check_current(reply.term);
            self.count_vote(cx.sender(), cx);
        }
    }

    fn count_vote(&mut self, voter: &str, cx: &Context) {
        self.votes.insert(voter.into());
        if self.votes.len() >= quorum(cx) {
            self.become_leader(cx);
        }
    }

    // Rules for leaders

    /// Takes over as leader, assumes that every follower has the whole log, and sends a heartbeat.
    fn become_leader(&mut self, cx: &Context) {
        self.role = Role::Leader;
        self.leader_id = Some(cx.id().into());
        for follower in cx.peers() {
            self.next_index.insert(follower.clone(), self.log.len());
            self.retries.insert(follower.clone(), 0);
        }
        self.checkpoint("become_leader", cx);
        self.replicate(cx);
    }

    /// Appends a client's operation, and sends it to the followers.
    fn propose(&mut self, operation: Operation, cx: &Context) {
        assert!(self.role == Role::Leader, "a non-leader proposed an entry");
        let term = self.current_term;
        self.log.push(Entry { term, operation });
        self.checkpoint("propose", cx);
        self.replicate(cx);
    }

    /// Sends any new entries to every follower. A request without entries serves as a heartbeat.
    fn replicate(&mut self, cx: &Context) {
        for follower in cx.peers() {
            self.send_append_entries(follower, cx);
        }
        self.timer = HEARTBEAT_INTERVAL;
    }

    /// Sends a follower all entries from its `next_index` onward, and assumes that they arrive. If
    /// they are lost, the follower rejects the next request, and `next_index` moves back.
    fn send_append_entries(&mut self, follower: &str, cx: &Context) {
        let next_index = self.next_index[follower];
        let request = Request::AppendEntries(AppendEntries {
            term: self.current_term,
            prev_log_index: next_index - 1,
            prev_log_term: self.log[next_index - 1].term,
            entries: self.log[next_index..].to_vec(),
            retries: self.retries[follower],
        });
        if let Request::AppendEntries(rpc) = &request {
            let fits = self.term_at(rpc.prev_log_index) == Some(rpc.prev_log_term)
                && rpc.prev_log_index + rpc.entries.len() == self.last_log_index();
            assert!(fits, "append_entries does not match the leader's log");
        }
        cx.send(follower, &request);
        self.next_index.insert(follower.into(), self.log.len());
    }

    /// Sends the whole log again if a follower has rejected a request (§5.3).
    fn on_append_entries_reply(&mut self, reply: AppendEntriesReply, cx: &Context) {
        self.observe_term(reply.term, cx);
        // A reply from an earlier term describes a log that may have changed since.
        if self.role != Role::Leader || reply.term != self.current_term {
            return;
        }
        self.check_current(reply.term);
        let follower = cx.sender();
        if !reply.success && reply.retries == self.retries[follower] {
            // One gap makes the follower reject every request in flight. Retry only for the first.
            self.retries.insert(follower.into(), reply.retries + 1);
            self.next_index.insert(follower.into(), 1);
            self.send_append_entries(follower, cx);
        }
    }
}

// The state machine

#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Operation {
    Add { element: Value },
    Read,
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    AddOk,
    ReadOk { value: Vec<Value> },
}

// The node, which connects a `Server` to its clients (§8), the network and the clock

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Add { element: Value },
    Read,
    Forward { operation: Operation },
    RequestVote(RequestVote),
    RequestVoteReply(RequestVoteReply),
    AppendEntries(AppendEntries),
    AppendEntriesReply(AppendEntriesReply),
}

pub struct MyNode {
    pub server: RefCell<Server>,
    has_panicked: Cell<bool>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let _guard = PanicGuard::new(&self.has_panicked);
        let server = || self.server.borrow_mut();
        match request {
            Request::Add { element } => return self.submit(Operation::Add { element }, cx).await,
            Request::Read => return Ok(Some(self.read())),
            Request::Forward { operation } => return self.execute(operation, cx).await,
            Request::RequestVote(rpc) => server().on_request_vote(rpc, cx),
            Request::RequestVoteReply(reply) => server().on_request_vote_reply(reply, cx),
            Request::AppendEntries(rpc) => server().on_append_entries(rpc, cx),
            Request::AppendEntriesReply(reply) => server().on_append_entries_reply(reply, cx),
        }
        Ok(None)
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(TICK).await;
            let _guard = PanicGuard::new(&self.has_panicked);
            self.server.borrow_mut().on_tick(cx);
        }
    }
}

impl MyNode {
    pub fn new(cx: &Context) -> Self {
        Self {
            server: RefCell::new(Server::new(cx)),
            has_panicked: Cell::new(false),
        }
    }

    /// Forwards a client's operation to the leader, or executes it here. Never retries: after a
    /// timeout the outcome is unknown, because the leader may have appended the operation.
    async fn submit(&self, operation: Operation, cx: &Context) -> Result<Option<Reply>> {
        let leader_id = self.server.borrow().leader_id.clone();
        match leader_id {
            Some(leader) if *leader != *cx.id() => {
                let request = Request::Forward { operation };
                cx.call(&leader, &request).await.map(Some)
            }
            _ => self.execute(operation, cx).await,
        }
    }

    /// Appends an operation to the log, and acknowledges it at once. Only the leader can do this.
    async fn execute(&self, operation: Operation, cx: &Context) -> Result<Option<Reply>> {
        if self.server.borrow().role != Role::Leader {
            return Err(Error::temporarily_unavailable("no leader is available"));
        }
        self.server.borrow_mut().propose(operation, cx);
        Ok(Some(Reply::AddOk))
    }

    /// Returns the elements in this node's own log.
    fn read(&self) -> Reply {
        let mut value = Vec::new();
        for entry in &self.server.borrow().log {
            if let Operation::Add { element } = &entry.operation {
                value.push(element.clone());
            }
        }
        Reply::ReadOk { value }
    }
}

// Watching and checking. Nothing here affects what a correct server sends.

/// The part of a server's state that `checkpoint` compares.
#[derive(Default, PartialEq)]
struct Status {
    term: Term,
    role: Role,
    vote: Option<NodeId>,
    leader: Option<NodeId>,
    last_index: Index,
    last_term: Term,
}

impl Server {
    /// Logs what `rule` has changed, and checks the invariants. A panic names the caller's line.
    #[track_caller]
    fn checkpoint(&mut self, rule: &str, cx: &Context) {
        let new = Status {
            term: self.current_term,
            role: self.role,
            vote: self.voted_for.clone(),
            leader: self.leader_id.clone(),
            last_index: self.last_log_index(),
            last_term: self.last_log_term(),
        };
        if new != self.status {
            cx.log(&format!(
                "{rule:<20} term={} {:?} vote={} leader={} last={}@{}",
                new.term,
                new.role,
                new.vote.as_deref().unwrap_or("-"),
                new.leader.as_deref().unwrap_or("-"),
                new.last_index,
                new.last_term,
            ));
            cx.show(|| self.picture());
        }
        let old = std::mem::replace(&mut self.status, new);
        self.check_election(&old, cx);
        self.check_log(&old);
    }

    /// Checks the term of a message that is about to take effect.
    #[track_caller]
    fn check_current(&self, term: Term) {
        assert!(term == self.current_term, "acted on another term's message");
    }

    #[track_caller]
    fn check_election(&self, old: &Status, cx: &Context) {
        let new = &self.status;
        if new.term == old.term {
            let same_vote = old.vote.is_none() || new.vote == old.vote;
            assert!(same_vote, "the vote changed within a term");
            let same_leader = old.leader.is_none() || new.leader == old.leader;
            assert!(same_leader, "the leader changed within a term");
        } else {
            assert!(new.term > old.term, "the term went back");
            assert!(new.leader.is_none(), "a new term kept the old leader");
            match new.role {
                Role::Follower => assert!(new.vote.is_none(), "a new term kept the old vote"),
                Role::Candidate => assert!(self.votes.is_empty(), "a new term kept old votes"),
                Role::Leader => panic!("a new term kept the old role"),
            }
        }
        if new.role != Role::Follower {
            let has_own_vote = new.vote.as_deref() == Some(cx.id());
            assert!(has_own_vote, "a candidate did not vote for itself");
        }
        let has_majority = 2 * self.votes.len() > cx.nodes().len();
        match new.role {
            Role::Follower => {}
            Role::Candidate => assert!(new.leader.is_none(), "a candidate ignored the leader"),
            Role::Leader => assert!(has_majority, "a minority elected the leader"),
        }
    }

    #[track_caller]
    fn check_log(&self, old: &Status) {
        let new = &self.status;
        assert!(new.last_term <= new.term, "an entry is from a future term");
        if new.last_term < new.term {
            let is_sorted = self.log.is_sorted_by_key(|entry| entry.term);
            assert!(is_sorted, "an entry follows one from a later term");
        }
        if self.term_at(old.last_index) != Some(old.last_term) {
            // An entry can conflict only with the log of a later leader.
            let may_conflict = new.role == Role::Follower && old.last_term < new.term;
            assert!(may_conflict, "an entry was removed without a conflict");
        }
    }

    /// Returns the state that Eddy draws, and compares with that of the other nodes.
    pub fn picture(&self) -> Value {
        let omitted = self.last_log_index().saturating_sub(SHOWN_ENTRIES);
        let describe =
            |entry: &Entry| json!({"entry": label(&entry.operation), "term": entry.term});
        json!({
            "role": format!("{:?}", self.role).to_lowercase(),
            "term": self.current_term,
            "log": self.log[omitted + 1..].iter().map(describe).collect::<Value>(),
            "before": omitted,
        })
    }
}

fn label(operation: &Operation) -> String {
    match operation {
        Operation::Add { element } => format!("+{element}"),
        Operation::Read => "?".to_owned(),
    }
}

/// Passes a panic on to the node's other tasks, like a poisoned mutex. The runtime survives a panic
/// in a handler, but one in `background` stops the node, which fails the test.
struct PanicGuard<'a>(&'a Cell<bool>);

impl<'a> PanicGuard<'a> {
    fn new(has_panicked: &'a Cell<bool>) -> Self {
        if has_panicked.get() {
            // Unlike `panic!`, this prints no second trace to distract from the first.
            std::panic::resume_unwind(Box::new("stopping after an earlier panic"));
        }
        Self(has_panicked)
    }
}

impl Drop for PanicGuard<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.set(true);
        }
    }
}

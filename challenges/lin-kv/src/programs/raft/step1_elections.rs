//! Raft, step 1: the servers elect one leader per term. The workload `leader-election` tests that.

use std::collections::BTreeSet;
use std::ops::Range;

use glomers::prelude::*;

/// How long a server waits to hear from a leader before it starts an election. This must be much
/// longer than a round trip. Each wait is random, so that servers rarely time out together (§5.2).
const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(500)..Duration::from_millis(1000);

/// The time between heartbeats. It is short enough that one lost heartbeat causes no election.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// The timer resolution. A longer tick would make simultaneous election timeouts more likely.
const TICK: Duration = Duration::from_millis(10);

type Term = u64;

// State

#[derive(Default)]
pub struct Server {
    current_term: Term,
    voted_for: Option<NodeId>,
    role: Role,
    /// The leader of the current term, once it is known.
    leader_id: Option<NodeId>,
    /// The time left until the next heartbeat (on a leader) or election (on any other server).
    timer: Duration,

    /// On a candidate: the servers that have voted for it.
    votes: BTreeSet<NodeId>,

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

impl Server {
    fn new(cx: &Context) -> Self {
        Self {
            timer: election_timeout(cx),
            ..Self::default()
        }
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
}

#[derive(Serialize, Deserialize)]
pub struct AppendEntriesReply {
    term: Term,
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

    /// Accepts the sender as leader if `rpc.term` is current (§5.2).
    fn on_append_entries(&mut self, rpc: AppendEntries, cx: &Context) {
        self.observe_term(rpc.term, cx);
        if rpc.term == self.current_term {
            self.check_current(rpc.term);
            self.role = Role::Follower;
            self.leader_id = Some(cx.sender().into());
            self.timer = election_timeout(cx);
        }
        self.checkpoint("on_append_entries", cx);
        let term = self.current_term;
        let reply = AppendEntriesReply { term };
        cx.send(cx.sender(), &Request::AppendEntriesReply(reply));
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

    fn become_leader(&mut self, cx: &Context) {
        self.role = Role::Leader;
        self.leader_id = Some(cx.id().into());
        self.checkpoint("become_leader", cx);
        self.replicate(cx);
    }

    /// Sends a heartbeat to every follower.
    fn replicate(&mut self, cx: &Context) {
        let term = self.current_term;
        for follower in cx.peers() {
            cx.send(follower, &Request::AppendEntries(AppendEntries { term }));
        }
        self.timer = HEARTBEAT_INTERVAL;
    }

    fn on_append_entries_reply(&mut self, reply: AppendEntriesReply, cx: &Context) {
        self.observe_term(reply.term, cx);
    }
}

// The node, which connects a `Server` to its clients (§8), the network and the clock

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Leader,
    RequestVote(RequestVote),
    RequestVoteReply(RequestVoteReply),
    AppendEntries(AppendEntries),
    AppendEntriesReply(AppendEntriesReply),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    LeaderOk { leader: NodeId, term: Term },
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
            Request::Leader => return self.leader().map(Some),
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

    /// Tells a client who leads, as far as this node knows.
    fn leader(&self) -> Result<Reply> {
        let server = self.server.borrow();
        let term = server.current_term;
        match server.leader_id.clone() {
            Some(leader) => Ok(Reply::LeaderOk { leader, term }),
            None => Err(Error::temporarily_unavailable("no leader is available")),
        }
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
        };
        if new != self.status {
            cx.log(&format!(
                "{rule:<20} term={} {:?} vote={} leader={}",
                new.term,
                new.role,
                new.vote.as_deref().unwrap_or("-"),
                new.leader.as_deref().unwrap_or("-"),
            ));
            cx.show(|| self.picture());
        }
        let old = std::mem::replace(&mut self.status, new);
        self.check_election(&old, cx);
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

    /// Returns the state that Eddy draws, and compares with that of the other nodes.
    pub fn picture(&self) -> Value {
        json!({
            "role": format!("{:?}", self.role).to_lowercase(),
            "term": self.current_term,
        })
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

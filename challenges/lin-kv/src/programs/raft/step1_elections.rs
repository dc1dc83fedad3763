//! Raft, step 1: the servers elect one leader per term. The workload `leader-election` tests that.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, TryLockError};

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

    /// For the checks at the end of the file. Raft does not need it.
    pub monitor: Monitor,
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
    fn on_request_vote(&mut self, rpc: &RequestVote, cx: &Context) -> RequestVoteReply {
        self.observe_term(rpc.term, cx);
        let candidate = NodeId::from(cx.sender());
        let can_vote = self.voted_for.is_none() || self.voted_for.as_ref() == Some(&candidate);

        let vote_granted = rpc.term == self.current_term && can_vote;
        if vote_granted {
            self.voted_for = Some(candidate);
            self.timer = election_timeout(cx);
        }
        self.checkpoint("on_request_vote", cx);
        let term = self.current_term;
        RequestVoteReply { term, vote_granted }
    }

    /// Accepts the sender as leader if `rpc.term` is current (§5.2).
    fn on_append_entries(&mut self, rpc: &AppendEntries, cx: &Context) -> AppendEntriesReply {
        self.observe_term(rpc.term, cx);
        if rpc.term == self.current_term {
            self.role = Role::Follower;
            self.leader_id = Some(cx.sender().into());
            self.timer = election_timeout(cx);
        }
        self.checkpoint("on_append_entries", cx);
        let term = self.current_term;
        AppendEntriesReply { term }
    }

    // Rules for all servers

    /// Becomes a follower if a message shows that a later term has begun (§5.1).
    fn observe_term(&mut self, term: Term, cx: &Context) {
        if term > self.current_term {
            if self.role == Role::Leader {
                self.timer = election_timeout(cx);
            }
            self.current_term = term;
            self.voted_for = None;
            self.leader_id = None;
            self.role = Role::Follower;
            self.checkpoint("observe_term", cx);
        }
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

    fn on_request_vote_reply(&mut self, reply: &RequestVoteReply, cx: &Context) {
        self.observe_term(reply.term, cx);
        if self.role == Role::Candidate && reply.term == self.current_term && reply.vote_granted {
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

    fn on_append_entries_reply(&mut self, reply: &AppendEntriesReply, cx: &Context) {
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
    server: Mutex<Server>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        match request {
            Request::Leader => return self.leader().map(Some),
            message => self.server().receive(&message, cx),
        }
        Ok(None)
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(TICK).await;
            self.server().on_tick(cx);
            assert!(!self.server().timer.is_zero(), "the timer has stopped");
        }
    }
}

impl MyNode {
    pub fn new(cx: &Context) -> Self {
        Self {
            server: Mutex::new(Server::new(cx)),
        }
    }

    /// Locks the server. A rule that panics poisons the mutex, which stops the node's next tick.
    pub fn server(&self) -> MutexGuard<'_, Server> {
        self.server.try_lock().unwrap_or_else(|error| match error {
            TryLockError::WouldBlock => panic!("the server is borrowed across an await"),
            // Unlike `panic!`, this prints no second trace to distract from the first.
            TryLockError::Poisoned(_) => std::panic::resume_unwind(Box::new("a rule has panicked")),
        })
    }

    /// Tells a client who leads, as far as this node knows.
    fn leader(&self) -> Result<Reply> {
        let server = self.server();
        let term = server.current_term;
        match server.leader_id.clone() {
            Some(leader) => Ok(Reply::LeaderOk { leader, term }),
            None => Err(Error::temporarily_unavailable("no leader is available")),
        }
    }
}

// Logging and checking

#[derive(Default)]
pub struct Monitor {
    last_status: Status,
    last_line: String,
    /// Lets a server run on with a broken invariant, to show what that does to clients.
    pub is_lenient: bool,
}

/// The part of a server's state that the checks compare.
#[derive(Default, PartialEq)]
struct Status {
    term: Term,
    role: Role,
    vote: Option<NodeId>,
    leader: Option<NodeId>,
    timer: Duration,
    votes: usize,
}

impl Server {
    /// Passes another server's message to its rule, checks the outcome, and sends any reply.
    fn receive(&mut self, message: &Request, cx: &Context) {
        let old = self.status();
        match message {
            Request::RequestVote(rpc) => {
                let reply = self.on_request_vote(rpc, cx);
                self.check_effect(&old, rpc.term, reply.vote_granted);
                self.check_vote(rpc, &reply, cx);
                cx.send(cx.sender(), &Request::RequestVoteReply(reply));
            }
            Request::AppendEntries(rpc) => {
                let reply = self.on_append_entries(rpc, cx);
                self.check_effect(&old, rpc.term, rpc.term == self.current_term);
                cx.send(cx.sender(), &Request::AppendEntriesReply(reply));
            }
            Request::RequestVoteReply(reply) => {
                self.on_request_vote_reply(reply, cx);
                self.check_effect(&old, reply.term, false);
            }
            Request::AppendEntriesReply(reply) => {
                self.on_append_entries_reply(reply, cx);
                self.check_effect(&old, reply.term, false);
            }
            _ => unreachable!("`handle` serves the clients' operations"),
        }
    }

    fn status(&self) -> Status {
        Status {
            term: self.current_term,
            role: self.role,
            vote: self.voted_for.clone(),
            leader: self.leader_id.clone(),
            timer: self.timer,
            votes: self.votes.len(),
        }
    }

    /// Logs what `rule` has changed, and checks the invariants.
    fn checkpoint(&mut self, rule: &str, cx: &Context) {
        let new = self.status();
        let vote = new.vote.as_deref().unwrap_or("-");
        let leader = new.leader.as_deref().unwrap_or("-");
        let line = format!(
            "term={} {:?} vote={vote} leader={leader}",
            new.term, new.role,
        );
        if line != self.monitor.last_line {
            cx.log(&format!("{rule:<20} {line}"));
            self.monitor.last_line = line;
        }
        if !self.monitor.is_lenient {
            self.check_election(&self.monitor.last_status, &new, cx);
        }
        self.monitor.last_status = new;
    }

    fn check_election(&self, old: &Status, new: &Status, cx: &Context) {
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
        let has_own_vote = new.vote.as_deref() == Some(cx.id());
        let has_majority = 2 * new.votes > cx.nodes().len();
        match new.role {
            Role::Follower => return,
            Role::Candidate => assert!(new.leader.is_none(), "a candidate ignored the leader"),
            Role::Leader => assert!(has_majority, "a minority elected the leader"),
        }
        assert!(has_own_vote, "a candidate did not vote for itself");
    }

    /// Checks what a message of `term` has done to the state and the timer.
    fn check_effect(&self, old: &Status, term: Term, delays_election: bool) {
        assert!(term <= self.current_term, "a later term was ignored");
        let may_act = term == self.current_term;
        assert!(may_act || self.status() == *old, "acted on an old message");
        let is_reset = self.timer >= ELECTION_TIMEOUT.start;
        if self.role == Role::Leader {
            assert!(!is_reset, "the next heartbeat comes too late");
        } else if delays_election || old.role == Role::Leader {
            assert!(is_reset, "the election timer was not reset");
        } else {
            assert!(self.timer == old.timer, "an election was put off");
        }
    }

    fn check_vote(&self, rpc: &RequestVote, reply: &RequestVoteReply, cx: &Context) {
        if reply.vote_granted {
            let is_recorded = self.voted_for.as_deref() == Some(cx.sender());
            assert!(is_recorded, "a vote was not recorded");
        } else if rpc.term == self.current_term {
            let has_voted = self.voted_for.is_some();
            assert!(has_voted, "a vote was refused without a reason");
        }
    }
}

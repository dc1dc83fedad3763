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
}

#[derive(Debug, Default, PartialEq)]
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
            self.voted_for = Some(candidate);
            self.timer = election_timeout(cx);
        }
        let term = self.current_term;
        let reply = RequestVoteReply { term, vote_granted };
        cx.send(cx.sender(), &Request::RequestVoteReply(reply));
    }

    /// Accepts the sender as leader if `rpc.term` is current (§5.2).
    fn on_append_entries(&mut self, rpc: AppendEntries, cx: &Context) {
        self.observe_term(rpc.term, cx);
        if rpc.term == self.current_term {
            self.role = Role::Follower;
            self.leader_id = Some(cx.sender().into());
            self.timer = election_timeout(cx);
        }
        let term = self.current_term;
        let reply = AppendEntriesReply { term };
        cx.send(cx.sender(), &Request::AppendEntriesReply(reply));
    }

    // Rules for all servers

    /// Becomes a follower if a message shows that a later term has begun (§5.1).
    fn observe_term(&mut self, term: Term, cx: &Context) {
        if term <= self.current_term {
            return;
        }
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
        self.count_vote(cx.id(), cx);
    }

    fn on_request_vote_reply(&mut self, reply: RequestVoteReply, cx: &Context) {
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
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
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
            self.server.borrow_mut().on_tick(cx);
        }
    }
}

impl MyNode {
    pub fn new(cx: &Context) -> Self {
        Self {
            server: RefCell::new(Server::new(cx)),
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

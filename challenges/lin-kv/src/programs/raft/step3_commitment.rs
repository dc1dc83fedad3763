//! Raft, step 3: an entry is applied and acknowledged only once it is committed. The state machine is still a set.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, TryLockError};

use glomers::prelude::*;
use glomers::sync::oneshot;

/// How long a server waits to hear from a leader before it starts an election. This must be much
/// longer than a round trip. Each wait is random, so that servers rarely time out together (§5.2).
const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(500)..Duration::from_millis(1000);

/// The time between heartbeats. It is short enough that one lost heartbeat causes no election.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// The timer resolution. A longer tick would make simultaneous election timeouts more likely.
const TICK: Duration = Duration::from_millis(10);

type Term = u64;
type Index = usize;

// State

#[derive(Default)]
pub struct Server {
    // In the paper, the first three fields are persistent. Here, they are only in memory.
    pub current_term: Term,
    voted_for: Option<NodeId>,
    /// Real entries start at index 1. Every log has the same placeholder, with term 0, at index 0.
    pub log: Vec<Entry>,

    pub commit_index: Index,
    last_applied: Index,
    /// The state machine, to which the entries up to `last_applied` have been applied.
    store: Store,
    pub role: Role,
    /// The leader of the current term, once it is known.
    leader_id: Option<NodeId>,
    /// The time left until the next heartbeat (on a leader) or election (on any other server).
    timer: Duration,

    /// On a candidate: the servers that have voted for it.
    votes: BTreeSet<NodeId>,
    /// On a leader: the next index to send to each follower. It moves back after a rejection.
    next_index: BTreeMap<NodeId, Index>,
    /// On a leader: the highest index that each follower has acknowledged. It never moves back.
    match_index: BTreeMap<NodeId, Index>,
    /// On a leader: how often `next_index` has moved back for each follower.
    retries: BTreeMap<NodeId, u64>,
    /// The clients that await a result, keyed by log index. A new term does not clear this map.
    clients: BTreeMap<Index, oneshot::Sender<Result<Reply>>>,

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
    last_log_index: Index,
    last_log_term: Term,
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
    leader_commit: Index,
    /// The leader's count of retries for this follower. The reply repeats it.
    retries: u64,
}

#[derive(Serialize, Deserialize)]
pub struct AppendEntriesReply {
    term: Term,
    success: bool,
    /// An index up to which the follower's log is known to match the leader's.
    match_index: Index,
    retries: u64,
}

impl Server {
    /// Grants at most one vote per term (§5.2). The candidate's log must be at least as up to date
    /// as this server's log, so a candidate that lacks a committed entry cannot win (§5.4.1).
    fn on_request_vote(&mut self, rpc: &RequestVote, cx: &Context) -> RequestVoteReply {
        self.observe_term(rpc.term, cx);
        let candidate = NodeId::from(cx.sender());
        let can_vote = self.voted_for.is_none() || self.voted_for.as_ref() == Some(&candidate);
        let theirs = (rpc.last_log_term, rpc.last_log_index);
        let ours = (self.last_log_term(), self.last_log_index());

        let vote_granted = rpc.term == self.current_term && can_vote && theirs >= ours;
        if vote_granted {
            self.voted_for = Some(candidate);
            self.timer = election_timeout(cx);
        }
        self.checkpoint("on_request_vote", cx);
        let term = self.current_term;
        RequestVoteReply { term, vote_granted }
    }

    /// Accepts the sender as leader if `rpc.term` is current. Stores the new entries if the local
    /// log has the entry that precedes them. The logs then agree through the last new entry (§5.3).
    fn on_append_entries(&mut self, rpc: &AppendEntries, cx: &Context) -> AppendEntriesReply {
        self.observe_term(rpc.term, cx);
        let is_from_leader = rpc.term == self.current_term;
        if is_from_leader {
            self.role = Role::Follower;
            self.leader_id = Some(cx.sender().into());
            self.timer = election_timeout(cx);
        }

        let prev_log_term = self.term_at(rpc.prev_log_index);
        let success = is_from_leader && prev_log_term == Some(rpc.prev_log_term);
        let match_index = if success {
            let last_new_index = rpc.prev_log_index + rpc.entries.len();
            self.append_after(rpc.prev_log_index, &rpc.entries);
            self.checkpoint("append_after", cx);
            // Do not commit beyond the new entries. The rest of the log may be from an old leader.
            self.commit(rpc.leader_commit.min(last_new_index));
            last_new_index
        } else {
            // In the paper, the leader goes back one entry per retry. Here, it goes back to this
            // server's commit index. All leaders have the committed entries, so one retry suffices.
            self.commit_index.min(rpc.prev_log_index.saturating_sub(1))
        };
        self.checkpoint("on_append_entries", cx);
        AppendEntriesReply {
            term: self.current_term,
            success,
            match_index,
            retries: rpc.retries,
        }
    }

    /// Stores a leader's entries. The log is truncated only at a conflict, because a delayed
    /// request must not remove the entries that a later request has added.
    fn append_after(&mut self, prev_log_index: Index, entries: &[Entry]) {
        for (index, entry) in (prev_log_index + 1..).zip(entries) {
            if self.term_at(index) != Some(entry.term) {
                self.log.truncate(index);
                // Other entries will take these indexes, and their results must not reach the old
                // clients. Dropping a client's channel tells it that the outcome is unknown.
                drop(self.clients.split_off(&index));
                self.log.push(entry.clone());
            }
        }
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

    /// Commits the entries up to `index`, applies them in order, and answers their clients (§5.3).
    pub fn commit(&mut self, index: Index) {
        self.commit_index = self.commit_index.max(index);
        while self.last_applied < self.commit_index {
            self.last_applied += 1;
            let result = apply(&self.log[self.last_applied].operation, &mut self.store);
            if let Some(client) = self.clients.remove(&self.last_applied) {
                let _ = client.send(result);
            }
        }
    }

    fn on_tick(&mut self, cx: &Context) {
        self.timer = self.timer.saturating_sub(TICK);
        if self.timer.is_zero() {
            match self.role {
                Role::Follower | Role::Candidate => self.start_election(cx),
                // A read changes nothing, so it serves as the empty entry of §8.
                Role::Leader if self.awaits_own_entry() => drop(self.propose(Operation::Read, cx)),
                Role::Leader => self.replicate(cx),
            }
        }
    }

    /// Returns whether the log ends with uncommitted entries from an earlier term. Only a later
    /// entry from the current term can commit them.
    fn awaits_own_entry(&self) -> bool {
        self.commit_index < self.last_log_index() && self.last_log_term() < self.current_term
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
            last_log_index: self.last_log_index(),
            last_log_term: self.last_log_term(),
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

    /// Takes over as leader, assumes that every follower has the whole log, and sends a heartbeat.
    fn become_leader(&mut self, cx: &Context) {
        self.role = Role::Leader;
        self.leader_id = Some(cx.id().into());
        for follower in cx.peers() {
            self.next_index.insert(follower.clone(), self.log.len());
            self.match_index.insert(follower.clone(), 0);
            self.retries.insert(follower.clone(), 0);
        }
        self.checkpoint("become_leader", cx);
        self.replicate(cx);
    }

    /// Appends a client's operation. Returns a channel that yields the result after the commit.
    fn propose(&mut self, operation: Operation, cx: &Context) -> oneshot::Receiver<Result<Reply>> {
        let term = self.current_term;
        self.log.push(Entry { term, operation });
        let (client, result) = oneshot::channel();
        self.clients.insert(self.last_log_index(), client);
        self.replicate(cx);
        // In a cluster of one, the leader alone is a quorum.
        self.advance_commit_index(cx);
        self.checkpoint("propose", cx);
        result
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
        let rpc = AppendEntries {
            term: self.current_term,
            prev_log_index: next_index - 1,
            prev_log_term: self.log[next_index - 1].term,
            entries: self.log[next_index..].to_vec(),
            leader_commit: self.commit_index,
            retries: self.retries[follower],
        };
        self.check_request(&rpc);
        cx.send(follower, &Request::AppendEntries(rpc));
        self.next_index.insert(follower.into(), self.log.len());
    }

    /// Records a follower's progress, or retries from an earlier entry (§5.3).
    fn on_append_entries_reply(&mut self, reply: &AppendEntriesReply, cx: &Context) {
        self.observe_term(reply.term, cx);
        // A reply from an earlier term describes a log that may have changed since.
        if self.role != Role::Leader || reply.term != self.current_term {
            return;
        }
        let follower = cx.sender();
        if reply.success {
            let match_index = self.match_index[follower].max(reply.match_index);
            self.match_index.insert(follower.into(), match_index);
            self.advance_commit_index(cx);
            self.checkpoint("advance_commit_index", cx);
        } else if reply.retries == self.retries[follower] {
            // One gap makes the follower reject every request in flight. Retry only for the first.
            self.retries.insert(follower.into(), reply.retries + 1);
            let next_index = self.next_index[follower].min(reply.match_index + 1);
            self.next_index.insert(follower.into(), next_index);
            self.send_append_entries(follower, cx);
        }
    }

    /// Commits the last entry that a quorum has stored, if that entry is from the current term. An
    /// older entry can still be overwritten after a quorum has stored it (§5.4.2, Figure 8).
    fn advance_commit_index(&mut self, cx: &Context) {
        let index = self.quorum_index(cx);
        if self.log[index].term == self.current_term {
            self.commit(index);
        }
    }

    /// Returns the index of the last entry that a quorum has stored. The leader counts itself.
    pub fn quorum_index(&self, cx: &Context) -> Index {
        let mut indexes: Vec<Index> = self.match_index.values().copied().collect();
        indexes.push(self.last_log_index());
        indexes.sort_unstable();
        indexes[indexes.len() - quorum(cx)]
    }
}

// The state machine

/// The elements that clients have added.
type Store = Vec<Value>;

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
    ReadOk { value: Store },
}

/// Executes an operation. This is deterministic, so equal logs give equal stores.
fn apply(operation: &Operation, store: &mut Store) -> Result<Reply> {
    match operation {
        Operation::Add { element } => {
            store.push(element.clone());
            Ok(Reply::AddOk)
        }
        Operation::Read => Ok(Reply::ReadOk {
            value: store.clone(),
        }),
    }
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
    server: Mutex<Server>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        match request {
            Request::Add { element } => return self.submit(Operation::Add { element }, cx).await,
            Request::Read => return apply(&Operation::Read, &mut self.server().store).map(Some),
            Request::Forward { operation } => return self.execute(operation, cx).await,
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

    /// Forwards a client's operation to the leader, or executes it here. Never retries: after a
    /// timeout the outcome is unknown, because the leader may have appended the operation.
    async fn submit(&self, operation: Operation, cx: &Context) -> Result<Option<Reply>> {
        let leader_id = self.server().leader_id.clone();
        match leader_id {
            Some(leader) if *leader != *cx.id() => {
                let request = Request::Forward { operation };
                cx.call(&leader, &request).await.map(Some)
            }
            _ => self.execute(operation, cx).await,
        }
    }

    /// Appends an operation to the log and waits for its result. Only the leader can do this.
    async fn execute(&self, operation: Operation, cx: &Context) -> Result<Option<Reply>> {
        if self.server().role != Role::Leader {
            return Err(Error::temporarily_unavailable("no leader is available"));
        }
        let result = self.server().propose(operation, cx);
        // The channel closes if the entry is truncated. Another server may still commit the entry.
        let truncated = |_| Error::crash("the leader changed, and the outcome is unknown");
        result.await.map_err(truncated)?.map(Some)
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
    last_index: Index,
    last_term: Term,
    commit_index: Index,
    commit_term: Option<Term>,
    acknowledged: Index,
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
                self.check_acknowledgement(rpc, &reply);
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
            last_index: self.last_log_index(),
            last_term: self.last_log_term(),
            commit_index: self.commit_index,
            commit_term: self.term_at(self.commit_index),
            acknowledged: self.match_index.values().sum(),
        }
    }

    /// Logs what `rule` has changed, and checks the invariants.
    fn checkpoint(&mut self, rule: &str, cx: &Context) {
        let new = self.status();
        let vote = new.vote.as_deref().unwrap_or("-");
        let leader = new.leader.as_deref().unwrap_or("-");
        let line = format!(
            "term={} {:?} vote={vote} leader={leader} last={}@{} commit={}",
            new.term, new.role, new.last_index, new.last_term, new.commit_index,
        );
        if line != self.monitor.last_line {
            cx.log(&format!("{rule:<20} {line}"));
            self.monitor.last_line = line;
        }
        if !self.monitor.is_lenient {
            self.check_election(&self.monitor.last_status, &new, cx);
            self.check_log(&self.monitor.last_status, &new);
            self.check_commitment(&self.monitor.last_status, &new, cx);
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

    fn check_log(&self, old: &Status, new: &Status) {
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

    fn check_commitment(&self, old: &Status, new: &Status, cx: &Context) {
        let index = self.commit_index;
        assert!(index >= old.commit_index, "the commit index went back");
        assert!(index == self.last_applied, "a commit was not applied");
        let is_kept = old.commit_index == 0 || self.term_at(old.commit_index) == old.commit_term;
        assert!(is_kept, "a committed entry was removed");

        if self.role == Role::Leader && old.role != Role::Leader {
            assert!(new.acknowledged == 0, "a new leader has acknowledgements");
        }
        if self.role == Role::Leader && index > old.commit_index {
            let is_current = self.term_at(index) == Some(self.current_term);
            assert!(is_current, "the commit index moved to an old term's entry");
            let replicas = 1 + self.match_index.values().filter(|i| **i >= index).count();
            let has_majority = 2 * replicas > cx.nodes().len();
            assert!(has_majority, "an entry was committed without a majority");
        }
        if let Some((&awaited, _)) = self.clients.last_key_value() {
            // A client waits for an entry from a term in which this server was the leader.
            let may_have_led = |term| term < self.current_term || self.role == Role::Leader;
            let is_kept = self.term_at(awaited).is_some_and(may_have_led);
            assert!(is_kept, "a client waits for an entry that is gone");
        }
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
        } else if rpc.term == self.current_term && self.voted_for.is_none() {
            let ours = (self.last_log_term(), self.last_log_index());
            let is_behind = (rpc.last_log_term, rpc.last_log_index) < ours;
            assert!(is_behind, "a vote was refused without a reason");
        }
    }

    fn check_request(&self, rpc: &AppendEntries) {
        let fits = self.role == Role::Leader
            && self.term_at(rpc.prev_log_index) == Some(rpc.prev_log_term)
            && rpc.prev_log_index + rpc.entries.len() == self.last_log_index();
        assert!(fits, "append_entries does not match the leader's log");
    }

    fn check_acknowledgement(&self, rpc: &AppendEntries, reply: &AppendEntriesReply) {
        let last_entry = rpc.entries.last();
        let last_new_term = last_entry.map_or(rpc.prev_log_term, |entry| entry.term);
        let is_stored = self.term_at(reply.match_index) == Some(last_new_term);
        assert!(!reply.success || is_stored, "acknowledged the wrong entry");
    }
}

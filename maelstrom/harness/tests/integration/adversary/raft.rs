//! An in-memory key-value store for tests, replicated with Raft. It can be given one deliberate bug, a `Flaw`.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;
use tokio::sync::oneshot;

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(150);
const TICK_INTERVAL: Duration = Duration::from_millis(10);
const MAX_ENTRIES_PER_APPEND: usize = 50;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    /// The leader answers reads from its own state, without confirming that it is still the leader.
    LocalRead,
    /// The leader answers reads from its own state while it holds a lease. The lease lasts too long, because it starts
    /// when a heartbeat is acknowledged instead of when the heartbeat is sent.
    LeaseStartsLate,
    /// A former leader acknowledges a client's write even if a new leader has replaced the write's log entry. The
    /// former leader checks only the index of the committed entry, and ignores its term.
    AcknowledgesReplacedEntry,
    /// If the leader's reply is late, a follower forwards the client's request again, so the request can run twice.
    ForwardsAgain,
    /// Voters do not compare logs.
    VotesForAnyLog,
    /// Voters compare only the lengths of the logs.
    VotesByLength,
    /// Voters compare only the term of each log's last entry.
    VotesByTerm,
    /// Voters can vote for several candidates in the same term.
    VotesTwice,
    /// A leader commits an entry from an earlier term as soon as a majority has stored it. This is the bug in Figure 8
    /// of the Raft paper.
    CommitsOldTerm,
    /// A follower truncates its log even without a conflict.
    AlwaysTruncates,
    /// A follower accepts entries without checking the term of the entry that precedes them.
    IgnoresPreviousTerm,
    /// A follower accepts entries from a deposed leader, whose term is older than the follower's.
    AcceptsOldLeader,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Operation {
    Read { key: u64 },
    Write { key: u64, value: u64 },
    Cas { key: u64, from: u64, to: u64 },
}

#[derive(Clone, Serialize, Deserialize)]
struct Entry {
    term: u64,
    operation: Operation,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Message {
    /// A vote request. `last` holds the term and the index of the candidate's last log entry.
    Vote {
        last: (u64, usize),
    },
    /// The reply to `Vote`.
    Voted {
        granted: bool,
    },
    Append(Append),
    /// The reply to `Append`. The leader should continue with the entries after `index`.
    Appended {
        success: bool,
        index: usize,
    },
}

#[derive(Serialize, Deserialize)]
pub(super) struct Append {
    /// The term and the index of the entry that precedes `entries`.
    previous: (u64, usize),
    entries: Vec<Entry>,
    commit: usize,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Request {
    Read { key: u64 },
    Write { key: u64, value: u64 },
    Cas { key: u64, from: u64, to: u64 },
    Raft { term: u64, message: Message },
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

#[derive(Default)]
struct State {
    flaw: Option<Flaw>,
    role: Role,
    term: u64,
    voted_for: Option<String>,
    leader: Option<String>,
    votes: BTreeSet<String>,
    /// When the node's timer fires. A leader then sends heartbeats, and any other node starts an election. `None` means
    /// immediately.
    deadline: Option<Instant>,
    log: Vec<Entry>,
    commit_index: usize,
    last_applied: usize,
    registers: BTreeMap<u64, u64>,
    /// The clients that are waiting for a reply, keyed by the log index of their request. Each value holds the term in
    /// which the request was proposed, and the channel for the reply.
    waiting_clients: BTreeMap<usize, (u64, oneshot::Sender<Result<Value>>)>,
    /// For each follower, the zero-based position in `log` of the next entry to send. This is one less than the paper's
    /// `nextIndex`.
    next_index: BTreeMap<String, usize>,
    match_index: BTreeMap<String, usize>,
    /// When each follower last replied to an `Append`.
    acknowledged_at: BTreeMap<String, Instant>,
}

pub(super) struct Raft(RefCell<State>);

impl Raft {
    pub(super) fn new(flaw: Option<Flaw>) -> Raft {
        Raft(RefCell::new(State {
            flaw,
            ..State::default()
        }))
    }

    /// Handles a client's operation. A leader proposes the operation, and any other node forwards it to the leader.
    async fn serve(&self, operation: Operation, cx: &Context) -> Result<Value> {
        if self.0.borrow().role == Role::Leader {
            let reply_receiver = self.0.borrow_mut().propose(operation, cx);
            return reply_receiver
                .await
                .unwrap_or_else(|_| Err(unknown_outcome()));
        }
        let forwards_again = self.0.borrow().has_flaw(Flaw::ForwardsAgain);
        let reply_timeout = Duration::from_millis(if forwards_again { 300 } else { 30_000 });
        for attempt in 0..if forwards_again { 5 } else { 1 } {
            // Forward only requests that come directly from a client. Client names start with `c`.
            let leader = if cx.sender().starts_with('c') {
                self.0.borrow().leader.clone()
            } else {
                None
            };
            let Some(leader) = leader else {
                if attempt == 0 {
                    return Err(Error::new(ErrorCode::TemporarilyUnavailable, "no leader"));
                }
                cx.sleep(reply_timeout).await;
                continue;
            };
            match cx
                .call_within::<Value>(reply_timeout, &leader, &operation)
                .await
            {
                Ok(mut reply) => {
                    let fields = reply.as_object_mut().expect("a reply is an object");
                    fields.retain(|name, _| ["type", "value"].contains(&name.as_str()));
                    return Ok(reply);
                }
                Err(error) if attempt == 0 && error.code.is_definite() => return Err(error),
                Err(_) => {}
            }
        }
        Err(unknown_outcome())
    }
}

fn unknown_outcome() -> Error {
    Error::new(ErrorCode::Timeout, "the outcome is unknown")
}

impl Node for Raft {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        let operation = match request {
            Request::Read { key } => Operation::Read { key },
            Request::Write { key, value } => Operation::Write { key, value },
            Request::Cas { key, from, to } => Operation::Cas { key, from, to },
            Request::Raft { term, message } => {
                self.0.borrow_mut().handle_message(term, message, cx);
                return Ok(json!({}));
            }
        };
        self.serve(operation, cx).await
    }

    async fn background(&self, cx: &Context) {
        self.0.borrow_mut().reset_election_timer(cx);
        loop {
            cx.sleep(TICK_INTERVAL).await;
            self.0.borrow_mut().tick(cx);
        }
    }
}

impl State {
    fn has_flaw(&self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }

    fn send(&self, to: &str, message: Message, cx: &Context) {
        cx.send(
            to,
            &json!({ "type": "raft", "term": self.term, "message": message }),
        );
    }

    fn reset_election_timer(&mut self, cx: &Context) {
        let timeout = Duration::from_millis(cx.rng().random_range(400..800));
        self.deadline = Some(Instant::now() + timeout);
    }

    fn term_at(&self, index: usize) -> u64 {
        index
            .checked_sub(1)
            .map_or(0, |position| self.log[position].term)
    }

    fn last_term_and_index(&self) -> (u64, usize) {
        (self.term_at(self.log.len()), self.log.len())
    }

    fn tick(&mut self, cx: &Context) {
        if self.deadline > Some(Instant::now()) {
            return;
        }
        if self.role == Role::Leader {
            self.deadline = Some(Instant::now() + HEARTBEAT_INTERVAL);
            return self.replicate(cx);
        }
        self.term += 1;
        self.role = Role::Candidate;
        self.leader = None;
        self.voted_for = Some(cx.id().to_owned());
        self.votes = BTreeSet::from([cx.id().to_owned()]);
        self.reset_election_timer(cx);
        for peer in cx.peers() {
            self.send(
                peer,
                Message::Vote {
                    last: self.last_term_and_index(),
                },
                cx,
            );
        }
    }

    fn replicate(&self, cx: &Context) {
        for (peer, next) in &self.next_index {
            let index = (*next).min(self.log.len());
            let append = Append {
                previous: (self.term_at(index), index),
                entries: self.log[index..]
                    .iter()
                    .take(MAX_ENTRIES_PER_APPEND)
                    .cloned()
                    .collect(),
                commit: self.commit_index,
            };
            self.send(peer, Message::Append(append), cx);
        }
    }

    fn propose(&mut self, operation: Operation, cx: &Context) -> oneshot::Receiver<Result<Value>> {
        let (reply_sender, reply_receiver) = oneshot::channel();
        if matches!(operation, Operation::Read { .. }) && self.may_read_locally(cx) {
            let _ = reply_sender.send(self.execute(&operation));
            return reply_receiver;
        }
        let term = self.term;
        self.log.push(Entry { term, operation });
        self.waiting_clients
            .insert(self.log.len(), (term, reply_sender));
        self.replicate(cx);
        reply_receiver
    }

    fn may_read_locally(&self, cx: &Context) -> bool {
        let times = self.acknowledged_at.values();
        // The leader holds the lease if a majority has replied within the last 350 ms. That period is shorter than any
        // election timeout.
        let recent_acks = times.filter(|ack_time| ack_time.elapsed() < Duration::from_millis(350));
        let has_lease = 2 * (1 + recent_acks.count()) > cx.nodes().len()
            && self.term_at(self.commit_index) == self.term;
        self.has_flaw(Flaw::LocalRead) || self.has_flaw(Flaw::LeaseStartsLate) && has_lease
    }

    fn handle_message(&mut self, term: u64, message: Message, cx: &Context) {
        if term > self.term {
            if self.role == Role::Leader {
                self.reset_election_timer(cx);
            }
            self.term = term;
            self.role = Role::Follower;
            self.voted_for = None;
            self.leader = None;
        }
        let is_current_term = term == self.term;
        match message {
            Message::Vote { last } => self.handle_vote_request(is_current_term, last, cx),
            Message::Voted { granted } => {
                if granted && is_current_term && self.role == Role::Candidate {
                    self.count_vote(cx);
                }
            }
            Message::Append(append) => self.handle_append(is_current_term, append, cx),
            Message::Appended { success, index } => {
                if is_current_term && self.role == Role::Leader {
                    self.handle_append_reply(success, index, cx);
                }
            }
        }
        self.apply_committed();
    }

    fn handle_vote_request(
        &mut self,
        is_current_term: bool,
        candidate_last: (u64, usize),
        cx: &Context,
    ) {
        let is_up_to_date = match self.flaw {
            Some(Flaw::VotesForAnyLog) => true,
            Some(Flaw::VotesByLength) => candidate_last.1 >= self.last_term_and_index().1,
            Some(Flaw::VotesByTerm) => candidate_last.0 >= self.last_term_and_index().0,
            _ => candidate_last >= self.last_term_and_index(),
        };
        let has_not_voted_for_another = self
            .voted_for
            .as_ref()
            .is_none_or(|candidate| candidate == cx.sender());
        let granted = is_current_term
            && is_up_to_date
            && (has_not_voted_for_another || self.has_flaw(Flaw::VotesTwice));
        if granted {
            self.voted_for = Some(cx.sender().to_owned());
            self.reset_election_timer(cx);
        }
        self.send(cx.sender(), Message::Voted { granted }, cx);
    }

    fn count_vote(&mut self, cx: &Context) {
        self.votes.insert(cx.sender().to_owned());
        if 2 * self.votes.len() <= cx.nodes().len() {
            return;
        }
        self.role = Role::Leader;
        self.leader = None;
        let peers = || cx.peers().iter().map(ToString::to_string);
        self.next_index = peers().map(|peer| (peer, self.log.len())).collect();
        self.match_index = peers().map(|peer| (peer, 0)).collect();
        self.acknowledged_at.clear();
        self.deadline = None;
        self.tick(cx);
    }

    fn handle_append(&mut self, is_current_term: bool, append: Append, cx: &Context) {
        if is_current_term {
            self.role = Role::Follower;
            self.leader = Some(cx.sender().to_owned());
            self.reset_election_timer(cx);
        }
        let (previous_term, mut index) = append.previous;
        let success = (is_current_term || self.has_flaw(Flaw::AcceptsOldLeader))
            && index <= self.log.len()
            && (self.term_at(index) == previous_term || self.has_flaw(Flaw::IgnoresPreviousTerm));
        if success {
            if self.has_flaw(Flaw::AlwaysTruncates) {
                self.log.truncate(index);
            }
            for entry in append.entries {
                if self
                    .log
                    .get(index)
                    .is_none_or(|existing| existing.term != entry.term)
                {
                    self.log.truncate(index);
                    self.log.push(entry);
                }
                index += 1;
            }
            self.commit_index = self.commit_index.max(append.commit.min(index));
        } else {
            index = self.commit_index;
        }
        self.commit_index = self.commit_index.min(self.log.len());
        self.send(cx.sender(), Message::Appended { success, index }, cx);
    }

    fn handle_append_reply(&mut self, success: bool, index: usize, cx: &Context) {
        let follower = cx.sender().to_owned();
        let match_index = self.match_index.entry(follower.clone()).or_default();
        if success {
            *match_index = (*match_index).max(index);
        }
        self.next_index
            .insert(follower.clone(), index.max(*match_index));
        self.acknowledged_at.insert(follower, Instant::now());
        let mut replicated_lengths =
            Vec::from_iter(self.match_index.values().copied().chain([self.log.len()]));
        replicated_lengths.sort_unstable();
        // The length of the longest log prefix that a majority of the nodes has stored.
        let quorum_length =
            replicated_lengths[(replicated_lengths.len() - 1) / 2].min(self.log.len());
        if self.term_at(quorum_length) == self.term || self.has_flaw(Flaw::CommitsOldTerm) {
            self.commit_index = self.commit_index.max(quorum_length);
        }
    }

    fn apply_committed(&mut self) {
        while self.last_applied < self.commit_index {
            let Entry { term, operation } = self.log[self.last_applied].clone();
            self.last_applied += 1;
            let mut reply = self.execute(&operation);
            let Some((proposal_term, reply_sender)) =
                self.waiting_clients.remove(&self.last_applied)
            else {
                continue;
            };
            let is_write = matches!(operation, Operation::Write { .. });
            if proposal_term != term
                && !(is_write && self.has_flaw(Flaw::AcknowledgesReplacedEntry))
            {
                reply = Err(unknown_outcome());
            }
            let _ = reply_sender.send(reply);
        }
    }

    fn execute(&mut self, operation: &Operation) -> Result<Value> {
        let missing_key_error = || Error::new(ErrorCode::KeyDoesNotExist, "no such key");
        match *operation {
            Operation::Read { key } => {
                let value = self.registers.get(&key).ok_or_else(missing_key_error)?;
                Ok(json!({ "type": "read_ok", "value": value }))
            }
            Operation::Write { key, value } => {
                self.registers.insert(key, value);
                Ok(json!({ "type": "write_ok" }))
            }
            Operation::Cas { key, from, to } => {
                let value = self.registers.get_mut(&key).ok_or_else(missing_key_error)?;
                if *value != from {
                    return Err(Error::new(ErrorCode::PreconditionFailed, "another value"));
                }
                *value = to;
                Ok(json!({ "type": "cas_ok" }))
            }
        }
    }
}

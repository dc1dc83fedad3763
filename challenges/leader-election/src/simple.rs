//! Leader election in one file: a quorum grants one node a lease.
//!
//! A node that votes for a candidate, or renews a leader's lease, makes a *promise*: it supports no other node for a
//! fixed time. Promises from a *quorum* (a majority of the nodes) are a *lease*, the right to lead for a slightly
//! shorter time. Any two quorums share a node, so two leases never overlap.
//!
//! This design tolerates partitions, pauses, crashes, and lost, duplicated or reordered messages. It elects a leader
//! whenever a quorum is connected and a round trip takes less than [`CALL_TIMEOUT`]. It relies on clocks in two ways:
//!
//! - Two nodes can lead at once if the rates of their monotonic clocks differ by more than 1%.
//! - Nothing is stored on disk, so the wall clock stands in for a node's memory. If wall clocks disagree, a node that has
//!   just started can report a lower term than it did before, or no leader until it has run for as long as they differ.

use glomers::prelude::*;
use glomers::sync::mpsc;

/// How long a lease lasts after its request was sent. A longer lease delays the replacement of a failed leader.
const LEASE: Duration = Duration::from_millis(1000);

/// How long a promise lasts after its request was received. The extra 1% allows for clock drift.
const PROMISE: Duration = Duration::from_millis(1010);

/// The pause between renewals. With a longer pause, a single failed renewal would end the lease.
const RENEWAL_PAUSE: Duration = Duration::from_millis(300);

/// How long a node waits for its peers to answer. Two slow renewals and the pause between them fit into one lease.
const CALL_TIMEOUT: Duration = Duration::from_millis(300);

/// The longest pause between a node's campaigns, per node in the cluster. With shorter pauses, more nodes campaign at
/// the same moment and split the vote. Longer pauses delay the election.
const CAMPAIGN_PAUSE_PER_NODE: Duration = Duration::from_millis(100);

/// The number of a leadership. A later leader has a higher term.
type Term = u64;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Leader,
    PreVote { term: Term },
    Vote { term: Term },
    Renew { term: Term, sent_ms: u64 },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    LeaderOk { leader: NodeId, term: Term },
    Answer(Answer),
}

/// The reply to a pre-vote, a vote request or a renewal.
#[derive(Serialize, Deserialize)]
pub struct Answer {
    agrees: bool,
}

/// A node's promise to support no other node than `to`.
struct Promise {
    /// `None` after a start, when the node may have forgotten a promise to any node.
    to: Option<NodeId>,
    until: Instant,
}

/// The leadership that a node reports to its clients.
struct Tenure {
    leader: NodeId,
    term: Term,
    until: Instant,
}

pub struct Election {
    started_at: Instant,
    promise: RefCell<Promise>,
    /// The highest term that this node has voted in or renewed. It votes only in higher terms.
    highest_term: Cell<Term>,
    tenure: RefCell<Option<Tenure>>,
}

impl Node for Election {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        if !matches!(request, Request::Leader) {
            cx.refuse_clients()?;
        }
        let agrees = match request {
            Request::Leader => return self.leader(),
            Request::PreVote { term } => self.would_vote(cx.sender(), term),
            Request::Vote { term } => self.vote(cx.sender(), term),
            Request::Renew { term, sent_ms } => self.follow(term, sent_ms, cx),
        };
        Ok(Reply::Answer(Answer { agrees }))
    }

    async fn background(&self, cx: &Context) {
        let max_pause = CAMPAIGN_PAUSE_PER_NODE * cx.nodes().len() as u32;
        loop {
            cx.sleep(max_pause.mul_f64(cx.rng().random())).await;
            self.campaign(cx).await;
        }
    }
}

impl Election {
    /// Creates a node that assumes the worst about its past: it has just made a promise, and voted in every term so far.
    pub fn new(cx: &Context) -> Self {
        Self {
            started_at: Instant::now(),
            promise: RefCell::new(Promise {
                to: None,
                until: Instant::now() + PROMISE,
            }),
            highest_term: Cell::new(wall_clock_ms(cx)),
            tenure: RefCell::new(None),
        }
    }

    /// Names the leader. This checks the clock, so a leader that was paused notices that its lease has ended.
    fn leader(&self) -> Result<Reply> {
        match &*self.tenure.borrow() {
            Some(tenure) if Instant::now() < tenure.until => Ok(Reply::LeaderOk {
                leader: tenure.leader.clone(),
                term: tenure.term,
            }),
            _ => Err(Error::temporarily_unavailable("no leader")),
        }
    }

    /// Runs for election, unless this node has made a promise to another node. If it wins, it leads as long as it can.
    async fn campaign(&self, cx: &Context) {
        let term = wall_clock_ms(cx).max(self.highest_term.get() + 1);
        // A pre-vote binds nobody. Without it, a node that can send but not receive would tie up the votes forever.
        if !self.would_vote(cx.id(), term) || !quorum_agrees(Request::PreVote { term }, cx).await {
            return;
        }
        let sent_at = Instant::now();
        if self.vote(cx.id(), term) && quorum_agrees(Request::Vote { term }, cx).await {
            self.lead(term, sent_at + LEASE, cx).await;
        }
    }

    /// Renews the lease until it runs out. The first renewal also announces the new leader.
    async fn lead(&self, term: Term, mut lease_end: Instant, cx: &Context) {
        while Instant::now() < lease_end {
            // Every promise begins after this moment, so the lease ends first, however late the answers arrive.
            let sent_at = Instant::now();
            let sent_ms = wall_clock_ms(cx);
            let renew = Request::Renew { term, sent_ms };
            if self.promise(cx.id(), term) && quorum_agrees(renew, cx).await {
                lease_end = sent_at + LEASE;
                self.record_tenure(cx.id(), term, lease_end);
            }
            cx.sleep(RENEWAL_PAUSE).await;
        }
    }

    /// Returns whether this node can vote for `candidate` in `term`.
    fn would_vote(&self, candidate: &str, term: Term) -> bool {
        term > self.highest_term.get() && self.may_support(candidate)
    }

    /// Votes for `candidate` if this node can, and returns whether it did. A vote is also a promise.
    fn vote(&self, candidate: &str, term: Term) -> bool {
        self.would_vote(candidate, term) && self.promise(candidate, term)
    }

    /// Renews the sender's lease if this node can, and returns whether it did.
    fn follow(&self, term: Term, sent_ms: u64, cx: &Context) -> bool {
        let has_promised = self.promise(cx.sender(), term);
        // A renewal from before a restart may be from a leader whose successor this node has already reported.
        let age = Duration::from_millis(wall_clock_ms(cx).saturating_sub(sent_ms));
        let may_be_outdated = self.tenure.borrow().is_none() && age > self.started_at.elapsed();
        if has_promised && !may_be_outdated {
            self.record_tenure(cx.sender(), term, Instant::now() + LEASE);
        }
        has_promised
    }

    /// Promises to support only `node`, unless an earlier promise forbids that. Returns whether it promised.
    fn promise(&self, node: &str, term: Term) -> bool {
        if !self.may_support(node) {
            return false;
        }
        self.promise.replace(Promise {
            to: Some(node.into()),
            until: Instant::now() + PROMISE,
        });
        self.highest_term.set(self.highest_term.get().max(term));
        true
    }

    /// Returns whether this node's latest promise was made to `node`, or has expired.
    fn may_support(&self, node: &str) -> bool {
        let promise = self.promise.borrow();
        promise.to.as_deref() == Some(node) || Instant::now() >= promise.until
    }

    /// Records who leads. A delayed renewal must not bring back an earlier leader, so lower terms are ignored.
    fn record_tenure(&self, leader: &str, term: Term, until: Instant) {
        let mut tenure = self.tenure.borrow_mut();
        if tenure.as_ref().is_none_or(|known| known.term <= term) {
            *tenure = Some(Tenure {
                leader: leader.into(),
                term,
                until,
            });
        }
    }
}

/// Sends a request to all peers, and returns `true` as soon as enough of them agree to form a quorum with this node.
async fn quorum_agrees(request: Request, cx: &Context) -> bool {
    let (sender, mut agreements) = mpsc::unbounded_channel();
    for peer in cx.peers() {
        let call = cx.call_within(CALL_TIMEOUT, peer, &request);
        let sender = sender.clone();
        cx.spawn(async move {
            if let Ok(Answer { agrees: true }) = call.await {
                let _ = sender.send(());
            }
        });
    }
    // The channel closes when the last call has been answered or has timed out.
    drop(sender);
    for _ in 0..cx.nodes().len() / 2 {
        if agreements.recv().await.is_none() {
            return false;
        }
    }
    true
}

/// Returns the milliseconds since the Unix epoch. Unlike a counter in memory, they keep growing across a restart.
fn wall_clock_ms(cx: &Context) -> u64 {
    cx.wall_clock().as_millis() as u64
}

fn main() -> std::process::ExitCode {
    run(Election::new)
}

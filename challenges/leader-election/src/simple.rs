//! Leader election in one file: a quorum grants one node a lease.
//!
//! A vote is a *promise* to vote for no other node for a fixed time. Promises from a *quorum* (a majority of the nodes)
//! are a *lease*, the right to lead for a slightly shorter time. Any two quorums share a node, so two leases never
//! overlap. The leader renews its lease by winning another vote, and the other nodes ask it for a copy of the lease.
//!
//! This design tolerates partitions, pauses, crashes, and lost, duplicated or reordered messages. It has a leader only
//! while a quorum is connected, with round trips below [`CALL_TIMEOUT`]. It needs no disk, but relies on clocks:
//!
//! - Two nodes can lead at once if the rates of their monotonic clocks differ by more than 1%.
//! - A later leader can have a lower term if a wall clock is wrong by more than 400 ms.

use glomers::prelude::*;
use glomers::sync::mpsc;

/// How long a lease lasts after its request was sent. A longer lease delays the replacement of a failed leader.
const LEASE: Duration = Duration::from_millis(1000);

/// How long a promise lasts after its request was received. The extra 1% allows for clock drift.
const PROMISE: Duration = Duration::from_millis(1010);

/// The time from the start of one renewal to the start of the next, whether or not it succeeds. If one renewal is lost,
/// the next still returns before the lease ends. With a longer interval, it might not.
const RENEWAL_INTERVAL: Duration = Duration::from_millis(300);

/// How long a node waits for its peers to answer. The round trip between two nodes must be shorter.
const CALL_TIMEOUT: Duration = Duration::from_millis(300);

/// The longest pause between a node's campaigns, per node in the cluster. With shorter pauses, more nodes campaign at
/// the same moment and split the vote. Longer pauses delay the election.
const CAMPAIGN_PAUSE_PER_NODE: Duration = Duration::from_millis(100);

/// The number of a leadership: the time at which it began, in milliseconds since the Unix epoch.
type Term = u64;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Leader,
    PreVote,
    Vote,
    CopyLease,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    LeaderOk { leader: NodeId, term: Term },
    Answer(Answer),
    CopyLeaseOk(LeaseCopy),
}

/// A node's reply when another node asks for its support.
#[derive(Serialize, Deserialize)]
pub struct Answer {
    agrees: bool,
}

/// A node's promise to vote for no other node than `to`.
pub struct Promise {
    /// `None` after a start, when the node may have forgotten a promise to any node.
    pub to: Option<NodeId>,
    pub until: Instant,
}

/// A node's right to lead.
pub struct Lease {
    pub leader: NodeId,
    pub term: Term,
    pub until: Instant,
}

/// A lease in a message. It carries a duration, because an `Instant` means nothing on another node.
#[derive(Serialize, Deserialize)]
pub struct LeaseCopy {
    leader: NodeId,
    term: Term,
    remaining: Duration,
}

pub struct MyNode {
    pub promise: RefCell<Promise>,
    /// This node's own lease, or its copy of the leader's. It may have ended.
    pub lease: RefCell<Option<Lease>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        if !matches!(request, Request::Leader) {
            cx.refuse_clients()?;
        }
        let no_leader = || Error::temporarily_unavailable("no leader");
        Ok(match request {
            Request::Leader => {
                let LeaseCopy { leader, term, .. } = match self.current_lease() {
                    Some(lease) => lease,
                    None => self.fetch_lease(cx).await.ok_or_else(no_leader)?,
                };
                Reply::LeaderOk { leader, term }
            }
            Request::PreVote => Reply::Answer(Answer {
                agrees: self.may_vote_for(cx.sender()),
            }),
            Request::Vote => Reply::Answer(Answer {
                agrees: self.vote_for(cx.sender()),
            }),
            Request::CopyLease => Reply::CopyLeaseOk(self.current_lease().ok_or_else(no_leader)?),
        })
    }

    async fn background(&self, cx: &Context) {
        let max_pause = CAMPAIGN_PAUSE_PER_NODE * cx.nodes().len() as u32;
        loop {
            cx.sleep(max_pause.mul_f64(cx.rng().random())).await;
            self.campaign(cx).await;
        }
    }
}

impl MyNode {
    /// Creates a node that votes for nobody at first, because it may have made a promise just before a crash.
    pub fn new(_: &Context) -> Self {
        Self {
            promise: RefCell::new(Promise {
                to: None,
                until: Instant::now() + PROMISE,
            }),
            lease: RefCell::new(None),
        }
    }

    /// Returns whether this node's latest promise was made to `candidate`, or has expired.
    fn may_vote_for(&self, candidate: &str) -> bool {
        let promise = self.promise.borrow();
        promise.to.as_deref() == Some(candidate) || Instant::now() >= promise.until
    }

    /// Makes a promise to `candidate`, unless an earlier promise forbids that. Returns whether it did.
    fn vote_for(&self, candidate: &str) -> bool {
        if !self.may_vote_for(candidate) {
            return false;
        }
        self.promise.replace(Promise {
            to: Some(candidate.into()),
            until: Instant::now() + PROMISE,
        });
        true
    }

    /// Runs for election, unless this node has made a promise to another node. If it wins, it leads as long as it can.
    async fn campaign(&self, cx: &Context) {
        // A pre-vote binds nobody. Without it, a node that can send but not receive would tie up the votes forever.
        if self.may_vote_for(cx.id())
            && quorum_agrees(Request::PreVote, cx).await
            && let Some(until) = self.win_lease(cx).await
        {
            self.lead(until, cx).await;
        }
    }

    /// Asks all nodes for their votes. If a quorum agrees, returns the time at which the lease ends.
    async fn win_lease(&self, cx: &Context) -> Option<Instant> {
        // Every promise begins after this moment, so the lease ends first, however late the answers arrive.
        let sent_at = Instant::now();
        let has_won = self.vote_for(cx.id()) && quorum_agrees(Request::Vote, cx).await;
        has_won.then_some(sent_at + LEASE)
    }

    /// Begins a term, and renews the lease until it runs out. Clients see the term after the first renewal.
    async fn lead(&self, mut until: Instant, cx: &Context) {
        let term = cx.wall_clock().as_millis() as Term;
        while Instant::now() < until {
            let started_at = Instant::now();
            // A renewal must arrive before the lease ends. After a gap, another node may have led in a higher term.
            if let Some(renewed_until) = self.win_lease(cx).await
                && Instant::now() < until
            {
                until = renewed_until;
                self.lease.replace(Some(Lease {
                    leader: cx.id().into(),
                    term,
                    until,
                }));
            }
            // A renewal that has timed out has used up the interval, so the next one leaves at once.
            let pause = RENEWAL_INTERVAL.saturating_sub(started_at.elapsed());
            cx.sleep(pause).await;
        }
    }

    /// Returns the lease, unless it has ended. This checks the clock, so a leader that was paused notices the end.
    fn current_lease(&self) -> Option<LeaseCopy> {
        let lease = self.lease.borrow();
        let lease = lease.as_ref()?;
        Some(LeaseCopy {
            leader: lease.leader.clone(),
            term: lease.term,
            remaining: lease.until.checked_duration_since(Instant::now())?,
        })
    }

    /// Asks the peer that has this node's vote for a copy of the lease, and keeps the copy for later clients.
    async fn fetch_lease(&self, cx: &Context) -> Option<LeaseCopy> {
        let voted_for = self.promise.borrow().to.clone();
        let peer = voted_for.filter(|node| cx.peers().contains(node))?;
        let sent_at = Instant::now();
        let call = cx.call_within(CALL_TIMEOUT, &peer, &Request::CopyLease);
        let copy: LeaseCopy = call.await.ok()?;
        self.lease.replace(Some(Lease {
            leader: copy.leader.clone(),
            term: copy.term,
            // The copy must not outlast the original, so it counts from the request, and allows 1% for clock drift.
            until: sent_at + copy.remaining.min(LEASE).mul_f64(0.99),
        }));
        Some(copy)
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

fn main() -> std::process::ExitCode {
    run(MyNode::new)
}

//! Step 3: the Bully algorithm, but a node leads only while a majority of the nodes accepts its heartbeats.
//!
//! **Wrong**: a node that has accepted a heartbeat may follow another leader right afterward, and the first leader
//! does not know that.

use glomers::prelude::*;
use glomers::sync::mpsc;

/// The time between heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// A node is suspected after this much silence, which is long enough for one lost heartbeat.
const SUSPECT_AFTER: Duration = Duration::from_millis(1000);

/// How long a node waits for its peers to answer. The round trip between two nodes must be shorter.
const CALL_TIMEOUT: Duration = Duration::from_millis(300);

/// How often a node checks whether it still has a leader.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The number of a leadership: the time at which it began, in milliseconds since the Unix epoch.
type Term = u64;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Leader,
    Election,
    PreVote,
    Heartbeat { term: Term },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    LeaderOk { leader: NodeId, term: Term },
    ElectionOk,
    Answer(Answer),
}

/// A node's reply when another node asks for its support.
#[derive(Serialize, Deserialize)]
pub struct Answer {
    agrees: bool,
}

/// The latest heartbeat that a node has accepted.
struct Heartbeat {
    leader: NodeId,
    term: Term,
    heard_at: Instant,
}

#[derive(Default)]
pub struct MyNode {
    /// A leader records its own heartbeats here too.
    heartbeat: RefCell<Option<Heartbeat>>,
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
                let (leader, term) = self.leader().ok_or_else(no_leader)?;
                Reply::LeaderOk { leader, term }
            }
            Request::Election => Reply::ElectionOk,
            Request::PreVote => Reply::Answer(Answer {
                agrees: self.may_follow(cx.sender(), cx),
            }),
            Request::Heartbeat { term } => Reply::Answer(Answer {
                agrees: self.follow(cx.sender(), term, cx),
            }),
        })
    }

    async fn background(&self, cx: &Context) {
        loop {
            if self.leader().is_none() {
                self.campaign(cx).await;
            }
            cx.sleep(CHECK_INTERVAL).await;
        }
    }
}

impl MyNode {
    pub fn new(_: &Context) -> Self {
        Self::default()
    }

    /// Returns the leader and its term, unless the leader has been silent for too long.
    pub fn leader(&self) -> Option<(NodeId, Term)> {
        let heartbeat = self.heartbeat.borrow();
        let heartbeat = heartbeat.as_ref()?;
        let is_live = heartbeat.heard_at.elapsed() < SUSPECT_AFTER;
        is_live.then(|| (heartbeat.leader.clone(), heartbeat.term))
    }

    /// Returns whether `node` ranks at least as high as this node's leader, or as this node if it has no leader.
    fn may_follow(&self, node: &str, cx: &Context) -> bool {
        match self.leader() {
            Some((leader, _)) => rank(node, cx) >= rank(&leader, cx),
            None => rank(node, cx) >= rank(cx.id(), cx),
        }
    }

    /// Accepts a heartbeat from `node`, unless its rank is too low. Returns whether it did.
    fn follow(&self, node: &str, term: Term, cx: &Context) -> bool {
        if !self.may_follow(node, cx) {
            return false;
        }
        self.heartbeat.replace(Some(Heartbeat {
            leader: node.into(),
            term,
            heard_at: Instant::now(),
        }));
        true
    }

    /// Holds an election. If this node wins, it leads as long as it can.
    async fn campaign(&self, cx: &Context) {
        if higher_node_answers(cx).await {
            // That node holds its own election, so give it time to win.
            cx.sleep(SUSPECT_AFTER).await;
        } else if quorum_agrees(Request::PreVote, cx).await {
            self.lead(cx).await;
        }
    }

    /// Begins a term, and sends heartbeats for as long as a quorum accepts them.
    async fn lead(&self, cx: &Context) {
        let term = cx.wall_clock().as_millis() as Term;
        while quorum_agrees(Request::Heartbeat { term }, cx).await && self.follow(cx.id(), term, cx)
        {
            cx.sleep(HEARTBEAT_INTERVAL).await;
            if self.leader().is_none() {
                // This node was paused for so long that the others have given up on it.
                return;
            }
        }
    }
}

/// Returns a node's position in the node list. Comparing IDs instead would put `n10` below `n9`.
fn rank(node: &str, cx: &Context) -> usize {
    let position = cx.nodes().iter().position(|id| **id == *node);
    position.expect("the node is in the list")
}

/// Sends `election` to all nodes of a higher rank, and returns whether any of them answers in time.
async fn higher_node_answers(cx: &Context) -> bool {
    let calls: Vec<glomers::Call<Value>> = cx.nodes()[rank(cx.id(), cx) + 1..]
        .iter()
        .map(|node| cx.call_within(CALL_TIMEOUT, node, &Request::Election))
        .collect();
    for call in calls {
        if call.await.is_ok() {
            return true;
        }
    }
    false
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

//! Step 2: the Bully algorithm. Only the leader sends heartbeats. When they stop, the highest live node takes over.
//!
//! **Wrong**: each side of a partition has its own highest live node.

use glomers::prelude::*;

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
    Heartbeat { term: Term },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    LeaderOk { leader: NodeId, term: Term },
    ElectionOk,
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
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        if !matches!(request, Request::Leader) {
            cx.refuse_clients()?;
        }
        let no_leader = || Error::temporarily_unavailable("no leader");
        Ok(match request {
            Request::Leader => {
                let (leader, term) = self.leader().ok_or_else(no_leader)?;
                Some(Reply::LeaderOk { leader, term })
            }
            Request::Election => Some(Reply::ElectionOk),
            Request::Heartbeat { term } => {
                self.follow(cx.sender(), term, cx);
                None
            }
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
        } else {
            self.lead(cx).await;
        }
    }

    /// Begins a term, and sends heartbeats until a higher node takes over.
    async fn lead(&self, cx: &Context) {
        let term = cx.wall_clock().as_millis() as Term;
        while self.follow(cx.id(), term, cx) {
            for peer in cx.peers() {
                cx.send(peer, &Request::Heartbeat { term });
            }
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

//! Step 1: all nodes exchange heartbeats, and the first live node in the node list leads.
//!
//! **Wrong**: a leader that was paused or cut off never learns that another node has taken over.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The time between heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// A node is suspected after this much silence, which is long enough for one lost heartbeat.
const SUSPECT_AFTER: Duration = Duration::from_millis(1000);

/// The number of a leadership: the time at which it began, in milliseconds since the Unix epoch.
type Term = u64;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Leader,
    Heartbeat { term: Option<Term> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    LeaderOk { leader: NodeId, term: Term },
}

/// A peer's latest heartbeat.
struct Peer {
    heard_at: Instant,
    term: Option<Term>,
}

pub struct MyNode {
    peers: RefCell<BTreeMap<NodeId, Peer>>,
    /// This node's term, or `None` if it does not lead.
    term: Cell<Option<Term>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let no_leader = || Error::temporarily_unavailable("no leader");
        Ok(match request {
            Request::Leader => {
                let (leader, term) = self.leader(cx).ok_or_else(no_leader)?;
                Some(Reply::LeaderOk { leader, term })
            }
            Request::Heartbeat { term } => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                let heard_at = Instant::now();
                let mut peers = self.peers.borrow_mut();
                peers.insert(cx.sender().into(), Peer { heard_at, term });
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        loop {
            if *self.first_live(cx) != *cx.id() {
                self.term.set(None);
            } else if self.term.get().is_none() {
                self.term.set(Some(cx.wall_clock().as_millis() as Term));
            }
            let term = self.term.get();
            for peer in cx.peers() {
                cx.send(peer, &Request::Heartbeat { term });
            }
            cx.sleep(HEARTBEAT_INTERVAL).await;
        }
    }
}

impl MyNode {
    /// Creates a node that counts all peers as live, as if each had just sent a heartbeat.
    pub fn new(cx: &Context) -> Self {
        let mut peers = BTreeMap::new();
        for id in cx.peers() {
            let heard_at = Instant::now();
            let term = None;
            peers.insert(id.clone(), Peer { heard_at, term });
        }
        Self {
            peers: RefCell::new(peers),
            term: Cell::new(None),
        }
    }

    /// Returns the first node in the node list that is not suspected. A node never suspects itself.
    fn first_live(&self, cx: &Context) -> NodeId {
        let peers = self.peers.borrow();
        let is_live =
            |id: &&NodeId| ***id == *cx.id() || peers[*id].heard_at.elapsed() < SUSPECT_AFTER;
        let first = cx.nodes().iter().find(is_live);
        first.expect("this node is live").clone()
    }

    /// Returns the first live node and its term, or `None` if that node has not begun a term yet.
    pub fn leader(&self, cx: &Context) -> Option<(NodeId, Term)> {
        let leader = self.first_live(cx);
        let term = match self.peers.borrow().get(&leader) {
            Some(peer) => peer.term?,
            None => self.term.get()?,
        };
        Some((leader, term))
    }
}

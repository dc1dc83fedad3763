//! Step 3: gossip. Each node periodically sends all its values to a few random peers.
//!
//! Gossip needs no topology, acknowledgements or retries, because later messages repeat the contents of any lost
//! message. It has three costs: every node receives every value many times, messages grow as values accumulate, and the
//! latency has no upper bound.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

/// The time between two rounds of gossip. With `FANOUT`, it was chosen to meet the limits of 3e.
const GOSSIP_INTERVAL: Duration = Duration::from_millis(150);

/// The number of peers in each round. More peers lower the latency, but cost more messages.
const FANOUT: usize = 3;

/// The neighbors of each node.
type Topology = BTreeMap<NodeId, Vec<NodeId>>;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Topology { topology: Topology },
    Broadcast { message: i64 },
    Read,
    Forward { values: Vec<i64> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: BTreeSet<i64> },
    ForwardOk,
}

#[derive(Default)]
pub struct MyNode {
    /// Every value that this node knows.
    pub values: RefCell<BTreeSet<i64>>,
    /// The neighbors that the `topology` request suggested.
    suggested: RefCell<Vec<NodeId>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Topology { mut topology } => {
                let neighbors = topology.remove(cx.id()).unwrap_or_default();
                self.suggested.replace(neighbors);
                Reply::TopologyOk
            }
            Request::Broadcast { message } => {
                self.learn(message, cx);
                Reply::BroadcastOk
            }
            Request::Read => Reply::ReadOk {
                messages: self.values.borrow().clone(),
            },
            Request::Forward { values } => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                for value in values {
                    self.learn(value, cx);
                }
                Reply::ForwardOk
            }
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(GOSSIP_INTERVAL).await;
            let values = self.values.borrow().iter().copied().collect();
            let message = Request::Forward { values };
            for peer in self.neighbors(cx) {
                cx.send(&peer, &message);
            }
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Stores a value. The next round of gossip spreads it.
    fn learn(&self, value: i64, _cx: &Context) {
        self.values.borrow_mut().insert(value);
    }

    /// Returns `FANOUT` distinct random peers, or all peers if there are fewer.
    fn neighbors(&self, cx: &Context) -> Vec<NodeId> {
        let peers = cx.peers();
        let mut chosen = BTreeSet::new();
        while chosen.len() < FANOUT.min(peers.len()) {
            chosen.insert(peers[cx.rng().random_range(0..peers.len())].clone());
        }
        chosen.into_iter().collect()
    }
}

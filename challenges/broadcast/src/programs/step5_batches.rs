//! Step 5: batching. Collect values, and send many in one message.
//!
//! The nodes form a star: one node, the *hub*, relays values between the other nodes, the *leaves*. A client's value
//! waits twice, first for the leaf's next batch and then for the hub's next batch. Every batch is acknowledged, so half
//! of the messages are acknowledgements.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

/// The time between two batches. Two windows and two hops must fit into the 600 ms of 3d.
const WINDOW: Duration = Duration::from_millis(200);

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
    /// The values for each neighbor's next batch.
    pending: RefCell<BTreeMap<NodeId, Vec<i64>>>,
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
        loop {
            cx.sleep(WINDOW).await;
            for (neighbor, values) in self.pending.take() {
                cx.deliver(&neighbor, Request::Forward { values });
            }
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Stores a value. If it is new, adds it to each neighbor's next batch.
    fn learn(&self, value: i64, cx: &Context) {
        if !self.values.borrow_mut().insert(value) {
            return;
        }
        for neighbor in self.neighbors(cx) {
            if *neighbor != *cx.sender() {
                let mut pending = self.pending.borrow_mut();
                pending.entry(neighbor).or_default().push(value);
            }
        }
    }

    /// Returns this node's neighbors in a star whose hub is the first node.
    fn neighbors(&self, cx: &Context) -> Vec<NodeId> {
        let hub = &cx.nodes()[0];
        if **hub == *cx.id() {
            cx.peers().to_vec()
        } else {
            vec![hub.clone()]
        }
    }
}

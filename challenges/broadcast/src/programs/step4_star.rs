//! Step 4: forward values over a star topology. One node is the *hub*, and every other node talks only to the hub. Each
//! node then receives each value once.
//!
//! Every message still carries only one value.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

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
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Stores a value. If it is new, sends it to each neighbor until that neighbor replies.
    fn learn(&self, value: i64, cx: &Context) {
        if !self.values.borrow_mut().insert(value) {
            return;
        }
        for neighbor in self.neighbors(cx) {
            if *neighbor != *cx.sender() {
                let values = vec![value];
                cx.deliver(&neighbor, Request::Forward { values });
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

//! Not a step of the lesson: the simple solution with one hub per *cluster* of nodes, which spreads the hub's load.
//!
//! N nodes form about √N clusters of about √N consecutive nodes, and the first node of each cluster is its hub.
//! Every round, a hub sends the values of its own cluster to the other hubs, and all values to its own leaves. No node
//! has more than about 2√N neighbors. In exchange, a value takes three hops, and waits for two rounds.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

/// The time between a hub's batches, and between a leaf's retries. Both are those of the simple solution.
const ROUND: Duration = Duration::from_millis(350);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Topology,
    Broadcast { message: i64 },
    Read,
    Batch(Batch),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: BTreeSet<i64> },
}

/// The message between two neighbors, in both directions. It gets no reply.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "batch")]
pub struct Batch {
    /// The values of the sender's log that the receiver has not acknowledged.
    values: Vec<i64>,
    /// The length of the sender's log.
    end: usize,
    /// Acknowledges this many values from the receiver's log.
    ack: usize,
}

/// What a node knows about its exchange with one neighbor.
#[derive(Default)]
struct Link {
    /// How many values of our log the neighbor has acknowledged.
    acked: usize,
    /// How many values of the neighbor's log we have received.
    received: usize,
    /// Whether we have yet to acknowledge values that the neighbor has sent.
    owes_ack: bool,
}

#[derive(Default)]
pub struct MyNode {
    /// Every value that this node knows.
    pub values: RefCell<BTreeSet<i64>>,
    /// The values for the neighbors in this node's cluster. A hub logs all values, and a leaf those of its clients.
    inner_log: RefCell<Vec<i64>>,
    /// A hub's values for the other hubs, which are those that have come from its own cluster.
    outer_log: RefCell<Vec<i64>>,
    links: RefCell<BTreeMap<NodeId, Link>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            // The nodes form their own clusters, so they ignore the suggested topology.
            Request::Topology => Some(Reply::TopologyOk),
            Request::Broadcast { message } => {
                self.broadcast(message, cx);
                Some(Reply::BroadcastOk)
            }
            Request::Read => Some(Reply::ReadOk {
                messages: self.values.borrow().clone(),
            }),
            Request::Batch(batch) => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                self.receive(batch, cx);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        let interval = if is_hub(cx) { ROUND } else { RETRY_INTERVAL };
        loop {
            let length = self.inner_log.borrow().len();
            cx.sleep(interval).await;
            if is_hub(cx) {
                self.flush(&own_cluster(cx)[1..], &self.inner_log.borrow(), cx);
                self.flush(&other_hubs(cx), &self.outer_log.borrow(), cx);
            } else if self.inner_log.borrow().len() == length {
                self.flush(&own_cluster(cx)[..1], &self.inner_log.borrow(), cx);
            }
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Accepts a client's value. A hub holds it until the next round, and a leaf sends it now.
    fn broadcast(&self, value: i64, cx: &Context) {
        if !self.values.borrow_mut().insert(value) {
            return;
        }
        self.inner_log.borrow_mut().push(value);
        if is_hub(cx) {
            self.outer_log.borrow_mut().push(value);
        } else {
            self.flush(&own_cluster(cx)[..1], &self.inner_log.borrow(), cx);
        }
    }

    /// Sends a batch to each of `neighbors` that may be missing an acknowledgement, or values of `log`.
    fn flush(&self, neighbors: &[NodeId], log: &[i64], cx: &Context) {
        let mut links = self.links.borrow_mut();
        for neighbor in neighbors {
            let link = links.entry(neighbor.clone()).or_default();
            if link.acked < log.len() || link.owes_ack {
                let batch = Batch {
                    values: log.iter().skip(link.acked).copied().collect(),
                    end: log.len(),
                    ack: link.received,
                };
                cx.send(neighbor, &batch);
                link.owes_ack = false;
            }
        }
    }

    /// Stores a neighbor's values, and records its acknowledgement.
    fn receive(&self, batch: Batch, cx: &Context) {
        let mut links = self.links.borrow_mut();
        let link = links.entry(cx.sender().into()).or_default();
        link.received = link.received.max(batch.end);
        link.acked = link.acked.max(batch.ack);
        link.owes_ack |= !batch.values.is_empty();

        let is_from_own_cluster = own_cluster(cx).iter().any(|node| **node == *cx.sender());
        for value in batch.values {
            if self.values.borrow_mut().insert(value) && is_hub(cx) {
                self.inner_log.borrow_mut().push(value);
                // Another hub sends its values to all hubs itself.
                if is_from_own_cluster {
                    self.outer_log.borrow_mut().push(value);
                }
            }
        }
    }
}

/// Divides the nodes into clusters. All nodes agree, because they get the same node list.
fn clusters(cx: &Context) -> impl Iterator<Item = &[NodeId]> {
    cx.nodes().chunks((cx.nodes().len() - 1).isqrt() + 1)
}

/// Returns the nodes of this node's cluster, beginning with its hub.
fn own_cluster(cx: &Context) -> &[NodeId] {
    clusters(cx)
        .find(|cluster| cluster.iter().any(|node| **node == *cx.id()))
        .expect("a node is in the list of nodes")
}

fn is_hub(cx: &Context) -> bool {
    *own_cluster(cx)[0] == *cx.id()
}

fn other_hubs(cx: &Context) -> Vec<NodeId> {
    clusters(cx)
        .map(|cluster| cluster[0].clone())
        .filter(|hub| **hub != *cx.id())
        .collect()
}

//! The simple solution with a journal. A node stores each new value, so all nodes may crash at once.
//!
//! A restart rebuilds the log in its old order, which keeps the neighbors' positions in it true. Nothing spreads while the
//! hub is down, and a node that loses its disk is not refilled.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

/// The time between the hub's batches. A longer round saves messages, but challenge 3d limits the latency to 600 ms.
/// One round plus two network hops of 100 ms each takes 550 ms, which leaves a margin of 50 ms for a busy machine.
const ROUND: Duration = Duration::from_millis(350);

/// The time between a leaf's retries. A longer interval slows recovery from lost messages. If the interval were shorter
/// than one round plus two hops, a leaf would resend values whose acknowledgement is still on its way.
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

/// The message between the hub and a leaf, in both directions. It gets no reply.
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

/// A new value in the journal. It went into both the set and the log, or only into the set.
#[derive(Serialize, Deserialize)]
enum Record {
    Logged(i64),
    Seen(i64),
}

#[derive(Default)]
pub struct MyNode {
    /// Every value that this node knows.
    seen: RefCell<BTreeSet<i64>>,
    /// The values to forward. The hub logs all values. A leaf logs only the values from its own clients.
    log: RefCell<Vec<i64>>,
    links: RefCell<BTreeMap<NodeId, Link>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            // The nodes always form a star, so they ignore the suggested topology.
            Request::Topology => Some(Reply::TopologyOk),
            Request::Broadcast { message } => {
                self.broadcast(message, cx);
                Some(Reply::BroadcastOk)
            }
            Request::Read => Some(Reply::ReadOk {
                messages: self.seen.borrow().clone(),
            }),
            Request::Batch(batch) => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                self.receive(batch, cx);
                None
            }
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        let interval = if is_hub(cx) { ROUND } else { RETRY_INTERVAL };
        loop {
            let length = self.log.borrow().len();
            cx.sleep(interval).await;
            // If a leaf's log grew during the sleep, `broadcast` has already sent a batch, so skip the retry.
            if is_hub(cx) || self.log.borrow().len() == length {
                self.flush(cx);
            }
        }
    }
}

impl MyNode {
    /// Rebuilds the set and the log from the journal.
    pub fn new(cx: &Context) -> Result<MyNode> {
        let node = MyNode::default();
        for record in cx.recover()? {
            let (Record::Logged(value) | Record::Seen(value)) = record;
            node.seen.borrow_mut().insert(value);
            if let Record::Logged(_) = record {
                node.log.borrow_mut().push(value);
            }
        }
        Ok(node)
    }

    /// Accepts a client's value. The hub holds it until the next round, and a leaf sends it now.
    fn broadcast(&self, value: i64, cx: &Context) {
        if self.seen.borrow_mut().insert(value) {
            cx.store(&Record::Logged(value));
            self.log.borrow_mut().push(value);
            if !is_hub(cx) {
                self.flush(cx);
            }
        }
    }

    /// Sends a batch to each neighbor that may be missing values or an acknowledgement.
    fn flush(&self, cx: &Context) {
        let log = self.log.borrow();
        let mut links = self.links.borrow_mut();
        for neighbor in neighbors(cx) {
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
        // A batch starts no later than the position we last acknowledged, so it never leaves a gap.
        // `max` keeps a delayed batch from moving the counts backward.
        link.received = link.received.max(batch.end);
        link.acked = link.acked.max(batch.ack);
        // Do not acknowledge an empty batch, or two idle nodes would exchange batches forever.
        link.owes_ack |= !batch.values.is_empty();

        for value in batch.values {
            if self.seen.borrow_mut().insert(value) {
                if is_hub(cx) {
                    cx.store(&Record::Logged(value));
                    self.log.borrow_mut().push(value);
                } else {
                    cx.store(&Record::Seen(value));
                }
            }
        }
    }
}

/// Returns whether this node is the hub. All nodes agree, because they get the same node list.
fn is_hub(cx: &Context) -> bool {
    *cx.nodes()[0] == *cx.id()
}

/// Returns this node's neighbors. The hub's neighbors are the leaves, and a leaf's only neighbor is the hub.
fn neighbors(cx: &Context) -> &[NodeId] {
    if is_hub(cx) {
        cx.peers()
    } else {
        &cx.nodes()[..1]
    }
}

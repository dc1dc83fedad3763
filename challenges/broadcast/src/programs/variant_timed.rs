//! Step 5 with timed batches. The lesson's "Beyond the challenge" uses it to show what timing saves. It can miss
//! the maximum latency of 3d, because a leaf has to guess the time of the first round.
//!
//! The nodes form a star: one node, the *hub*, relays values between the other nodes, the *leaves*. At regular
//! intervals, the hub sends a *round* of batches, one to each leaf. Each leaf schedules its own batch so that the batch
//! reaches the hub just before the next round.
//!
//! Both directions thus use batches, yet a value waits only once, at its leaf. Every batch is still acknowledged, which
//! doubles the number of messages. The hub is a single point of failure.

use std::collections::{BTreeMap, BTreeSet};

use glomers::prelude::*;

/// The time between two rounds. One round and two hops fit into the 600 ms of 3d, but a batch that
/// misses its round waits for another.
const ROUND_INTERVAL: Duration = Duration::from_millis(385);

/// A leaf's batch should reach the hub this long before the next round.
const MARGIN: Duration = Duration::from_millis(8);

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
    /// The estimated time at which the hub sent its latest round, once a round has arrived.
    last_round_sent_at: Cell<Option<Instant>>,
    /// The one-way latency to the hub, which is zero on the hub itself.
    hub_latency: Cell<Duration>,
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
                if *cx.nodes()[0] == *cx.sender() {
                    let sent_at = Instant::now() - self.hub_latency.get();
                    self.last_round_sent_at.set(Some(sent_at));
                }
                for value in values {
                    self.learn(value, cx);
                }
                Reply::ForwardOk
            }
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        // Until a round arrives, assume that the hub started at the same time as this node.
        let started_at = Instant::now();
        let mut lead_time = Duration::ZERO;
        if *cx.nodes()[0] != *cx.id() {
            self.hub_latency.set(measure_hub_latency(cx).await);
            lead_time = self.hub_latency.get() + MARGIN;
        }
        loop {
            let now = Instant::now();
            let last_round = self.last_round_sent_at.get().unwrap_or(started_at);
            let mut next_round = last_round + ROUND_INTERVAL;
            while next_round <= now + lead_time {
                next_round += ROUND_INTERVAL;
            }
            cx.sleep(next_round - lead_time - now).await;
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

/// Estimates the one-way latency to the hub as half of a round trip.
pub async fn measure_hub_latency(cx: &Context) -> Duration {
    let empty_batch = Request::Forward { values: Vec::new() };
    let attempt = async || {
        let sent_at = Instant::now();
        // A plain `call` would accept a late reply to an earlier attempt.
        cx.call_within::<Value>(Duration::from_secs(1), &cx.nodes()[0], &empty_batch)
            .await?;
        Ok(sent_at.elapsed() / 2)
    };
    let latency = cx.retry(Backoff::default(), attempt).await;
    latency.unwrap_or_default()
}

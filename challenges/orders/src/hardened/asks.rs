//! Requests and replies between nodes, batched per destination.
//!
//! All requests and replies that are ready for the same node at the same time share one message. Under load, many
//! client requests are in flight between the same nodes, so batching saves most of the messages.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use glomers::prelude::*;
use rand::RngExt;
use tokio::sync::{Notify, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, timeout_at};

use crate::hardened::leaders::{Answer, Ask};
use crate::hardened::node::ShopNode;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::ShardId;

/// Identifies a request among all requests of a node, including those of its earlier incarnations.
type AskId = u64;

/// Maximum number of bits in the first ID. Many JSON parsers represent only 53 bits exactly.
const FIRST_ID_BITS: u32 = 48;

/// A batch of requests and replies from one node to another. The wire format is
/// `{"type": "shards", "asks": [[id, shard, ask], …], "answers": [[id, answer], …]}`.
#[derive(Default, Serialize, Deserialize)]
#[serde(tag = "type", rename = "shards", default)]
pub struct ShardsMessage {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    asks: Vec<(AskId, ShardId, Ask)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    answers: Vec<(AskId, Answer)>,
}

/// A node's pending requests and unsent batches.
pub(crate) struct Asks {
    last_id: Cell<AskId>,
    waiting: RefCell<BTreeMap<AskId, oneshot::Sender<Answer>>>,
    outgoing: RefCell<BTreeMap<NodeId, ShardsMessage>>,
    has_outgoing: Notify,
}

impl Asks {
    /// Creates an empty table. IDs start at a random number, so that a restarted node does not accept a late reply
    /// that was meant for its earlier incarnation.
    pub(crate) fn new(cx: &Context) -> Self {
        let first_id = cx.rng().random::<u64>() >> (u64::BITS - FIRST_ID_BITS);
        Self {
            last_id: Cell::new(first_id),
            waiting: RefCell::default(),
            outgoing: RefCell::default(),
            has_outgoing: Notify::new(),
        }
    }

    /// Sends a request about `shard` to `node`, and waits until `deadline` for the reply.
    ///
    /// # Errors
    ///
    /// Returns a timeout, which is indefinite, if no reply arrives or `node` could not determine the outcome.
    pub(crate) async fn ask(
        &self,
        node: &NodeId,
        shard: ShardId,
        ask: Ask,
        deadline: Instant,
    ) -> Result<Answer> {
        let id = self.last_id.get() + 1;
        self.last_id.set(id);
        let (sender, answer) = oneshot::channel();
        self.waiting.borrow_mut().insert(id, sender);
        let _waiting = PendingGuard { asks: self, id };
        self.push(node, |message| message.asks.push((id, shard, ask)));
        match timeout_at(deadline, answer).await {
            Ok(Ok(Answer::Failed)) => {
                Err(Error::timeout(format!("{node} does not know the outcome")))
            }
            Ok(Ok(answer)) => Ok(answer),
            _ => Err(Error::timeout(format!("no answer from {node}"))),
        }
    }

    fn push(&self, node: &NodeId, push: impl FnOnce(&mut ShardsMessage)) {
        let mut outgoing = self.outgoing.borrow_mut();
        if let Some(message) = outgoing.get_mut(node) {
            return push(message);
        }
        push(outgoing.entry(node.clone()).or_default());
        self.has_outgoing.notify_one();
    }
}

/// A guard that unregisters a pending request when it is dropped.
struct PendingGuard<'a> {
    asks: &'a Asks,
    id: AskId,
}

impl Drop for PendingGuard<'_> {
    fn drop(&mut self) {
        self.asks.waiting.borrow_mut().remove(&self.id);
    }
}

impl<R: Replicas> ShopNode<R> {
    /// Handles a batch of requests and replies from another node.
    pub(crate) fn receive_shards(&self, cx: &Context, message: ShardsMessage) {
        for (id, answer) in message.answers {
            let waiting = self.asks().waiting.borrow_mut().remove(&id);
            if let Some(waiting) = waiting {
                // The requester may have timed out.
                let _ = waiting.send(answer);
            }
        }
        for (id, shard, ask) in message.asks {
            let node = self.clone();
            cx.spawn_with(async move |cx| {
                let answer = node
                    .handle_as_leader(&cx, shard, ask, node.deadline())
                    .await;
                let answer = answer.unwrap_or(Answer::Failed);
                let requester = NodeId::from(cx.sender());
                node.asks()
                    .push(&requester, |message| message.answers.push((id, answer)));
            });
        }
    }

    /// Sends the outgoing batches. Yields before each send, so that other ready tasks can add to the batches.
    pub(crate) async fn run_asks(&self, cx: &Context) {
        loop {
            self.asks().has_outgoing.notified().await;
            yield_now().await;
            for (node, message) in self.asks().outgoing.take() {
                cx.send(&node, &message);
            }
        }
    }
}

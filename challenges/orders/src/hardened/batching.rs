//! Requests and replies between nodes, batched per destination.
//!
//! All requests and replies that are ready to be sent to the same node share one message. Under load, two nodes
//! exchange many requests at once, so batching saves most of the messages.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::mem::DropGuard;

use glomers::prelude::*;
use rand::RngExt;
use tokio::sync::{Notify, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, timeout_at};

use crate::hardened::leaders::{ShardReply, ShardRequest};
use crate::hardened::node::ShopNode;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::ShardId;

/// Identifies a request. A node's request IDs are unique, even across restarts.
type RequestId = u64;

/// A node's request IDs start at a random number with this many bits. The IDs must stay below 2^53, because many JSON
/// parsers cannot represent larger integers exactly.
const FIRST_ID_BITS: u32 = 48;

/// A batch of requests and replies from one node to another. The wire format is
/// `{"type": "shards", "asks": [[id, shard, request], …], "answers": [[id, reply], …]}`.
#[derive(Default, Serialize, Deserialize)]
#[serde(tag = "type", rename = "shards", default)]
pub(crate) struct ShardsMessage {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "asks")]
    requests: Vec<(RequestId, ShardId, ShardRequest)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "answers")]
    replies: Vec<(RequestId, ShardReply)>,
}

/// A node's pending requests and unsent batches.
pub(crate) struct PendingRequests {
    last_id: Cell<RequestId>,
    reply_senders: RefCell<BTreeMap<RequestId, oneshot::Sender<ShardReply>>>,
    outbox: RefCell<BTreeMap<NodeId, ShardsMessage>>,
    outbox_changed: Notify,
}

impl PendingRequests {
    /// Creates an empty set of requests. IDs begin at a random number, so that a restarted node does not reuse its old
    /// IDs. Otherwise, a late reply to an old request could match a new request.
    pub(crate) fn new(cx: &Context) -> Self {
        let first_id = cx.rng().random::<u64>() >> (u64::BITS - FIRST_ID_BITS);
        Self {
            last_id: Cell::new(first_id),
            reply_senders: RefCell::default(),
            outbox: RefCell::default(),
            outbox_changed: Notify::new(),
        }
    }

    /// Sends a request about `shard` to `node`, and waits until `deadline` for the reply.
    ///
    /// # Errors
    ///
    /// Returns a timeout error if no reply arrives, or if `node` could not determine the outcome
    /// (`ShardReply::Failed`). In either case, the request may have taken effect.
    pub(crate) async fn call(
        &self,
        node: &NodeId,
        shard: ShardId,
        request: ShardRequest,
        deadline: Instant,
    ) -> Result<ShardReply> {
        let id = self.last_id.get() + 1;
        self.last_id.set(id);
        let (sender, receiver) = oneshot::channel();
        self.reply_senders.borrow_mut().insert(id, sender);
        let _guard = DropGuard::new(id, |id| {
            self.reply_senders.borrow_mut().remove(&id);
        });
        self.add_to_batch(node, |message| message.requests.push((id, shard, request)));
        match timeout_at(deadline, receiver).await {
            Ok(Ok(ShardReply::Failed)) => {
                Err(Error::timeout(format!("{node} does not know the outcome")))
            }
            Ok(Ok(reply)) => Ok(reply),
            _ => Err(Error::timeout(format!("no answer from {node}"))),
        }
    }

    /// Calls `append` with the unsent batch for `node`, creating the batch if necessary.
    fn add_to_batch(&self, node: &NodeId, append: impl FnOnce(&mut ShardsMessage)) {
        let mut outbox = self.outbox.borrow_mut();
        if let Some(message) = outbox.get_mut(node) {
            return append(message);
        }
        append(outbox.entry(node.clone()).or_default());
        self.outbox_changed.notify_one();
    }
}

impl<R: Replicas> ShopNode<R> {
    /// Handles a batch of requests and replies from another node.
    pub(crate) fn receive_batch(&self, cx: &Context, message: ShardsMessage) {
        for (id, reply) in message.replies {
            let sender = self
                .pending_requests()
                .reply_senders
                .borrow_mut()
                .remove(&id);
            if let Some(sender) = sender {
                // The requester may have timed out.
                let _ = sender.send(reply);
            }
        }
        for (id, shard, request) in message.requests {
            let node = self.clone();
            cx.spawn_with(async move |cx| {
                let reply = node
                    .handle_as_leader(&cx, shard, request, node.request_deadline())
                    .await;
                let reply = reply.unwrap_or(ShardReply::Failed);
                let requester = NodeId::from(cx.sender());
                node.pending_requests()
                    .add_to_batch(&requester, |message| message.replies.push((id, reply)));
            });
        }
    }

    /// Sends the outgoing batches. Before sending, yields to the other tasks, so that they can add to the batches.
    pub(crate) async fn send_batches(&self, cx: &Context) {
        loop {
            self.pending_requests().outbox_changed.notified().await;
            yield_now().await;
            for (node, message) in self.pending_requests().outbox.take() {
                cx.send(&node, &message);
            }
        }
    }
}

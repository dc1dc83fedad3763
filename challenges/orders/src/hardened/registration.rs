//! The protocol by which spare nodes join the cluster. A *spare* is a node that starts without any shards.
//!
//! The [configuration shard](CONFIGURATION_SHARD) stores the list of *joined nodes*, which are the spares that have
//! registered so far. A spare registers by sending a join request to that shard's leader. The leader keeps sending the
//! list to each node until the node acknowledges it. A node also fetches the list whenever it starts.
//!
//! The list only grows, so a longer list is newer. It is safe for nodes to have different versions of the list, because
//! the list determines only where shards *should* be placed. A shard's actual location depends on the membership of its
//! Raft group.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers::prelude::*;
use tokio::time::sleep;

use crate::Options;
use crate::hardened::consensus::Groups;
use crate::hardened::leaders::{ShardReply, ShardRequest};
use crate::hardened::node::ShopNode;
use crate::hardened::placement::{CONFIGURATION_SHARD, Placement};
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::{Command, Shard};
use crate::hardened::statistics::ACK_TIMEOUT;

/// The time to wait before resending the list, or before retrying a request to the configuration shard.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// A node's registration settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Registration {
    /// True if the cluster has spares. Without spares, the protocol does not run.
    has_spares: bool,
    /// How long this node waits at startup before it registers, or `None` if this node is not a spare.
    delay: Option<Duration>,
}

/// The message that carries the list of joined nodes. The leader of the configuration shard sends it to all other
/// nodes. An example is `{"type": "joined", "joined": ["n5", "n6"]}`.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "joined")]
pub(crate) struct JoinedMessage {
    joined: Vec<String>,
}

/// The reply that acknowledges a `JoinedMessage`.
#[derive(Deserialize)]
struct JoinedOk {}

/// For each peer, the length of the latest list that it has acknowledged. The length serves as a version number.
type AckedLengths = Rc<RefCell<BTreeMap<NodeId, usize>>>;

impl Registration {
    pub(crate) fn new(cx: &Context, placement: &Placement, options: &Options) -> Self {
        // The spares join one at a time, `join_interval` apart.
        let delay = |spare_index: usize| options.join_interval * (spare_index as u32 + 1);
        Self {
            has_spares: placement.has_spares(),
            delay: placement.spare_index(cx.id()).map(delay),
        }
    }
}

impl ShopNode<Groups> {
    /// Fetches the list of joined nodes, and registers this node if it is a spare. From then on, distributes the list
    /// whenever this node leads the configuration shard.
    pub(crate) async fn run_registration(&self, cx: &Context, registration: Registration) {
        if !registration.has_spares {
            return;
        }
        let reply = self.retry_until_ok(cx, || ShardRequest::Joined).await;
        if let ShardReply::Joined(joined) = reply {
            self.receive_joined(JoinedMessage { joined });
        }
        if let Some(delay) = registration.delay {
            sleep(delay).await;
            let node = cx.id().to_owned();
            let join_request = || ShardRequest::Execute(Command::Join { node: node.clone() });
            self.retry_until_ok(cx, join_request).await;
        }
        let acked_lengths = AckedLengths::default();
        loop {
            self.broadcast_joined(cx, &acked_lengths);
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Sends a request to the leader of the configuration shard, and retries until the request succeeds.
    async fn retry_until_ok(
        &self,
        cx: &Context,
        make_request: impl Fn() -> ShardRequest,
    ) -> ShardReply {
        loop {
            let reply = self.call_leader(
                cx,
                CONFIGURATION_SHARD,
                make_request(),
                self.request_deadline(),
            );
            // The request may fail immediately. Pause before retrying, to avoid a busy loop.
            match reply.await {
                Ok(reply) => return reply,
                Err(_) => sleep(RETRY_INTERVAL).await,
            }
        }
    }

    /// Records the list of joined nodes.
    pub(crate) fn receive_joined(&self, message: JoinedMessage) {
        let joined = message.joined.into_iter().map(NodeId::from);
        self.replicas().update_joined(joined.collect());
    }

    /// If this node leads the configuration shard, sends the list of joined nodes to every peer that has not
    /// acknowledged the list.
    fn broadcast_joined(&self, cx: &Context, acked_lengths: &AckedLengths) {
        let leader = self.replicas().leader(cx, CONFIGURATION_SHARD);
        if leader.is_none_or(|leader| *leader != *cx.id()) {
            // This node is not the leader, so discard the acknowledgements. They could be stale by the time this node
            // becomes leader, because a peer forgets the list when it restarts.
            acked_lengths.borrow_mut().clear();
            return;
        }
        let read_joined = |shard: &Shard| shard.joined().to_vec();
        let joined = self
            .replicas()
            .view(CONFIGURATION_SHARD, read_joined)
            .unwrap_or_default();
        let count = joined.len();
        if count == 0 {
            return;
        }
        let message = JoinedMessage { joined };
        for peer in cx.peers() {
            if acked_lengths
                .borrow()
                .get(peer)
                .is_some_and(|acked_length| *acked_length >= count)
            {
                continue;
            }
            let call = cx.call_within::<JoinedOk>(ACK_TIMEOUT, peer, &message);
            let acked_lengths = Rc::clone(acked_lengths);
            let peer = peer.clone();
            cx.spawn(async move {
                // If no acknowledgement arrives, the next call of `broadcast_joined` sends the list again.
                if call.await.is_ok() {
                    acked_lengths.borrow_mut().insert(peer, count);
                }
            });
        }
        self.receive_joined(message);
    }
}

//! The protocol by which spares, which are nodes that start without shards, register with the cluster and so join it.
//!
//! A new node sends a join request to the leader of the [configuration shard](CONFIGURATION_SHARD), which stores the
//! list of joined nodes. The leader resends the list to each node until it receives an acknowledgement. A restarted
//! node requests the list.
//!
//! The list only grows, so a longer list is newer. The list determines only the desired placement of shards. The
//! actual placement is the configuration of each Raft group, so it is safe for nodes to have different lists.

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

/// The interval between retries, both for sending the list and for requests to the configuration shard.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// A node's registration settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Registration {
    /// True if the cluster has spares. Without spares, the protocol does not run.
    has_spares: bool,
    /// The delay between this node's start and its registration; `None` if this node is not a spare.
    delay: Option<Duration>,
}

/// The list of joined nodes, sent by the leader of the configuration shard:
/// `{"type": "joined", "joined": ["n5", "n6"]}`.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "joined")]
pub struct JoinedMessage {
    joined: Vec<String>,
}

/// The reply that acknowledges a `JoinedMessage`.
#[derive(Deserialize)]
struct JoinedOk {}

/// For each node, the length of the latest list that the node has acknowledged.
type AckedLengths = Rc<RefCell<BTreeMap<NodeId, usize>>>;

impl Registration {
    pub(crate) fn new(cx: &Context, placement: &Placement, options: &Options) -> Self {
        let delay = |spare: usize| options.join_interval * (spare as u32 + 1);
        Self {
            has_spares: placement.has_spares(),
            delay: placement.spare_index(cx.id()).map(delay),
        }
    }
}

impl ShopNode<Groups> {
    /// Registers this node if it is a spare, and distributes the list of joined nodes.
    pub(crate) async fn run_registration(&self, cx: &Context, registration: Registration) {
        if !registration.has_spares {
            return;
        }
        let joined = self.retry_until_ok(cx, || ShardRequest::Joined).await;
        if let ShardReply::Joined(joined) = joined {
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

    /// Retries a request to the leader of the configuration shard until it succeeds.
    async fn retry_until_ok(
        &self,
        cx: &Context,
        make_request: impl Fn() -> ShardRequest,
    ) -> ShardReply {
        loop {
            let reply = self.call_leader(cx, CONFIGURATION_SHARD, make_request(), self.deadline());
            // The request may fail immediately, so pause before retrying.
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
            // This node is not the leader. Discard the acknowledgements, which may be stale by the time it leads again,
            // because a peer forgets the list when it restarts.
            acked_lengths.borrow_mut().clear();
            return;
        }
        let joined = |shard: &Shard| shard.joined().to_vec();
        let joined = self.replicas().view(CONFIGURATION_SHARD, joined);
        let joined = joined.unwrap_or_default();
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
            let (acked_lengths, peer) = (Rc::clone(acked_lengths), peer.clone());
            cx.spawn(async move {
                // Without an acknowledgement, the next round sends the list again.
                if call.await.is_ok() {
                    acked_lengths.borrow_mut().insert(peer, count);
                }
            });
        }
        self.receive_joined(message);
    }
}

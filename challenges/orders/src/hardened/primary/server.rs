//! Receives the messages of a node that uses primary-backup replication, and starts its background tasks.

use std::collections::BTreeMap;

use glomers::prelude::*;

use super::bully::HighestId;
use super::ring::FirstLive;
use super::{PrimaryBackup, Scheme};
use crate::Options;
use crate::hardened::message::{Reply, Request};
use crate::hardened::node::ShopNode;
use crate::hardened::placement::Placement;
use crate::hardened::server::{handle_common_request, run_background_tasks};
use crate::hardened::shop::ShardId;

/// The hardened solution's node, with primary-backup replication in place of Raft.
pub(crate) struct PrimaryBackupServer(ShopNode<PrimaryBackup>);

impl PrimaryBackupServer {
    /// Creates a node that elects a primary with the Bully algorithm. The primary replicates its commands to all live
    /// nodes. During a partition, this strategy can sell more items than are in stock.
    pub(crate) fn bully(cx: &Context, options: &Options) -> Self {
        let members = BTreeMap::from([(0, cx.nodes().to_vec())]);
        Self::new(cx, HighestId::new(cx), members, options)
    }

    /// Creates a node that uses a consistent-hash ring to assign a list of replicas to each shard. The first live
    /// replica in the list acts as the shard's primary. This strategy can oversell during a partition, and it loses
    /// unreplicated commands in a crash.
    pub(crate) fn ring(cx: &Context, options: &Options) -> Self {
        let members = Placement::new(options.shards, cx.nodes(), 0).initial_replicas();
        Self::new(cx, FirstLive, members, options)
    }

    fn new(
        cx: &Context,
        scheme: impl Scheme,
        members: BTreeMap<ShardId, Vec<NodeId>>,
        options: &Options,
    ) -> Self {
        let replicas = PrimaryBackup::new(cx, scheme, members.clone());
        Self(ShopNode::new(cx, replicas, members, options))
    }
}

impl Node for PrimaryBackupServer {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        if !request.is_for_clients() {
            cx.refuse_clients()?;
        }
        let Self(node) = self;
        match request {
            Request::Bully(message) => {
                node.replicas().receive_bully(cx, message);
                Ok(None)
            }
            Request::Primary(message) => {
                let answer = node.replicas().receive(cx, message).await;
                Ok(answer.map(|answer| Reply::PrimaryOk { answer }))
            }
            request => handle_common_request(node, request, cx).await,
        }
    }

    async fn background(&self, cx: &Context) {
        run_background_tasks(&self.0, cx).await;
    }
}

//! Receives a node's messages, and starts its background tasks.

use glomers::prelude::*;

use crate::Options;
use crate::hardened::archive::NodeFiles;
use crate::hardened::consensus::Groups;
use crate::hardened::message::{Reply, Request};
use crate::hardened::node::ShopNode;
use crate::hardened::placement::Placement;
use crate::hardened::registration::Registration;
use crate::hardened::replicas::Replicas;

/// How an order that spans shards takes effect.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Commit {
    /// The shards sell all parts of the order or none, by two-phase commit.
    Atomic,
    /// Each shard sells its part independently. This is wrong, and shows why atomic commit is needed.
    InParts,
}

/// A node that replicates each of its shards in a Raft group.
pub(crate) struct Server {
    node: ShopNode<Groups>,
    registration: Registration,
    commit: Commit,
}

impl Server {
    /// Creates a node. If its disk is simulated, `files` holds the archived orders.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub(crate) fn new(
        cx: &Context,
        files: NodeFiles,
        options: &Options,
        commit: Commit,
    ) -> Result<Self> {
        let placement = Placement::new(options.shards, cx.nodes(), options.spares);
        let registration = Registration::new(cx, &placement, options);
        // `contacts` maps each shard to the nodes that may hold a replica of it. If shards can move, any node may hold
        // a replica.
        let contacts = if options.replace_after.is_some() || placement.has_spares() {
            placement.contacts()
        } else {
            placement.initial_replicas()
        };
        let groups = Groups::new(cx, files, placement, options)?;
        let node = ShopNode::new(cx, groups, contacts, options);
        Ok(Self {
            node,
            registration,
            commit,
        })
    }
}

impl Node for Server {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        if !request.is_for_clients() {
            cx.refuse_clients()?;
        }
        let node = &self.node;
        match request {
            Request::Raft(message) => {
                node.replicas().receive(cx, message);
                Ok(None)
            }
            Request::Joined(message) => {
                node.receive_joined(message);
                Ok(Some(Reply::JoinedOk {}))
            }
            Request::Order { order, lines } if self.commit == Commit::InParts => {
                let split_order = node.split_order(order, lines)?;
                let accepted = node.sell_parts(cx, &split_order).await?;
                Ok(Some(Reply::order(accepted)))
            }
            request => handle_common_request(node, request, cx).await,
        }
    }

    async fn background(&self, cx: &Context) {
        let node = self.node.clone();
        let registration = self.registration;
        cx.spawn_with(async move |cx| node.run_registration(&cx, registration).await);
        run_background_tasks(&self.node, cx).await;
    }
}

/// Handles the requests that do not depend on how the shards are replicated.
pub(crate) async fn handle_common_request<R: Replicas>(
    node: &ShopNode<R>,
    request: Request,
    cx: &Context,
) -> Result<Option<Reply>> {
    match request {
        Request::Shards(message) => {
            node.receive_batch(cx, message);
            Ok(None)
        }
        request => node.serve(request, cx).await.map(Some),
    }
}

pub(crate) async fn run_background_tasks<R: Replicas>(node: &ShopNode<R>, cx: &Context) {
    let node_for_batches = node.clone();
    cx.spawn_with(async move |cx| node_for_batches.send_batches(&cx).await);
    let node_for_recovery = node.clone();
    cx.spawn_with(async move |cx| node_for_recovery.run_recovery(&cx).await);
    let node_for_statistics = node.clone();
    cx.spawn_with(async move |cx| node_for_statistics.run_statistics(&cx).await);
    node.replicas().run(cx).await;
}

//! Released items that dependent crates still use, and the strategies `bully` and `ring`. No lesson needs them.
//!
//! [`Orders`] runs the hardened solution's node on Raft, on primary-backup replication, or without replication.

mod one_node;
#[path = "../src/hardened/primary/mod.rs"]
pub mod primary;

use std::collections::BTreeMap;

use clap::ValueEnum;
use glomers::prelude::*;
use raft::Disk;

use self::one_node::OneNode;
use self::primary::PrimaryBackup;
use self::primary::bully::HighestId;
use self::primary::ring::FirstLive;
use crate::hardened::archive::Files;
use crate::hardened::node::ShopNode;
use crate::hardened::placement::Placement;
use crate::hardened::server::{Commit, Server, handle_common_request, run_background_tasks};
use crate::hardened::shop::ShardId;
use crate::{Options, Reply, Request};

/// How the shop replicates its stock and commits orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// One node holds all the stock. The shop is unavailable if that node dies.
    OneNode,
    /// The node with the highest ID is the primary, and the others are backups. Wrong: a partition causes split brain.
    Bully,
    /// Each shard's primary is its first live replica. Wrong: a partition causes split brain.
    Ring,
    /// Three nodes use Raft to replicate one log of all orders.
    OneLog,
    /// Each shard has a Raft log and sells its products independently. Wrong: an order can be partly filled.
    Parts,
    /// The hardened solution: each shard reserves its products, and an order needs all of its reservations.
    #[value(name = "hardened", alias = "sharded")]
    Sharded,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    ///
    /// The `storage` callback returns a disk for the Raft logs and an archive for old orders. Only the Raft-based
    /// strategies call it.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn node<D: Disk, F: Files>(
        self,
        cx: &Context,
        storage: impl FnOnce() -> Result<(D, F)>,
        options: &Options,
    ) -> Result<Orders> {
        match self {
            Self::OneNode => Ok(Orders::one_node(cx, options)),
            Self::Bully => Ok(Orders::bully(cx, options)),
            Self::Ring => Ok(Orders::ring(cx, options)),
            Self::OneLog => {
                let single_shard_options = Options {
                    shards: 1,
                    ..options.clone()
                };
                let (disk, files) = storage()?;
                Orders::sharded(cx, disk, files, &single_shard_options)
            }
            Self::Parts => {
                let (disk, files) = storage()?;
                Orders::in_parts(cx, disk, files, options)
            }
            Self::Sharded => {
                let (disk, files) = storage()?;
                Orders::sharded(cx, disk, files, options)
            }
        }
    }
}

/// A node of the shop.
pub struct Orders(Shop);

enum Shop {
    OneNode(ShopNode<OneNode>),
    PrimaryBackup(ShopNode<PrimaryBackup>),
    Consensus(Server),
}

impl Orders {
    /// Creates a node that replicates each shard in a Raft group of three nodes. `disk` holds the Raft log, and `files`
    /// holds the archived orders.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn sharded(
        cx: &Context,
        disk: impl Disk,
        files: impl Files,
        options: &Options,
    ) -> Result<Self> {
        let server = Server::new(cx, disk, files, options, Commit::Atomic)?;
        Ok(Self(Shop::Consensus(server)))
    }

    /// Creates a node that replicates each shard in a Raft group. Each shard sells its part of an order independently.
    /// If one shard lacks stock, the order is only partially sold.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt.
    pub fn in_parts(
        cx: &Context,
        disk: impl Disk,
        files: impl Files,
        options: &Options,
    ) -> Result<Self> {
        let server = Server::new(cx, disk, files, options, Commit::InParts)?;
        Ok(Self(Shop::Consensus(server)))
    }

    /// Creates a node for an unreplicated shop. The cluster's first node keeps all stock in memory, and the other nodes
    /// forward their requests to it.
    pub fn one_node(cx: &Context, options: &Options) -> Self {
        let replicas = OneNode::new(cx);
        let contacts = replicas.contacts();
        Self(Shop::OneNode(ShopNode::new(
            cx, replicas, contacts, options,
        )))
    }

    /// Creates a node that elects a primary with the Bully algorithm. The primary replicates its commands to all live
    /// nodes. During a partition, this strategy can sell more items than are in stock.
    pub fn bully(cx: &Context, options: &Options) -> Self {
        let members: BTreeMap<ShardId, _> = [(0, cx.nodes().to_vec())].into();
        Self::with_primary_backup(cx, HighestId::new(cx), members, options)
    }

    /// Creates a node that uses a consistent-hash ring to assign a list of replicas to each shard. The first live
    /// replica in the list acts as the shard's primary. This strategy can oversell during a partition, and it loses
    /// unreplicated commands in a crash.
    pub fn ring(cx: &Context, options: &Options) -> Self {
        let members = Placement::new(options.shards, cx.nodes(), 0).initial_replicas();
        Self::with_primary_backup(cx, FirstLive, members, options)
    }

    fn with_primary_backup(
        cx: &Context,
        step: impl primary::Step,
        members: BTreeMap<ShardId, Vec<NodeId>>,
        options: &Options,
    ) -> Self {
        let primary_backup = PrimaryBackup::new(cx, step, members.clone());
        let node = ShopNode::new(cx, primary_backup, members, options);
        Self(Shop::PrimaryBackup(node))
    }
}

impl Node for Orders {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        if !request.is_for_clients() {
            cx.refuse_clients()?;
        }
        match &self.0 {
            Shop::OneNode(node) => handle_common_request(node, request, cx).await,
            Shop::PrimaryBackup(node) => match request {
                Request::Bully(message) => {
                    node.replicas().receive_bully(cx, message);
                    Ok(None)
                }
                Request::Primary(message) => {
                    let answer = node.replicas().receive(cx, message).await;
                    Ok(answer.map(|answer| Reply::PrimaryOk { answer }))
                }
                request => handle_common_request(node, request, cx).await,
            },
            Shop::Consensus(server) => server.handle(request, cx).await,
        }
    }

    async fn background(&self, cx: &Context) {
        match &self.0 {
            Shop::OneNode(node) => run_background_tasks(node, cx).await,
            Shop::PrimaryBackup(node) => run_background_tasks(node, cx).await,
            Shop::Consensus(server) => server.background(cx).await,
        }
    }
}

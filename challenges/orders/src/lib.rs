//! An online shop that runs on sharded Raft groups. Each order removes products from the stock. A payment may arrive
//! before or after the order that it pays for. Any node can serve any request.
//!
//! - Module `placement` uses a consistent-hash [`Ring`] to assign each product and each order to a shard. It also
//!   assigns each shard to three nodes.
//! - Module [`shop`] defines the state machine of a shard.
//! - Module `consensus` replicates that state machine, with one Raft group per shard. All groups on a node share one
//!   log file. The module also moves shards off dead nodes and onto new nodes.
//! - Module `registration` lets new nodes join the cluster.
//! - Module [`archive`] stores idle orders, so that they can be evicted from memory.
//! - Module `node` routes requests to shard leaders.
//! - Module `orders` coordinates each order across shards, using two-phase commit.
//!
//! The README builds up to this solution in steps. [`Strategy`] lists the steps, and module `programs` implements them.
//! The steps reuse as much of the final solution's code as possible. Some steps use primary-backup replication (module
//! `programs::primary`) instead of Raft groups.
//!
//! `simple.rs` is a complete shop in one file, which keeps a single log in lin-kv. Read it first.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::prelude::*;
use leader_election::bully;
use raft::Disk;

pub use hardened::archive;
pub use hardened::ring::{POINTS, Ring};
pub use hardened::shop;
pub use strategy::Strategy;
#[doc(hidden)]
pub use strategy::Variant;

use crate::hardened::archive::Files;
use crate::hardened::consensus::Groups;
use crate::hardened::node::ShopNode;
use crate::hardened::placement::Placement;
use crate::hardened::registration::Registration;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::{PaymentStatus, ShardId};
use crate::hardened::{batching, consensus, registration, statistics};
use crate::programs::primary::{self, PrimaryBackup};
use crate::programs::step1_one_node::OneNode;
use crate::programs::step2_bully::HighestId;
use crate::programs::variant_ring::FirstLive;

/// The default request timeout. It is shorter than the five-second timeout of the workload's clients.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// Settings of a node.
#[derive(Clone, Debug)]
pub struct Options {
    /// Number of shards. Must be the same on all nodes and across restarts.
    pub shards: u32,
    /// How long the node works on a client's request before it gives up. Should be less than the client's own timeout.
    pub request_timeout: Duration,
    /// Number of spare nodes. The spares are the last nodes in the node list. They start without shards, and are
    /// assigned shards after they register with the cluster. The number must be the same on all nodes.
    pub spares: usize,
    /// The spares register one at a time, and this is the delay before each registration. If it is zero, all spares
    /// register as soon as they start.
    pub join_interval: Duration,
    /// How long a node may be unresponsive before its replicas move to other nodes. If it is `None`, an unresponsive
    /// node keeps its replicas forever.
    pub replace_after: Option<Duration>,
    /// How long an order must go without requests before it may be evicted from memory.
    pub idle: Duration,
    /// The node compacts its log file when the file grows too large. A file smaller than this many bytes never counts
    /// as too large, but it can still be compacted for another reason, such as evicting idle orders.
    pub log_bytes_min: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            shards: 8,
            request_timeout: REQUEST_TIMEOUT,
            spares: 0,
            join_interval: Duration::ZERO,
            replace_after: None,
            idle: Duration::from_secs(10),
            log_bytes_min: 1024 * 1024,
        }
    }
}

/// A request from a client, or a message from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(
    missing_docs,
    reason = "the workload's protocol documents these fields"
)]
pub enum Request {
    /// Adds stock. The field `restock` is the unique ID of this operation.
    Restock {
        restock: String,
        product: String,
        quantity: u64,
    },
    /// Places an order. Each of its `lines` is a product and a quantity. Either all lines are sold, or none.
    Order {
        order: String,
        lines: Vec<(String, u64)>,
    },
    /// Pays for an order.
    Pay { order: String, payment: String },
    /// Reads the status of an order.
    Status { order: String },
    /// Reads the stock of a product.
    Stock { product: String },
    /// Reads the sales statistics of a product.
    Statistics { product: String },
    /// A batch of requests to shard leaders and replies from shard leaders.
    Shards(batching::ShardsMessage),
    /// The sales statistics of a shard's products. The shard's leader sends them to nodes that have no replica of the
    /// shard.
    Sales(statistics::SalesMessage),
    /// Announces which nodes have joined the cluster.
    Joined(registration::JoinedMessage),
    /// A message between the Raft groups of two nodes.
    Raft(consensus::Message),
    /// A message of primary-backup replication.
    Primary(primary::Message),
    /// A message of the Bully algorithm.
    Bully(bully::Message),
}

impl Request {
    /// Returns whether a client may send this request.
    fn is_for_clients(&self) -> bool {
        matches!(
            self,
            Self::Restock { .. }
                | Self::Order { .. }
                | Self::Pay { .. }
                | Self::Status { .. }
                | Self::Stock { .. }
                | Self::Statistics { .. }
        )
    }
}

/// A reply to a client or another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(
    missing_docs,
    reason = "the workload's protocol documents these fields"
)]
pub enum Reply {
    /// The stock was added.
    RestockOk {},
    /// Reports whether the order was accepted or rejected.
    OrderOk { status: OrderStatus },
    /// The state of the payment.
    PayOk { status: PaymentStatus },
    /// The state of the order.
    StatusOk {
        status: OrderStatus,
        payment: Option<String>,
    },
    /// The current stock: the number of items restocked minus the number sold.
    StockOk { stock: u64 },
    /// The number of accepted orders, and the number of items sold.
    StatisticsOk { orders: u64, sold: u64 },
    /// Acknowledges a sales update.
    SalesOk {},
    /// Acknowledges a `Joined` message.
    JoinedOk {},
    /// The reply to a message of primary-backup replication.
    PrimaryOk { answer: primary::Answer },
}

impl Reply {
    /// Returns the reply to an order.
    fn order(accepted: bool) -> Self {
        let status = if accepted {
            OrderStatus::Accepted
        } else {
            OrderStatus::Rejected
        };
        Self::OrderOk { status }
    }
}

/// The state of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OrderStatus {
    /// The order has not been placed, or has not been decided yet.
    Unknown,
    /// All lines were taken from stock.
    Accepted,
    /// At least one line exceeded the available stock.
    Rejected,
    /// The order was accepted and has been paid for.
    Paid,
}

/// A node of the shop.
pub struct Orders(Shop);

enum Shop {
    OneNode(ShopNode<OneNode>),
    PrimaryBackup(ShopNode<PrimaryBackup>),
    Consensus(ShopNode<Groups>, Registration),
    /// Like `Consensus`, but without two-phase commit. Each shard sells its part of an order independently.
    IndependentParts(ShopNode<Groups>, Registration),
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
        let (node, registration) = create_raft_node(cx, disk, files, options)?;
        Ok(Self(Shop::Consensus(node, registration)))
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
        let (node, registration) = create_raft_node(cx, disk, files, options)?;
        Ok(Self(Shop::IndependentParts(node, registration)))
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

fn create_raft_node(
    cx: &Context,
    disk: impl Disk,
    files: impl Files,
    options: &Options,
) -> Result<(ShopNode<Groups>, Registration)> {
    let placement = Placement::new(options.shards, cx.nodes(), options.spares);
    let registration = Registration::new(cx, &placement, options);
    // `contacts` maps each shard to the nodes that may hold a replica of it. If shards can move, any node may hold a
    // replica.
    let contacts = if options.replace_after.is_some() || placement.has_spares() {
        placement.contacts()
    } else {
        placement.initial_replicas()
    };
    let groups = Groups::new(cx, disk, files, placement, options)?;
    let node = ShopNode::new(cx, groups, contacts, options);
    Ok((node, registration))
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
            Shop::Consensus(node, _) | Shop::IndependentParts(node, _) => match request {
                Request::Raft(message) => {
                    node.replicas().receive(cx, message);
                    Ok(None)
                }
                Request::Joined(message) => {
                    node.receive_joined(message);
                    Ok(Some(Reply::JoinedOk {}))
                }
                Request::Order { order, lines } if matches!(self.0, Shop::IndependentParts(..)) => {
                    let split_order = node.split_order(order, lines)?;
                    let accepted = node.sell_parts(cx, &split_order).await?;
                    Ok(Some(Reply::order(accepted)))
                }
                request => handle_common_request(node, request, cx).await,
            },
        }
    }

    async fn background(&self, cx: &Context) {
        match &self.0 {
            Shop::OneNode(node) => run_background_tasks(node, cx).await,
            Shop::PrimaryBackup(node) => run_background_tasks(node, cx).await,
            Shop::Consensus(node, registration) | Shop::IndependentParts(node, registration) => {
                let (node_for_registration, registration) = (node.clone(), *registration);
                cx.spawn_with(async move |cx| {
                    node_for_registration
                        .run_registration(&cx, registration)
                        .await
                });
                run_background_tasks(node, cx).await;
            }
        }
    }
}

/// Handles the requests that all strategies share: client requests, and some of the messages between nodes.
async fn handle_common_request<R: Replicas>(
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

async fn run_background_tasks<R: Replicas>(node: &ShopNode<R>, cx: &Context) {
    let (node_for_batches, node_for_recovery, node_for_statistics) =
        (node.clone(), node.clone(), node.clone());
    cx.spawn_with(async move |cx| node_for_batches.send_batches(&cx).await);
    cx.spawn_with(async move |cx| node_for_recovery.run_recovery(&cx).await);
    cx.spawn_with(async move |cx| node_for_statistics.run_statistics(&cx).await);
    node.replicas().run(cx).await;
}

//! The requests that a node receives, and its replies.

use glomers::prelude::*;

use crate::hardened::shop::PaymentStatus;
use crate::hardened::{batching, consensus, primary, registration, statistics};

/// A request from a client, or a message from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(
    missing_docs,
    reason = "the workload's protocol documents these fields"
)]
pub(crate) enum Request {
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
    /// A message of primary-backup replication. Only the strategies `bully` and `ring` accept it.
    Primary(primary::Message),
    /// A message of the Bully algorithm. Only the strategy `bully` uses it.
    Bully(primary::election::Message),
}

impl Request {
    /// Returns whether a client may send this request.
    pub(crate) fn is_for_clients(&self) -> bool {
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
pub(crate) enum Reply {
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
    pub(crate) fn order(accepted: bool) -> Self {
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
pub(crate) enum OrderStatus {
    /// The order has not been placed, or has not been decided yet.
    Unknown,
    /// All lines were taken from stock.
    Accepted,
    /// At least one line exceeded the available stock.
    Rejected,
    /// The order was accepted and has been paid for.
    Paid,
}

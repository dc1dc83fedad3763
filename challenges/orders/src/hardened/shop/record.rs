//! Defines the records that a shard stores, and the key of each record. There is one record per order, and one per
//! *restock* (a request that adds stock).
//!
//! Products are partitioned across shards, so an order can involve several shards. A shard's *part* of an order
//! consists of the items whose products belong to that shard. Each order also has a *home shard*, which is derived from
//! the order ID. The home shard stores the order's payments. It also stores the final *decision*: whether the order was
//! accepted or rejected.

use serde::{Deserialize, Serialize};

use super::Command;

/// The state that a shard stores for an order or a restock. A restock's record is empty, and exists only to mark the
/// restock ID as used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The state of this shard's part of an order, or `None` if no command has affected that part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) part: Option<PartState>,
    /// The decision and the payments. Only the order's home shard stores them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) order: Option<Order>,
}

impl Record {
    /// Returns the order, if this record is from the order's home shard.
    pub(crate) fn into_order(self) -> Option<Order> {
        self.order
    }
}

/// The state of an order at its home shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Order {
    /// Whether the order was accepted, or `None` if the decision has not been recorded yet. The decision is recorded
    /// last, after every shard involved has sold its items or released its reservation.
    pub accepted: Option<bool>,
    /// The IDs of the payments, oldest first. If the order is accepted, the first payment pays for it, and all later
    /// payments are refunded.
    pub payments: Vec<String>,
}

/// The state of this shard's part of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum PartState {
    /// The shard has reserved the items, and is waiting to be told whether to sell or release them.
    Reserved,
    /// The shard had too few items in stock.
    Refused,
    /// The order was accepted, and the shard has sold the items.
    Sold,
    /// The order was rejected, so the shard reserves no items for it.
    Released,
}

impl Command {
    /// Returns the key of the record that the command accesses. No command accesses more than one record.
    ///
    /// `Join` accesses no record. It has a key anyway, but nothing is stored under that key.
    pub(crate) fn key(&self) -> String {
        match self {
            Self::Restock { restock, .. } => restock_key(restock),
            Self::Join { node } => ["node/", node].concat(),
            Self::Begin(order_form) | Self::Reserve(order_form) => order_key(&order_form.order),
            Self::Settle { order, .. } | Self::Decide { order, .. } | Self::Pay { order, .. } => {
                order_key(order)
            }
        }
    }
}

/// The prefix of order keys. Restocks use another prefix, because a restock and an order may have the same ID.
const ORDER_PREFIX: &str = "order/";

/// Returns the key of an order.
pub(crate) fn order_key(order: &str) -> String {
    [ORDER_PREFIX, order].concat()
}

pub(super) fn restock_key(restock: &str) -> String {
    ["restock/", restock].concat()
}

/// Extracts the order ID from a key. Returns `None` if the key is not an order's key.
pub(super) fn order_id_from_key(key: &str) -> Option<&str> {
    key.strip_prefix(ORDER_PREFIX)
}

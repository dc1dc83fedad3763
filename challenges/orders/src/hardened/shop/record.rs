//! The records that a shard stores for orders and restocks, and their keys.
//!
//! An order's *part* in a shard consists of the ordered products that the shard holds. The order's *home shard*, which
//! its ID maps to, stores the decision and the payments.

use serde::{Deserialize, Serialize};

use super::Command;

/// The state that a shard stores for an order or a restock. The record of a restock is empty, and only marks its ID
/// as used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The state of this shard's part of an order, or `None` if no command has affected that part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) part: Option<PartState>,
    /// The decision and the payments. Only the order's home shard stores them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) order: Option<Order>,
}

impl Record {
    /// Returns the order, if this record is from the order's home shard.
    pub fn into_order(self) -> Option<Order> {
        self.order
    }
}

/// The state of an order at its home shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// Whether the order was accepted. `None` until every shard has sold or released its part.
    pub accepted: Option<bool>,
    /// Payments in order of arrival. If the order is accepted, the first payment is applied and the others are
    /// refunded.
    pub payments: Vec<String>,
}

/// The state of this shard's part of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum PartState {
    Reserved,
    /// The shard had too few items.
    Refused,
    Sold,
    /// The order was rejected, so the shard holds no items for it.
    Released,
}

impl Command {
    /// Returns the key of the only record that the command accesses. A `Join` command has a key but no record.
    pub fn key(&self) -> String {
        match self {
            Self::Restock { restock, .. } => restock_key(restock),
            Self::Join { node } => ["node/", node].concat(),
            Self::Begin(form) | Self::Reserve(form) => order_key(&form.order),
            Self::Settle { order, .. } | Self::Decide { order, .. } | Self::Pay { order, .. } => {
                order_key(order)
            }
        }
    }
}

/// Prefix of order keys. Restocks use another prefix, because a restock and an order may have the same ID.
const ORDER_PREFIX: &str = "order/";

/// Returns the key of an order.
pub fn order_key(order: &str) -> String {
    [ORDER_PREFIX, order].concat()
}

pub(super) fn restock_key(restock: &str) -> String {
    ["restock/", restock].concat()
}

/// Returns the ID of the order that has this key.
pub(super) fn order_id_from_key(key: &str) -> Option<&str> {
    key.strip_prefix(ORDER_PREFIX)
}

//! The records that a shard stores for orders and restocks, and their keys.

use serde::{Deserialize, Serialize};

use super::Command;

/// The state that a shard stores for an order or a restock. The record of a restock is empty, and only marks its ID
/// as used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The state of this shard's part of an order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) part: Option<Part>,
    /// The order, if this is its home shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) order: Option<Order>,
}

impl Record {
    /// Returns the order, if this record is from the order's home shard.
    pub fn into_order(self) -> Option<Order> {
        self.order
    }
}

/// An order at its home shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The decision, once the order is settled at all shards.
    pub accepted: Option<bool>,
    /// Payments in order of arrival. If the order is accepted, the first payment pays for it.
    pub payments: Vec<String>,
}

/// The state of this shard's part of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Part {
    Reserved,
    Refused,
    Sold,
    Released,
}

impl Command {
    /// Returns the key of the only record that the command accesses. No record exists under the key of a `Join`.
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
const ORDER: &str = "order/";

/// Returns the key of an order.
pub fn order_key(order: &str) -> String {
    [ORDER, order].concat()
}

pub(super) fn restock_key(restock: &str) -> String {
    ["restock/", restock].concat()
}

/// Returns the ID of the order that has this key.
pub(super) fn order_of(key: &str) -> Option<&str> {
    key.strip_prefix(ORDER)
}

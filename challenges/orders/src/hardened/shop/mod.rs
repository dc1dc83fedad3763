//! The state machine of one shard: products, orders and payments.
//!
//! The state machine is deterministic and does no I/O. Every command carries an ID, under which its outcome is
//! stored. Applying a command again therefore changes nothing and returns the same outcome, so a node may retry any
//! command whose outcome it does not know.
//!
//! Outcomes are kept forever, but not all in memory. The caller may evict the record of an outcome, and must restore
//! the record before applying a command that uses it.
//!
//! An order can span several shards, so it goes through a two-phase commit: the shards reserve its items, then *settle*
//! (sell or release them), and finally the decision is recorded.

mod record;
mod shard;
#[cfg(test)]
mod tests;

use std::rc::Rc;

use serde::{Deserialize, Serialize};

pub use record::{Order, Record, order_key};
pub use shard::{Product, Shard};

/// Identifies a shard. Shards are numbered from 0.
pub type ShardId = u32;

/// A quantity per product. No product occurs twice.
pub type Quantities = Box<[(String, u64)]>;

/// An order, with its products and quantities grouped by shard. This is all that a node needs to complete the order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderForm {
    /// The ID of the order.
    pub order: String,
    /// The home shard, which is derived from the order ID. It stores the decision and the payments.
    pub home: ShardId,
    /// The ordered quantities, grouped by shard. No shard occurs twice. This is a slice because a map would take four
    /// times as much memory.
    pub parts: Box<[(ShardId, Quantities)]>,
}

impl OrderForm {
    /// Returns whether the products are in several shards, in which case the items must be reserved before the sale.
    pub fn spans_shards(&self) -> bool {
        self.parts.len() > 1
    }

    /// Returns the shards that hold the order's products.
    pub fn shards(&self) -> impl Iterator<Item = ShardId> {
        self.parts.iter().map(|(shard, _)| *shard)
    }

    /// Returns the ordered quantities of the products in `shard`, if there are any.
    pub fn part(&self, shard: ShardId) -> Option<&Quantities> {
        let part = self.parts.iter().find(|(shard_id, _)| *shard_id == shard);
        part.map(|(_, quantities)| quantities)
    }
}

/// A change to a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// Adds items of a product, at most once per restock ID. A restock is refused if the product's stock and sales
    /// together would exceed `u64::MAX`.
    Restock {
        /// The ID of the restock.
        restock: String,
        /// The product to restock.
        product: String,
        /// Number of items.
        quantity: u64,
    },
    /// Registers an order at its home shard, and reserves the order's products in that shard. An order with no
    /// products in other shards is decided immediately.
    Begin(Rc<OrderForm>),
    /// Reserves all of an order's products in this shard, or none. If the order has no products in other shards,
    /// they are sold immediately.
    Reserve(Rc<OrderForm>),
    /// Turns a reservation into a sale, or releases the items.
    Settle {
        /// The ID of the order.
        order: String,
        /// True if the order is accepted.
        accepted: bool,
    },
    /// Records the decision at the order's home shard, after all shards have settled the order. The first decision
    /// is final.
    Decide {
        /// The ID of the order.
        order: String,
        /// True if the order is accepted.
        accepted: bool,
    },
    /// Adds a node to the list of nodes that have joined the cluster. Only one shard, the configuration shard, keeps
    /// that list.
    Join {
        /// The ID of the node.
        node: String,
    },
    /// Pays for an order, at its home shard.
    Pay {
        /// The ID of the order.
        order: String,
        /// The ID of the payment.
        payment: String,
    },
}

impl raft::Command for Command {
    fn size_bytes(&self) -> usize {
        match self {
            Self::Begin(form) | Self::Reserve(form) => {
                let line_count: usize = form
                    .parts
                    .iter()
                    .map(|(_, quantities)| quantities.len())
                    .sum();
                // These sizes are estimates. Raft uses them only to limit the size of messages.
                96 + 24 * line_count
            }
            _ => 64,
        }
    }
}

/// The outcome of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Output {
    /// The command was applied.
    Done,
    /// The shard's vote: true if it has reserved its part of the order.
    Reserved(bool),
    /// The decision on an order that all shards have settled: true if it is accepted. `Decided(false)` is also the
    /// outcome of a refused restock.
    Decided(bool),
    /// The state of the payment.
    Payment(PaymentStatus),
    /// The payment is stored, but its status is unknown until the order is decided.
    Undecided,
}

/// The state of a payment. `Paid` and `Refunded` are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PaymentStatus {
    /// The payment was applied to the order.
    Paid,
    /// The payment is on hold, because the order has not arrived yet.
    Held,
    /// The order was rejected, or it was already paid by another payment.
    Refunded,
}

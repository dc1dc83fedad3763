//! The state machine of one shard: products, orders and payments.
//!
//! The state machine is deterministic and does no I/O. Every command carries an ID, and the shard stores the command's
//! outcome under that ID. Applying a command again therefore changes nothing and returns the same outcome. A node may
//! safely retry a command if it does not know the outcome.
//!
//! Outcomes are kept forever, but they need not all stay in memory. Each outcome is stored in a `Record`, which the
//! caller may evict. Before the caller applies a command, it must restore any evicted record that the command needs.
//!
//! An order's products can be in several shards, so the order goes through a two-phase commit. In phase one, each shard
//! votes by trying to reserve its items. The order is accepted only if all shards succeed. In phase two, each shard
//! *settles* the order: it sells the reserved items or releases them.
//!
//! Each order also has a *home shard*, which is derived from the order ID. After phase two, the home shard records the
//! *decision* (accepted or rejected).

mod record;
mod shard;
#[cfg(test)]
mod tests;

use std::rc::Rc;

use serde::{Deserialize, Serialize};

pub(super) use record::order_key;
pub(crate) use record::{Order, Record};
pub(crate) use shard::Product;
pub use shard::Shard;

/// Identifies a shard. Shards are numbered from 0.
pub type ShardId = u32;

/// A list of `(product, quantity)` pairs. No product occurs twice.
pub(crate) type Quantities = Box<[(String, u64)]>;

/// An order, with its products and quantities grouped by shard. This struct contains everything that a node needs to
/// complete the order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderForm {
    /// The ID of the order.
    pub(super) order: String,
    /// The order's home shard, which stores the decision and the payments.
    pub(super) home: ShardId,
    /// The ordered quantities, grouped by shard. No shard occurs twice. A map would take four times as much memory as
    /// this slice.
    pub(super) parts: Box<[(ShardId, Quantities)]>,
}

impl OrderForm {
    /// Returns whether the products are in several shards. If so, the items must be reserved before they are sold.
    pub(super) fn spans_shards(&self) -> bool {
        self.parts.len() > 1
    }

    /// Returns the shards that hold the order's products.
    pub(super) fn shards(&self) -> impl Iterator<Item = ShardId> {
        self.parts.iter().map(|(shard, _)| *shard)
    }

    /// Returns the part of the order that belongs to `shard`, or `None` if the shard holds none of the products.
    fn part(&self, shard: ShardId) -> Option<&Quantities> {
        self.parts
            .iter()
            .find(|(shard_id, _)| *shard_id == shard)
            .map(|(_, quantities)| quantities)
    }
}

/// A change to a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// Increases a product's stock, at most once per restock ID. The restock is refused if the product's total (items
    /// in stock plus items sold) would exceed `u64::MAX`.
    Restock {
        /// The ID of the restock.
        restock: String,
        /// The product to restock.
        product: String,
        /// The number of items to add.
        quantity: u64,
    },
    /// Registers an order at its home shard, and reserves the items that the home shard holds. If no other shard is
    /// involved, the order is decided immediately.
    Begin(Rc<OrderForm>),
    /// Reserves this shard's part of an order, either completely or not at all. If no other shard is involved, the
    /// items are sold immediately.
    Reserve(Rc<OrderForm>),
    /// Sells the reserved items if the order is accepted, and otherwise releases them.
    Settle {
        /// The ID of the order.
        order: String,
        /// True if the order is accepted.
        accepted: bool,
    },
    /// Records the decision at the order's home shard, after all shards have settled the order. Once recorded, a
    /// decision never changes.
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
    /// Pays for an order. This command goes to the order's home shard.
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
                let product_count: usize = form
                    .parts
                    .iter()
                    .map(|(_, quantities)| quantities.len())
                    .sum();
                // These sizes are estimates. Raft uses them only to limit the size of messages.
                96 + 24 * product_count
            }
            _ => 64,
        }
    }
}

/// The outcome of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Output {
    /// The command was applied.
    Done,
    /// The shard's vote: true if it has reserved its part of the order.
    Reserved(bool),
    /// The decision on an order, after all shards have settled it. The value is true if the order is accepted.
    /// `Decided(false)` is also the outcome of a refused restock.
    Decided(bool),
    /// The state of the payment.
    Payment(PaymentStatus),
    /// The payment and its order have both reached the home shard, but the order is not decided yet. The payment's
    /// status depends on that decision.
    Undecided,
}

/// The state of a payment. `Paid` and `Refunded` are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PaymentStatus {
    /// The payment was applied to the order.
    Paid,
    /// The payment is on hold, because it reached the home shard before the order did.
    Held,
    /// The payment was refunded, because the order was rejected or was already paid for.
    Refunded,
}

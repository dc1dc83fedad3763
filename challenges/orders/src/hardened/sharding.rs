//! Maps each product and each order to a shard.

use crate::hardened::ring::Ring;
use crate::hardened::shop::ShardId;

/// Assigns products and orders to shards with a consistent-hash ring.
pub(crate) struct Sharding(Ring);

impl Sharding {
    /// Creates a mapping onto the given shards, whose IDs must be consecutive from 0.
    pub(crate) fn new(shards: impl Iterator<Item = ShardId>) -> Self {
        Self(Ring::new(shards.map(|shard| format!("shard{shard}"))))
    }

    pub(crate) fn shard_of_product(&self, product: &str) -> ShardId {
        self.0.owner(&format!("product/{product}"))
    }

    pub(crate) fn shard_of_order(&self, order: &str) -> ShardId {
        self.0.owner(&format!("order/{order}"))
    }
}

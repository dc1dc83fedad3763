//! Distributes each product's sales statistics to the nodes that have no replica of that product's shard.
//!
//! Once per round, the leader of a shard sends each peer the statistics that the peer has not acknowledged yet. The
//! statistics are counters that only grow, and the receiver keeps the larger values. Lost, duplicated or reordered
//! messages are therefore harmless. If a node has not received a product's statistics yet, it requests them from the
//! shard's leader.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use glomers::prelude::*;
use tokio::time::sleep;

use crate::hardened::node::ShopNode;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::{Product, Shard, ShardId};

/// The time between rounds.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);

/// How long to wait for an acknowledgement. This timeout must exceed the round-trip time, or else every round would
/// resend the same sales. A long timeout is cheap: its only cost is that more RPCs stay pending during a partition.
pub(crate) const ACK_TIMEOUT: Duration = Duration::from_secs(20);

/// The sales of a product.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Sales {
    /// Number of accepted orders.
    pub orders: u64,
    /// Number of items sold.
    pub sold: u64,
}

/// Maps each product's name to its sales.
type SalesByProduct = BTreeMap<String, Sales>;

/// A sales update: `{"type": "sales", "sales": {"p3": {"orders": 5, "sold": 9}}}`.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "sales")]
pub(crate) struct SalesMessage {
    sales: SalesByProduct,
}

/// The reply that acknowledges a `SalesMessage`.
#[derive(Deserialize)]
struct SalesOk {}

/// The sales statistics that this node has exchanged with its peers.
#[derive(Debug, Default)]
pub(crate) struct Statistics {
    /// The latest statistics received from other nodes, or copied from a local replica.
    received_sales: RefCell<SalesByProduct>,
    /// The statistics that peers have acknowledged, keyed by shard and peer. Covers only shards that this node leads.
    acknowledged_sales: RefCell<BTreeMap<(ShardId, NodeId), SalesByProduct>>,
}

impl Statistics {
    /// Returns the latest statistics for `product` that this node has seen. Use this method if this node has no
    /// replica of the product's shard.
    pub(crate) fn sales(&self, product: &str) -> Option<Sales> {
        self.received_sales.borrow().get(product).copied()
    }

    pub(crate) fn merge_sales(&self, product: &str, sales: Sales) {
        let mut received_sales = self.received_sales.borrow_mut();
        let latest = received_sales.entry(product.to_owned()).or_default();
        *latest = sales.max(*latest);
    }

    pub(crate) fn receive(&self, message: SalesMessage) {
        for (product, sales) in message.sales {
            self.merge_sales(&product, sales);
        }
    }

    /// Returns the entries of `sales` that `node` has not acknowledged.
    fn unacknowledged_by(
        &self,
        node: &NodeId,
        shard: ShardId,
        sales: SalesByProduct,
    ) -> SalesByProduct {
        let mut sales = sales;
        if let Some(peer_sales) = self.acknowledged_sales.borrow().get(&(shard, node.clone())) {
            sales.retain(|product, current| peer_sales.get(product) != Some(current));
        }
        sales
    }

    fn record_acknowledgement(&self, node: &NodeId, shard: ShardId, sales: SalesByProduct) {
        let mut acknowledged_sales = self.acknowledged_sales.borrow_mut();
        let peer_sales = acknowledged_sales.entry((shard, node.clone())).or_default();
        peer_sales.extend(sales);
    }

    /// Clears the acknowledgements for a shard that this node does not lead. If this node becomes the leader again,
    /// it resends all sales.
    fn clear_acknowledgements(&self, shard: ShardId) {
        let mut acknowledged_sales = self.acknowledged_sales.borrow_mut();
        acknowledged_sales.retain(|(shard_id, _), _| *shard_id != shard);
    }
}

impl From<&Product> for Sales {
    fn from(product: &Product) -> Self {
        Self {
            orders: product.orders,
            sold: product.sold,
        }
    }
}

impl<R: Replicas> ShopNode<R> {
    /// Sends sales updates to the other nodes, once per round.
    pub(crate) async fn run_statistics(&self, cx: &Context) {
        loop {
            sleep(ROUND_INTERVAL).await;
            // Replicas receive no updates, so they keep their own sales for the time when the shard moves away.
            for shard in self.contacts().keys() {
                for (product, sales) in self.local_sales(*shard) {
                    self.statistics().merge_sales(&product, sales);
                }
            }
            let led_shards = self.led_shards(cx);
            for peer in cx.peers() {
                self.send_sales(cx, peer, &led_shards);
            }
        }
    }

    /// Returns the sales in this node's replica of `shard`, which are empty if it has none.
    fn local_sales(&self, shard: ShardId) -> SalesByProduct {
        let collect_sales = |shard: &Shard| {
            let products = shard.products();
            products
                .map(|(name, product)| (name.clone(), product.into()))
                .collect()
        };
        let sales = self.replicas().view(shard, collect_sales);
        sales.unwrap_or_default()
    }

    /// Returns the shards that this node leads, and clears the acknowledgements for all other shards.
    fn led_shards(&self, cx: &Context) -> Vec<ShardId> {
        let mut led_shards = Vec::new();
        let all_shards = self.contacts().keys();
        for shard in all_shards {
            let leader = self.replicas().leader(cx, *shard);
            if leader.is_some_and(|leader| *leader == *cx.id()) {
                led_shards.push(*shard);
            } else {
                self.statistics().clear_acknowledgements(*shard);
            }
        }
        led_shards
    }

    /// Sends `peer` the statistics that it has not acknowledged yet. `led_shards` lists the shards that this node
    /// leads.
    fn send_sales(&self, cx: &Context, peer: &NodeId, led_shards: &[ShardId]) {
        let mut sales_by_shard = Vec::new();
        let has_replica = |shard: ShardId| self.replicas().members(shard).contains(peer);
        for shard in led_shards.iter().filter(|shard| !has_replica(**shard)) {
            let sales = self.local_sales(*shard);
            let unacknowledged = self.statistics().unacknowledged_by(peer, *shard, sales);
            if !unacknowledged.is_empty() {
                sales_by_shard.push((*shard, unacknowledged));
            }
        }
        if sales_by_shard.is_empty() {
            return;
        }
        let all_sales = sales_by_shard.iter().flat_map(|(_, sales)| sales.clone());
        let message = SalesMessage {
            sales: all_sales.collect(),
        };
        let call = cx.call_within::<SalesOk>(ACK_TIMEOUT, peer, &message);
        let node = self.clone();
        let peer = peer.clone();
        cx.spawn(async move {
            // If no acknowledgement arrives, the next round resends these sales.
            if call.await.is_ok() {
                for (shard, sales) in sales_by_shard {
                    node.statistics()
                        .record_acknowledgement(&peer, shard, sales);
                }
            }
        });
    }
}

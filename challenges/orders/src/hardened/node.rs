//! A node of a sharded online shop. The node translates client requests into requests to shard leaders.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers::prelude::*;
use tokio::time::Instant;

use crate::Options;
use crate::hardened::batching::PendingRequests;
use crate::hardened::leaders::{ShardReply, ShardRequest};
use crate::hardened::message::{Reply, Request};
use crate::hardened::orders::Recovery;
use crate::hardened::replicas::Replicas;
use crate::hardened::sharding::Sharding;
use crate::hardened::shop::{Command, OrderForm, Output, Product, Shard, ShardId};
use crate::hardened::statistics::{Sales, Statistics};

/// A node of the shop. The type `R` stores the node's shard replicas and implements the replication strategy.
pub(crate) struct ShopNode<R>(Rc<Inner<R>>);

impl<R> Clone for ShopNode<R> {
    fn clone(&self) -> Self {
        Self(Rc::clone(&self.0))
    }
}

struct Inner<R> {
    replicas: R,
    sharding: Sharding,
    /// For each shard, the nodes that might hold a replica. The nodes that held the original replicas come first.
    contacts: BTreeMap<ShardId, Vec<NodeId>>,
    /// The cached leader of each shard, learned from the latest reply or redirect.
    leaders: RefCell<BTreeMap<ShardId, NodeId>>,
    pending_requests: PendingRequests,
    /// Tracks the unfinished orders that this node may need to recover.
    recovery: Recovery,
    statistics: Statistics,
    request_timeout: Duration,
}

impl<R: Replicas> ShopNode<R> {
    /// Creates a node. For each shard, `contacts` lists the nodes that might hold a replica. The nodes that held the
    /// original replicas come first.
    pub(crate) fn new(
        cx: &Context,
        replicas: R,
        contacts: BTreeMap<ShardId, Vec<NodeId>>,
        options: &Options,
    ) -> Self {
        Self(Rc::new(Inner {
            replicas,
            sharding: Sharding::new(contacts.keys().copied()),
            contacts,
            leaders: RefCell::default(),
            pending_requests: PendingRequests::new(cx),
            recovery: Recovery::default(),
            statistics: Statistics::default(),
            request_timeout: options.request_timeout,
        }))
    }

    pub(crate) fn replicas(&self) -> &R {
        &self.0.replicas
    }

    pub(crate) fn pending_requests(&self) -> &PendingRequests {
        &self.0.pending_requests
    }

    pub(crate) fn recovery(&self) -> &Recovery {
        &self.0.recovery
    }

    pub(crate) fn statistics(&self) -> &Statistics {
        &self.0.statistics
    }

    /// Returns, for each shard, the nodes that might hold a replica.
    pub(crate) fn contacts(&self) -> &BTreeMap<ShardId, Vec<NodeId>> {
        &self.0.contacts
    }

    /// Returns the cached leader of a shard.
    pub(crate) fn cached_leader(&self, shard: ShardId) -> Option<NodeId> {
        self.0.leaders.borrow().get(&shard).cloned()
    }

    pub(crate) fn set_cached_leader(&self, shard: ShardId, leader: Option<NodeId>) {
        let mut leaders = self.0.leaders.borrow_mut();
        match leader {
            Some(leader) => leaders.insert(shard, leader),
            None => leaders.remove(&shard),
        };
    }

    /// Returns the deadline for a request that arrives now.
    pub(crate) fn request_deadline(&self) -> Instant {
        Instant::now() + self.0.request_timeout
    }

    /// Returns the deadline for the recovery of an order that begins now. A recovery always starts over with the first of
    /// its three phases, so it gets a request's time for each. With less, it would never finish on a slow network.
    pub(crate) fn recovery_deadline(&self) -> Instant {
        Instant::now() + 3 * self.0.request_timeout
    }

    /// Handles a request from a client, or a sales statistics update from another node.
    pub(crate) async fn serve(&self, request: Request, cx: &Context) -> Result<Reply> {
        let deadline = self.request_deadline();
        Ok(match request {
            Request::Restock {
                restock,
                product,
                quantity,
            } => {
                let shard = self.0.sharding.shard_of_product(&product);
                let command = Command::Restock {
                    restock,
                    product: product.clone(),
                    quantity,
                };
                match self.execute(cx, shard, command, deadline).await? {
                    Output::Done => Reply::RestockOk {},
                    // `Decided(false)` means that the shard refused the restock, because the product's total would
                    // overflow.
                    Output::Decided(false) => return Err(overflow_error("restocks", &product)),
                    output => return Err(unexpected_reply_error(output)),
                }
            }
            Request::Order { order, lines } => {
                let form = self.split_order(order, lines)?;
                Reply::order(self.place_order(cx, &form, deadline).await?)
            }
            Request::Pay { order, payment } => {
                let shard = self.0.sharding.shard_of_order(&order);
                let command = Command::Pay { order, payment };
                match self.execute(cx, shard, command, deadline).await? {
                    Output::Payment(status) => Reply::PayOk { status },
                    output => return Err(unexpected_reply_error(output)),
                }
            }
            Request::Status { order } => {
                let shard = self.0.sharding.shard_of_order(&order);
                match self
                    .call_leader(cx, shard, ShardRequest::Status(order), deadline)
                    .await?
                {
                    ShardReply::Order(status, payment) => Reply::StatusOk { status, payment },
                    reply => return Err(unexpected_reply_error(reply)),
                }
            }
            Request::Stock { product } => {
                let product = self.read_product(cx, product, deadline).await?;
                Reply::StockOk {
                    stock: product.stock,
                }
            }
            Request::Statistics { product } => {
                let Sales { orders, sold } = self.read_sales(cx, product, deadline).await?;
                Reply::StatisticsOk { orders, sold }
            }
            Request::Sales(message) => {
                self.statistics().receive(message);
                Reply::SalesOk {}
            }
            _ => {
                let text = "this message belongs to a different strategy";
                return Err(Error::malformed_request(text));
            }
        })
    }

    async fn read_product(
        &self,
        cx: &Context,
        product: String,
        deadline: Instant,
    ) -> Result<Product> {
        let shard = self.0.sharding.shard_of_product(&product);
        match self
            .call_leader(cx, shard, ShardRequest::Product(product), deadline)
            .await?
        {
            ShardReply::Product(product) => Ok(product),
            reply => Err(unexpected_reply_error(reply)),
        }
    }

    /// Returns a product's sales statistics, possibly from stale data. Tries the local replica first, then this node's
    /// cached statistics, and finally the shard's leader.
    async fn read_sales(&self, cx: &Context, product: String, deadline: Instant) -> Result<Sales> {
        let shard = self.0.sharding.shard_of_product(&product);
        let product_sales = |shard: &Shard| Sales::from(&shard.product(&product));
        let local_sales = self.replicas().view(shard, product_sales);
        if let Some(sales) = local_sales.or_else(|| self.statistics().sales(&product)) {
            return Ok(sales);
        }
        let sales = Sales::from(&self.read_product(cx, product.clone(), deadline).await?);
        self.statistics().merge_sales(&product, sales);
        Ok(sales)
    }

    /// Splits an order into one part per shard. Each element of `lines` is a product and a quantity. If a product
    /// occurs in several lines, its quantities are added together.
    ///
    /// # Errors
    ///
    /// Returns an error if the quantities of one product add up to more than `u64::MAX`.
    pub(crate) fn split_order(
        &self,
        order: String,
        lines: Vec<(String, u64)>,
    ) -> Result<Rc<OrderForm>> {
        let mut parts: BTreeMap<ShardId, BTreeMap<String, u64>> = BTreeMap::new();
        for (product, quantity) in lines {
            let part = parts
                .entry(self.0.sharding.shard_of_product(&product))
                .or_default();
            let total = part.entry(product.clone()).or_default();
            *total = total
                .checked_add(quantity)
                .ok_or_else(|| overflow_error("lines", &product))?;
        }
        let parts = parts
            .into_iter()
            .map(|(shard, part)| (shard, part.into_iter().collect()))
            .collect();
        // The order's home shard records whether the order was accepted, and stores its payments.
        let home = self.0.sharding.shard_of_order(&order);
        Ok(Rc::new(OrderForm { order, home, parts }))
    }
}

/// Returns the error for a request that would overflow a count of items. `subject` names what was being added up, such
/// as "restocks".
fn overflow_error(subject: &str, product: &str) -> Error {
    let max = u64::MAX;
    Error::abort(format!(
        "the {subject} of product {product} add up to more than {max} items"
    ))
}

pub(crate) fn unexpected_reply_error(reply: impl std::fmt::Debug) -> Error {
    Error::crash(format!("unexpected reply from a shard: {reply:?}"))
}

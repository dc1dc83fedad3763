//! The interface to the shard replicas on one node. Every replication strategy implements this interface.

use std::rc::Rc;

use glomers::prelude::*;
use tokio::sync::oneshot;

use crate::hardened::shop::{Command, Order, OrderForm, Output, Shard, ShardId};

/// The shard replicas on one node.
pub(crate) trait Replicas: 'static {
    /// Proposes a command, which all replicas of the shard will execute once it is committed. Returns a receiver for
    /// the command's output, or `None` if this node does not lead the shard. The receiver yields an error if this node
    /// cannot determine the command's outcome.
    fn propose(
        &self,
        cx: &Context,
        shard: ShardId,
        command: Command,
    ) -> Option<oneshot::Receiver<Output>>;

    /// Starts a read. Returns a receiver that completes once the local state is safe to read, or `None` if this
    /// node does not lead the shard.
    fn read(&self, cx: &Context, shard: ShardId) -> Option<oneshot::Receiver<()>>;

    /// Passes the local state of a shard to a closure, and returns the closure's result. Returns `None` if this node
    /// does not hold a replica.
    fn view<T>(&self, shard: ShardId, inspect: impl FnOnce(&Shard) -> T) -> Option<T>;

    /// Looks up an order by its ID in the local replica of `shard`. That shard must be the order's *home shard*, which
    /// records whether the order was accepted.
    ///
    /// The default implementation looks only in memory. A strategy that moves orders to disk must override this method.
    ///
    /// # Errors
    ///
    /// Returns a `timeout` error if this node does not hold a replica of the shard. Returns a `crash` error if this
    /// node cannot read its disk.
    fn order(&self, shard: ShardId, order_id: &str) -> Result<Option<Order>> {
        let order = self.view(shard, |shard| shard.order(order_id).cloned());
        order.ok_or_else(no_replica_error)
    }

    /// Returns the nodes that hold a replica of a shard, as far as this node knows.
    fn members(&self, shard: ShardId) -> Vec<NodeId>;

    /// Returns the leader of a shard, as far as this node knows.
    fn leader(&self, cx: &Context, shard: ShardId) -> Option<NodeId>;

    /// Records that the shard's leader did not reply to a request and may be down.
    fn suspect_leader(&self, _shard: ShardId, _leader: &NodeId) {}

    /// Returns the open orders in the shards that this node leads. An order is *open* until its two-phase commit has
    /// finished.
    fn open_orders(&self, cx: &Context) -> Vec<Rc<OrderForm>>;

    /// Runs the background work of the replicas.
    async fn run(&self, cx: &Context);
}

/// Returns a receiver that resolves to `outcome` immediately.
pub(crate) fn ready_receiver<T>(outcome: T) -> oneshot::Receiver<T> {
    let (sender, receiver) = oneshot::channel();
    let _ = sender.send(outcome);
    receiver
}

/// Returns the error for a request whose shard moved off this node while the request was in progress.
pub(crate) fn no_replica_error() -> Error {
    Error::timeout("the shard has left this node")
}

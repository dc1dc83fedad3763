//! The interface to a node's shard replicas. Every replication strategy implements it.

use std::rc::Rc;

use glomers::prelude::*;
use tokio::sync::oneshot;

use crate::hardened::shop::{Command, Order, OrderForm, Output, Shard, ShardId};

/// The replicas of shards on one node.
pub(crate) trait Replicas: 'static {
    /// Executes a command on all replicas of a shard. Returns a receiver for the output, or `None` if this node
    /// does not lead the shard. The receiver fails if this node cannot determine the outcome.
    fn propose(
        &self,
        cx: &Context,
        shard: ShardId,
        command: Command,
    ) -> Option<oneshot::Receiver<Output>>;

    /// Starts a read. Returns a receiver that completes once the local state is safe to read, or `None` if this
    /// node does not lead the shard.
    fn read(&self, cx: &Context, shard: ShardId) -> Option<oneshot::Receiver<()>>;

    /// Calls `view` with the local state of a shard. Returns `None` if this node does not hold a replica.
    fn view<T>(&self, shard: ShardId, view: impl FnOnce(&Shard) -> T) -> Option<T>;

    /// Returns an order from the local replica of `shard`, which must be the order's home shard (the shard that stores
    /// its decision). The default implementation looks only in memory, so a strategy that moves orders to disk must
    /// override it.
    ///
    /// # Errors
    ///
    /// Returns a timeout if this node does not hold a replica of the shard, and a crash error if its disk cannot be
    /// read.
    fn order(&self, shard: ShardId, order: &str) -> Result<Option<Order>> {
        let order = self.view(shard, |shard| shard.order(order).cloned());
        order.ok_or_else(no_replica_error)
    }

    /// Returns the nodes with a replica of a shard, as far as this node knows.
    fn members(&self, shard: ShardId) -> Vec<NodeId>;

    /// Returns the leader of a shard, as far as this node knows.
    fn leader(&self, cx: &Context, shard: ShardId) -> Option<NodeId>;

    /// Records that the leader of a shard did not reply to a request.
    fn suspect_leader(&self, _shard: ShardId) {}

    /// Returns the open orders, whose two-phase commit is unfinished, in the shards that this node leads.
    fn open_orders(&self, cx: &Context) -> Vec<Rc<OrderForm>>;

    /// Runs the background work of the replicas.
    async fn run(&self, _cx: &Context) {}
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

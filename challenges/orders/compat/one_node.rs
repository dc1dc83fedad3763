//! The first node holds the shop's entire stock, and the other nodes forward requests to it.
//!
//! The first node is a single point of failure. While that node is down, the shop is unavailable. When that node
//! restarts, all data is lost.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;
use tokio::sync::oneshot;

use crate::hardened::replicas::{Replicas, ready_receiver};
use crate::hardened::shop::{Command, OrderForm, Output, Shard, ShardId};

/// The only shard. It contains all products and all orders.
const SHARD: ShardId = 0;

/// Unreplicated storage: a single node holds all the stock.
pub(crate) struct OneNode {
    /// The node that holds the stock.
    owner: NodeId,
    /// The stock and the orders. This is `None` on every node except `owner`.
    shard: Option<RefCell<Shard>>,
}

impl OneNode {
    pub(crate) fn new(cx: &Context) -> Self {
        let owner = cx.nodes()[0].clone();
        let is_owner = *owner == *cx.id();
        Self {
            shard: is_owner.then(|| RefCell::new(Shard::new(SHARD))),
            owner,
        }
    }

    /// Returns the nodes to contact for each shard.
    pub(crate) fn contacts(&self) -> BTreeMap<ShardId, Vec<NodeId>> {
        BTreeMap::from([(SHARD, self.members(SHARD))])
    }
}

impl Replicas for OneNode {
    fn propose(
        &self,
        cx: &Context,
        _: ShardId,
        command: Command,
    ) -> Option<oneshot::Receiver<Output>> {
        let shard = self.shard.as_ref()?;
        let output = shard.borrow_mut().apply(&command);
        cx.show(|| json!({ "role": "leader", "stock": shard.borrow().stock_line() }));
        Some(ready_receiver(output))
    }

    fn read(&self, _: &Context, _: ShardId) -> Option<oneshot::Receiver<()>> {
        self.shard.as_ref().map(|_| ready_receiver(()))
    }

    fn view<T>(&self, _: ShardId, view: impl FnOnce(&Shard) -> T) -> Option<T> {
        self.shard.as_ref().map(|shard| view(&shard.borrow()))
    }

    fn members(&self, _: ShardId) -> Vec<NodeId> {
        vec![self.owner.clone()]
    }

    fn leader(&self, _: &Context, _: ShardId) -> Option<NodeId> {
        Some(self.owner.clone())
    }

    fn open_orders(&self, _: &Context) -> Vec<Rc<OrderForm>> {
        // An open order is an order whose two-phase commit is unfinished. There are none here, because a single shard
        // decides every order immediately.
        Vec::new()
    }
}

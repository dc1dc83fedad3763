//! Step 4: each shard has its own log, and sells its part of an order independently.
//!
//! **Wrong**: there is no atomic commit. If one shard lacks stock, the other shards have still sold their parts.

use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::node::ShopNode;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::{Command, OrderForm, Output, Quantities, ShardId};

impl<R: Replicas> ShopNode<R> {
    /// Sells the parts of an order at their shards. Returns whether all of them were sold.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if no shard has received or will receive its part, and otherwise a timeout.
    pub(crate) async fn sell_parts(&self, cx: &Context, form: &OrderForm) -> Result<bool> {
        let deadline = self.deadline();
        let sell = |(shard, quantities): &(ShardId, Quantities)| {
            let part = OrderForm {
                order: format!("{}, part {shard}", form.order),
                home: *shard,
                parts: Box::new([(*shard, quantities.clone())]),
            };
            (*shard, Command::Begin(Rc::new(part)))
        };
        let parts = form.parts.iter().map(sell).collect();
        let sold = self.execute_all(cx, parts, deadline).await?;
        let accepted = sold.iter().all(|it| *it == Output::Decided(true));
        let order = form.order.clone();
        let decide = Command::Decide { order, accepted };
        let decided = self.execute(cx, form.home, decide, deadline).await;
        decided.map_err(|_| Error::timeout("the decision is not stored"))?;
        Ok(accepted)
    }
}

//! Step 4: each shard has its own log, and independently sells its part of an order (the ordered products that it
//! holds).
//!
//! **Wrong**: there is no atomic commit. If one shard lacks stock, the other shards have still sold their parts.

use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::node::ShopNode;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::{Command, OrderForm, Output, Quantities, ShardId};

impl<R: Replicas> ShopNode<R> {
    /// Sells the parts of an order at their shards. Returns whether every part was sold.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if no shard has received or will receive its part. Any other failure is a
    /// timeout.
    pub(crate) async fn sell_parts(&self, cx: &Context, form: &OrderForm) -> Result<bool> {
        let deadline = self.deadline();
        let sell_command = |(shard, quantities): &(ShardId, Quantities)| {
            let part = OrderForm {
                order: format!("{}, part {shard}", form.order),
                home: *shard,
                parts: Box::new([(*shard, quantities.clone())]),
            };
            (*shard, Command::Begin(Rc::new(part)))
        };
        let commands = form.parts.iter().map(sell_command).collect();
        let outputs = self.execute_all(cx, commands, deadline).await?;
        let accepted = outputs
            .iter()
            .all(|output| *output == Output::Decided(true));
        let order = form.order.clone();
        let decide_command = Command::Decide { order, accepted };
        let result = self.execute(cx, form.home, decide_command, deadline).await;
        result.map_err(|_| Error::timeout("the decision is not stored"))?;
        Ok(accepted)
    }
}

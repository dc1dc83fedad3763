//! Sharding without two-phase commit, for `--strategy parts`. An order is split into *parts*, one for each shard that
//! holds any of the ordered products. Each shard sells its part independently.
//!
//! **Wrong**: there is no atomic commit. If one shard is out of stock, the order is rejected, but the other shards sell
//! their parts anyway.

use std::rc::Rc;

use glomers::prelude::*;

use crate::hardened::node::ShopNode;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::{Command, OrderForm, Output, Quantities, ShardId};

impl<R: Replicas> ShopNode<R> {
    /// Asks each shard to sell its part of an order. Returns whether every part was sold.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if the order definitely had no effect on any shard. Reports any other failure
    /// as a timeout.
    pub(crate) async fn sell_parts(&self, cx: &Context, form: &OrderForm) -> Result<bool> {
        let deadline = self.request_deadline();
        // Each part becomes a separate order. The part's shard is that order's *home* (the shard that records the
        // decision). No other shard is involved, so `Begin` accepts or rejects the part immediately.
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

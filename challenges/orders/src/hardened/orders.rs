//! The coordinator of two-phase commit.
//!
//! Products are partitioned across shards. Each order also has a *home shard*, which stores the decision to accept or
//! reject the order. When a node receives an order from a client, that node becomes the order's coordinator. It runs
//! the two phases of the commit, and then a third phase that records the decision:
//!
//! 1. The coordinator sends `Begin` to the home shard. In parallel, it sends `Reserve` to each product's shard. Each of
//!    those shards votes yes if it can reserve the items, and no otherwise. As a shortcut, if one shard has all the
//!    products, that shard sells the items immediately, and the client gets its reply after this phase.
//! 2. The coordinator sends `Settle` to each product's shard. If all shards voted yes, they sell the items. Otherwise
//!    they release their reservations. Then the client gets its reply.
//! 3. The coordinator sends `Decide` to the home shard, which records the decision.
//!
//! Every vote is final, so the decision cannot change after phase 1. An order is *open* at a shard from phase 1 until
//! the shard has finished its part of the protocol. If the coordinator crashes, the order stays open at some shard, and
//! that shard's leader *recovers* the order by running all phases again. This is safe because all commands are
//! idempotent.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use glomers::prelude::*;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

use crate::hardened::node::ShopNode;
use crate::hardened::replicas::Replicas;
use crate::hardened::shop::{Command, OrderForm, Output, ShardId};

/// The interval at which a shard's leader scans for open orders. The leader recovers an order that is open in two
/// consecutive scans. With a shorter interval, the leader would also recover orders that are still making normal
/// progress.
const RECOVERY_INTERVAL: Duration = Duration::from_millis(500);

/// Maximum number of orders that a node recovers at the same time.
const MAX_RECOVERIES: usize = 100;

/// Tracks the open orders that this node may need to recover, and the recoveries that are running.
#[derive(Debug, Default)]
pub(crate) struct Recovery {
    /// The IDs of the orders that were open in the previous scan.
    previously_open: RefCell<BTreeSet<String>>,
    /// The IDs of the orders that are being recovered.
    in_progress: RefCell<BTreeSet<String>>,
}

/// The state of an order after phase 2.
struct Settlement {
    accepted: bool,
    /// True if the home shard has recorded the decision.
    is_recorded: bool,
}

impl<R: Replicas> ShopNode<R> {
    /// Runs phases 1 and 2 of an order, and starts phase 3 in the background. Returns whether the order was accepted.
    /// `form` describes the order: its ID, its home shard and its items.
    ///
    /// # Errors
    ///
    /// Returns a `temporarily-unavailable` error if the order has not reached any shard and never will. Any other
    /// failure is reported as a timeout. After a timeout, the shards that received the order will recover it.
    pub(crate) async fn place_order(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        deadline: Instant,
    ) -> Result<bool> {
        let settlement = self.reserve_and_settle(cx, form, deadline).await?;
        let accepted = settlement.accepted;
        if !settlement.is_recorded {
            let node = self.clone();
            let form = Rc::clone(form);
            cx.spawn_with(async move |cx| {
                // If this fails, the order stays open at its home shard, whose leader will recover it.
                let _ = node
                    .close_order(&cx, &form, &settlement, node.request_deadline())
                    .await;
            });
        }
        Ok(accepted)
    }

    /// Runs all phases of an order.
    ///
    /// # Errors
    ///
    /// Returns an error if a shard does not reply in time.
    pub(crate) async fn run_all_phases(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        deadline: Instant,
    ) -> Result<()> {
        let settlement = self.reserve_and_settle(cx, form, deadline).await?;
        self.close_order(cx, form, &settlement, deadline).await
    }

    /// Collects the votes of all shards, and settles their reservations accordingly.
    async fn reserve_and_settle(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        deadline: Instant,
    ) -> Result<Settlement> {
        let mut commands = vec![(form.home, Command::Begin(Rc::clone(form)))];
        for shard in form.shards().filter(|shard| *shard != form.home) {
            commands.push((shard, Command::Reserve(Rc::clone(form))));
        }
        let outputs = self.execute_all(cx, commands, deadline).await?;
        // The home shard answers a retry of a finished order with its decision.
        let decision = |output: &Output| match output {
            Output::Decided(accepted) => Some(*accepted),
            _ => None,
        };
        if let Some(accepted) = outputs.iter().find_map(decision) {
            return Ok(Settlement {
                accepted,
                is_recorded: true,
            });
        }
        let accepted = outputs.iter().all(|vote| *vote == Output::Reserved(true));
        if form.spans_shards() {
            let commands = settle_commands(form, accepted);
            let result = self.execute_all(cx, commands, deadline).await;
            result.map_err(|_| Error::timeout("a shard has not settled the order in time"))?;
        }
        Ok(Settlement {
            accepted,
            is_recorded: false,
        })
    }

    /// Runs phase 3, which records the decision at the home shard.
    ///
    /// If all products are in one shard, the order has skipped phase 2 and is still open at that shard. This function
    /// then also sends `Settle` to the shard, to close the order there.
    async fn close_order(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        settlement: &Settlement,
        deadline: Instant,
    ) -> Result<()> {
        let accepted = settlement.accepted;
        let mut commands = if form.spans_shards() {
            Vec::new()
        } else {
            settle_commands(form, accepted)
        };
        if !settlement.is_recorded {
            let order = form.order.clone();
            commands.push((form.home, Command::Decide { order, accepted }));
        }
        self.execute_all(cx, commands, deadline).await.map(drop)
    }

    /// Executes commands at several shards concurrently.
    ///
    /// # Errors
    ///
    /// Returns a `temporarily-unavailable` error if all commands definitely failed. Any other failure is reported as a
    /// timeout.
    pub(crate) async fn execute_all(
        &self,
        cx: &Context,
        commands: Vec<(ShardId, Command)>,
        deadline: Instant,
    ) -> Result<Vec<Output>> {
        let mut receivers = Vec::new();
        for (shard, command) in commands {
            let (sender, receiver) = oneshot::channel();
            let node = self.clone();
            cx.spawn_with(async move |cx| {
                let output = node.execute(&cx, shard, command, deadline).await;
                // Sending fails only if the caller was canceled, and then nobody needs the result.
                let _ = sender.send(output);
            });
            receivers.push(receiver);
        }
        let mut outputs = Vec::new();
        let mut errors = Vec::new();
        for receiver in receivers {
            match receiver.await {
                Ok(Ok(output)) => outputs.push(output),
                Ok(Err(e)) => errors.push(e),
                Err(_) => errors.push(Error::crash("the node is stopping")),
            }
        }
        if errors.is_empty() {
            return Ok(outputs);
        }
        if outputs.is_empty() && errors.iter().all(Error::is_definite) {
            Err(Error::temporarily_unavailable(
                "no shard has a leader; nothing was done",
            ))
        } else {
            Err(Error::timeout("a shard has not answered in time"))
        }
    }

    /// Periodically recovers the open orders in the shards that this node leads.
    pub(crate) async fn run_recovery(&self, cx: &Context) {
        loop {
            sleep(RECOVERY_INTERVAL).await;
            for form in self
                .recovery()
                .claim_due_orders(self.replicas().open_orders(cx))
            {
                let node = self.clone();
                cx.spawn_with(async move |cx| {
                    // If this fails, the order stays open, and the next scan starts another recovery.
                    let _ = node
                        .run_all_phases(&cx, &form, node.recovery_deadline())
                        .await;
                    node.recovery().in_progress.borrow_mut().remove(&form.order);
                });
            }
        }
    }
}

impl Recovery {
    /// Returns the orders that are due for recovery, and marks them as in progress.
    fn claim_due_orders(&self, open_orders: Vec<Rc<OrderForm>>) -> Vec<Rc<OrderForm>> {
        let ids = open_orders.iter().map(|form| form.order.clone()).collect();
        let previously_open = self.previously_open.replace(ids);
        let mut in_progress = self.in_progress.borrow_mut();
        let mut due_orders = Vec::new();
        for form in open_orders {
            if in_progress.len() < MAX_RECOVERIES
                && previously_open.contains(&form.order)
                && in_progress.insert(form.order.clone())
            {
                due_orders.push(form);
            }
        }
        due_orders
    }
}

fn settle_commands(form: &OrderForm, accepted: bool) -> Vec<(ShardId, Command)> {
    let order = &form.order;
    let settle_command = |shard: ShardId| {
        let order = order.clone();
        (shard, Command::Settle { order, accepted })
    };
    form.shards().map(settle_command).collect()
}

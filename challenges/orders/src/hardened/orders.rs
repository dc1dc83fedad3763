//! Step 5, the solution: the coordinator of two-phase commit.
//!
//! The node that receives an order coordinates it:
//!
//! 1. It sends *begin* to the order's home shard, which will later store the decision. In parallel, it sends *reserve*
//!    to the shard of every product. Each of those shards votes yes if it can reserve the items, and no otherwise. If
//!    all products are in one shard, that shard sells them immediately, and the client gets its reply after this phase.
//! 2. It sends *settle* to the shard of every product. The shards sell the items, or release their reservations if
//!    any shard voted no. Then the client gets its reply.
//! 3. It sends *decide* to the home shard, which closes the order.
//!
//! The decision is fixed after phase 1, because every vote is final. All commands are idempotent, and a shard keeps
//! the order open until it has executed its last command for that order. If the coordinator crashes, the leader of
//! any shard with the order still open runs all phases again.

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

/// The interval at which leaders scan for open orders. An order that is open in two consecutive scans is
/// recovered. A shorter interval would recover orders whose coordinator is still working on them.
const RECOVERY_INTERVAL: Duration = Duration::from_millis(500);

/// Maximum number of orders that a node recovers at the same time.
const MAX_RECOVERIES: usize = 100;

/// A node's progress in recovering orders, which means running all phases of an order that was left open.
#[derive(Debug, Default)]
pub(crate) struct Recovery {
    /// Orders that were open in the last scan.
    previously_open: RefCell<BTreeSet<String>>,
    /// Orders that are being recovered.
    in_progress: RefCell<BTreeSet<String>>,
}

/// The outcome of an order after the shards of all its products have settled it.
struct Settlement {
    accepted: bool,
    /// True if the home shard has recorded the decision.
    is_recorded: bool,
}

impl<R: Replicas> ShopNode<R> {
    /// Reserves and settles an order, and closes it in the background. Returns whether the order was accepted.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if no shard has received or will receive the order. Any other failure is a
    /// timeout, in which case the shards that received the order complete it later.
    pub(crate) async fn place_order(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        deadline: Instant,
    ) -> Result<bool> {
        let settlement = self.reserve_and_settle(cx, form, deadline).await?;
        let accepted = settlement.accepted;
        if !settlement.is_recorded {
            let (node, form) = (self.clone(), Rc::clone(form));
            cx.spawn_with(async move |cx| {
                // If this fails, the home shard recovers the order.
                let _ = node
                    .close_order(&cx, &form, &settlement, node.deadline())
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

    /// Records the decision at the home shard. If all products are in one shard, also sends that shard the *settle*
    /// command that was skipped earlier, which closes the order there.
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
    /// Returns "temporarily unavailable" if no command was or will be executed. Any other failure is a timeout.
    pub(crate) async fn execute_all(
        &self,
        cx: &Context,
        commands: Vec<(ShardId, Command)>,
        deadline: Instant,
    ) -> Result<Vec<Output>> {
        let mut outcomes = Vec::new();
        for (shard, command) in commands {
            let (sender, outcome) = oneshot::channel();
            let node = self.clone();
            cx.spawn_with(async move |cx| {
                let output = node.execute(&cx, shard, command, deadline).await;
                // The receiver is gone if the request was canceled.
                let _ = sender.send(output);
            });
            outcomes.push(outcome);
        }
        let (mut outputs, mut errors) = (Vec::new(), Vec::new());
        for outcome in outcomes {
            match outcome.await {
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
                    // If this fails, the order stays open, and the next scan retries it.
                    let _ = node.run_all_phases(&cx, &form, node.deadline()).await;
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

//! Step 5, the solution: the coordinator of two-phase commit.
//!
//! The node that receives an order coordinates it:
//!
//! 1. It sends *begin* to the home shard and *reserve* to every product shard, in parallel. If all products are in one
//!    shard, the reservation is a sale, and the client gets its reply now.
//! 2. It sends *settle* to every product shard. The shards sell the items, or release their reservations if any
//!    shard voted no. Then the client gets its reply.
//! 3. It sends *decide* to the home shard, which closes the order.
//!
//! The decision is fixed after phase 1, because every vote is final. All commands are idempotent, and a shard
//! keeps the order open until it has executed its last command for that order. If the coordinator crashes, the
//! leader of any such shard runs all phases again.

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

/// The orders that a node recovers.
#[derive(Debug, Default)]
pub(crate) struct Recovery {
    /// Orders that were open in the last scan.
    seen: RefCell<BTreeSet<String>>,
    running: RefCell<BTreeSet<String>>,
}

/// An order that all product shards have settled.
struct Settled {
    accepted: bool,
    /// True if the home shard has recorded the decision.
    is_decided: bool,
}

impl<R: Replicas> ShopNode<R> {
    /// Reserves and settles an order, and closes it in the background. Returns whether it is accepted.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if no shard has received or will receive the order. Otherwise returns a
    /// timeout, and the shards that received the order finish it.
    pub(crate) async fn place(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        deadline: Instant,
    ) -> Result<bool> {
        let settled = self.reserve_and_settle(cx, form, deadline).await?;
        let accepted = settled.accepted;
        if !settled.is_decided {
            let (node, form) = (self.clone(), Rc::clone(form));
            cx.spawn_with(async move |cx| {
                // If this fails, the home shard recovers the order.
                let _ = node.close(&cx, &form, &settled, node.deadline()).await;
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
        let settled = self.reserve_and_settle(cx, form, deadline).await?;
        self.close(cx, form, &settled, deadline).await
    }

    /// Collects the votes of all shards, and settles their reservations accordingly.
    async fn reserve_and_settle(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        deadline: Instant,
    ) -> Result<Settled> {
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
            return Ok(Settled {
                accepted,
                is_decided: true,
            });
        }
        let accepted = outputs.iter().all(|vote| *vote == Output::Reserved(true));
        if form.spans_shards() {
            let settle = settle_all(form, accepted);
            let settled = self.execute_all(cx, settle, deadline).await;
            settled.map_err(|_| Error::timeout("a shard has not settled the order in time"))?;
        }
        Ok(Settled {
            accepted,
            is_decided: false,
        })
    }

    /// Records the decision at the home shard. If a single shard sold all products, also closes the order there.
    async fn close(
        &self,
        cx: &Context,
        form: &Rc<OrderForm>,
        settled: &Settled,
        deadline: Instant,
    ) -> Result<()> {
        let accepted = settled.accepted;
        let mut commands = if form.spans_shards() {
            Vec::new()
        } else {
            settle_all(form, accepted)
        };
        if !settled.is_decided {
            let order = form.order.clone();
            commands.push((form.home, Command::Decide { order, accepted }));
        }
        self.execute_all(cx, commands, deadline).await.map(drop)
    }

    /// Executes commands at several shards concurrently.
    ///
    /// # Errors
    ///
    /// Returns "temporarily unavailable" if no command was or will be executed, and otherwise a timeout.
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
                // The receiver is gone if the request was cancelled.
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

    /// Recovers open orders of the shards that this node leads.
    pub(crate) async fn run_recovery(&self, cx: &Context) {
        loop {
            sleep(RECOVERY_INTERVAL).await;
            for form in self.recovery().due(self.replicas().open_orders(cx)) {
                let node = self.clone();
                cx.spawn_with(async move |cx| {
                    // If this fails, the order stays open, and the next scan retries it.
                    let _ = node.run_all_phases(&cx, &form, node.deadline()).await;
                    node.recovery().running.borrow_mut().remove(&form.order);
                });
            }
        }
    }
}

impl Recovery {
    /// Returns the orders to recover now.
    fn due(&self, open: Vec<Rc<OrderForm>>) -> Vec<Rc<OrderForm>> {
        let ids = open.iter().map(|form| form.order.clone()).collect();
        let seen = self.seen.replace(ids);
        let mut running = self.running.borrow_mut();
        let mut due = Vec::new();
        for form in open {
            if running.len() < MAX_RECOVERIES
                && seen.contains(&form.order)
                && running.insert(form.order.clone())
            {
                due.push(form);
            }
        }
        due
    }
}

fn settle_all(form: &OrderForm, accepted: bool) -> Vec<(ShardId, Command)> {
    let order = &form.order;
    let settle = |shard: ShardId| {
        let order = order.clone();
        (shard, Command::Settle { order, accepted })
    };
    form.shards().map(settle).collect()
}

//! Routes requests to the leader of a shard, and handles requests on that leader.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use glomers::prelude::*;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use crate::hardened::message::OrderStatus;
use crate::hardened::node::{ShopNode, unexpected_reply_error};
use crate::hardened::replicas::{Replicas, no_replica_error};
use crate::hardened::shop::{Command, Order, Output, Product, Shard, ShardId};

/// How long a node waits for a reply before it retries. The timeout should exceed most response times. But the longer
/// it is, the more time a node wastes waiting for a dead leader. A reply that comes later still counts.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(600);

/// The delay before a retry if no leader is known.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// A request to the leader of a shard. Every request is safe to retry.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ShardRequest {
    /// Executes a command.
    Execute(Command),
    /// Reads the status of the order with this ID.
    Status(String),
    /// Reads the stock and sales of this product.
    Product(String),
    /// Reads the list of nodes that have joined the cluster since it started.
    Joined,
}

/// The reply to a [`ShardRequest`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ShardReply {
    /// The receiver does not lead the shard. Contains the leader's ID, if known.
    NotLeader(Option<String>),
    /// The outcome of a command.
    Output(Output),
    /// The status of an order, and the ID of the successful payment, if any.
    Order(OrderStatus, Option<String>),
    /// The stock and sales of a product.
    Product(Product),
    /// The nodes that have joined, in join order.
    Joined(Vec<String>),
    /// The receiver ran into an error, and does not know whether the request took effect.
    Failed,
}

impl<R: Replicas> ShopNode<R> {
    /// Executes a command at the leader of a shard.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`call_leader`](Self::call_leader).
    pub(crate) async fn execute(
        &self,
        cx: &Context,
        shard: ShardId,
        command: Command,
        deadline: Instant,
    ) -> Result<Output> {
        match self
            .call_leader(cx, shard, ShardRequest::Execute(command), deadline)
            .await?
        {
            ShardReply::Output(output) => Ok(output),
            reply => Err(unexpected_reply_error(reply)),
        }
    }

    /// Sends a request to the leader of a shard. Follows redirects and retries until `deadline`.
    ///
    /// # Errors
    ///
    /// Returns a "temporarily unavailable" error if none of the contacted nodes leads the shard. The request then had
    /// no effect. Any other failure is reported as a timeout, and the request may have taken effect.
    pub(crate) async fn call_leader(
        &self,
        cx: &Context,
        shard: ShardId,
        request: ShardRequest,
        deadline: Instant,
    ) -> Result<ShardReply> {
        let mut are_all_errors_definite = true;
        let mut should_retry_immediately = false;
        let mut open_attempts = Vec::new();
        let request = &request;
        for attempt in 0.. {
            let node = self.presumed_leader(cx, shard, attempt);
            let dest = node.clone();
            open_attempts.push(Box::pin(async move {
                let outcome = self.call_once(cx, &dest, shard, request, deadline).await;
                (dest, outcome)
            }));
            let (node, outcome) = timeout(ATTEMPT_TIMEOUT, take_finished(&mut open_attempts))
                .await
                .unwrap_or_else(|_| (node, Err(Error::timeout("no attempt has finished"))));
            let leader = match outcome {
                Ok(ShardReply::NotLeader(leader)) => leader.map(NodeId::from),
                Ok(reply) => {
                    self.set_cached_leader(shard, Some(node));
                    return Ok(reply);
                }
                Err(e) => {
                    are_all_errors_definite &= e.is_definite();
                    self.replicas().suspect_leader(shard, &node);
                    None
                }
            };
            // Two nodes may keep redirecting to each other. To prevent a busy loop, never follow two redirects in a row
            // without waiting.
            should_retry_immediately = leader.is_some() && !should_retry_immediately;
            self.set_cached_leader(shard, leader);
            if !should_retry_immediately {
                sleep_until(deadline.min(Instant::now() + RETRY_INTERVAL)).await;
            }
            if Instant::now() >= deadline {
                break;
            }
        }
        Err(if are_all_errors_definite {
            Error::temporarily_unavailable("the shard has no leader; nothing was done")
        } else {
            Error::timeout("the shard has not answered in time")
        })
    }

    /// Returns the node to try next. This is the shard's leader, if a leader is known. Otherwise, successive attempts
    /// cycle through the nodes that may have a replica of the shard.
    fn presumed_leader(&self, cx: &Context, shard: ShardId, attempt: usize) -> NodeId {
        let known_leader = self
            .replicas()
            .leader(cx, shard)
            .or_else(|| self.cached_leader(shard));
        let contacts = &self.contacts()[&shard];
        known_leader.unwrap_or_else(|| contacts[attempt % contacts.len()].clone())
    }

    /// Sends a request to `node` without retrying. If `node` is this node, handles the request locally.
    async fn call_once(
        &self,
        cx: &Context,
        node: &NodeId,
        shard: ShardId,
        request: &ShardRequest,
        deadline: Instant,
    ) -> Result<ShardReply> {
        if **node == *cx.id() {
            return Box::pin(self.handle_as_leader(cx, shard, request.clone(), deadline)).await;
        }
        self.pending_requests()
            .call(node, shard, request.clone(), deadline)
            .await
    }

    /// Handles a request as the leader of a shard.
    ///
    /// # Errors
    ///
    /// Returns a timeout error if the outcome is not known by `deadline`. The request may still take effect.
    pub(crate) async fn handle_as_leader(
        &self,
        cx: &Context,
        shard: ShardId,
        request: ShardRequest,
        deadline: Instant,
    ) -> Result<ShardReply> {
        match request {
            ShardRequest::Execute(command) => {
                let Some(outcome) = self.replicas().propose(cx, shard, command.clone()) else {
                    return Ok(self.not_leader_reply(cx, shard));
                };
                let mut output = wait_for_outcome(outcome, deadline).await?;
                // The order has not been accepted or rejected yet, so the status of its payment is unknown. Finish the
                // order's two-phase commit, and then retry the payment.
                if let (Output::Undecided, Command::Pay { order, .. }) = (output, &command) {
                    self.complete_open_order(cx, shard, order, deadline).await?;
                    let Some(outcome) = self.replicas().propose(cx, shard, command) else {
                        return Err(Error::timeout(
                            "the payment is stored, but its status is unknown",
                        ));
                    };
                    output = wait_for_outcome(outcome, deadline).await?;
                }
                Ok(ShardReply::Output(output))
            }
            ShardRequest::Status(order) => {
                let Some(read_confirmation) = self.replicas().read(cx, shard) else {
                    return Ok(self.not_leader_reply(cx, shard));
                };
                wait_for_outcome(read_confirmation, deadline).await?;
                self.complete_open_order(cx, shard, &order, deadline)
                    .await?;
                let order = self.replicas().order(shard, &order)?;
                let (status, payment) = status_and_payment(order.as_ref());
                Ok(ShardReply::Order(status, payment))
            }
            ShardRequest::Product(product) => {
                let Some(read_confirmation) = self.replicas().read(cx, shard) else {
                    return Ok(self.not_leader_reply(cx, shard));
                };
                wait_for_outcome(read_confirmation, deadline).await?;
                let product = self.replicas().view(shard, |shard| shard.product(&product));
                Ok(ShardReply::Product(product.ok_or_else(no_replica_error)?))
            }
            ShardRequest::Joined => {
                let Some(read_confirmation) = self.replicas().read(cx, shard) else {
                    return Ok(self.not_leader_reply(cx, shard));
                };
                wait_for_outcome(read_confirmation, deadline).await?;
                let joined = self.replicas().view(shard, |shard| shard.joined().to_vec());
                Ok(ShardReply::Joined(joined.ok_or_else(no_replica_error)?))
            }
        }
    }

    fn not_leader_reply(&self, cx: &Context, shard: ShardId) -> ShardReply {
        // `view` returns `None` if this node has no replica of the shard.
        let leader = match self.replicas().view(shard, |_| ()) {
            Some(()) => self.replicas().leader(cx, shard),
            None => self.cached_leader(shard),
        };
        let remote_leader = leader.filter(|leader| **leader != *cx.id());
        ShardReply::NotLeader(remote_leader.map(|leader| leader.to_string()))
    }

    /// Finishes the two-phase commit of an order, if the order is still *open*.
    ///
    /// Each order has a *home shard*, which records whether the order was accepted. An order is open if its home shard
    /// knows the order but has not recorded this decision yet.
    ///
    /// The coordinator of the two-phase commit replies to the client before the decision is recorded. A client may
    /// therefore already know the decision on an open order. To be consistent with that reply, this node completes the
    /// order before reporting its status.
    ///
    /// # Errors
    ///
    /// Returns a timeout error if the order is not complete by `deadline`. Also returns a timeout error if this node
    /// has lost its leadership and does not know the decision yet.
    async fn complete_open_order(
        &self,
        cx: &Context,
        home: ShardId,
        order_id: &str,
        deadline: Instant,
    ) -> Result<()> {
        // An order form holds everything that a node needs to complete the order.
        let find_open_order = |shard: &Shard| {
            let order_form = shard.open_order(order_id);
            order_form
                .filter(|order_form| order_form.home == home)
                .cloned()
        };
        if let Some(order_form) = self.replicas().view(home, find_open_order).flatten() {
            self.run_all_phases(cx, &order_form, deadline).await?;
            if self
                .replicas()
                .view(home, find_open_order)
                .flatten()
                .is_some()
            {
                return Err(Error::timeout("this node does not know the decision"));
            }
        }
        Ok(())
    }
}

/// Waits until one of the futures has finished, and removes it.
async fn take_finished<F: Future>(futures: &mut Vec<Pin<Box<F>>>) -> F::Output {
    poll_fn(|task| {
        for position in 0..futures.len() {
            if let Poll::Ready(output) = futures[position].as_mut().poll(task) {
                futures.remove(position);
                return Poll::Ready(output);
            }
        }
        Poll::Pending
    })
    .await
}

/// Returns the status of an order, and the ID of the successful payment, if any.
fn status_and_payment(order: Option<&Order>) -> (OrderStatus, Option<String>) {
    match order.and_then(|order| Some((order, order.accepted?))) {
        None => (OrderStatus::Unknown, None),
        Some((_, false)) => (OrderStatus::Rejected, None),
        Some((order, true)) => match order.payments.first() {
            None => (OrderStatus::Accepted, None),
            payment => (OrderStatus::Paid, payment.cloned()),
        },
    }
}

/// Waits for the outcome of a command or a read.
///
/// # Errors
///
/// Returns a timeout error if `deadline` passes or this node loses its leadership. The command may still be committed.
async fn wait_for_outcome<T>(outcome: oneshot::Receiver<T>, deadline: Instant) -> Result<T> {
    match timeout_at(deadline, outcome).await {
        Ok(Ok(outcome)) => Ok(outcome),
        _ => Err(Error::timeout("this node does not know the outcome")),
    }
}

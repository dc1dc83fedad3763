//! The node of the hardened solution. It replies to clients without waiting for other nodes, and leaves replication to a
//! [`Step`].

use glomers::prelude::*;
use serde::de::DeserializeOwned;

/// A replication strategy.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so the futures need no `Send` bound"
)]
pub trait Step: 'static {
    /// The body of the `gossip` messages that nodes exchange.
    type Message: DeserializeOwned + 'static;

    /// Applies a client's addition.
    fn add(&self, delta: i64, cx: &Context);

    /// Handles a message from another node.
    fn receive(&self, message: Self::Message, cx: &Context);

    /// Returns this node's current value of the counter.
    ///
    /// # Panics
    ///
    /// Panics if the counter does not fit in 64 bits.
    fn value(&self) -> i64;

    /// Returns the counter as a 128-bit integer. The default implementation calls [`value`](Self::value). Override this
    /// method to support values beyond 64 bits.
    fn wide_value(&self) -> i128 {
        self.value().into()
    }

    /// Returns the node's state, which the test harness and the interactive book show in their visualizations.
    fn state(&self, _cx: &Context) -> Value {
        json!({ "value": self.value() })
    }

    /// Does background work, such as periodic gossip, concurrently with the message handlers.
    async fn background(&self, _cx: &Context) {}
}

/// Converts `sum` to the 64-bit integer type that the protocol uses. Returns an error if `sum` is out of range.
pub(crate) fn try_into_i64(sum: i128) -> Result<i64> {
    i64::try_from(sum).map_err(|_| Error::abort(format!("the sum {sum} does not fit in 64 bits")))
}

/// A request from a client or from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request<M> {
    /// Adds to the counter.
    Add {
        /// The amount to add. A negative amount subtracts.
        delta: i64,
    },
    /// Reads the counter.
    Read,
    /// A message from another node.
    Gossip(M),
}

/// A reply to a client or to another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// This node has added the amount. The other nodes receive it asynchronously.
    AddOk {},
    /// This node's current value of the counter.
    ReadOk {
        /// The sum of all additions that this node has seen.
        value: i64,
    },
    /// Acknowledges a message from another node, if that node expects a reply.
    GossipOk {},
}

/// A node that replicates its counter according to a [`Step`].
pub struct StepNode<S>(pub S);

impl<S: Step> Node for StepNode<S> {
    type Request = Request<S::Message>;
    type Reply = Reply;

    async fn handle(&self, request: Self::Request, cx: &Context) -> Result<Reply> {
        let reply = match request {
            Request::Add { delta } => {
                self.0.add(delta, cx);
                Reply::AddOk {}
            }
            Request::Read => Reply::ReadOk {
                value: try_into_i64(self.0.wide_value())?,
            },
            Request::Gossip(message) => {
                cx.refuse_clients()?;
                self.0.receive(message, cx);
                Reply::GossipOk {}
            }
        };
        cx.show(|| self.0.state(cx));
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        self.0.background(cx).await;
    }
}

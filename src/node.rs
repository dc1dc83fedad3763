//! The trait that every node implements: request handlers and a background task.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Context, Error, Result};

/// A node of the cluster.
///
/// A node runs on one thread, so it keeps its state in `Cell` and `RefCell`, and no future needs to
/// be `Send`. Handlers interleave only where they `.await`.
///
/// State is lost when the process is killed, unless the node [stores](Context::store) it, or writes
/// it to one of Maelstrom's services.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so no bound is missing"
)]
pub trait Node: 'static {
    /// The requests that the node accepts, as an enum with `#[serde(rename_all = "snake_case")]`. A
    /// message's `type` selects the variant, and its other fields fill the variant's fields.
    ///
    /// Add `#[serde(tag = "type")]` if the node also sends these requests. serde then copies each
    /// message before parsing it, which lowers the throughput of echo by about a sixth. A tagged
    /// enum also refuses a message that has both a map with integer keys and a map whose string
    /// keys look like integers.
    ///
    /// The handler sees only valid requests. The runtime answers an unknown type with error 10. It
    /// answers with error 12 if the body is malformed, or if a client's value has more than 100
    /// levels of arrays and objects. Numbers beyond 64 bits become floats where the field allows
    /// it.
    type Request: DeserializeOwned;

    /// The replies: an enum with `#[serde(tag = "type", rename_all = "snake_case")]`, or an
    /// `Option` of one.
    ///
    /// A reply that serializes to `null`, such as `None` or `()`, is not sent. A node that also
    /// receives gossip declares `type Reply = Option<Reply>` and returns `Ok(None)` for gossip.
    ///
    /// The runtime sets `in_reply_to`, so a handler may return a reply from [`Context::call`] as it
    /// is.
    type Reply: Serialize;

    /// Handles a request and returns the reply.
    ///
    /// The reply is sent if the request has a `msg_id`, unless it serializes to `null`. An `Err` is
    /// sent as an error reply, or logged if there is no `msg_id`. A panic is answered with error
    /// 13 and does not stop the node.
    ///
    /// Handlers start in the order in which requests arrive. Replies of handlers that finish
    /// without waiting keep that order. A handler that waits does not delay others.
    async fn handle(&self, request: Self::Request, cx: &Context) -> Result<Self::Reply>;

    /// Runs concurrently with the handlers once the node is initialized. Use it for gossip,
    /// elections and timers. It is canceled when the node stops. Report an unrecoverable error with
    /// [`Context::fail`]. A panic stops the node in the same way.
    ///
    /// A task that sends messages before any request has arrived should begin with
    /// [`Context::wait_for_cluster`].
    async fn background(&self, _cx: &Context) {}
}

/// A node, or a `Result` with a node. The function that you pass to [`run`](crate::run) returns
/// one.
///
/// An `Err` becomes the reply to `init`, so Maelstrom or Eddy reports why the node cannot start.
pub trait IntoNode {
    /// The type of the node.
    type Node: Node;

    /// Converts to a node or the error that prevented its construction.
    fn into_node(self) -> Result<Self::Node>;
}

impl<N: Node> IntoNode for N {
    type Node = N;

    fn into_node(self) -> Result<N> {
        Ok(self)
    }
}

impl<N: Node, E: Into<Error>> IntoNode for Result<N, E> {
    type Node = N;

    fn into_node(self) -> Result<N> {
        self.map_err(Into::into)
    }
}

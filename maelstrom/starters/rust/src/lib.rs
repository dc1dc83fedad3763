//! A Maelstrom node that solves echo. Add the other challenges to it.
//!
//! `cargo doc --open -p glomers --no-deps` opens the documentation of the node API.

use glomers::prelude::*;

/// The requests that the node accepts from clients and other nodes. The node can also send them to its peers.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Echo { echo: Value },
}

/// The node's replies.
#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    EchoOk { echo: Value },
}

/// A node of the cluster. It runs on one thread: keep its state here, in `Cell` and `RefCell`.
pub struct MyNode;

impl MyNode {
    /// Creates the node when the cluster starts. `cx` provides the node's ID and its peers.
    pub fn new(_cx: &Context) -> MyNode {
        MyNode
    }
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    /// Handles a request and returns the reply. To contact another node, use `cx.deliver(peer, request)`, which retries
    /// until the message is acknowledged, or `cx.call(peer, &request).await`, which waits for the reply.
    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Echo { echo } => {
                cx.show(|| json!({ "last": &echo })); // Eddy's player shows this state
                Ok(Reply::EchoOk { echo })
            }
        }
    }

    /// Runs alongside the handlers, for gossip and timers: `loop { cx.sleep(Duration::from_millis(500)).await; … }`
    async fn background(&self, _cx: &Context) {}
}

//! A Maelstrom node that solves the echo challenge. Extend it to solve the other challenges.
//!
//! To read the documentation of the node API, run `cargo doc --open -p glomers --no-deps`.

use glomers::prelude::*;

/// The requests that the node accepts. Use this type both for requests from clients and for requests between nodes.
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

/// A node of the cluster. Add the node's state as fields of this struct. The node runs on one thread, so use `Cell` or
/// `RefCell` for fields that change. End each borrow before the next `.await`, because other handlers run there.
/// `cargo clippy` checks that.
pub struct MyNode;

impl MyNode {
    /// Creates the node when the cluster starts. The context provides the IDs of this node and of its peers.
    pub fn new(_cx: &Context) -> MyNode {
        MyNode
    }
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    /// Handles a request and returns the reply.
    ///
    /// There are two ways to contact another node. `cx.deliver(peer, request)` retries until the peer acknowledges the
    /// request. `cx.call(peer, &request).await` waits for the peer's reply.
    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Echo { echo } => {
                // Report the node's state. Eddy, the test harness, displays it when you view a run.
                cx.show(|| json!({ "last": &echo }));
                Ok(Reply::EchoOk { echo })
            }
        }
    }

    /// Runs concurrently with the request handlers. Put periodic work, such as gossip, here. For example:
    /// `loop { cx.sleep(Duration::from_millis(500)).await; /* gossip */ }`
    async fn background(&self, _cx: &Context) {}
}

/// `cargo test` runs this test of one node. Change it when you replace `Echo`.
/// `cargo test --features simulation` also tests a whole cluster.
#[test]
fn echo_is_returned() {
    let mut node = glomers::TestNode::start(MyNode::new);
    let reply = node.call(json!({"type": "echo", "echo": 1}));
    assert_eq!(reply, json!({"type": "echo_ok", "echo": 1}));
}

//! Reports the logs of a lesson's program to Eddy, which displays them. The programs then need no code for that.

use std::collections::BTreeMap;

use glomers::AnyNode;
use glomers::prelude::*;

type Logs = RefCell<BTreeMap<String, Vec<Value>>>;

/// Returns a node that behaves like `node`, and reports its logs after each request.
pub(crate) fn watched<N: Node>(node: N, logs_of: fn(&N) -> &Logs) -> AnyNode {
    AnyNode::new(Watched { node, logs_of })
}

struct Watched<N> {
    node: N,
    logs_of: fn(&N) -> &Logs,
}

#[derive(Serialize)]
struct State<'a> {
    logs: &'a Logs,
}

impl<N: Node> Node for Watched<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        let reply = self.node.handle(request, cx).await;
        let logs = (self.logs_of)(&self.node);
        cx.show(|| State { logs });
        reply
    }

    async fn background(&self, cx: &Context) {
        self.node.background(cx).await;
    }
}

//! Reports the counter of a lesson's program to Eddy, which displays it. The programs then need no code for that.

use glomers::prelude::*;

/// A node that behaves like `node`, and reports its counter after each request.
pub(crate) struct Watched<N> {
    pub node: N,
    pub value_of: fn(&N) -> i128,
}

#[derive(Serialize)]
struct State {
    value: i128,
}

impl<N: Node> Node for Watched<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        let reply = self.node.handle(request, cx).await;
        cx.show(|| State {
            value: (self.value_of)(&self.node),
        });
        reply
    }

    async fn background(&self, cx: &Context) {
        self.node.background(cx).await;
    }
}

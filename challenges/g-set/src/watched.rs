//! Reports the set of a lesson's program to Eddy, which displays it. The programs then need no code for that.

use std::collections::BTreeSet;

use glomers::prelude::*;

use crate::hardened::displayed_state;

/// A node that behaves like `node`, and reports its set after each request.
pub(crate) struct Watched<N> {
    pub node: N,
    pub elements_of: fn(&N) -> &RefCell<BTreeSet<i64>>,
}

impl<N: Node> Node for Watched<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        let reply = self.node.handle(request, cx).await;
        cx.show(|| displayed_state(&(self.elements_of)(&self.node).borrow()));
        reply
    }

    async fn background(&self, cx: &Context) {
        self.node.background(cx).await;
    }
}

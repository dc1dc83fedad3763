//! Reports the last ID of a lesson's program to Eddy, which displays it. The programs then need no code for that.

use glomers::prelude::*;

/// A node that behaves like the node that it wraps, and reports each ID that it issues.
pub(crate) struct Watched<N>(pub N);

impl<N: Node> Node for Watched<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        let reply = self.0.handle(request, cx).await?;
        cx.show(|| json!({ "last": json!(reply)["id"] }));
        Ok(reply)
    }
}

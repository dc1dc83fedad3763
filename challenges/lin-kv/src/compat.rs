//! Public items that other crates may depend on. Neither the lesson nor the binary uses them.

/// The one-file solution as a step.
pub mod small_raft {
    use glomers::{Context, Node, Result};

    use crate::simple::{Reply, Request};
    use crate::steps::node::StepNode;
    pub use crate::steps::watched::Watched as SmallRaft;

    impl Node for StepNode<SmallRaft> {
        type Request = Request;
        type Reply = Option<Reply>;

        async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
            self.0.handle(request, cx).await
        }

        async fn background(&self, cx: &Context) {
            self.0.background(cx).await;
        }
    }
}

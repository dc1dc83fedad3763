//! Public items that are kept for backward compatibility. Neither the lesson nor the binary uses them.

/// Adapts the one-file solution (`simple.rs`) to `StepNode`, the node type of the lesson's steps.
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

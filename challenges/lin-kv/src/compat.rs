//! Public items that exist only for backward compatibility. The lin-kv lesson and the `lin-kv` binary do not use them.

/// Lets the one-file Raft solution (`simple.rs`) run inside a `StepNode`. The lesson builds up its solution in several
/// steps, and `StepNode` wraps one such step to make it a node.
pub mod small_raft {
    use glomers::{Context, Node, Result};

    use crate::simple::{Reply, Request};
    use crate::steps::node::StepNode;
    // `Watched` is the one-file solution, extended to report its state for the lesson's diagrams.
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

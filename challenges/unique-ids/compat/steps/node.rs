//! Kept only for backward compatibility. This is the node that runs a [`Step`].

use glomers::prelude::*;

pub use crate::hardened::{Reply, Request};

/// An ID generation strategy.
pub trait Step: 'static {
    /// Returns the next ID.
    fn generate(&self, cx: &Context) -> String;
}

/// A node that generates IDs with the given [`Step`].
pub struct StepNode<S>(pub S);

impl<S: Step> Node for StepNode<S> {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Generate: Request, cx: &Context) -> Result<Reply> {
        let id = self.0.generate(cx);
        // Report the node's state to the test harness, which displays it.
        cx.show(|| json!({ "last": id }));
        Ok(Reply::GenerateOk { id })
    }
}

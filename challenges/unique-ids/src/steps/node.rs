//! Defines the client protocol and `StepNode`. The crate's README is a lesson that develops a solution in steps, and
//! `StepNode` turns each of the early steps into a node.

use glomers::prelude::*;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks for a new ID.
    Generate,
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The reply to `generate`.
    GenerateOk {
        /// The ID.
        id: String,
    },
}

/// An ID generation strategy. Each early step of the lesson implements this trait.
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

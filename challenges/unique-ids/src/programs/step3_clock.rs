//! Step 3: use the wall clock instead of a counter, because the clock does not start over when a node restarts.
//!
//! **Wrong**: if a node receives two requests in the same millisecond, both get the same ID.

use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Generate,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    GenerateOk { id: String },
}

#[derive(Default)]
pub struct MyNode {}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Returns the node's name and the time in milliseconds.
    pub fn next_id(&self, cx: &Context) -> String {
        let now = cx.wall_clock().as_millis();
        format!("{}-{now}", cx.id())
    }
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Generate: Request, cx: &Context) -> Result<Reply> {
        let id = self.next_id(cx);
        Ok(Reply::GenerateOk { id })
    }
}

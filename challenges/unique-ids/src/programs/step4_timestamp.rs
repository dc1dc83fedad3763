//! Step 4: use a monotonic timestamp, which increases even if the clock stands still or jumps backward.
//!
//! **Wrong** if a node restarts after its clock has jumped backward: it can issue the same timestamps again.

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
pub struct MyNode {
    last_timestamp: Cell<u128>,
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Returns the node's name and a timestamp that is greater than the previous one.
    pub fn next_id(&self, cx: &Context) -> String {
        let now = cx.wall_clock().as_millis();
        let timestamp = now.max(self.last_timestamp.get() + 1);
        self.last_timestamp.set(timestamp);
        format!("{}-{timestamp}", cx.id())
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

//! Step 1: generate IDs with a counter.
//!
//! **Wrong**: every node counts from 1, so all nodes issue the same IDs.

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
    count: Cell<u64>,
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Returns 1, 2, 3 and so on.
    pub fn next_id(&self, _cx: &Context) -> String {
        self.count.update(|count| count + 1);
        self.count.get().to_string()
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

//! A simple solution for unique IDs. Each ID consists of the node's name and a counter.
//!
//! Each node has a different name, and its counter never repeats, so no coordination is needed. The
//! design tolerates partitions, pauses, and lost, duplicated or reordered messages. IDs can repeat
//! after a restart, however, because the restarted node counts from 1 again.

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

    /// Returns a new ID. For example, node n0 returns n0-1, n0-2, n0-3 and so on.
    pub fn next_id(&self, cx: &Context) -> String {
        self.count.update(|count| count + 1);
        format!("{}-{}", cx.id(), self.count.get())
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

fn main() -> std::process::ExitCode {
    run(MyNode::new)
}

//! Unique IDs in one file: the node's name and a counter.
//!
//! Names differ between nodes, and the counter never repeats within a node, so no coordination is
//! needed. This survives any network fault. It does not survive a restart, after which the node
//! counts from 1 again.

use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    Generate,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    GenerateOk { id: String },
}

#[derive(Default)]
pub struct Generator {
    count: Cell<u64>,
}

impl Generator {
    /// Returns n0-1, n0-2, n0-3 and so on.
    pub fn next_id(&self, cx: &Context) -> String {
        self.count.set(self.count.get() + 1);
        format!("{}-{}", cx.id(), self.count.get())
    }
}

impl Node for Generator {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Generate: Request, cx: &Context) -> Result<Reply> {
        let id = self.next_id(cx);
        Ok(Reply::GenerateOk { id })
    }
}

fn main() -> std::process::ExitCode {
    run(|_| Generator::default())
}

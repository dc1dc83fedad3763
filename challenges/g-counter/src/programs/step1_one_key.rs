//! Step 1: keep the sum under one key, and implement `add` as a read followed by a write.
//!
//! **Wrong**: if two nodes add concurrently, one node can overwrite the sum that the other just wrote. This is a lost
//! update.

use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Add { delta: u64 },
    Read,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    AddOk,
    ReadOk { value: u128 },
}

#[derive(Default)]
pub struct MyNode {}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Add { delta } => {
                self.add(delta.into(), cx).await?;
                Reply::AddOk
            }
            Request::Read => Reply::ReadOk {
                value: self.read(cx).await?,
            },
        })
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    async fn add(&self, delta: u128, cx: &Context) -> Result<()> {
        let sum = self.read(cx).await?;
        cx.seq_kv().write("sum", sum + delta).await
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        let sum = cx.seq_kv().read("sum").await?;
        Ok(sum.unwrap_or(0))
    }
}

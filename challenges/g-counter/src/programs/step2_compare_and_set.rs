//! Step 2: update the sum with compare-and-set, so that no update is lost.
//!
//! **Wrong**: seq-kv allows stale reads, so a read may miss an add that finished long ago.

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
        let add_delta = |sum: Option<u128>| sum.unwrap_or(0) + delta;
        cx.seq_kv().update("sum", add_delta).await?;
        Ok(())
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        let sum = cx.seq_kv().read("sum").await?;
        Ok(sum.unwrap_or(0))
    }
}

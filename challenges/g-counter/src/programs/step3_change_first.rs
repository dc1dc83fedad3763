//! Step 3: write before each read. This prevents stale reads, because seq-kv never shows a node a state from before
//! that node's last write.
//!
//! However, every operation takes at least four messages, and all nodes contend for the key that holds the sum.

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
        catch_up(cx).await?;
        let sum = cx.seq_kv().read("sum").await?;
        Ok(sum.unwrap_or(0))
    }
}

/// Writes to a dummy key, so that this node's next reads include everything that is stored now.
///
/// The value is random so that the write changes the key. If a write changes nothing, seq-kv may
/// treat it as if it had happened earlier, and reads can stay stale.
async fn catch_up(cx: &Context) -> Result<()> {
    let key = format!("{} reads", cx.id());
    let nonce: u32 = cx.rng().random();
    cx.seq_kv().write(key, nonce).await
}

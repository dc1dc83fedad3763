//! Step 4: give each node its own key, so that adds do not contend. The key holds the node's *total*, the sum of the
//! adds that the node has received. To serve a read, a node writes to a dummy key and then reads every other node's
//! total. With three nodes, that takes three requests to seq-kv, or six messages.
//!
//! **Wrong** if a node restarts: its total starts again from zero, and its next add overwrites the total in seq-kv. If
//! a node has several clients, a delayed write may also overwrite a newer total.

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
pub struct MyNode {
    /// The sum of this node's adds.
    total: Cell<u128>,
}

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
        let total = self.total.get() + delta;
        self.total.set(total);
        cx.seq_kv().write(cx.id(), total).await
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        let others = sum_of_others(cx).await?;
        Ok(self.total.get() + others)
    }
}

/// Returns the sum of the other nodes' totals.
async fn sum_of_others(cx: &Context) -> Result<u128> {
    catch_up(cx).await?;
    let mut sum = 0;
    for node in cx.peers() {
        let total: Option<u128> = cx.seq_kv().read(node).await?;
        sum += total.unwrap_or(0);
    }
    Ok(sum)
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

//! Step 5: cache the other nodes' totals in memory, and serve reads from that cache. A node's *total* is the sum of the
//! adds that it has received. The cache is refreshed periodically.
//!
//! **Wrong** if a node restarts: its total starts again from zero, and its next add overwrites the total in seq-kv.

use glomers::prelude::*;

/// The time between refreshes. A read misses the adds that other nodes have stored since the last.
const REFRESH_INTERVAL: Duration = Duration::from_millis(1500);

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
    /// The sum of the other nodes' totals at the last refresh.
    others: Cell<u128>,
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

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(REFRESH_INTERVAL).await;
            match sum_of_others(cx).await {
                Ok(sum) => self.others.set(sum),
                Err(error) => cx.log(&format!("cannot refresh the cache: {error}")),
            }
        }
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

    async fn read(&self, _cx: &Context) -> Result<u128> {
        Ok(self.total.get() + self.others.get())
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

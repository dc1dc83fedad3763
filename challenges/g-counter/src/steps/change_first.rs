//! Step 3: write before each read, because a read from seq-kv is never older than the same node's last write.
//!
//! No read is stale. But every operation takes at least four messages, and all nodes contend for one
//! key.

use glomers::prelude::*;

use crate::steps::compare_and_set::CompareAndSet;
use crate::steps::node::Step;

/// Writes to a dummy key before it reads the sum.
pub struct ChangeFirst;

impl Step for ChangeFirst {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        CompareAndSet.add(delta, cx).await
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        catch_up(cx).await?;
        CompareAndSet.read(cx).await
    }
}

/// Writes to a dummy key, so that this node's next reads include everything that is stored now.
///
/// The value is random. If the write were a no-op, seq-kv could order it in the past, and reads would stay stale.
pub(super) async fn catch_up(cx: &Context) -> Result<()> {
    let key = format!("{} reads", cx.id());
    let nonce: u32 = cx.rng().random();
    cx.seq_kv().write(key, nonce).await
}

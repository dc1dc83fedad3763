//! Step 3: write before each read, because seq-kv never shows a node a state from before its last write.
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
/// The value is random, because seq-kv may apply a write that changes nothing to an old state.
pub(super) async fn catch_up(cx: &Context) -> Result<()> {
    let key = format!("{} reads", cx.id());
    let number: u32 = cx.rng().random();
    cx.seq_kv().write(key, number).await
}

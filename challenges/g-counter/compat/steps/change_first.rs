//! Kept only for backward compatibility. Read `src/programs/step3_change_first.rs` instead.

use glomers::prelude::*;

use crate::steps::compare_and_set::CompareAndSet;
use crate::steps::node::Step;

/// A counter that first changes a dummy key, and then reads the sum.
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
/// The value is random so that the write changes the key. If a write changes nothing, seq-kv may treat it as if it had
/// happened earlier, and reads can stay stale.
pub(super) async fn catch_up(cx: &Context) -> Result<()> {
    let key = format!("{} reads", cx.id());
    let nonce: u32 = cx.rng().random();
    cx.seq_kv().write(key, nonce).await
}

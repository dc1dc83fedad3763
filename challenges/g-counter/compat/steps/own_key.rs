//! Kept only for backward compatibility. Read `src/programs/step4_own_key.rs` instead.

use glomers::prelude::*;

use crate::steps::change_first::catch_up;
use crate::steps::node::Step;

/// Stores this node's total under its own key, and reads the other nodes' totals from their keys.
#[derive(Default)]
pub struct OwnKey {
    /// The sum of this node's adds.
    pub(super) total: Cell<u128>,
}

impl Step for OwnKey {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        let total = self.total.get() + u128::from(delta);
        self.total.set(total);
        cx.seq_kv().write(cx.id(), total).await
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        let others_sum = sum_of_others(cx).await?;
        Ok(self.total.get() + others_sum)
    }
}

/// Returns the sum of the other nodes' totals. `catch_up` first writes to seq-kv, so that the reads are not stale.
pub(super) async fn sum_of_others(cx: &Context) -> Result<u128> {
    catch_up(cx).await?;
    let mut sum = 0;
    for node in cx.peers() {
        let total: Option<u128> = cx.seq_kv().read(node).await?;
        sum += total.unwrap_or(0);
    }
    Ok(sum)
}

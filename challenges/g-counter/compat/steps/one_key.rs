//! Kept only for backward compatibility. Read `src/programs/step1_one_key.rs` instead.

use glomers::prelude::*;

use crate::steps::node::Step;

/// The key that holds the sum.
pub(super) const SUM: &str = "sum";

/// Updates the sum with a non-atomic read-modify-write.
pub struct OneKey;

impl Step for OneKey {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        let sum = self.read(cx).await?;
        cx.seq_kv().write(SUM, sum + u128::from(delta)).await
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        let sum = cx.seq_kv().read(SUM).await?;
        Ok(sum.unwrap_or(0))
    }
}

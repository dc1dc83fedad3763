//! Kept only for backward compatibility. Read `src/programs/step2_compare_and_set.rs` instead.

use glomers::prelude::*;

use crate::steps::node::Step;
use crate::steps::one_key::{OneKey, SUM};

/// Updates the sum with compare-and-set.
pub struct CompareAndSet;

impl Step for CompareAndSet {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        let add_delta = |sum: Option<u128>| sum.unwrap_or(0) + u128::from(delta);
        cx.seq_kv().update(SUM, add_delta).await?;
        Ok(())
    }

    async fn read(&self, cx: &Context) -> Result<u128> {
        OneKey.read(cx).await
    }
}

//! Step 2: update the sum with compare-and-set, so that no update is lost.
//!
//! **Wrong**: seq-kv allows stale reads, so a read may miss an add that finished long ago.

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

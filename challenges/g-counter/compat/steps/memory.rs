//! Kept only for backward compatibility. Read `src/programs/step5_memory.rs` instead.

use glomers::prelude::*;

use crate::steps::node::Step;
use crate::steps::own_key::{OwnKey, sum_of_others};

/// The time between refreshes. A read misses the adds that other nodes have stored since the last refresh.
const REFRESH_INTERVAL: Duration = Duration::from_millis(1500);

/// A counter that caches the sum of the other nodes' totals in memory.
#[derive(Default)]
pub struct Memory {
    /// The counter that tracks this node's total and writes it to seq-kv.
    own_key: OwnKey,
    cached_sum: Cell<u128>,
}

impl Step for Memory {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        self.own_key.add(delta, cx).await
    }

    async fn read(&self, _: &Context) -> Result<u128> {
        Ok(self.own_key.total.get() + self.cached_sum.get())
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(REFRESH_INTERVAL).await;
            match sum_of_others(cx).await {
                Ok(sum) => self.cached_sum.set(sum),
                Err(error) => cx.log(&format!("cannot refresh the cache: {error}")),
            }
        }
    }
}

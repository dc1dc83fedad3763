//! Step 5: serve reads from a cache of the other nodes' totals, and refresh it periodically.
//!
//! **Wrong** if a node restarts, because it counts from zero again.

use glomers::prelude::*;

use crate::steps::node::Step;
use crate::steps::own_key::{OwnKey, sum_of_others};

/// The time between refreshes. A read misses what other nodes have stored since the last refresh.
const PERIOD: Duration = Duration::from_millis(1500);

/// Caches what the other nodes have stored.
#[derive(Default)]
pub struct Memory {
    own: OwnKey,
    others: Cell<u128>,
}

impl Step for Memory {
    async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
        self.own.add(delta, cx).await
    }

    async fn read(&self, _: &Context) -> Result<u128> {
        Ok(self.own.total.get() + self.others.get())
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(PERIOD).await;
            match sum_of_others(cx).await {
                Ok(others) => self.others.set(others),
                Err(error) => cx.log(&format!("cannot refresh the cache: {error}")),
            }
        }
    }
}

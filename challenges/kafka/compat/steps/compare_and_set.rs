//! Kept only for backward compatibility. Read `src/programs/step3_compare_and_set.rs` instead.

use glomers::prelude::*;

use crate::steps::logs::{Key, Logs, MessagesByKey, Offsets};
use crate::steps::node::Step;
use crate::steps::read_write::ReadWrite;

/// Appends to the logs in lin-kv with compare-and-set.
pub struct CompareAndSet;

impl Step for CompareAndSet {
    async fn send(&self, key: Key, msg: Value, _logs: &Logs, cx: &Context) -> Result<u64> {
        let append = |log: Option<Vec<Value>>| {
            let mut log = log.unwrap_or_default();
            log.push(msg.clone());
            log
        };
        let log = cx.lin_kv().update(&key, append).await?;
        Ok(log.len() as u64 - 1)
    }

    async fn poll(&self, offsets: Offsets, logs: &Logs, cx: &Context) -> Result<MessagesByKey> {
        ReadWrite.poll(offsets, logs, cx).await
    }
}
